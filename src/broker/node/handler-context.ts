import type { TimeBudget } from '../../common/async/time-budget.ts';
import type { BufferPool } from '../../common/collections/buffer-pool.ts';
import type { Clock } from '../../common/platform/clock.ts';
import type { LoggerLevels } from '../../common/platform/logging/logger-levels.ts';
import { RepeatedWarnings } from '../../common/platform/logging/repeated-warnings.ts';
import type { Network } from '../../common/platform/network/network.ts';
import type { Sandbox } from '../../common/platform/workers/sandbox.ts';
import type { BrokerConfig } from '../config/broker-config.ts';
import type { Coordinators } from '../coordinator/coordinators.ts';
import type { GroupCoordinator } from '../coordinator/group/group-coordinator.ts';
import type { ShareCoordinator } from '../coordinator/share/share-coordinator.ts';
import type { TransactionCoordinator } from '../coordinator/transaction/transaction-coordinator.ts';
import type { AuditLog } from '../dispatch/audit-log.ts';
import type { ConfigView } from '../effective-config/config-view.ts';
import type { BrokerContext, ControllerContext, SharePositions, TopicCreation } from '../handlers/context.ts';
import { featuresFor } from '../handlers/shared/supported-features.ts';
import { ProducerConnections } from '../log/admission/producer-connections.ts';
import type { TransactionalWrites } from '../log/admission/transactional-writes.ts';
import type { LogManager } from '../log/directories/log-manager.ts';
import { emptyImage } from '../metadata/image/image.ts';
import type { MetadataNode } from '../metadata/metadata-node.ts';
import type { ClientMetrics } from '../metrics/client-metrics.ts';
import { ClientTopics } from '../peers/client-topics.ts';
import type { ControllerChannel } from '../peers/controller-channel.ts';
import type { ProducerIds } from '../peers/producer-ids.ts';
import type { QuorumDescription } from '../raft/messages.ts';
import type { FetchMemory } from '../replication/fetch-memory.ts';
import type { FetchSessionCache } from '../replication/fetch-session.ts';
import type { LogDirMoves } from '../replication/log-dir-moves.ts';
import type { ParkedRequests } from '../replication/parked-requests.ts';
import type { ReplicaManager } from '../replication/replica-manager.ts';
import type { MessageScheduler } from '../scheduler/message-scheduler.ts';
import type { SchedulerClient } from '../scheduler/scheduler-client.ts';
import type { Authorizer } from '../security/authorizer.ts';
import type { Quotas } from '../security/quotas/quotas.ts';
import type { SharePartitions } from '../share/share-partitions.ts';

/** The components common to all node roles. */
export interface NodeParts {
  readonly config: BrokerConfig;
  readonly clock: Clock;
  readonly timeBudget: TimeBudget;
  readonly sandbox: Sandbox;
  readonly network: Network;
  readonly buffers: BufferPool;
  readonly view: ConfigView;
  readonly loggers: LoggerLevels;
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

type NewControllerContext = Pick<
  ControllerContext,
  | 'audit'
  | 'authorizer'
  | 'buffers'
  | 'clientMetrics'
  | 'clock'
  | 'config'
  | 'image'
  | 'listenerType'
  | 'logger'
  | 'quotas'
  | 'timeBudget'
  | 'servedApis'
  | 'supportedFeatures'
  | 'warnings'
> & { readonly quorum: Pick<ControllerContext['quorum'], 'describeQuorum'> };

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

export interface BrokerParts extends NodeParts {
  readonly logs: LogManager;
  readonly replicas: ReplicaManager;
  readonly moves: LogDirMoves;
  readonly reports: BrokerContext['reports'];
  readonly losses: BrokerContext['losses'];
  readonly coordinators: Coordinators;
  readonly groups: GroupCoordinator;
  readonly transactions: TransactionCoordinator;
  readonly shareStates: ShareCoordinator;
  readonly sharePositions: SharePositions;
  readonly messageScheduler: MessageScheduler;
  readonly schedulerClient: SchedulerClient;
  readonly transactionalWrites: TransactionalWrites;
  readonly parked: ParkedRequests;
  readonly shares: SharePartitions;
  readonly queueRetention: BrokerContext['queueRetention'];
  readonly fetchSessions: FetchSessionCache;
  readonly fetchMemory: FetchMemory;
  readonly clientMetrics: ClientMetrics;
  readonly producerIds: ProducerIds;
  readonly topics: TopicCreation;
  readonly checkListenerConfigs: BrokerContext['checkListenerConfigs'];
  readonly channel: ControllerChannel;
  readonly lag: BrokerContext['lag'];
  readonly diagnostics: BrokerContext['diagnostics'];
}

/** The broker components used by the handlers of its listeners. */
export function brokerContext({ channel, ...parts }: BrokerParts, apis: Dispatching): BrokerContext {
  return {
    ...controllerContext(parts, apis),
    ...parts,
    listenerType: 'broker',
    image: () => parts.metadata.image(),
    producerConnections: new ProducerConnections(),
    clientTopics: new ClientTopics(channel, parts.clock, parts.loggers.named('samsa.broker')),
    forward: (api, request, context) => channel.forward(api, request, context, context.discardSignal()),
  };
}
