/** Opens the broker's logs and creates the replica manager. */

import type { Finding } from '../../../protocol/samsa/broker-reports.ts';
import type { TopicPartition } from '../../../protocol/topic-partition.ts';
import type { RunningParts } from '../../common/async/running-parts.ts';
import { dataSafetyFindings, missingHeadFindings, reportDeletedHead } from '../health/data-safety.ts';
import { strayFindings } from '../health/stray-logs.ts';
import { ProducerLimit } from '../log/appends/producer-limit.ts';
import { LogManager, type LogManagerOptions } from '../log/directories/log-manager.ts';
import type { RetentionGuard } from '../log/segments/retention.ts';
import type { MetadataNode } from '../metadata/metadata-node.ts';
import { LogDirs } from '../peers/log-dirs.ts';
import type { BrokerPorts } from '../ports.ts';
import { LogDirMoves } from '../replication/log-dir-moves.ts';
import { lacksEligibleLog, ReplicaHandovers } from '../replication/replica-handover.ts';
import { ReplicaManager } from '../replication/replica-manager.ts';
import type { ClusterMember } from './open-metadata.ts';

export interface Storage {
  readonly logs: LogManager;
  readonly replicas: ReplicaManager;
  readonly moves: LogDirMoves;
  readonly logDirs: LogDirs;
  /** The usable entries of `log.dirs`. */
  readonly onlineDirs: readonly string[];
  /** The findings about records that this broker's logs may have lost. */
  readonly logFindings: () => Finding[];
}

/** Opens the logs in all directories except the `failed` ones. The metadata is applied to the replicas later. */
export async function openStorage(
  ports: BrokerPorts,
  member: ClusterMember,
  failed: ReadonlyMap<string, Error>,
  retentionGuard: RetentionGuard,
  running: RunningParts,
): Promise<Storage> {
  const { config, expiryClock } = ports;
  const { metadata, life } = member;
  const logDirs = createLogDirs(ports, member);

  expiryClock.start();
  running.add('clock checkpoints', () => expiryClock.stop());

  // These callbacks are assigned below, because they need the replica manager, which needs the open logs.
  let onLogFailure = (): void => {};
  let onMissingHead = (_: TopicPartition): void => {};
  const logs = await openLogs(ports, metadata, failed, logDirs, {
    retentionGuard,
    producerLimit: createProducerLimit(ports),
    onLogFailure: () => onLogFailure(),
    onMissingHead: (topicPartition) => onMissingHead(topicPartition),
    onHeadDeleted: (topicPartition) => reportDeletedHead(ports.incidents, config.nodeId, topicPartition),
  });
  // Components stop in reverse order, so the logs close after everything below that writes to them.
  running.add('logs', () => {
    logs.followedMetadata(metadata.appliedImage().offset);
    return logs.close({ brokerEpoch: life.epochForCleanStop });
  });
  reportMissingHeads(ports, logs);
  metadata.keepDeletionsWhile(() => logs.isDeleting);

  // Only after log recovery is it known whether this broker has lost records.
  life.recovered({
    haveLostRecords: logs.haveLostRecords || lacksEligibleLog(metadata.image(), config.nodeId, logs),
    epochBeforeKill: logs.epochBeforeKill,
  });
  await logs.recordBrokerEpoch(life.epochForCleanStop);

  const hasBetterFollower = ({ topic, partition }: TopicPartition): boolean =>
    replicas.find(topic, partition)?.hasBetterFollower === true;
  const handovers = createHandovers(ports, member, logs, hasBetterFollower);
  running.add('handover of replicas', () => handovers.stop());

  const replicas = createReplicaManager(ports, member, logs, logDirs);
  onLogFailure = () => {
    replicas.onDirectoryFailure();
    handovers.startChecks();
  };
  onMissingHead = ({ topic, partition }) => {
    replicas.find(topic, partition)?.refresh();
    handovers.startChecks();
  };
  running.add('replicas', () => replicas.stop());

  const onlineDirs = logDirs.watch(logs, replicas);
  const moves = createLogDirMoves(ports, logs, replicas, logDirs);
  running.add('moves between log directories', () => moves.stop());

  return { logs, replicas, moves, logDirs, onlineDirs, logFindings: () => logFindings(ports, logs) };
}

function createLogDirs(
  { config, loggers, clock, onFatal }: BrokerPorts,
  { metadata, channel, life }: ClusterMember,
): LogDirs {
  return new LogDirs({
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
}

function createProducerLimit({ view, loggers, expiryClock, limits }: BrokerPorts): ProducerLimit {
  const limit = new ProducerLimit({
    clock: expiryClock,
    logger: loggers.named('samsa.log'),
    maxBytes: () => view.current().samsaProducerMaxStateBytes,
    expirationMs: () => view.current().producerIdExpirationMs,
  });
  limits.watch('producers', () => limit.usage);
  return limit;
}

function openLogs(
  { config, view, loggers, fs, clock, expiryClock, random, executor, timeBudget, buffers, diskSpaces }: BrokerPorts,
  metadata: MetadataNode,
  failed: ReadonlyMap<string, Error>,
  logDirs: LogDirs,
  listeners: Pick<
    LogManagerOptions,
    'onLogFailure' | 'onMissingHead' | 'onHeadDeleted' | 'retentionGuard' | 'producerLimit'
  >,
): Promise<LogManager> {
  return LogManager.open({
    fs,
    clock,
    expiryClock,
    random,
    executor,
    timeBudget,
    buffers,
    diskSpaces,
    dirs: config.logDirs,
    offlineDirs: new Set(failed.keys()),
    directoryIds: metadata.directoryIds,
    ...listeners,
    onDirectoryFailure: (_directory, cause) => logDirs.failed(cause),
    logger: loggers.named('samsa.log'),
    configFor: (topic) => view.logConfig(topic),
    isCordoned: (logDir) => view.isCordoned(logDir) || diskSpaces.get(logDir)?.isFull === true,
    cleaner: config.logCleanerEnable ? () => view.cleanerConfig() : null,
    isUnderReplicated: ({ topic, partition }) => {
      if (!view.current().samsaLogCleanerWaitForReplicas) return false;
      const { topicsByName, brokers } = metadata.image();
      const registration = topicsByName.get(topic)?.partitions.get(partition);
      if (registration === undefined || registration.isr.length < registration.replicas.length) return true;
      // A former replica that is down may still have its log, which a reassignment would use again.
      return registration.formerReplicas.some((id) => brokers.get(id)?.fenced === true);
    },
    producerIdExpirationMs: () => view.current().producerIdExpirationMs,
    largeAppendBytes: config.samsaLogJournalMaxAppendBytes,
    maxOpenFiles: config.samsaLogMaxOpenFiles,
    recoveryParallelism: config.numRecoveryThreadsPerDataDir * config.logDirs.length,
    retentionCheckIntervalMs: config.logRetentionCheckIntervalMs,
    offsetCheckpointIntervalMs: config.logFlushOffsetCheckpointIntervalMs,
    highWatermarkCheckpointIntervalMs: config.replicaHighWatermarkCheckpointIntervalMs,
    producerExpirationCheckIntervalMs: config.producerIdExpirationCheckIntervalMs,
    flushedMetadataOffset: () => metadata.quorum.flushedOffset,
    topicId: (name) => metadata.image().topicsByName.get(name)?.id,
    topicName: (topicId) => metadata.image().topicsById.get(topicId)?.name,
    wasDeleted: (topicId) => metadata.wasDeleted(topicId),
    assignedLogs: (directoryId) =>
      [...metadata.image().topicsById.values()].flatMap(({ name: topic, id: topicId, partitions }) =>
        [...partitions.values()].flatMap(({ partition, directories }) =>
          directories.includes(directoryId) ? [{ topic, topicId, partition }] : [],
        ),
      ),
    isInSync: ({ topicId, topicPartition: { partition } }) =>
      metadata.image().topicsById.get(topicId)?.partitions.get(partition)?.isr.includes(config.nodeId) === true,
    assignedDirectory: (topicId, { partition }) => {
      const registration = metadata.image().topicsById.get(topicId)?.partitions.get(partition);
      return registration?.directories[registration.replicas.indexOf(config.nodeId)];
    },
  });
}

function logFindings({ config, expiryClock }: BrokerPorts, logs: LogManager): Finding[] {
  return [
    ...dataSafetyFindings(config.nodeId, { logs, expiryClock }),
    ...strayFindings(config.nodeId, logs),
    ...missingHeadFindings(config.nodeId, [...logs.all()]),
  ];
}

function reportMissingHeads({ reports }: BrokerPorts, logs: LogManager): void {
  reports.provide('missingHeads', () =>
    [...logs.all()].flatMap(({ topicPartition, missingHead }) =>
      missingHead === undefined ? [] : { ...topicPartition, firstOffset: missingHead.to },
    ),
  );
}

function createHandovers(
  { config, loggers, clock, diskSpaces }: BrokerPorts,
  { metadata, channel, life }: ClusterMember,
  logs: LogManager,
  hasBetterFollower: (topicPartition: TopicPartition) => boolean,
): ReplicaHandovers {
  return new ReplicaHandovers({
    nodeId: config.nodeId,
    image: () => metadata.image(),
    logs,
    clock,
    hasBetterFollower: ({ topicPartition }) => hasBetterFollower(topicPartition),
    diskSpaces: diskSpaces.values(),
    logger: loggers.named('samsa.log'),
    assign: (assignments) =>
      channel.assignReplicasToDirs({ brokerId: config.nodeId, brokerEpoch: life.epoch, assignments }),
  });
}

function createReplicaManager(
  { config, view, loggers, clock, diskSpaces }: BrokerPorts,
  { metadata, channel, life }: ClusterMember,
  logs: LogManager,
  logDirs: LogDirs,
): ReplicaManager {
  return new ReplicaManager({
    localBrokerId: config.nodeId,
    brokerEpoch: () => life.epoch,
    mayBeFenced: () => life.mayBeFenced,
    image: () => metadata.image(),
    uncleanElection: (topicId, partition) => metadata.uncleanElection(topicId, partition),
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
    onMisplaced: (replica) => {
      const home = logs.directories().find(({ id }) => id === replica.directoryId);
      // Do not report the replica if its log directory is full. In that case, `ReplicaHandovers` decides which
      // directory to report.
      if (home === undefined || diskSpaces.get(home.path)?.isFull !== true) logDirs.misplaced(replica);
    },
  });
}

function createLogDirMoves(
  { view, loggers, clock }: BrokerPorts,
  logs: LogManager,
  replicas: ReplicaManager,
  logDirs: LogDirs,
): LogDirMoves {
  return new LogDirMoves({
    logs,
    replicas,
    clock,
    logger: loggers.named('samsa.replication'),
    maxBytesPerSecond: () => view.logDirMoveBytesPerSecond(),
    assign: (replica) => logDirs.assign(replica),
  });
}
