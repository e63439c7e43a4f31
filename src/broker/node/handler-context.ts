import { RepeatedWarnings } from '../../common/platform/logging/repeated-warnings.ts';
import type { AuditLog } from '../dispatch/audit-log.ts';
import type { BrokerContext, ControllerContext, ServingContext } from '../handlers/context.ts';
import { featuresFor } from '../handlers/shared/supported-features.ts';
import { ProducerConnections } from '../log/admission/producer-connections.ts';
import { emptyImage } from '../metadata/image/image.ts';
import type { MetadataNode } from '../metadata/metadata-node.ts';
import type { ShareSources } from '../metrics/metric-share.ts';
import { ClientTopics } from '../peers/client-topics.ts';
import type { ControllerChannel } from '../peers/controller-channel.ts';
import type { BrokerPorts } from '../ports.ts';
import type { QuorumDescription } from '../raft/messages.ts';
import type { Authorizer } from '../security/authorizer.ts';
import type { Quotas } from '../security/quotas/quotas.ts';

/** The components common to all node roles. */
export interface NodeParts
  extends Pick<
    BrokerPorts,
    'config' | 'clock' | 'timeBudget' | 'sandbox' | 'network' | 'buffers' | 'view' | 'loggers'
  > {
  readonly authorizer: Authorizer | null;
  readonly quotas: Quotas | null;
  readonly audit: AuditLog | null;
  readonly metadata: MetadataNode;
}

type Dispatching = Pick<ControllerContext, 'servedApis' | 'dispatchForwarded'>;

/** The node components used by the handlers of a controller listener. */
export function controllerContext(
  { metadata, view, network, ...parts }: NodeParts,
  apis: Dispatching,
): ControllerContext {
  // Use the latest committed metadata, even if this node's metadata listeners have not applied it yet.
  const image = () => metadata.committedImage();
  return {
    ...parts,
    ...apis,
    listenerType: 'controller',
    logger: parts.loggers.named('samsa.request'),
    warnings: new RepeatedWarnings(parts.clock),
    controller: metadata.controller,
    quorum: metadata.quorum,
    image,
    clientMetrics: { isConfigured: false },
    // Nothing to check here, because each broker validates its own listener configs.
    checkListenerConfigs: () => Promise.resolve(),
    isKnownHost: (host) =>
      network.lookup(host).then(
        () => true,
        () => false,
      ),
    supportedFeatures: featuresFor,
    configRules: view.controllerConfig,
    describeConfigs: (resourceType, resourceName) => view.describe(resourceType, resourceName),
    describeNewTopic: (name, wanted, replicationFactor) => view.describeNewTopic(name, wanted, replicationFactor),
  };
}

type NewControllerContext = ServingContext &
  Pick<ControllerContext, 'clientMetrics' | 'config' | 'image' | 'servedApis' | 'supportedFeatures'> & {
    readonly quorum: Pick<ControllerContext['quorum'], 'describeQuorum'>;
  };

/** The context for the requests that a new controller handles before it belongs to a cluster. */
export function newControllerContext(
  { loggers, ...parts }: Pick<NodeParts, 'config' | 'clock' | 'timeBudget' | 'buffers' | 'loggers'>,
  self: QuorumDescription,
  { clusterId, servedApis }: { readonly clusterId: string } & Pick<Dispatching, 'servedApis'>,
): NewControllerContext {
  const image = emptyImage(clusterId);
  return {
    ...parts,
    servedApis,
    authorizer: null,
    quotas: null,
    audit: null,
    listenerType: 'controller',
    logger: loggers.named('samsa.request'),
    warnings: new RepeatedWarnings(parts.clock),
    clientMetrics: { isConfigured: false },
    supportedFeatures: featuresFor,
    image: () => image,
    quorum: { describeQuorum: () => self },
  };
}

/** The fields of a broker's context that are not built here, and the channel that forwards requests. */
export type BrokerParts = NodeParts &
  Omit<BrokerContext, keyof ControllerContext | 'producerConnections' | 'clientTopics' | 'forward' | 'metricShare'> &
  ShareSources &
  Pick<BrokerContext, 'clientMetrics' | 'checkListenerConfigs'> & { readonly channel: ControllerChannel };

/** The broker components used by the handlers of its listeners. */
export function brokerContext({ channel, ...parts }: BrokerParts, apis: Dispatching): BrokerContext {
  return {
    ...controllerContext(parts, apis),
    ...parts,
    listenerType: 'broker',
    image: () => parts.metadata.image(),
    producerConnections: new ProducerConnections(),
    clientTopics: new ClientTopics(channel, parts.clock, parts.loggers.named('samsa.broker')),
    metricShare: async () => (await import('../metrics/scrapes.ts')).metricShare(parts),
    forward: (api, request, context) => channel.forward(api, request, context, context.discardSignal()),
  };
}
