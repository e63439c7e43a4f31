/**
 * Opens the components common to all node roles: the directory locks, the sockets, a replica of the metadata log, the
 * controller APIs, and the channel to the active controller.
 */

import packageJson from '../../../package.json' with { type: 'json' };
import type { RunningParts } from '../../common/async/running-parts.ts';
import { TimeBudget } from '../../common/async/time-budget.ts';
import { unlessAborted } from '../../common/async/unless-aborted.ts';
import { BufferPool } from '../../common/collections/buffer-pool.ts';
import { TimerHeap } from '../../common/collections/timer-heap.ts';
import { hasSafeguard } from '../../common/config/safeguards.ts';
import { Limits } from '../../common/metrics/limits.ts';
import type { BoundListener } from '../../common/net/connection.ts';
import { DEFAULT_QUEUED_REQUEST_BYTES } from '../../common/net/limits.ts';
import { type Clock, SystemClock } from '../../common/platform/clock.ts';
import type { FileSystem } from '../../common/platform/files/file-system.ts';
import { NodeFileSystem } from '../../common/platform/files/node-file-system.ts';
import { heapLimitBytes, heapUsedBytes } from '../../common/platform/heap-limit.ts';
import type { Logger } from '../../common/platform/logging/logger.ts';
import { LoggerLevels } from '../../common/platform/logging/logger-levels.ts';
import type { MemberGrace } from '../../common/platform/member-grace.ts';
import type { Network } from '../../common/platform/network/network.ts';
import { nodeNetwork } from '../../common/platform/network/node-network.ts';
import { type Random, systemRandom } from '../../common/platform/random.ts';
import { DefaultSandbox } from '../../common/platform/workers/default-sandbox.ts';
import { type Executor, InlineExecutor } from '../../common/platform/workers/executor.ts';
import { InlineSandbox, type Sandbox } from '../../common/platform/workers/sandbox.ts';
import type { BrokerConfig } from '../config/broker-config.ts';
import { rootLogLevel } from '../config/log-level.ts';
import { Reconfigurables } from '../config/reconfigurable.ts';
import { authorizerConfig } from '../config/security/authorizer-config.ts';
import { AuditLog } from '../dispatch/audit-log.ts';
import { DeferredDispatcher } from '../dispatch/deferred-dispatcher.ts';
import { RequestStats } from '../dispatch/request-stats.ts';
import {
  connectionLimits,
  netLimits,
  netListeners,
  quotaWindows,
  whereHttpIs,
} from '../effective-config/component-options.ts';
import { type ConfigDialect, ConfigView } from '../effective-config/config-view.ts';
import { fullDiskFindings, stallFindings } from '../health/disk-problems.ts';
import { StatusReports } from '../health/status-reports.ts';
import { type LockedDirectories, lockDirectories } from '../log/directories/directory-lock.ts';
import { DiskSpace } from '../log/directories/disk-space.ts';
import { DiskStalls } from '../log/directories/disk-stalls.ts';
import { WatchedFileSystem } from '../log/directories/watched-file-system.ts';
import { ExpiryClock } from '../log/expiry-clock.ts';
import { Incidents } from '../log/incidents.ts';
import { refuseUnsafeFormat } from '../metadata/directories/unsafe-format.ts';
import type { MetadataImage } from '../metadata/image/image.ts';
import { securityRecords } from '../metadata/image/security-records.ts';
import type { MetadataNode } from '../metadata/metadata-node.ts';
import { LoopWatch } from '../metrics/loop-watch.ts';
import { SocketServer } from '../network/server.ts';
import type { ControllerChannel } from '../peers/controller-channel.ts';
import { usableLogDirs } from '../peers/log-dirs.ts';
import { NodeConnections } from '../peers/node-connections.ts';
import type { BrokerPorts } from '../ports.ts';
import { Authorizer } from '../security/authorizer.ts';
import { CertificateExpiry } from '../security/certificate-expiry.ts';
import type { ListenersTls } from '../security/listener-tls.ts';
import { Quotas } from '../security/quotas/quotas.ts';
import { Revocations } from '../security/sasl/revocations.ts';
import type { MetadataCredentialsOptions } from '../security/sasl/scram-credentials.ts';
import { watchTlsFiles } from '../security/tls-files.ts';
import { DefaultExecutor } from './default-executor.ts';
import type { NodeParts } from './handler-context.ts';
import { listenersTls } from './listeners.ts';
import { controllerApis, type NodeApis, newControllerApis } from './node-apis.ts';
import { openChannel, openMetadata } from './open-metadata.ts';
import { turnClientsAwayIfSlow } from './slow-start.ts';

export interface NodeOptions {
  readonly config: BrokerConfig;
  /**
   * The logger to write to. It must not filter by level itself, because `samsa.log.level` and the broker's logger
   * levels decide what is logged.
   */
  readonly logger: Logger;
  readonly fs?: FileSystem;
  readonly clock?: Clock;
  /**
   * The clock for heartbeats, elections and timeouts between nodes. Defaults to `clock`. An embedded cluster passes a
   * real-time clock, so that tests can advance `clock` without causing a failover.
   */
  readonly livenessClock?: Clock;
  /** The Kafka release that a test broker presents: the feature levels of a new cluster, and its config names. */
  readonly release?: { readonly features: ReadonlyMap<string, number>; readonly configs: ConfigDialect } | undefined;
  /** Keeps running consumers in their groups while a test advances `clock`. */
  readonly memberGrace?: MemberGrace;
  readonly random?: Random;
  readonly network?: Network;
  /** Runs CPU-heavy jobs, and is closed with the node. Default: worker threads. */
  readonly executor?: Executor;
  /**
   * Evaluates client-supplied patterns and schemas. By default this happens on worker threads, or on the event loop if
   * `executor` is an `InlineExecutor`.
   */
  readonly sandbox?: Sandbox;
  readonly buffers?: BufferPool;
  /** Called when the node cannot continue because its metadata log is unwritable. The caller must stop the node. */
  readonly onFatal?: (failure: Error) => void;
  /** Aborts startup, which may be waiting for other nodes. Startup then rejects with the signal's reason. */
  readonly signal?: AbortSignal | undefined;
}

/** How long a graceful shutdown waits for clients to read their responses. */
export const STOP_GRACE_MS = 10_000;

export interface OpenNode extends Services, Server {
  readonly parts: NodeParts & { readonly quotas: Quotas; readonly certificates: CertificateExpiry };
  readonly channel: ControllerChannel;
  readonly boundListeners: readonly BoundListener[];
  /** The APIs served on the controller listeners. */
  readonly controllers: NodeApis;
  readonly reconfigurables: Reconfigurables;
  /** The source of SCRAM credentials and delegation tokens for authentication. */
  readonly credentials: MetadataCredentialsOptions;
  /** The unusable log directories, each with its error. */
  readonly failedDirs: ReadonlyMap<string, Error>;
  readonly authorizer: (image: () => MetadataImage) => Authorizer | null;
  /** Rejects if startup is aborted before `work` settles. */
  readonly unlessAborted: <T>(work: Promise<T>) => Promise<T>;
}

/** The ports, and the other services that are created with them. */
interface Services {
  /** When startup began, on the node's clock. */
  readonly startedMs: number;
  readonly ports: BrokerPorts;
  readonly certificates: CertificateExpiry;
  readonly stats: RequestStats;
  readonly loopWatch: LoopWatch;
  /** Aborted when the node stops. */
  readonly stopping: AbortSignal;
  /** The map behind `ports.diskSpaces`. It is empty until `openDirectories` fills it. */
  readonly diskSpaces: Map<string, DiskSpace>;
}

/** The socket server, and the components that its connections pass through. */
interface Server {
  readonly sockets: SocketServer;
  readonly tls: ListenersTls | null;
  readonly quotas: Quotas;
  /** Defers requests on the client listeners until the broker is ready. */
  readonly clientDispatcher: DeferredDispatcher;
  readonly controllerDispatcher: DeferredDispatcher;
}

interface Directories extends Pick<LockedDirectories, 'failed' | 'ignoresCase'> {
  /** The usable entries of `log.dirs`. */
  readonly logDirs: readonly string[];
}

/**
 * Resolves once the node has loaded the metadata, which requires a quorum leader. The order of the phases also
 * determines the shutdown order, because `running` stops its components in reverse.
 */
export async function openNode(options: NodeOptions, running: RunningParts): Promise<OpenNode> {
  const { config, logger, signal = new AbortController().signal } = options;

  let isLoaded = false;
  // TLS needs this before `metadata` exists (see below). Until it is loaded, assume that there are other nodes.
  const hasPeers = (): boolean => !isLoaded || nodeIdsOf(metadata).some((id) => id !== config.nodeId);

  const services = createServices(options, hasPeers, running);
  const { ports, stats, stopping } = services;
  const { view, random } = ports;

  // Enable TLS reloads before waiting for the quorum, which a node cannot join with an expired certificate.
  const reconfigurables = new Reconfigurables();
  const tls = await loadTls(services, reconfigurables, hasPeers, running);
  const server = createServer(ports, tls);
  enableTlsReloads(ports, server, reconfigurables);
  watchSocketLimits(ports, server);

  // Lock before any write: two nodes that share a directory would destroy each other's data.
  const directories = await openDirectories(services, logger, running);

  // Listen before joining the quorum: the node advertises its bound ports, and new controllers query each other to
  // bootstrap a cluster.
  const { sockets, quotas } = server;
  const boundListeners = await sockets.start();
  running.add('sockets', () => sockets.stop(0));

  let joined: MetadataNode | undefined;
  const progress = { isAlone: () => isAlone(config, joined), waitsFor: () => startupWait(joined, isLoaded) };
  if (config.roles.broker) turnClientsAwayIfSlow(ports, { ...server, ...progress }, running);

  const metadata = await joinQuorum(services, server, directories, boundListeners, signal);
  joined = metadata;
  running.add('metadata log', () => metadata.close());
  // Any stalled directory may block the metadata log, because all of them share the thread pool.
  ports.diskStalls.onStall(() => metadata.quorum.stepDown());

  // Serve the controller APIs before waiting for the metadata, because electing a leader may need this node's vote.
  const { parts, authorizer } = createHandlerParts(services, quotas, metadata, () => isLoaded);
  const revocations = new Revocations();
  const tokenSecret = config.delegationTokenSecretKey;
  const credentials = { image: () => metadata.image(), random, tokenSecret, revocations };
  const controllers = await controllerApis(parts, { stats, tls, credentials, stopping });
  serveControllerApis(parts, server, controllers, running);

  // Dynamic configs, quotas and ACLs apply only once the metadata has caught up, because earlier images may be stale.
  await unlessAborted(metadata.ready(), signal);
  isLoaded = true;
  view.follow(() => metadata.image());
  quotas.follow(() => metadata.image());
  await metadata.addListener(revocations.onImage);
  if (tls !== null) await applyDynamicTls(ports, sockets, tls);

  const channel = openChannel(ports, metadata, controllers.serveBroker);
  running.add('channel to the controller', () => channel.close());

  if (config.samsaAutoVoters && config.roles.controller) await startAutoVoters(ports, metadata, running);
  startDiskSpaceChecks(ports, running);

  return {
    ...services,
    ...server,
    parts,
    channel,
    boundListeners,
    controllers,
    reconfigurables,
    credentials,
    authorizer,
    failedDirs: directories.failed,
    unlessAborted: (work) => unlessAborted(work, signal),
  };
}

/** Creates the services that all later phases use. */
function createServices(options: NodeOptions, hasPeers: () => boolean, running: RunningParts): Services {
  const { config, logger, onFatal } = options;
  const { baseFs, baseClock, baseLivenessClock, random, network, executor, sandbox, buffers } = platformOf(options);
  running.add('executor', () => executor.close());
  running.add('sandbox', () => sandbox.close());

  const timers = new TimerHeap(baseClock);
  const livenessClock = baseLivenessClock === undefined ? timers : new TimerHeap(baseLivenessClock);
  const startedMs = timers.monotonic();
  const loggers = new LoggerLevels(logger, rootLogLevel(config));
  const view = new ConfigView(config, loggers, logger, options.release?.configs);

  const diskStalls = new DiskStalls({
    directories: [...config.logDirs, config.metadataLogDir],
    timeoutMs: config.brokerSessionTimeoutMs,
    // A real disk works in real time, even while a test advances the node's clock.
    clock: baseFs instanceof NodeFileSystem ? new SystemClock() : livenessClock,
    logger: loggers.named('samsa.log'),
  });
  running.add('disk stall checks', () => diskStalls.close());
  const diskSpaces = new Map<string, DiskSpace>();
  const fs = new WatchedFileSystem(baseFs, diskStalls, diskSpaces);

  const expiryClock = new ExpiryClock({
    clock: timers,
    fs,
    suspendedMs: () => baseClock.suspendedMs?.() ?? 0,
    logger: loggers.named('samsa.log'),
    directory: config.metadataLogDir,
    graceMs: () => view.current().samsaClockJumpGraceMs,
  });
  const clock = expiryClock.nodeClock;

  const certificates = new CertificateExpiry(config.nodeId, clock, loggers.named('samsa.network'));
  running.add('certificate checks', () => certificates.close());

  const limits = createLimits();
  const reports = createStatusReports(config, certificates, limits, diskSpaces);
  reports.provide('stalls', () => stallFindings(config.nodeId, diskStalls));
  const incidents = new Incidents(clock);
  reports.provide('incidents', () => incidents.findings());

  const nodeConnections = new NodeConnections({
    config,
    certificates,
    hasPeers,
    ports: { clock: livenessClock, random, network },
    settings: () => view.current().settings,
    logger: loggers.named('samsa.network'),
  });

  const stats = new RequestStats(clock);
  const loopWatch = new LoopWatch(clock, stats, loggers.named('samsa.request'));
  running.add('event loop monitor', () => loopWatch.close());
  const timeBudget = new TimeBudget(clock, (nowMs) => loopWatch.beginSlice(nowMs));

  const stopping = new AbortController();
  running.add('refresh of OAuth keys', () => stopping.abort());

  const ports: BrokerPorts = {
    config,
    view,
    loggers,
    fs,
    clock,
    livenessClock,
    expiryClock,
    timeBudget,
    random,
    network,
    nodeConnections,
    executor,
    sandbox,
    buffers,
    diskSpaces,
    diskStalls,
    limits,
    reports,
    incidents,
    memberGrace: options.memberGrace,
    newClusterFeatures: options.release?.features,
    onFatal(failure) {
      logger.error({ err: failure }, `${failure.message}; shutting down the broker`);
      onFatal?.(failure);
    },
  };

  return { startedMs, ports, certificates, stats, loopWatch, diskSpaces, stopping: stopping.signal };
}

/** The platform implementations that the caller supplied, with defaults for the rest. */
function platformOf({
  logger,
  fs: baseFs = new NodeFileSystem(),
  clock: baseClock = new SystemClock(),
  livenessClock: baseLivenessClock,
  random = systemRandom,
  network = nodeNetwork,
  executor = new DefaultExecutor(baseClock, logger),
  sandbox = executor instanceof InlineExecutor ? new InlineSandbox() : new DefaultSandbox(logger),
  buffers = new BufferPool(),
}: NodeOptions) {
  return { baseFs, baseClock, baseLivenessClock, random, network, executor, sandbox, buffers };
}

/** Creates the registry of resource limits, starting with the heap. Other components add their own limits. */
function createLimits(): Limits {
  const limits = new Limits();
  limits.watch('heap', () => ({ used: heapUsedBytes(), max: heapLimitBytes() }));
  return limits;
}

function createStatusReports(
  config: BrokerConfig,
  certificates: CertificateExpiry,
  limits: Limits,
  diskSpaces: ReadonlyMap<string, DiskSpace>,
): StatusReports {
  const reports = new StatusReports();
  reports.provide('certificates', () => certificates.findings());
  reports.provide('version', () => packageJson.version);
  reports.provide('limits', () => [
    ...fullDiskFindings(config.nodeId, diskSpaces),
    ...limits
      .warnings()
      .map(({ text, advice }) => ({ status: 'warning' as const, text: `node ${config.nodeId} has ${text}`, advice })),
  ]);
  return reports;
}

/** Loads the keystores and truststores for inbound and outbound connections, and watches their files. */
async function loadTls(
  { ports, certificates }: Services,
  reconfigurables: Reconfigurables,
  hasPeers: () => boolean,
  running: RunningParts,
): Promise<ListenersTls | null> {
  const { config, view, loggers, clock, nodeConnections } = ports;

  // Watch the files before loading them, so that no change is missed.
  const settings = () => view.current().settings;
  const reload = (): void => reconfigurables.reconfigure(settings());
  const isRefused = () => certificates.refusals.size > 0;
  const stopWatching = await watchTlsFiles(settings, reload, isRefused, clock, loggers.named('samsa.network'));
  running.add('TLS file checks', stopWatching);

  const tls = await listenersTls(config, clock, loggers.named('samsa.network'), certificates, hasPeers);
  await nodeConnections.preload();
  return tls;
}

/** Creates the socket server, which does not listen yet. */
function createServer(ports: BrokerPorts, tls: ListenersTls | null): Server {
  const { config, loggers, fs, clock, livenessClock, timeBudget, network, buffers } = ports;
  const clientDispatcher = new DeferredDispatcher();
  const controllerDispatcher = new DeferredDispatcher();

  const quotas = new Quotas({ ...quotaWindows(config), clock, network, logger: loggers.named('samsa.request') });
  const sockets = new SocketServer({
    buffers,
    timeBudget,
    clock: livenessClock,
    network,
    listeners: netListeners(config, tls?.current ?? new Map()),
    handler: (frame, connection, slot) =>
      (connection.isPrivileged ? controllerDispatcher : clientDispatcher).dispatch(frame, connection, slot),
    limits: netLimits(config),
    maxDescriptors: fs.maxDescriptors,
    addressThrottleMs: (ip) => quotas.connectionThrottleMs(ip),
    logger: loggers.named('samsa.network'),
    whereHttpIs: whereHttpIs(config),
  });

  return { sockets, tls, quotas, clientDispatcher, controllerDispatcher };
}

function enableTlsReloads(
  { nodeConnections }: BrokerPorts,
  { sockets, tls }: Server,
  reconfigurables: Reconfigurables,
): void {
  reconfigurables.add({
    validateReconfiguration: async (changed) => tls?.validate(changed),
    reconfigure: (changed) => {
      void tls?.reload(changed, (listener, loaded) => sockets.updateTls(listener, loaded));
      void nodeConnections.reload();
    },
  });
}

/**
 * Applies the dynamic TLS configs before any client request is served. Clients that connected during startup were
 * admitted under the static configs, so they have to connect again.
 */
function applyDynamicTls({ config, view }: BrokerPorts, sockets: SocketServer, tls: ListenersTls): Promise<void> {
  return tls.reload(view.current().settings, (listener, loaded) => {
    sockets.updateTls(listener, loaded);
    // The quorum already depends on the connections of the controller listeners.
    if (!config.controllerListenerNames.includes(listener)) sockets.disconnect(listener, 'its TLS configs changed');
  });
}

function watchSocketLimits({ config, view, fs, limits }: BrokerPorts, { sockets }: Server): void {
  limits.watch('connections', () => ({
    used: sockets.connectionCount,
    max: Math.min(connectionLimits(view.current()).maxConnections, fs.maxDescriptors),
  }));

  const { queuedMaxRequestBytes: requestBytes } = netLimits(config);
  limits.watch('request-memory', () => ({
    used: sockets.queuedRequestBytes,
    max: requestBytes < 0 ? DEFAULT_QUEUED_REQUEST_BYTES : requestBytes,
  }));
}

/** Locks the log directories and the metadata directory, and measures their free space. */
async function openDirectories(
  { ports, diskSpaces }: Services,
  logger: Logger,
  running: RunningParts,
): Promise<Directories> {
  const { config, loggers, fs, clock } = ports;

  // Check before locking, so that not even a lock file is written to a directory that is used for something else.
  const directories = [...config.logDirs, config.metadataLogDir];
  refuseUnsafeFormat(fs, directories, config);

  const locked = await lockDirectories(directories, fs, logger);
  running.add('locks', () => locked.release());
  const usableDirs = usableLogDirs(config, locked.failed, logger);

  // If a disk is full, this releases part of its reserve, so it must precede the writes of later phases.
  const diskSpaceOptions = {
    fs,
    clock,
    reserveBytes: config.samsaLogDirReserveBytes,
    logger: loggers.named('samsa.log'),
  };
  for (const directory of new Set([...usableDirs, config.metadataLogDir])) {
    diskSpaces.set(directory, await DiskSpace.open(directory, diskSpaceOptions));
  }

  return { logDirs: usableDirs, failed: locked.failed, ignoresCase: locked.ignoresCase };
}

/** Opens the metadata log. While a new controller has no cluster, it serves only the APIs needed to bootstrap one. */
function joinQuorum(
  { ports, stats, stopping }: Services,
  { tls, controllerDispatcher }: Server,
  directories: Directories,
  boundListeners: readonly BoundListener[],
  signal: AbortSignal,
): Promise<MetadataNode> {
  const { random } = ports;
  const beforeMetadata = partsBeforeMetadata(ports);

  return openMetadata(ports, directories, boundListeners, {
    signal,
    startServing: async (self, clusterId) => {
      const parts = { stats, tls, random, stopping };
      controllerDispatcher.early = await newControllerApis(beforeMetadata, parts, self, clusterId);
      return () => {
        controllerDispatcher.early = undefined;
      };
    },
  });
}

/** The components that request handlers can use before the metadata log is open. */
function partsBeforeMetadata({ config, clock, timeBudget, sandbox, network, buffers, view, loggers }: BrokerPorts) {
  return { config, clock, timeBudget, sandbox, network, buffers, view, loggers };
}

/** Creates the components that request handlers use, and a factory with which the broker creates its own authorizer. */
function createHandlerParts(
  { ports, certificates }: Services,
  quotas: Quotas,
  metadata: MetadataNode,
  isLoaded: () => boolean,
): Pick<OpenNode, 'parts' | 'authorizer'> {
  const { config, view, loggers, clock } = ports;

  const acls = authorizerConfig(config.settings);
  const deadLetterPrefix = () => view.current().settings.text('errors.deadletterqueue.topic.name.prefix') ?? '';
  const authorizer = (image: () => MetadataImage): Authorizer | null => {
    if (acls === null) return null;
    return new Authorizer({
      ...acls,
      opensQueueTopics: !hasSafeguard(config, 'queue-acls'),
      deadLetterPrefix,
      configs: () => image().configsByResource,
      acls: () => (isLoaded() ? securityRecords(image()).acls : undefined),
    });
  };

  const parts = {
    ...partsBeforeMetadata(ports),
    metadata,
    quotas,
    certificates,
    audit: new AuditLog(loggers.named('samsa.audit'), clock, acls !== null),
    authorizer: authorizer(() => metadata.committedImage()),
  };

  return { parts, authorizer };
}

function serveControllerApis(
  { config, metadata }: NodeParts,
  { sockets, controllerDispatcher }: Server,
  controllers: NodeApis,
  running: RunningParts,
): void {
  // On shutdown, the node resigns before these listeners close, so that it can still vote for its successor.
  running.add("controllers' listeners", () => sockets.stop(STOP_GRACE_MS, config.controllerListenerNames));
  running.add('quorum leadership', () => metadata.quorum.resign());

  controllerDispatcher.start(controllers.serve);
}

async function startAutoVoters(
  { config, loggers, clock }: BrokerPorts,
  metadata: MetadataNode,
  running: RunningParts,
): Promise<void> {
  const { AutoVoters } = await import('../metadata/auto-voters.ts');
  const voters = new AutoVoters({
    metadata,
    lostMs: config.samsaAutoVotersLostMs,
    fetchTimeoutMs: config.controllerQuorumFetchTimeoutMs,
    clock,
    logger: loggers.named('samsa.metadata'),
  });
  running.add('automatic voter management', () => voters.close());
}

function startDiskSpaceChecks({ diskSpaces }: BrokerPorts, running: RunningParts): void {
  for (const diskSpace of diskSpaces.values()) diskSpace.start();
  running.add('disk space checks', () => Promise.all(Array.from(diskSpaces.values(), (diskSpace) => diskSpace.stop())));
}

/** Whether the cluster has no other node. Until the metadata log is open, only the configuration can tell. */
function isAlone(config: BrokerConfig, metadata: MetadataNode | undefined): boolean {
  if (!config.roles.controller) return false;
  if (metadata === undefined) return config.quorumVoters.length <= 1 && config.quorumBootstrapServers.length <= 1;
  return metadata.quorum.isOnlyVoter && nodeIdsOf(metadata).every((id) => id === config.nodeId);
}

/** Describes what a starting broker is waiting for. */
function startupWait(metadata: MetadataNode | undefined, isLoaded: boolean): string {
  if (metadata === undefined) return 'its metadata log to open, or for the controllers of the cluster that it joins';
  if (!metadata.quorum.hasLeaderContact) return 'an active controller; check that the controllers are running';
  return isLoaded ? 'its logs to load, and for the controller to accept its registration' : 'the latest metadata';
}

/** The IDs of all voters and registered nodes, including any that are down. */
function nodeIdsOf(metadata: MetadataNode): number[] {
  const { brokers, controllers } = metadata.image();
  return [...metadata.quorum.voters.map(({ voterId }) => voterId), ...brokers.keys(), ...controllers.keys()];
}
