/** Opens the broker's logs and creates the replica manager. */
import { BackgroundTasks } from '../../common/async/background-tasks.ts';
import type { RunningParts } from '../../common/async/running-parts.ts';
import type { Logger } from '../../common/platform/logging/logger.ts';
import { dataSafetyFindings } from '../health/data-safety.ts';
import { LogManager } from '../log/directories/log-manager.ts';
import type { ReplicaAssignment } from '../metadata/controller-requests.ts';
import { METADATA_VERSION, MetadataVersion } from '../metadata/features.ts';
import { DirectoryId, type MetadataImage } from '../metadata/image/image.ts';
import type { MetadataNode } from '../metadata/metadata-node.ts';
import { LogDirs } from '../peers/log-dirs.ts';
import type { BrokerPorts } from '../ports.ts';
import { LogDirMoves } from '../replication/log-dir-moves.ts';
import { ReplicaManager } from '../replication/replica-manager.ts';
import type { ClusterMember } from './open-metadata.ts';

export interface Storage {
  readonly logs: LogManager;
  readonly replicas: ReplicaManager;
  readonly moves: LogDirMoves;
  readonly logDirs: LogDirs;
  /** The usable entries of `log.dirs`. */
  readonly onlineDirs: readonly string[];
}

/**
 * How often the broker checks whether to take replicas offline or bring them back online. These checks start the first
 * time that a log is damaged or a disk is full.
 */
const HANDOVER_CHECK_MS = 1000;

/** Opens the logs in all directories except the `failed` ones. The metadata is applied to the replicas later. */
export async function openStorage(
  ports: BrokerPorts,
  { metadata, channel, life }: ClusterMember,
  failed: ReadonlyMap<string, Error>,
  running: RunningParts,
): Promise<Storage> {
  const { config, view, loggers, clock, expiryClock, onFatal } = ports;
  const logDirs = new LogDirs({
    life,
    clock,
    onFatal,
    nodeId: config.nodeId,
    image: () => metadata.image(),
    controller: channel,
    metadataLogDir: config.metadataLogDir,
    logger: loggers.named('samsa.log'),
    failureTimeoutMs: config.logDirFailureTimeoutMs,
  });
  expiryClock.start();
  running.add('clock checkpoints', () => expiryClock.stop());
  let onLogFailure = (): void => {};
  const logs = await openLogs(ports, metadata, failed, logDirs, () => onLogFailure());
  running.add('logs', () => {
    logs.followedMetadata(metadata.appliedImage().offset);
    return logs.close({ brokerEpoch: life.epochForCleanStop });
  });
  view.report('dataSafety', () => dataSafetyFindings(config.nodeId, { logs, expiryClock }));
  life.recovered({
    haveLostRecords: logs.haveLostRecords || lacksEligibleLog(metadata.image(), config.nodeId, logs),
    epochBeforeKill: logs.epochBeforeKill,
  });
  await logs.recordBrokerEpoch(life.epochForCleanStop);
  const handOver = (): Promise<void> =>
    handReplicasOver({
      nodeId: config.nodeId,
      image: () => metadata.image(),
      logs,
      logger: loggers.named('samsa.log'),
      assign: (assignments) =>
        channel.assignReplicasToDirs({ brokerId: config.nodeId, brokerEpoch: life.epoch, assignments }),
    });
  const handovers = new BackgroundTasks(clock, loggers.named('samsa.log'));
  let mayStartChecks = true;
  // Once started, the checks keep running even after the problem is gone, because a replica may be marked offline in
  // the metadata only after its disk has free space again.
  const startChecks = (): void => {
    if (mayStartChecks) handovers.every(HANDOVER_CHECK_MS, 'the handover of replicas', handOver);
    mayStartChecks = false;
  };
  for (const diskSpace of ports.diskSpaces.values()) {
    diskSpace.react = async () => {
      startChecks();
      // Run the handover and the log cleanup concurrently. Producers with acks=all are blocked until the handover
      // completes, so it must not be delayed.
      await Promise.all([handOver(), logs.cleanup()]);
    };
  }
  if ([...logs.all()].some(({ damagedFrom }) => damagedFrom !== undefined)) startChecks();
  running.add('handover of replicas', () => {
    mayStartChecks = false;
    handovers.stop();
  });
  const replicas = new ReplicaManager({
    localBrokerId: config.nodeId,
    brokerEpoch: () => life.epoch,
    image: () => metadata.image(),
    uncleanEpoch: (topicId, partition) => metadata.uncleanEpoch(topicId, partition),
    alterPartitions: (request) => channel.alterPartitions(request),
    maxLagMs: config.replicaLagTimeMaxMs,
    throttle: {
      windows: config.replicationQuotaWindowNum,
      windowMs: config.replicationQuotaWindowSizeSeconds * 1000,
      bytesPerSecond: (role) => view.replicationBytesPerSecond(role),
    },
    logs,
    clock,
    logger: loggers.named('samsa.replication'),
    lostDirectoryIds: config.samsaLogDirsLost,
    onMisplaced: (replica) => {
      const home = logs.directories().find(({ id }) => id === replica.directoryId);
      // Do not report the replica if its log directory is full. In that case, `handReplicasOver` decides which
      // directory to report.
      if (home === undefined || ports.diskSpaces.get(home.path)?.isFull !== true) logDirs.misplaced(replica);
    },
  });
  onLogFailure = () => {
    replicas.onDirectoryFailure();
    startChecks();
  };
  running.add('replicas', () => replicas.stop());
  const onlineDirs = logDirs.watch(logs, replicas);
  const moves = new LogDirMoves({
    logs,
    replicas,
    clock,
    logger: loggers.named('samsa.replication'),
    maxBytesPerSecond: () => view.logDirMoveBytesPerSecond(),
    assign: (replica) => logDirs.assign(replica),
  });
  running.add('moves between log directories', () => moves.stop());
  return { logs, replicas, moves, logDirs, onlineDirs };
}

/**
 * Whether this broker is missing the log of a partition for which the controller believes it has all committed records.
 * A log that ends in a corrupt leader epoch also counts, because it cannot be repaired while the replica is eligible.
 */
function lacksEligibleLog({ topicsByName }: MetadataImage, nodeId: number, logs: Pick<LogManager, 'get'>): boolean {
  return [...topicsByName.values()].some(({ name: topic, partitions }) =>
    [...partitions.values()].some(({ partition, isr, elr, leaderEpoch }) => {
      if (!isr.includes(nodeId) && !elr.includes(nodeId)) return false;
      const log = logs.get({ topic, partition });
      return log === undefined || log.plausibleEndOffset(leaderEpoch) < log.logEndOffset;
    }),
  );
}

function openLogs(
  { config, view, loggers, fs, clock, expiryClock, random, executor, buffers, diskSpaces }: BrokerPorts,
  metadata: MetadataNode,
  failed: ReadonlyMap<string, Error>,
  logDirs: LogDirs,
  onLogFailure: () => void,
): Promise<LogManager> {
  return LogManager.open({
    fs,
    clock,
    expiryClock,
    random,
    executor,
    buffers,
    diskSpaces,
    dirs: config.logDirs,
    offlineDirs: new Set(failed.keys()),
    directoryIds: metadata.directoryIds,
    onLogFailure,
    onDirectoryFailure: (_directory, cause) => logDirs.failed(cause),
    logger: loggers.named('samsa.log'),
    configFor: (topic) => view.logConfig(topic),
    isCordoned: (logDir) => view.isCordoned(logDir) || diskSpaces.get(logDir)?.isFull === true,
    cleaner: config.logCleanerEnable ? () => view.cleanerConfig() : null,
    producerIdExpirationMs: () => view.current().producerIdExpirationMs,
    maxOpenFiles: config.samsaLogMaxOpenFiles,
    recoveryParallelism: config.numRecoveryThreadsPerDataDir * config.logDirs.length,
    retentionCheckIntervalMs: config.logRetentionCheckIntervalMs,
    offsetCheckpointIntervalMs: config.logFlushOffsetCheckpointIntervalMs,
    highWatermarkCheckpointIntervalMs: config.replicaHighWatermarkCheckpointIntervalMs,
    producerExpirationCheckIntervalMs: config.producerIdExpirationCheckIntervalMs,
    topicId: (name) => metadata.image().topicsByName.get(name)?.id,
    topicName: (topicId) => metadata.image().topicsById.get(topicId)?.name,
    assignedDirectory: (topicId, { partition }) => {
      const registration = metadata.image().topicsById.get(topicId)?.partitions.get(partition);
      return registration?.directories[registration.replicas.indexOf(config.nodeId)];
    },
  });
}

// Hands over partitions that this broker should not lead, because their disk is nearly full or their log has failed or
// lost records. These replicas are reported to the controller as offline (KIP-858), so that another replica
// becomes leader, and are brought back online afterwards. A replica that lost records refetches them from the new
// leader. A partition with no other in-sync replica stays on this broker, so that it can still be read and deleted.

interface ReplicaHandoverOptions {
  readonly nodeId: number;
  readonly image: () => MetadataImage;
  readonly logs: Pick<LogManager, 'all' | 'directoryId' | 'directories'>;
  /** Records the replicas' directory assignments in the metadata. */
  readonly assign: (assignments: readonly ReplicaAssignment[]) => Promise<unknown>;
  readonly logger: Logger;
}

/**
 * Hands the partitions of affected replicas over to other brokers where possible, and brings replicas that have
 * recovered back online.
 */
async function handReplicasOver({ assign, logger, ...options }: ReplicaHandoverOptions): Promise<void> {
  const assignments = changedAssignments(options);
  if (assignments.length === 0) return;
  await assign(assignments);
  const handedOver = assignments.filter(({ directoryId }) => directoryId === DirectoryId.LOST).length;
  const replicas = { handedOver, back: assignments.length - handedOver };
  logger.warn(
    replicas,
    'took replicas offline because of full disks or damaged logs, or brought such replicas back online',
  );
}

/** Returns the new directory assignments for the replicas that must be taken offline or brought back online. */
function changedAssignments({
  nodeId,
  image,
  logs,
}: Pick<ReplicaHandoverOptions, 'nodeId' | 'image' | 'logs'>): ReplicaAssignment[] {
  const { features, topicsById } = image();
  if ((features.get(METADATA_VERSION) ?? 0) < MetadataVersion.DIRECTORY_ASSIGNMENT) return [];
  const assignments: ReplicaAssignment[] = [];
  const online = logs.directories().flatMap(({ id, isOffline }) => (isOffline ? [] : [id]));
  for (const { topicId, topicPartition, diskSpace, damagedFrom, isOffline } of logs.all()) {
    const { partition } = topicPartition;
    const registration = topicsById.get(topicId)?.partitions.get(partition);
    const assigned = registration?.directories[registration.replicas.indexOf(nodeId)];
    const own = logs.directoryId(topicPartition);
    if (registration === undefined || assigned === undefined || own === undefined) continue;
    const hasFailedAlone = isOffline && online.includes(own);
    const isUnfit =
      hasFailedAlone || diskSpace?.isFull === true || (damagedFrom !== undefined && registration.leader === nodeId);
    const isElsewhere = registration.isr.some((replica) => replica !== nodeId);
    const directoryId = isUnfit && isElsewhere ? DirectoryId.LOST : own;
    if (assigned !== directoryId && (isUnfit || assigned === DirectoryId.LOST)) {
      assignments.push({ topicId, partition, directoryId });
    }
  }
  return assignments;
}
