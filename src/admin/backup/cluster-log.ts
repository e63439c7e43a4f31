/** The requests that a backup sends to read logs. They work with any Kafka cluster, and need only a consumer's ACLs. */
import { CONSUMER_REPLICA_ID } from '../../../protocol/constants.ts';
import { ErrorCode, KafkaError } from '../../../protocol/errors.ts';
import type { BatchView } from '../../../protocol/records/batch.ts';
import { verifiedBatches } from '../../../protocol/records/verified-batches.ts';
import { FETCH } from '../../../protocol/schema/01-fetch.ts';
import { OFFSET_FOR_LEADER_EPOCH } from '../../../protocol/schema/23-offset-for-leader-epoch.ts';
import { LIST_TRANSACTIONS } from '../../../protocol/schema/66-list-transactions.ts';
import { partitionName, type TopicPartition } from '../../../protocol/topic-partition.ts';
import type { Cluster } from '../../client/cluster.ts';
import { throwIfFailed } from '../../client/errors.ts';
import { FETCH_VERSION } from '../../client/fetch.ts';
import { groupByLeader } from '../../client/offsets.ts';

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
  signal: AbortSignal,
): Promise<BatchView[]> {
  const name = partitionName(place);
  return toLeader(cluster, place, async (leader) => {
    signal.throwIfAborted();
    const partitions = [{ partition: place.partition, fetchOffset: offset, partitionMaxBytes: FETCH_BYTES }];
    const topics = [{ topic: place.topic, partitions }];
    const body = { maxWaitMs: FETCH_WAIT_MS, minBytes: 1, maxBytes: FETCH_BYTES, topics };
    const response = await cluster.toLeader(leader, [place], FETCH, body, { maxVersion: FETCH_VERSION });
    throwIfFailed(response, `Fetch for ${name}`);
    // If the fetch was throttled, the response contains no partitions.
    const found = response.responses[0]?.partitions[0] ?? { errorCode: ErrorCode.NONE, records: null };
    throwIfFailed(found, `Fetch for ${name}`);
    const batches = [...verifiedBatches(found.records ?? Buffer.alloc(0), name, offset)];
    if ((batches.at(-1)?.nextOffset ?? 0) > offset) return batches.filter(({ nextOffset }) => nextOffset > offset);
    throw new KafkaError('OFFSET_NOT_AVAILABLE', `the leader of ${name} returned no records at offset ${offset}`);
  });
}

/** The offset at which a leader epoch ends in the leader's log; −1 if the leader does not know the epoch. */
export function endOfEpoch(cluster: Cluster, place: TopicPartition, leaderEpoch: number): Promise<number> {
  return toLeader(cluster, place, async (leader) => {
    const topics = [{ topic: place.topic, partitions: [{ partition: place.partition, leaderEpoch }] }];
    const body = { replicaId: CONSUMER_REPLICA_ID, topics };
    const found = (await cluster.toLeader(leader, [place], OFFSET_FOR_LEADER_EPOCH, body)).topics[0]!.partitions[0]!;
    throwIfFailed(found, `OffsetForLeaderEpoch for ${partitionName(place)}`);
    return found.endOffset;
  });
}

/** Sends a request to the partition's leader. Retries if the leader changes, but not if the topic has been deleted. */
function toLeader<T>(cluster: Cluster, place: TopicPartition, send: (leader: number) => Promise<T>): Promise<T> {
  return cluster.retrying(async () => {
    try {
      const { byLeader, leaderless } = await groupByLeader(cluster, [place]);
      const [leader] = byLeader.keys();
      if (leader === undefined) throw leaderless.get(place);
      return await send(leader);
    } catch (failure) {
      cluster.forgetLeader(place.topic, place.partition);
      if (failure instanceof KafkaError && failure.error === 'UNKNOWN_TOPIC_OR_PARTITION')
        await cluster.topic(place.topic);
      throw failure;
    }
  });
}

/**
 * Resolves once every transaction that was already committing at the time of the call has written its markers to all of
 * its partitions.
 */
export async function awaitCommitMarkers(cluster: Cluster): Promise<void> {
  let pending: readonly string[] | undefined;
  await cluster.retrying(async () => {
    const committing = new Set<string>();
    for (const { nodeId } of (await cluster.metadata([])).brokers) {
      const link = await cluster.broker(nodeId);
      if (link.versionOf(LIST_TRANSACTIONS[0]) === undefined) continue;
      const response = await link.send(LIST_TRANSACTIONS, { stateFilters: ['PrepareCommit'], producerIdFilters: [] });
      throwIfFailed(response, `ListTransactions on broker ${nodeId}`);
      for (const { transactionalId } of response.transactionStates) committing.add(transactionalId);
    }
    pending = (pending ?? [...committing]).filter((id) => committing.has(id));
    if (pending.length === 0) return;
    const advice = 'Check with samsa cluster that all partitions are writable';
    throw new KafkaError('REQUEST_TIMED_OUT', `transaction ${pending[0]} is still committing. ${advice}`);
  });
}
