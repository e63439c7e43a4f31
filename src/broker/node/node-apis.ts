/**
 * The request handlers for either a node's controller listeners or its broker listeners. SASL listeners dispatch
 * requests only after authentication. Corresponds to Kafka's `ControllerApis` and `KafkaApis`.
 */

import { saslHandshakeRequest } from '../../../protocol/schema/17-sasl-handshake.ts';
import { apiVersionsRequest } from '../../../protocol/schema/18-api-versions.ts';
import { saslAuthenticateRequest } from '../../../protocol/schema/36-sasl-authenticate.ts';
import { describeQuorumRequest } from '../../../protocol/schema/55-describe-quorum.ts';
import { describeClusterRequest } from '../../../protocol/schema/60-describe-cluster.ts';
import type { ListenerType } from '../../../protocol/schema/table.ts';
import { hasSafeguard } from '../../common/config/safeguards.ts';
import type { FrameHandler } from '../../common/net/connection.ts';
import type { Random } from '../../common/platform/random.ts';
import { ANONYMOUS } from '../../common/security/principal.ts';
import type { EarlyHandler } from '../dispatch/deferred-dispatcher.ts';
import { Dispatcher, type Interceptor, servedApis } from '../dispatch/dispatcher.ts';
import type { RequestObserver } from '../dispatch/observation.ts';
import type { PrincipalOf } from '../dispatch/request-context.ts';
import { RequestStats } from '../dispatch/request-stats.ts';
import type { AuthenticationCounts } from '../dispatch/sasl-listener.ts';
import type { ControllerContext } from '../handlers/context.ts';
import { brokerHandlers, controllerHandlers } from '../handlers/table.ts';
import type { QuorumDescription } from '../raft/messages.ts';
import type { ListenersTls } from '../security/listener-tls.ts';
import type { MetadataCredentialsOptions } from '../security/sasl/scram-credentials.ts';
import {
  type BrokerParts,
  brokerContext,
  controllerContext,
  type NodeParts,
  newControllerContext,
} from './handler-context.ts';
import { openSaslListeners } from './listeners.ts';

export interface NodeApis {
  /** Handles requests from network connections. */
  readonly serve: FrameHandler;
  /** Handles requests from local clients, which skip authentication. */
  readonly serveLocal: FrameHandler;
  /** Handles requests from the broker in this process, with broker privileges. */
  readonly serveBroker: FrameHandler;
  /** Authentication counters of the SASL listeners. */
  readonly logins: readonly AuthenticationCounts[];
}

/** The dependencies shared by controller and broker APIs. */
export interface ApisParts {
  readonly stats: RequestStats;
  readonly tls: ListenersTls | null;
  /** The source of SCRAM credentials and delegation tokens for authentication. */
  readonly credentials: MetadataCredentialsOptions;
  /** Aborted when the node stops. */
  readonly stopping: AbortSignal;
}

/** Neither ACLs nor quotas apply to a node's requests to itself, and they are not audited. */
const AS_NODE = { authorizer: null, quotas: null, audit: null };

export async function controllerApis(node: NodeParts, parts: ApisParts): Promise<NodeApis> {
  const dispatcher = controllerDispatcher(node, parts);
  // Do not count the local broker's requests to its own controller. They were already counted when the broker received
  // them from the client.
  const uncounted = { ...parts, stats: new RequestStats(node.clock) };
  const ofBroker = controllerDispatcher({ ...node, ...AS_NODE }, uncounted, dispatcher);
  return withAuthentication(node, parts, { dispatcher, ofBroker }, 'controller');
}

type BeforeMetadata = Omit<NodeParts, 'metadata' | 'authorizer' | 'quotas' | 'audit'>;

/**
 * The APIs that a new node serves before it belongs to a cluster. Requests for all other APIs wait until it has joined
 * one.
 */
const SERVED_WHILE_NEW: ReadonlySet<number | undefined> = new Set(
  [
    saslHandshakeRequest,
    apiVersionsRequest,
    saslAuthenticateRequest,
    describeQuorumRequest,
    describeClusterRequest,
  ].map(({ apiKey }) => apiKey),
);

/** The APIs served to other new controllers while this one belongs to no cluster. */
export async function newControllerApis(
  node: BeforeMetadata,
  { stats, tls, random, stopping }: Omit<ApisParts, 'credentials'> & { readonly random: Random },
  self: QuorumDescription,
  clusterId: string,
): Promise<EarlyHandler> {
  const context = newControllerContext(node, self, { clusterId, servedApis: servedApis(controllerHandlers) });
  const credentials = { image: context.image, random, tokenSecret: null };
  const parts = { stats, tls, credentials, stopping };
  const handlers = controllerHandlers.filter(({ request }) => SERVED_WHILE_NEW.has(request.apiKey!));
  const dispatcher = new Dispatcher(handlers, context, stats, principalOf(parts));
  const { serve } = await withAuthentication(node, parts, { dispatcher, ofBroker: dispatcher }, 'controller');
  return (frame, connection, slot) =>
    SERVED_WHILE_NEW.has(frame.length >= 2 ? frame.readInt16BE(0) : -1) ? serve(frame, connection, slot) : undefined;
}

/**
 * @param observers notified of each client request
 * @param intercept called before each client request is handled
 */
export function brokerApis(
  broker: BrokerParts,
  parts: ApisParts,
  observers: readonly RequestObserver[],
  intercept: Interceptor | undefined,
): Promise<NodeApis> {
  const context = brokerContext(broker, {
    servedApis: servedApis(brokerHandlers),
    dispatchForwarded: (frame, envelope) => dispatcher.dispatchForwarded(frame, envelope),
  });
  const principal = principalOf(parts);
  const topicName = (topicId: string) => context.image().topicsById.get(topicId)?.name;
  const watchers = { observers, intercept, topicName, logger: context.logger };
  const dispatcher = new Dispatcher(brokerHandlers, context, parts.stats, principal, watchers);
  const ofBroker = new Dispatcher(brokerHandlers, { ...context, ...AS_NODE }, parts.stats, principal);
  return withAuthentication(broker, parts, { dispatcher, ofBroker }, 'broker');
}

/**
 * @param forClients the dispatcher for client requests that brokers forward; defaults to the dispatcher being created
 */
function controllerDispatcher(
  node: NodeParts,
  parts: ApisParts,
  forClients?: Dispatcher<ControllerContext>,
): Dispatcher<ControllerContext> {
  const context = controllerContext(node, {
    servedApis: servedApis(controllerHandlers),
    dispatchForwarded: (frame, envelope) => (forClients ?? dispatcher).dispatchForwarded(frame, envelope),
  });
  const dispatcher = new Dispatcher(controllerHandlers, context, parts.stats, principalOf(parts));
  return dispatcher;
}

function principalOf({ tls }: ApisParts): PrincipalOf {
  return ({ listenerName, peerCertificate }) =>
    peerCertificate === undefined || tls === null
      ? ANONYMOUS
      : { ...ANONYMOUS, name: tls.principalOf(listenerName, peerCertificate) };
}

async function withAuthentication(
  { config, loggers, clock }: BeforeMetadata,
  { credentials, stopping }: ApisParts,
  {
    dispatcher,
    ofBroker,
  }: Readonly<Record<'dispatcher' | 'ofBroker', Pick<Dispatcher<ControllerContext>, 'dispatch'>>>,
  kind: ListenerType,
): Promise<NodeApis> {
  const ofControllers = new Set(config.controllerListenerNames);
  const saslListeners = await openSaslListeners({
    clock,
    credentials,
    stopping,
    dispatcher,
    listeners: config.listeners.filter(({ name }) => ofControllers.has(name) === (kind === 'controller')),
    failureDelayMs: config.connectionFailedAuthenticationDelayMs,
    closesDeletedUsers: hasSafeguard(config, 'deleted-users'),
    logger: loggers.named('samsa.network'),
  });
  return {
    serve: (frame, connection, slot) =>
      (saslListeners.get(connection.listenerName) ?? dispatcher).dispatch(frame, connection, slot),
    serveLocal: (frame, connection, slot) => dispatcher.dispatch(frame, connection, slot),
    serveBroker: (frame, connection, slot) => ofBroker.dispatch(frame, connection, slot),
    logins: Array.from(saslListeners.values(), ({ counts }) => counts),
  };
}
