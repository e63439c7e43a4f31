import type { RunningParts } from '../../common/async/running-parts.ts';
import { Losses } from '../health/losses.ts';
import { partitionFaultFindings } from '../health/partition-faults.ts';
import type { LogManager } from '../log/directories/log-manager.ts';
import type { MetadataImage } from '../metadata/image/image.ts';
import type { BrokerClient } from '../peers/broker-client.ts';
import { remoteSource, replicaSource } from '../peers/repair-sources.ts';
import type { BrokerPorts } from '../ports.ts';
import type { Partition } from '../replication/partition.ts';
import type { ReplicaManager } from '../replication/replica-manager.ts';
import { Scrub } from '../replication/scrub.ts';
import { type RepairSource, SegmentRepair } from '../replication/segment-repair.ts';

interface Dependencies {
  readonly logs: LogManager;
  readonly replicas: ReplicaManager;
  readonly brokerClient: BrokerClient;
  readonly image: () => MetadataImage;
}

export function openScrub(
  { config, reports, incidents, clock, loggers }: BrokerPorts,
  { logs, replicas, brokerClient, image }: Dependencies,
  running: RunningParts,
): { readonly repair: SegmentRepair; readonly scrub: Scrub; readonly losses: Losses } {
  const { nodeId } = config;
  const logger = loggers.named('samsa.log');
  const sourcesOf = (partition: Partition, offset: number): RepairSource[] => {
    const registration = image().topicsById.get(partition.topicId)?.partitions.get(partition.topicPartition.partition);
    const others = registration?.replicas.filter((id) => id !== nodeId) ?? [];
    return [...others.map((id) => replicaSource(brokerClient, id, partition)), ...remoteSource(partition, offset)];
  };
  const repair = new SegmentRepair({ nodeId, incidents, logger, logs, sourcesOf });
  const scrub = new Scrub({
    clock,
    logger,
    replicas,
    repair,
    intervalMs: config.samsaLogScrubIntervalMs,
    bytesPerSecond: config.samsaLogScrubBytesPerSecond,
  });
  logs.watchCorruption((...report) => scrub.verifySoon(...report));
  reports.provide('partitions', () => partitionFaultFindings(nodeId, { replicas, repair }));
  const losses = new Losses({ logs, replicas, repair, logger });
  reports.provide('losses', () => losses.report());
  running.add('scrub', () => scrub.stop());
  return { repair, scrub, losses };
}
