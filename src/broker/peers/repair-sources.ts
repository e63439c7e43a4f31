/** The other copies from which a damaged segment can be repaired (ADR 0087). */
import { FETCH } from '../../../protocol/schema/01-fetch.ts';
import { throwIfFailed } from '../../client/errors.ts';
import type { Partition } from '../replication/partition.ts';
import type { RepairSource } from '../replication/segment-repair.ts';
import type { BrokerClient } from './broker-client.ts';

const READ_BYTES = 1024 ** 2;

/**
 * Returns a repair source that reads from another replica by fetching as a consumer. Followers accept such fetches too
 * (KIP-392), even on Apache Kafka brokers, and return only committed records.
 */
export function replicaSource(
  client: BrokerClient,
  brokerId: number,
  { topicId, topicPartition }: Partition,
): RepairSource {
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

export function remoteSource({ log }: Partition, from: number): RepairSource[] {
  const { remote } = log.tiered;
  if (remote === undefined || remote.copiedUntil(from) <= from) return [];
  const read = async (offset: number): Promise<Buffer> => {
    const limits = { maxBytes: READ_BYTES, minOneMessage: true, isolation: 'highWatermark' } as const;
    return Buffer.concat((await remote.read(offset, limits)).records);
  };
  return [{ name: 'remote storage', read }];
}
