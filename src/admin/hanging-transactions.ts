/**
 * Finds and aborts hanging transactions with the APIs of KIP-664, like Kafka's `TransactionsCommand` (ADR 0296). A
 * transaction hangs if it is open in a partition, but no coordinator will write its marker there.
 */

import { AclOperation } from '../../protocol/acls.ts';
import { KafkaError } from '../../protocol/errors.ts';
import { isMirroredProducerId } from '../../protocol/samsa/producer-ids.ts';
import { METADATA } from '../../protocol/schema/03-metadata.ts';
import { WRITE_TXN_MARKERS } from '../../protocol/schema/27-write-txn-markers.ts';
import { DESCRIBE_PRODUCERS } from '../../protocol/schema/61-describe-producers.ts';
import { byTopic, partitionName, type TopicPartition } from '../../protocol/topic-partition.ts';
import type { Cluster } from '../client/cluster.ts';
import { groupByLeader } from '../client/consume/offsets.ts';
import { throwIfFailed } from '../client/errors.ts';
import {
  askCoordinators,
  type CheckedTransaction,
  type OpenTransaction,
  transactionKey,
} from '../client/transactions/open-transactions.ts';
import { listMirrorTopics } from './mirror/mirror-topics.ts';

/** An open transaction, as DescribeProducers returns it. */
type DescribedTransaction = Awaited<ReturnType<typeof openTransactions>>[number];

/** Returns the topics that the user can see but not check, because DescribeProducers needs Read. */
export async function uncheckableTopics(cluster: Cluster): Promise<Set<string>> {
  const body = { topics: null, allowAutoTopicCreation: false, includeTopicAuthorizedOperations: true };
  const { topics } = await cluster.retrying(async () => (await cluster.any()).send(METADATA, body));
  const unreadable = topics.filter(
    ({ topicAuthorizedOperations }) => !(topicAuthorizedOperations & (1 << AclOperation.READ)),
  );
  return new Set(unreadable.flatMap(({ name }) => name ?? []));
}

/**
 * Returns the open transactions in the partitions, and whether each one hangs. Omits those that a mirror has copied,
 * because their coordinators are in the source cluster. Rejects unless every leader and coordinator has responded.
 */
export function checkTransactions(
  cluster: Cluster,
  partitions: readonly TopicPartition[],
): Promise<(DescribedTransaction & CheckedTransaction)[]> {
  return cluster.retrying(async () => {
    cluster.forgetLeaders();
    const open = await withoutMirrored(cluster, await openTransactions(cluster, partitions));
    const checked = await askCoordinators(cluster, open);

    const unknown = checked.filter(({ transactionalId }) => transactionalId === null);
    const after = new Map((await openTransactions(cluster, unknown)).map((each) => [transactionKey(each), each]));
    return checked.filter((each) => {
      if (each.transactionalId !== null) return true;
      const now = after.get(transactionKey(each));
      if (now === undefined) return false;
      if (now.producerEpoch === each.producerEpoch && now.lastSequence === each.lastSequence) return true;
      // The new records may belong to a transaction that began after the coordinator responded.
      const message = `producer ${each.producerId} is still writing to ${partitionName(each)}; stop it first`;
      throw new KafkaError('CONCURRENT_TRANSACTIONS', message);
    });
  });
}

/**
 * Checks again that the transaction hangs, and aborts it. Resolves once the marker is committed. Rejects with
 * INVALID_TXN_STATE if the transaction has ended, or if a coordinator knows it.
 */
export async function abortHangingTransaction(cluster: Cluster, transaction: OpenTransaction): Promise<void> {
  const { topic, partition, producerId, startOffset } = transaction;
  const name = `the transaction at offset ${startOffset} of ${partitionName(transaction)}`;
  const isSame = (other: OpenTransaction): boolean => transactionKey(other) === transactionKey(transaction);

  const current = (await checkTransactions(cluster, [transaction])).find(isSame);
  if (current?.transactionalId !== null) throw new KafkaError('INVALID_TXN_STATE', `${name} no longer hangs`);

  const marker = {
    producerId,
    producerEpoch: current.producerEpoch,
    // The epoch is −1 until the producer's first marker in the partition.
    coordinatorEpoch: Math.max(current.coordinatorEpoch, 0),
    transactionResult: false,
    topics: [{ name: topic, partitionIndexes: [partition] }],
  };
  const { markers } = await cluster.toLeader(current.leader, [transaction], WRITE_TXN_MARKERS, { markers: [marker] });
  throwIfFailed(markers[0]!.topics[0]!.partitions[0]!, `aborting ${name}`);

  // A mirror partition acknowledges a marker without writing it.
  if ((await cluster.retrying(() => openTransactions(cluster, [transaction]))).some(isSame)) {
    throw new KafkaError('INVALID_TXN_STATE', `${name} is still open`);
  }
}

export async function openTransactions(cluster: Cluster, partitions: readonly TopicPartition[]) {
  const { byLeader, leaderless } = await groupByLeader(cluster, partitions);
  const [failure] = leaderless.values();
  if (failure !== undefined) throw failure;

  const open = [];
  for (const [leader, led] of byLeader) {
    const topics = byTopic(led).map(([name, indexes]) => ({ name, partitionIndexes: [...new Set(indexes)] }));
    const response = await cluster.toLeader(leader, led, DESCRIBE_PRODUCERS, { topics });
    for (const { name: topic, partitions: described } of response.topics) {
      for (const each of described) {
        const place = { topic, partition: each.partitionIndex };
        throwIfFailed(each, `DescribeProducers for ${partitionName(place)}`);
        for (const producer of each.activeProducers) {
          const { producerId, producerEpoch, coordinatorEpoch, lastSequence } = producer;
          const startOffset = producer.currentTxnStartOffset;
          if (startOffset < 0) continue;
          open.push({ ...place, producerId, producerEpoch, coordinatorEpoch, lastSequence, startOffset, leader });
        }
      }
    }
  }
  return open;
}

async function withoutMirrored(cluster: Cluster, open: DescribedTransaction[]): Promise<DescribedTransaction[]> {
  const copied = open.filter(({ producerId }) => isMirroredProducerId(producerId));
  if (copied.length === 0) return open;
  const topics = byTopic(copied).map(([topic]) => topic);
  const mirrors = new Set((await listMirrorTopics(cluster, topics)).map(({ name }) => name));
  return open.filter(({ topic }) => !mirrors.has(topic));
}
