/**
 * Opens the components common to all node roles: the directory locks, the sockets, a replica of the metadata log, the
 * controller APIs, and the channel to the active controller.
 */

import { getHeapStatistics } from 'node:v8';
import packageJson from '../../../package.json' with { type: 'json' };
import type { RunningParts } from '../../common/async/running-parts.ts';
import { TimeBudget } from '../../common/async/time-budget.ts';
import { unlessAborted } from '../../common/async/unless-aborted.ts';
import { BufferPool } from '../../common/collections/buffer-pool.ts';
import { TimerHeap } from '../../common/collections/timer-heap.ts';
import { Limits } from '../../common/metrics/limits.ts';
import type { BoundListener } from '../../common/net/connection.ts';
import { DEFAULT_QUEUED_REQUEST_BYTES } from '../../common/net/limits.ts';
import { type Clock, SystemClock } from '../../common/platform/clock.ts';
import type { FileSystem } from '../../common/platform/files/file-system.ts';
import { NodeFileSystem } from '../../common/platform/files/node-file-system.ts';
import type { Logger } from '../../common/platform/logging/logger.ts';
import { LoggerLevels } from '../../common/platform/logging/logger-levels.ts';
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
import { ConfigView } from '../effective-config/config-view.ts';
import { StatusReports } from '../health/status-reports.ts';
import { lockDirectories } from '../log/directories/directory-lock.ts';
import { DiskSpace } from '../log/directories/disk-space.ts';
import { ExpiryClock } from '../log/expiry-clock.ts';
import { refuseForeignContent } from '../metadata/directories/foreign-content.ts';
import type { MetadataImage } from '../metadata/image/image.ts';
import { securityRecords } from '../metadata/image/security-records.ts';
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
import type { MetadataCredentialsOptions } from '../security/sasl/scram-credentials.ts';
import { watchTlsFiles } from '../security/tls-files.ts';
import { DefaultExecutor } from './default-executor.ts';
import type { NodeParts } from './handler-context.ts';
import { listenersTls } from './listeners.ts';
import { controllerApis, type NodeApis, newControllerApis } from './node-apis.ts';
import { openChannel, openMetadata } from './open-metadata.ts';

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
  /** Whether to warn about event loop stalls. This is intended for processes that run nothing but this node. */
  readonly watchesLoop?: boolean;
}

/** How long a graceful shutdown waits for clients to read their responses. */
export const STOP_GRACE_MS = 10_000;

export interface OpenNode {
  /** When startup began, on the node's clock. */
  readonly startedMs: number;
  readonly ports: BrokerPorts;
  readonly parts: NodeParts & { readonly quotas: Quotas; readonly certificates: CertificateExpiry };
  readonly channel: ControllerChannel;
  readonly sockets: SocketServer;
  readonly boundListeners: readonly BoundListener[];
  /** Defers requests on the client listeners until the broker is ready. */
  readonly clientDispatcher: DeferredDispatcher;
  /** The APIs served on the controller listeners. */
  readonly controllers: NodeApis;
  readonly tls: ListenersTls | null;
  readonly reconfigurables: Reconfigurables;
  readonly stats: RequestStats;
  readonly loopWatch: LoopWatch | null;
  /** The source of SCRAM credentials and delegation tokens for authentication. */
  readonly credentials: MetadataCredentialsOptions;
  /** The unusable log directories, each with its error. */
  readonly failedDirs: ReadonlyMap<string, Error>;
  readonly authorizer: (image: () => MetadataImage) => Authorizer | null;
  /** Rejects if startup is aborted before `work` settles. */
  readonly unlessAborted: <T>(work: Promise<T>) => Promise<T>;
}

/** Resolves once the node has loaded the metadata, which requires a quorum leader. */
export async function openNode(
  {
    config,
    logger,
    fs = new NodeFileSystem(),
    clock: clockBelow = new SystemClock(),
    livenessClock: livenessBelow,
    random = systemRandom,
    network = nodeNetwork,
    executor = new DefaultExecutor(clockBelow, logger),
    sandbox = executor instanceof InlineExecutor ? new InlineSandbox() : new DefaultSandbox(logger),
    buffers = new BufferPool(),
    onFatal,
    signal = new AbortController().signal,
    watchesLoop = false,
  }: NodeOptions,
  running: RunningParts,
): Promise<OpenNode> {
  running.add('executor', () => executor.close());
  running.add('sandbox', () => sandbox.close());

  const clock = new TimerHeap(clockBelow);
  const livenessClock = livenessBelow === undefined ? clock : new TimerHeap(livenessBelow);
  const startedMs = clock.monotonic();
  const loggers = new LoggerLevels(logger, rootLogLevel(config));
  const view = new ConfigView(config, loggers, logger);

  const certificates = new CertificateExpiry(config.nodeId, clock, loggers.named('samsa.network'));
  running.add('certificate checks', () => certificates.close());

  const reports = new StatusReports();
  reports.provide('certificates', () => certificates.findings());
  reports.provide('version', () => packageJson.version);

  const limits = new Limits();
  limits.watch('heap', () => {
    const { used_heap_size: used, heap_size_limit: max } = getHeapStatistics();
    return { used, max };
  });
  reports.provide('limits', () =>
    limits
      .warnings()
      .map(({ text, advice }) => ({ status: 'warning', text: `node ${config.nodeId} has ${text}`, advice })),
  );

  let isLoaded = false;
  // Until the metadata is loaded, assume that there are other nodes.
  const hasPeers = (): boolean => !isLoaded || nodeIdsOf(metadata).some((id) => id !== config.nodeId);
  const nodeConnections = new NodeConnections({
    config,
    certificates,
    hasPeers,
    ports: { clock: livenessClock, random, network },
    settings: () => view.current().settings,
    logger: loggers.named('samsa.network'),
  });

  const stats = new RequestStats(clock);
  const loopWatch = watchesLoop ? new LoopWatch(clock, stats, loggers.named('samsa.request')) : null;
  running.add('event loop monitor', () => loopWatch?.close());
  const timeBudget = new TimeBudget(clock, (nowMs) => loopWatch?.turn(nowMs));

  const diskSpaces = new Map<string, DiskSpace>();
  const expiryClock = new ExpiryClock({
    clock,
    fs,
    suspendedMs: () => clockBelow.suspendedMs?.() ?? 0,
    logger: loggers.named('samsa.log'),
    directory: config.metadataLogDir,
    graceMs: () => view.current().samsaClockJumpGraceMs,
  });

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
    limits,
    reports,
    onFatal(failure) {
      logger.error({ err: failure }, `${failure.message}; shutting down the broker`);
      onFatal?.(failure);
    },
  };

  const clientDispatcher = new DeferredDispatcher();
  const controllerDispatcher = new DeferredDispatcher();

  const reconfigurables = new Reconfigurables();
  const settings = () => view.current().settings;
  const reload = (): void => reconfigurables.reconfigure(settings());
  const isRefused = () => certificates.refusals.size > 0;
  running.add(
    'TLS file checks',
    await watchTlsFiles(settings, reload, isRefused, clock, loggers.named('samsa.network')),
  );

  const tls = await listenersTls(config, clock, loggers.named('samsa.network'), certificates, hasPeers);
  await nodeConnections.preload();

  const quotas = new Quotas({ ...quotaWindows(config), clock, network, logger: loggers.named('samsa.request') });
  const sockets = new SocketServer({
    buffers,
    timeBudget,
    clock: livenessClock,
    network,
    listeners: netListeners(config, tls?.current ?? new Map()),
    handler: (frame, connection, turn) =>
      (connection.isPrivileged ? controllerDispatcher : clientDispatcher).dispatch(frame, connection, turn),
    limits: netLimits(config),
    maxDescriptors: fs.maxDescriptors,
    addressThrottleMs: (ip) => quotas.connectionThrottleMs(ip),
    logger: loggers.named('samsa.network'),
    whereHttpIs: whereHttpIs(config),
  });

  // This precedes the wait for the quorum, which a node with an expired certificate cannot join until it is renewed.
  reconfigurables.add({
    validateReconfiguration: async (changed) => tls?.validate(changed),
    reconfigure: (changed) => {
      void tls?.reload(changed, (listener, loaded) => sockets.updateTls(listener, loaded));
      void nodeConnections.reload();
    },
  });

  limits.watch('connections', () => ({
    used: sockets.connectionCount,
    max: Math.min(connectionLimits(view.current()).maxConnections, fs.maxDescriptors),
  }));
  const { queuedMaxRequestBytes: requestBytes } = netLimits(config);
  limits.watch('request-memory', () => ({
    used: sockets.queuedRequestBytes,
    max: requestBytes < 0 ? DEFAULT_QUEUED_REQUEST_BYTES : requestBytes,
  }));

  const directories = [...config.logDirs, config.metadataLogDir];
  refuseForeignContent(fs, directories);
  // Lock the directories first, because two nodes that shared a directory would destroy each other's data.
  const locked = await lockDirectories(directories, fs, logger);
  running.add('locks', () => locked.release());
  const usableDirs = usableLogDirs(config, locked.failed, logger);

  const diskSpaceOptions = {
    fs,
    clock,
    reserveBytes: config.samsaLogDirReserveBytes,
    logger: loggers.named('samsa.log'),
  };
  for (const directory of new Set([...usableDirs, config.metadataLogDir])) {
    diskSpaces.set(directory, await DiskSpace.open(directory, diskSpaceOptions));
  }

  const boundListeners = await sockets.start();
  running.add('sockets', () => sockets.stop(0));

  const beforeMetadata = { config, clock, timeBudget, sandbox, network, buffers, view, loggers };
  const metadata = await openMetadata(ports, { logDirs: usableDirs, ignoresCase: locked.ignoresCase }, boundListeners, {
    signal,
    startServing: async (self, clusterId) => {
      controllerDispatcher.early = await newControllerApis(beforeMetadata, { stats, tls, random }, self, clusterId);
      return () => {
        controllerDispatcher.early = undefined;
      };
    },
  });
  running.add('metadata log', () => metadata.close());

  const acls = authorizerConfig(config.settings);
  const deadLetterPrefix = () => view.current().settings.text('errors.deadletterqueue.topic.name.prefix') ?? '';
  const authorizer = (image: () => MetadataImage): Authorizer | null =>
    acls === null
      ? null
      : new Authorizer({
          ...acls,
          deadLetterPrefix,
          configs: () => image().configsByResource,
          acls: () => (isLoaded ? securityRecords(image()).acls : undefined),
        });

  const parts = {
    ...beforeMetadata,
    metadata,
    quotas,
    certificates,
    audit: new AuditLog(loggers.named('samsa.audit'), clock, acls !== null),
    authorizer: authorizer(() => metadata.committedImage()),
  };

  const credentials = { image: () => metadata.image(), random, tokenSecret: config.delegationTokenSecretKey };
  const controllers = await controllerApis(parts, { stats, tls, credentials });
  running.add("controllers' listeners", () => sockets.stop(STOP_GRACE_MS, config.controllerListenerNames));
  running.add('quorum leadership', () => metadata.quorum.resign());
  controllerDispatcher.start(controllers.serve);

  await unlessAborted(metadata.ready(), signal);
  isLoaded = true;
  view.follow(() => metadata.image());
  quotas.follow(() => metadata.image());

  const channel = openChannel(ports, metadata, controllers.serveBroker);
  running.add('channel to the controller', () => channel.close());

  if (config.samsaAutoVoters && config.roles.controller) {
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

  for (const diskSpace of diskSpaces.values()) diskSpace.start();
  running.add('disk space checks', () => Promise.all(Array.from(diskSpaces.values(), (diskSpace) => diskSpace.stop())));

  return {
    ports,
    parts,
    channel,
    sockets,
    boundListeners,
    clientDispatcher,
    controllers,
    tls,
    reconfigurables,
    stats,
    loopWatch,
    credentials,
    startedMs,
    authorizer,
    failedDirs: locked.failed,
    unlessAborted: (work) => unlessAborted(work, signal),
  };
}

/** The IDs of all voters and registered nodes, including any that are down. */
function nodeIdsOf(metadata: NodeParts['metadata']): number[] {
  const { brokers, controllers } = metadata.image();
  return [...metadata.quorum.voters.map(({ voterId }) => voterId), ...brokers.keys(), ...controllers.keys()];
}
