/**
 * Assembles and starts a broker. Startup order: bind the sockets, which resolves port 0; open the metadata log and the
 * partition logs; apply the image to the replicas; register and unfence the broker; serve requests. Requests that
 * arrive earlier are queued in order.
 */

import type { Cluster } from '../../client/cluster.ts';
import type { ClientPorts } from '../../client/connection/broker-connection.ts';
import type { RunningParts } from '../../common/async/running-parts.ts';
import { ConfigError } from '../../common/config/config-error.ts';
import { IDEMPOTENCY_KEYS_TOPIC } from '../../common/config/system-topics.ts';
import type { Clock } from '../../common/platform/clock.ts';
import { RepeatedWarnings } from '../../common/platform/logging/repeated-warnings.ts';
import type { Tracing } from '../../common/platform/tracing.ts';
import { excerptsBy } from '../../common/records/excerpt.ts';
import { watchAutoBalance } from '../balancing/watch.ts';
import { hasRemoteStorage } from '../config/tiered-storage.ts';
import { idleWarnings } from '../config/warnings.ts';
import type { Coordinators } from '../coordinator/coordinators.ts';
import type { TestDiagnostics } from '../diagnostics/diagnostics.ts';
import { DeferredDispatcher } from '../dispatch/deferred-dispatcher.ts';
import type { Interceptor } from '../dispatch/dispatcher.ts';
import { LocalClients } from '../dispatch/local-clients.ts';
import type { RequestObserver } from '../dispatch/observation.ts';
import { connectionLimits } from '../effective-config/component-options.ts';
import { idempotencyKeysTopic, remoteMetadataTopic } from '../effective-config/coordinator-topics.ts';
import type { ListenerConfigChanges } from '../handlers/context.ts';
import { unusableConfigFindings } from '../health/unusable-configs.ts';
import { LagMonitor } from '../lag/lag-monitor.ts';
import { leaderlessLogEnds } from '../metadata/log-ends.ts';
import { ClientMetrics } from '../metrics/client-metrics.ts';
import { MirrorWatch } from '../mirroring/watch.ts';
import { openAdminClient } from '../peers/admin-client.ts';
import { BrokerClient } from '../peers/broker-client.ts';
import { InternalPartition, type InternalPartitionPorts } from '../peers/internal-partition.ts';
import { ProducerIds } from '../peers/producer-ids.ts';
import { QueueRetention } from '../peers/queues/queue-retention.ts';
import { TopicCreation } from '../peers/topic-creation.ts';
import { TransactionWatch } from '../peers/transaction-watch.ts';
import type { BrokerPorts } from '../ports.ts';
import { FetchMemory } from '../replication/fetch-memory.ts';
import { FetchSessionCache } from '../replication/fetch-session.ts';
import { ParkedRequests } from '../replication/parked-requests.ts';
import type { ReplicaManager } from '../replication/replica-manager.ts';
import { BrokerMetadata } from './broker-metadata.ts';
import type { IdempotencyTopic } from './facade.ts';
import { advertisedEndpoints } from './listeners.ts';
import { brokerApis, type NodeApis } from './node-apis.ts';
import { openCoordinators } from './open-coordinators.ts';
import { openDiagnostics } from './open-diagnostics.ts';
import { openFetchers } from './open-fetchers.ts';
import { brokerLife, type ClusterMember } from './open-metadata.ts';
import { type NodeOptions, type OpenNode, openNode, STOP_GRACE_MS } from './open-node.ts';
import { openScrub } from './open-scrub.ts';
import { openShares } from './open-shares.ts';
import { openStallHandover } from './open-stall-handover.ts';
import { openStorage } from './open-storage.ts';
import { followMetadata, openTier, type TierFactory } from './open-tier.ts';

export interface BrokerOptions extends NodeOptions {
  /** Called before each client request is handled, for fault injection in tests. */
  readonly intercept?: Interceptor | undefined;
  /** Notified of each client request and its outcome. */
  readonly observers?: readonly RequestObserver[] | undefined;
  /** For embedded brokers: where to record every request and finding. */
  readonly testDiagnostics?: TestDiagnostics | undefined;
  /** Receives tracing spans from the Kafka clients that run inside this process. */
  readonly tracing?: Tracing | undefined;
  /**
   * Overrides the tiered storage factory. Used by simulations, which supply their own store and cannot wait for a
   * module to load.
   */
  readonly makeTier?: TierFactory | undefined;
}

export type OpenBroker = Awaited<ReturnType<typeof openBroker>>;
type Parts = Awaited<ReturnType<typeof openParts>>;

/**
 * Starts a broker, and resolves once it is serving requests. Each component is registered with `running`, which stops
 * them in reverse order at shutdown.
 */
export async function openBroker(
  { intercept, observers = [], testDiagnostics, tracing, makeTier, ...options }: BrokerOptions,
  running: RunningParts,
) {
  if (!options.config.roles.broker) {
    throw new ConfigError('process.roles must include broker to start this node as a broker.');
  }

  const node = await openNode(options, running);
  const parts = await openParts(node, makeTier, running);
  const diagnostics = openDiagnostics(node, parts, (client) => localClients.open(client), testDiagnostics, running);
  const watching = options.config.samsaDiagnostics === 'off' ? observers : [diagnostics, ...observers];
  const apis = await brokerApis({ ...parts, diagnostics }, node, watching, intercept);

  await register(node, parts, running);
  await applyMetadata(node, parts, running);

  const fetchers = openFetchers(node.ports, parts);
  running.add('fetchers', () => fetchers.close());
  parts.reconfigurables.add({ validateReconfiguration: async () => {}, reconfigure: () => fetchers.resize() });

  const guardedApis = openStallHandover(node, parts, apis, running);
  const localClients: LocalClients = openLocalClients(node.ports, parts, guardedApis, tracing);
  running.add('clients', () => stopClients(node, parts, localClients));
  running.add('partition leadership', () => handOverLeadership(parts, fetchers));

  await node.unlessAborted(parts.life.unfence());
  startServing(node, parts, guardedApis);
  parts.mirrorWatch.start(parts.reconfigurables, running);
  await watchAutoBalance(node.ports, parts.metadata, parts.reconfigurables, running);

  return {
    node,
    parts,
    apis,
    localClients,
    diagnostics,
    running,
    readyMs: node.ports.clock.monotonic() - node.startedMs,
  };
}

/** Opens all the components that the request handlers use. */
async function openParts(node: OpenNode, makeTier: TierFactory | undefined, running: RunningParts) {
  const { ports, channel } = node;
  const { config, view, clock, random } = ports;
  const { metadata } = node.parts;
  const image = () => metadata.image();
  const member = { metadata, channel, life: brokerLife(ports, metadata, channel) };

  const logger = ports.loggers.named('samsa.broker');
  const queueRetention = new QueueRetention({ nodeId: config.nodeId, clock, logger, image });
  const storage = await openStorage(ports, member, node.failedDirs, queueRetention, running);
  const { replicas } = storage;
  const waiters = openWaiters(clock, replicas);

  const peers = openPeers(ports, member, running);
  const coordinating = openCoordinators(ports, metadata, replicas, {
    ...peers,
    createInternalTopic: (name): Promise<void> => topics.ensureInternal(name),
  });
  const { reconfigurables } = node;
  const topics = openTopicCreation(ports, member, coordinating.coordinators);

  const fetchMemory = new FetchMemory(config.samsaFetchMaxInFlightBytes);
  const shared = { replicas, topics, fetchMemory, brokerClient: peers.brokerClient, parked: waiters.parked };
  const queueSources = { replicas, image, persister: coordinating.persister, withClient: peers.withClient };
  const shares = openShares(ports, { ...shared, ...queueSources, schedulerClient: coordinating.schedulerClient });
  const { repair, scrub, losses } = openScrub(ports, { ...shared, logs: storage.logs, image }, running);
  const tier = await openTier(ports, { ...shared, metadata, channel, repair }, makeTier);
  if (tier !== null) running.add('tiered storage', () => tier.close());

  const slots = config.maxIncrementalFetchSessionCacheSlots;
  const fetchSessions = new FetchSessionCache({ slots, clock, random });
  ports.limits.watch('fetch-sessions', () => ({ used: fetchSessions.size, max: slots }));
  ports.limits.watch('fetch-memory', () => ({ used: fetchMemory.heldBytes, max: config.samsaFetchMaxInFlightBytes }));

  const transactionWatch = new TransactionWatch({ ...shared, nodeId: config.nodeId, image, clock, logger });
  ports.reports.provide('transactions', () => transactionWatch.findings());
  running.add('transaction checks', () => transactionWatch.stop());

  const lag = new LagMonitor({ ...ports, ...shared, ...coordinating, nodeId: config.nodeId, image, logger });
  running.add('lag sampling', () => lag.stop());

  ports.reports.provide('dataSafety', () => [...storage.logFindings(), ...queueRetention.findings()]);

  return {
    ...node.parts,
    ...member,
    ...storage,
    ...waiters,
    ...peers,
    ...coordinating,
    expiryClock: ports.expiryClock,
    reports: ports.reports,
    reconfigurables,
    mirrorWatch: new MirrorWatch({ ...ports, metadata, replicas }),
    topics,
    fetchMemory,
    shares,
    queueRetention,
    queueSources,
    tier,
    repair,
    scrub,
    losses,
    transactionWatch,
    lag,
    authorizer: node.authorizer(image),
    checkListenerConfigs: (changes: ListenerConfigChanges) =>
      reconfigurables.validateReconfiguration(view.settingsAfter(changes)),
    fetchSessions,
    idempotencyTopic: idempotencyTopic(ports, { clock, image, brokerClient: peers.brokerClient }, topics),
    clientMetrics: new ClientMetrics({ clock, random, image, maxBytes: config.telemetryMaxBytes, logger }),
    advertisedListeners: advertisedEndpoints(config, node.boundListeners),
  };
}

/** Sets up the tracking of delayed requests and callbacks that are waiting for a partition to change. */
function openWaiters(clock: Clock, replicas: ReplicaManager) {
  const parked = new ParkedRequests(clock);
  const changeListeners = new Set<() => void>();
  const notifyChange = (): void => {
    for (const callback of changeListeners) callback();
  };
  replicas.onPartitionChange(({ name }) => {
    parked.checkAndComplete(name);
    notifyChange();
  });
  return { parked, changeListeners, notifyChange };
}

/** Creates the clients that send requests to the controller and to brokers, including this broker itself. */
function openPeers(ports: BrokerPorts, { metadata, channel, life }: ClusterMember, running: RunningParts) {
  const producerIds = new ProducerIds(channel, ports.config.nodeId, () => life.epoch);
  const ownDispatcher = new DeferredDispatcher();
  const brokerClient = new BrokerClient(
    ports,
    () => metadata.image(),
    (...request) => ownDispatcher.dispatch(...request),
  );
  running.add('connections to brokers', () => brokerClient.close());

  let client: Cluster | undefined;
  const withClient = async <T>(read: (cluster: Cluster) => Promise<T>): Promise<T> => {
    client ??= openAdminClient(ports, metadata.image(), 'queues', (...request) => ownDispatcher.dispatch(...request));
    // Each use has its own connections, so that none stays open, and a slow read does not delay others.
    const child = client.createChild();
    return read(child).finally(() => child.close());
  };
  running.add('reads of dead letters', () => client?.close());
  return { producerIds, ownDispatcher, brokerClient, withClient };
}

function openTopicCreation(
  { config, clock, loggers }: BrokerPorts,
  { metadata, channel }: ClusterMember,
  coordinators: Coordinators,
): TopicCreation {
  return new TopicCreation({
    clock,
    coordinators,
    controller: channel,
    otherTopics: [idempotencyKeysTopic(config), ...(hasRemoteStorage(config) ? [remoteMetadataTopic(config)] : [])],
    logger: loggers.named('samsa.broker'),
    image: () => metadata.image(),
    applied: (isAwaited) => metadata.applied(isAwaited),
  });
}

function idempotencyTopic(
  { view }: BrokerPorts,
  ports: InternalPartitionPorts,
  topics: TopicCreation,
): IdempotencyTopic {
  const topic = IDEMPOTENCY_KEYS_TOPIC;
  return {
    retentionMs: () => view.logConfig(topic).retentionMs,
    createIfMissing: async () => {
      if (!ports.image().topicsByName.has(topic)) await topics.ensureInternal(topic);
    },
    open: (reset, apply) => new InternalPartition(ports, { topic, partition: 0 }, reset, apply),
  };
}

async function register({ unlessAborted }: OpenNode, parts: Parts, running: RunningParts): Promise<void> {
  const { config, life, logs, advertisedListeners: endpoints, onlineDirs: logDirs } = parts;
  running.add('registration', () => life.shutDown());
  const logEnds = () => leaderlessLogEnds(parts.metadata.appliedImage(), logs.all());
  const missingHeads = () =>
    [...logs.all()].flatMap(({ topicId, topicPartition: { partition }, missingHead }) =>
      missingHead === undefined ? [] : { topicId, partition, firstOffset: missingHead.to },
    );
  const identity = { endpoints, rack: config.brokerRack, logDirs, logEnds, missingHeads };
  await unlessAborted(life.register(identity));
  await logs.recordBrokerEpoch(life.epoch);
}

/**
 * Applies the metadata to the replicas, coordinators and configs. Call this only after the broker has registered,
 * because registration revokes any partition leadership from its previous run. Otherwise the broker could reuse an old
 * leader epoch, and its logs could diverge from the other replicas.
 */
async function applyMetadata({ ports, sockets }: OpenNode, parts: Parts, running: RunningParts): Promise<void> {
  const { config, view, loggers, metadata, replicas, coordinators, logs } = parts;
  ports.reports.provide('configs', () => unusableConfigFindings(parts));

  const warnOfIdle = idleWarnings(loggers.named('samsa.broker'));
  const brokerMetadata = new BrokerMetadata({
    replicas,
    coordinators,
    nodeId: config.nodeId,
    onBrokerConfigs: () => {
      sockets.updateLimits(connectionLimits(view.current()));
      parts.reconfigurables.reconfigure(view.current().settings);
      warnOfIdle(view.alteredKeys());
    },
    onTopicConfigs: (topics) => {
      for (const { name: topic, partitions } of topics) {
        const config = view.logConfig(topic);
        for (const partition of partitions.keys()) logs.get({ topic, partition })?.updateConfig(config);
      }
    },
  });

  running.add('coordinators', () => {
    parts.positionChecks.stop();
    for (const { coordinator } of coordinators.all) coordinator.shutdown();
  });
  running.add('share partitions', () => parts.shares.stop());
  running.add('topic creations', () => parts.topics.deleted.clear());

  await metadata.addListener(async (image, delta) => {
    parts.brokerClient.disconnectFromEnded(delta.brokers);
    parts.brokerClient.disconnectFromDeposed(delta);
    parts.topics.deleted.topicsChanged(delta.topics.values(), image);
    await brokerMetadata.apply(image, delta);
    void coordinators.allLoaded().then(() => parts.positionChecks.topicsChanged([...delta.topics.values()]));
    followMetadata(parts.tier, delta, ports);
    parts.notifyChange();
  });

  // A new cluster stores its min.insync.replicas in the metadata (KIP-966), so raising it in the file does nothing.
  const { minInsyncReplicas } = view.current();
  if (minInsyncReplicas >= config.minInsyncReplicas) return;

  const wanted = `min.insync.replicas=${config.minInsyncReplicas}`;
  loggers
    .named('samsa.broker')
    .warn(
      {},
      `${wanted} has no effect, because the cluster's own value of ${minInsyncReplicas} overrides it. Run samsa config set broker default ${wanted}`,
    );
}

function openLocalClients(
  { config, view, clock, random, network, timeBudget, executor, loggers }: BrokerPorts,
  { advertisedListeners, brokerClient, metadata }: Parts,
  apis: NodeApis,
  tracing: Tracing | undefined,
): LocalClients {
  const logger = loggers.named('samsa.broker');
  const warnings = new RepeatedWarnings(clock);
  const onOversized: ClientPorts['onOversized'] = (groupId, { topic, partition }, { message }) =>
    warnings.warn('oversized job', (leftOut) =>
      logger.warn({ groupId, topic, partition, leftOut }, `a queue's worker cannot receive a job: ${message}`),
    );
  const excerptFor = excerptsBy(executor, config.samsaMaxDecompressedBatchBytes);
  const topicIdOf = (topic: string) => metadata.image().topicsByName.get(topic)?.id;
  const maxMessageBytesOf = (topic: string) => view.logConfig(topic).maxMessageBytes;
  const ports = { clock, random, network, timeBudget, tracing, excerptFor, onOversized, topicIdOf, maxMessageBytesOf };
  return new LocalClients({ ...ports, serve: apis.serveLocal, config, advertisedListeners, brokerClient });
}

function startServing({ clientDispatcher }: OpenNode, parts: Parts, apis: NodeApis): void {
  parts.logDirs.registered();
  parts.moves.resume();
  parts.tier?.start();
  parts.scrub.start();
  parts.transactionWatch.start();
  parts.lag.start();
  clientDispatcher.start(apis.serve);
  parts.ownDispatcher.start(apis.serveBroker);
  parts.queueRetention.start(parts.queueSources);
}

function stopClients(node: OpenNode, parts: Parts, localClients: LocalClients): Promise<unknown> {
  const { sockets, boundListeners, clientDispatcher } = node;
  const names = boundListeners.flatMap(({ name }) =>
    parts.config.controllerListenerNames.includes(name) ? [] : [name],
  );
  const stopped = Promise.all([
    sockets.stop(clientDispatcher.isReady ? STOP_GRACE_MS : 0, names),
    localClients.close(),
  ]);
  // Complete the requests that are waiting for a partition to change. Requests that are still being processed are
  // completed by their handlers.
  parts.parked.close();
  for (const { coordinator } of parts.coordinators.all) coordinator.stopWaiting();
  parts.abortCoordinatorRequests();
  return stopped;
}

/**
 * Transfers partition leadership to other brokers, and keeps serving clients until the transfer is confirmed. As a
 * follower, this broker keeps fetching until it has left each ISR, because leaders wait for their in-sync followers. If
 * this is the only broker, it remains the leader until it has sent its last response.
 */
async function handOverLeadership({ config, metadata, life }: Parts, fetchers: { leave(): void }): Promise<void> {
  fetchers.leave();
  metadata.quorum.leave();
  const others = [...metadata.image().brokers.values()].filter(({ id }) => id !== config.nodeId);
  if (others.some(({ fenced }) => !fenced)) await life.shutDown();
}
