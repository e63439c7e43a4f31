/**
 * Sets up segment repair, which reads intact data from other replicas or from remote storage, and schedules the
 * background scan for corruption (ADR 0087).
 */
import { FETCH } from '../../../protocol/schema/01-fetch.ts';
import { throwIfFailed } from '../../client/errors.ts';
import type { RunningParts } from '../../common/async/running-parts.ts';
import type { LogManager } from '../log/directories/log-manager.ts';
import type { MetadataImage } from '../metadata/image/image.ts';
import type { BrokerClient } from '../peers/broker-client.ts';
import type { BrokerPorts } from '../ports.ts';
import type { Partition } from '../replication/partition.ts';
import type { ReplicaManager } from '../replication/replica-manager.ts';
import { Scrub } from '../replication/scrub.ts';
import { type RepairSource, SegmentRepair } from '../replication/segment-repair.ts';

const READ_BYTES = 1024 ** 2;

interface Dependencies {
  readonly logs: LogManager;
  readonly replicas: ReplicaManager;
  readonly brokerClient: BrokerClient;
  readonly image: () => MetadataImage;
}

export function openScrub(
  { config, view, clock, loggers }: BrokerPorts,
  { logs, replicas, brokerClient, image }: Dependencies,
  running: RunningParts,
): { readonly repair: SegmentRepair; readonly scrub: Scrub } {
  const { nodeId } = config;
  const logger = loggers.named('samsa.log');
  const sourcesOf = (partition: Partition, offset: number): RepairSource[] => {
    const registration = image().topicsById.get(partition.topicId)?.partitions.get(partition.topicPartition.partition);
    const others = registration?.replicas.filter((id) => id !== nodeId) ?? [];
    return [...others.map((id) => replicaSource(brokerClient, id, partition)), ...remoteSource(partition, offset)];
  };
  const repair = new SegmentRepair({ nodeId, clock, logger, sourcesOf });
  const scrub = new Scrub({
    clock,
    logger,
    replicas,
    repair,
    intervalMs: config.samsaLogScrubIntervalMs,
    bytesPerSecond: config.samsaLogScrubBytesPerSecond,
  });
  logs.watchCorruption((...report) => scrub.verifySoon(...report));
  view.report('corruption', () => repair.findings());
  running.add('scrub', () => scrub.stop());
  return { repair, scrub };
}

/**
 * Returns a repair source that reads from another replica by fetching as a consumer. Followers accept such fetches too
 * (KIP-392), even on Apache Kafka brokers, and return only committed records.
 */
function replicaSource(client: BrokerClient, brokerId: number, { topicId, topicPartition }: Partition): RepairSource {
  const { topic, partition } = topicPartition;
  const read = async (fetchOffset: number): Promise<Buffer> => {
    const topics = [{ topic, topicId, partitions: [{ partition, fetchOffset, partitionMaxBytes: READ_BYTES }] }];
    const request = { maxWaitMs: 5000, minBytes: 1, maxBytes: READ_BYTES, topics };
    const response = await client.send(brokerId, FETCH, request, 'segment repair');
    throwIfFailed(response, 'Fetch');
    const fetched = response.responses[0]!.partitions[0]!;
    throwIfFailed(fetched, 'Fetch');
    return fetched.records ?? Buffer.alloc(0);
  };
  return { name: `broker ${brokerId}`, read };
}

function remoteSource({ log }: Partition, from: number): RepairSource[] {
  const { remote } = log.tiered;
  if (remote === undefined || remote.copiedUntil(from) <= from) return [];
  const read = async (offset: number): Promise<Buffer> => {
    const limits = { maxBytes: READ_BYTES, minOneMessage: true, isolation: 'highWatermark' } as const;
    return Buffer.concat((await remote.read(offset, limits)).records);
  };
  return [{ name: 'remote storage', read }];
}
