/** Opens the broker's logs and creates the replica manager. */

import type { TopicPartition } from '../../../protocol/topic-partition.ts';
import type { RunningParts } from '../../common/async/running-parts.ts';
import { dataSafetyFindings, missingHeadFindings } from '../health/data-safety.ts';
import { LogManager, type LogManagerOptions } from '../log/directories/log-manager.ts';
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
}

/** Opens the logs in all directories except the `failed` ones. The metadata is applied to the replicas later. */
export async function openStorage(
  ports: BrokerPorts,
  { metadata, channel, life }: ClusterMember,
  failed: ReadonlyMap<string, Error>,
  running: RunningParts,
): Promise<Storage> {
  const { config, view, reports, loggers, clock, expiryClock, onFatal } = ports;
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

  // These callbacks are assigned below, because they need the replica manager, which needs the open logs.
  let onLogFailure = (): void => {};
  let onMissingHead = (_: TopicPartition): void => {};
  const logs = await openLogs(ports, metadata, failed, logDirs, {
    onLogFailure: () => onLogFailure(),
    onMissingHead: (topicPartition) => onMissingHead(topicPartition),
  });
  running.add('logs', () => {
    logs.followedMetadata(metadata.appliedImage().offset);
    return logs.close({ brokerEpoch: life.epochForCleanStop });
  });

  reports.provide('dataSafety', () => [
    ...dataSafetyFindings(config.nodeId, { logs, expiryClock }),
    ...missingHeadFindings(config.nodeId, [...logs.all()], clock.monotonic()),
  ]);
  reports.provide('missingHeads', () =>
    [...logs.all()].flatMap(({ topicPartition, missingHead }) =>
      missingHead === undefined ? [] : { ...topicPartition, firstOffset: missingHead.to },
    ),
  );

  life.recovered({
    haveLostRecords: logs.haveLostRecords || lacksEligibleLog(metadata.image(), config.nodeId, logs),
    epochBeforeKill: logs.epochBeforeKill,
  });
  await logs.recordBrokerEpoch(life.epochForCleanStop);

  const handovers = new ReplicaHandovers({
    nodeId: config.nodeId,
    image: () => metadata.image(),
    logs,
    clock,
    hasBetterFollower: ({ topicPartition: { topic, partition } }): boolean =>
      replicas.find(topic, partition)?.hasBetterFollower === true,
    diskSpaces: ports.diskSpaces.values(),
    logger: loggers.named('samsa.log'),
    assign: (assignments) =>
      channel.assignReplicasToDirs({ brokerId: config.nodeId, brokerEpoch: life.epoch, assignments }),
  });
  running.add('handover of replicas', () => handovers.stop());

  const replicas = new ReplicaManager({
    localBrokerId: config.nodeId,
    brokerEpoch: () => life.epoch,
    mayBeFenced: () => life.mayBeFenced,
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
    onMisplaced: (replica) => {
      const home = logs.directories().find(({ id }) => id === replica.directoryId);
      // Do not report the replica if its log directory is full. In that case, `ReplicaHandovers` decides which
      // directory to report.
      if (home === undefined || ports.diskSpaces.get(home.path)?.isFull !== true) logDirs.misplaced(replica);
    },
  });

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

function openLogs(
  { config, view, loggers, fs, clock, expiryClock, random, executor, timeBudget, buffers, diskSpaces }: BrokerPorts,
  metadata: MetadataNode,
  failed: ReadonlyMap<string, Error>,
  logDirs: LogDirs,
  listeners: Pick<LogManagerOptions, 'onLogFailure' | 'onMissingHead'>,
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
      const registration = metadata.image().topicsByName.get(topic)?.partitions.get(partition);
      return registration === undefined || registration.isr.length < registration.replicas.length;
    },
    producerIdExpirationMs: () => view.current().producerIdExpirationMs,
    maxOpenFiles: config.samsaLogMaxOpenFiles,
    recoveryParallelism: config.numRecoveryThreadsPerDataDir * config.logDirs.length,
    retentionCheckIntervalMs: config.logRetentionCheckIntervalMs,
    offsetCheckpointIntervalMs: config.logFlushOffsetCheckpointIntervalMs,
    highWatermarkCheckpointIntervalMs: config.replicaHighWatermarkCheckpointIntervalMs,
    producerExpirationCheckIntervalMs: config.producerIdExpirationCheckIntervalMs,
    flushedMetadataOffset: () => metadata.quorum.flushedOffset,
    topicId: (name) => metadata.image().topicsByName.get(name)?.id,
    topicName: (topicId) => metadata.image().topicsById.get(topicId)?.name,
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
