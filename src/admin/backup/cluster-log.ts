/** The requests that a backup sends to read logs. They work with any Kafka cluster, and need only a consumer's ACLs. */
import { CONSUMER_REPLICA_ID } from '../../../protocol/constants.ts';
import { KafkaError } from '../../../protocol/errors.ts';
import { OFFSET_FOR_LEADER_EPOCH } from '../../../protocol/schema/23-offset-for-leader-epoch.ts';
import { LIST_TRANSACTIONS } from '../../../protocol/schema/66-list-transactions.ts';
import { partitionName, type TopicPartition } from '../../../protocol/topic-partition.ts';
import type { Cluster } from '../../client/cluster.ts';
import type { BrokerLink } from '../../client/connection/connection-pool.ts';
import { throwIfFailed } from '../../client/errors.ts';
import { type Listing, listCompletely } from '../../client/resources/coordinator-listing.ts';
import { TRANSACTION_STATE_TOPIC } from '../../common/config/system-topics.ts';

/** The offset at which a leader epoch ends in the leader's log; −1 if the leader does not know the epoch. */
export function endOfEpoch(cluster: Cluster, place: TopicPartition, leaderEpoch: number): Promise<number> {
  return cluster.retryingIn(place, async () => {
    const topics = [{ topic: place.topic, partitions: [{ partition: place.partition, leaderEpoch }] }];
    const body = { replicaId: CONSUMER_REPLICA_ID, topics };
    const found = (await cluster.toLeaderOf(place, OFFSET_FOR_LEADER_EPOCH, body)).topics[0]!.partitions[0]!;
    throwIfFailed(found, `OffsetForLeaderEpoch for ${partitionName(place)}`);
    return found.endOffset;
  });
}

/**
 * Resolves once every transaction that was already committing at the time of the call has written its markers to all of
 * its partitions.
 */
export async function awaitCommitMarkers(cluster: Cluster): Promise<void> {
  let pending: readonly string[] | undefined;
  await cluster.retrying(async () => {
    const committing = new Set(await listCompletely(cluster, TRANSACTION_STATE_TOPIC, 'transactions', committingAt));
    pending = (pending ?? [...committing]).filter((id) => committing.has(id));
    if (pending.length === 0) return;
    const advice = 'Check with samsa cluster that all partitions are writable';
    throw new KafkaError('REQUEST_TIMED_OUT', `transaction ${pending[0]} is still committing. ${advice}`);
  });
}

async function committingAt(link: BrokerLink, nodeId: number): Promise<Listing<string>> {
  if (link.versionOf(LIST_TRANSACTIONS[0]) === undefined) return { items: [], coverage: null };
  const body = { stateFilters: ['PrepareCommit'], producerIdFilters: [], asksCoverage: true };
  const response = await link.send(LIST_TRANSACTIONS, body);
  throwIfFailed(response, `ListTransactions on broker ${nodeId}`);
  return { items: response.transactionStates.map((each) => each.transactionalId), coverage: response.coverage };
}
