/** Reads the batches of a log as they are stored, from any Kafka cluster and with only a consumer's ACLs. */
import { ErrorCode, KafkaError } from '../../../protocol/errors.ts';
import type { BatchView } from '../../../protocol/records/batch.ts';
import { verifiedBatches } from '../../../protocol/records/verified-batches.ts';
import { FETCH } from '../../../protocol/schema/01-fetch.ts';
import { partitionName, type TopicPartition } from '../../../protocol/topic-partition.ts';
import type { Cluster } from '../../client/cluster.ts';
import { FETCH_VERSION } from '../../client/consume/fetch.ts';
import { groupByLeader } from '../../client/consume/offsets.ts';
import { throwIfFailed } from '../../client/errors.ts';

const FETCH_BYTES = 4 * 1024 ** 2;
/**
 * The maximum fetch wait. The requested records already exist, so a fetch waits only while the broker downloads them
 * from tiered storage.
 */
const FETCH_WAIT_MS = 1000;

/**
 * Fetches at least one batch at or after `offset`, which must be below the high watermark, and verifies the checksums.
 */
export function fetchBatches(
  cluster: Cluster,
  place: TopicPartition,
  offset: number,
  signal?: AbortSignal,
): Promise<BatchView[]> {
  const name = partitionName(place);
  return toLeader(cluster, place, async (leader) => {
    signal?.throwIfAborted();
    const partitions = [{ partition: place.partition, fetchOffset: offset, partitionMaxBytes: FETCH_BYTES }];
    const topics = [{ topic: place.topic, partitions }];
    const body = { maxWaitMs: FETCH_WAIT_MS, minBytes: 1, maxBytes: FETCH_BYTES, topics };
    const response = await cluster.toLeader(leader, [place], FETCH, body, { maxVersion: FETCH_VERSION });
    throwIfFailed(response, `Fetch for ${name}`);
    // If the fetch was throttled, the response contains no partitions.
    const found = response.responses[0]?.partitions[0] ?? { errorCode: ErrorCode.NONE, records: null };
    throwIfFailed(found, `Fetch for ${name}`);
    const batches: BatchView[] = [];
    for (const batch of verifiedBatches(found.records ?? Buffer.alloc(0), name, offset)) {
      // Only the first batch of a response may exceed the requested size.
      if (batch.start > FETCH_BYTES) break;
      batches.push(batch);
    }
    if ((batches.at(-1)?.nextOffset ?? 0) > offset) return batches.filter(({ nextOffset }) => nextOffset > offset);
    throw new KafkaError('OFFSET_NOT_AVAILABLE', `the leader of ${name} returned no records at offset ${offset}`);
  });
}

/** Sends a request to the partition's leader. Retries if the leader changes, but not if the topic has been deleted. */
export function toLeader<T>(cluster: Cluster, place: TopicPartition, send: (leader: number) => Promise<T>): Promise<T> {
  return cluster.retrying(async () => {
    try {
      const { byLeader, leaderless } = await groupByLeader(cluster, [place]);
      const [leader] = byLeader.keys();
      if (leader === undefined) throw leaderless.get(place);
      return await send(leader);
    } catch (failure) {
      cluster.forgetLeader(place.topic, place.partition);
      if (failure instanceof KafkaError && failure.error === 'UNKNOWN_TOPIC_OR_PARTITION') {
        await cluster.topic(place.topic);
      }
      throw failure;
    }
  });
}
