/** Finds out whether coordinators know the transactions that are open in partitions (KIP-664, ADR 0296). */

import { AclOperation, AclPermission, PatternType, ResourceType } from '../../../protocol/acls.ts';
import { ErrorCode, KafkaError } from '../../../protocol/errors.ts';
import { METADATA } from '../../../protocol/schema/03-metadata.ts';
import { DESCRIBE_ACLS } from '../../../protocol/schema/29-describe-acls.ts';
import { DESCRIBE_TRANSACTIONS } from '../../../protocol/schema/65-describe-transactions.ts';
import { LIST_TRANSACTIONS } from '../../../protocol/schema/66-list-transactions.ts';
import { byTopic, partitionName, type TopicPartition } from '../../../protocol/topic-partition.ts';
import { TRANSACTION_STATE_TOPIC } from '../../common/config/system-topics.ts';
import type { BrokerLink } from '../connection/connection-pool.ts';
import { throwIfFailed, throwIfTopicFailed } from '../errors.ts';
import { type Brokers, type Listing, listCompletely } from '../resources/coordinator-listing.ts';

type Link = Pick<BrokerLink, 'send'>;

const TRANSACTION_ACLS = {
  resourceTypeFilter: ResourceType.TRANSACTIONAL_ID,
  resourceNameFilter: null,
  patternTypeFilter: PatternType.ANY,
  principalFilter: null,
  hostFilter: null,
  operation: AclOperation.ANY,
  permissionType: AclPermission.ANY,
};

/** A transaction that has records in a partition, and no marker yet. */
export interface OpenTransaction extends TopicPartition {
  readonly producerId: number;
  readonly startOffset: number;
}

export interface CheckedTransaction extends OpenTransaction {
  /** The ID under which a coordinator knows the transaction, or null if it hangs. */
  readonly transactionalId: string | null;
}

/** Identifies an open transaction within a cluster. */
export function transactionKey(transaction: OpenTransaction): string {
  return `${producerKey(transaction)} ${transaction.startOffset}`;
}

function producerKey({ topic, partition, producerId }: Omit<OpenTransaction, 'startOffset'>): string {
  return `${partitionName({ topic, partition })} ${producerId}`;
}

/**
 * Asks all coordinators which of the transactions they know. One that they do not know may just have ended, so it hangs
 * only if it is still open afterwards. Rejects if a coordinator is unavailable, or if ACLs may hide a transaction.
 */
export async function askCoordinators<T extends OpenTransaction>(
  brokers: Brokers<Link>,
  open: readonly T[],
): Promise<(T & CheckedTransaction)[]> {
  if (open.length === 0) return [];
  const known = await listCompletely(brokers, TRANSACTION_STATE_TOPIC, 'transactions', (link, nodeId) =>
    knownAt(link, nodeId, open),
  );
  const ids = new Map(known);
  return open.map((each) => ({ ...each, transactionalId: ids.get(producerKey(each)) ?? null }));
}

/** Lists the partitions to which one broker has yet to write the producers' markers, with the transactional IDs. */
async function knownAt(
  link: Link,
  nodeId: number,
  open: readonly OpenTransaction[],
): Promise<Listing<[producerKey: string, transactionalId: string]>> {
  const producerIdFilters = [...new Set(open.map(({ producerId }) => producerId))];
  const listed = await link.send(LIST_TRANSACTIONS, { stateFilters: [], producerIdFilters, asksCoverage: true });
  throwIfFailed(listed, `ListTransactions on broker ${nodeId}`);
  const { coverage, isUnfiltered } = listed;
  if (!isUnfiltered) await requireNoAuthorizer(link, nodeId, coverage === null);

  const transactionalIds = listed.transactionStates.map(({ transactionalId }) => transactionalId);
  if (transactionalIds.length === 0) return { items: [], coverage };

  // DescribeTransactions silently omits the topics that the user may not describe.
  const topics = byTopic(open).map(([name]) => ({ name }));
  const metadata = await link.send(METADATA, { topics, allowAutoTopicCreation: false });
  for (const topic of metadata.topics) throwIfTopicFailed(topic);

  const items: [string, string][] = [];
  const { transactionStates } = await link.send(DESCRIBE_TRANSACTIONS, { transactionalIds });
  for (const state of transactionStates) {
    const { transactionalId, producerId } = state;
    // The transactional ID has expired since it was listed.
    if (state.errorCode === ErrorCode.TRANSACTIONAL_ID_NOT_FOUND) continue;
    throwIfFailed(state, `DescribeTransactions on broker ${nodeId}`);
    for (const { topic, partitions } of state.topics) {
      for (const partition of partitions) items.push([producerKey({ topic, partition, producerId }), transactionalId]);
    }
  }
  return { items, coverage };
}

/** ListTransactions silently omits the IDs that the user may not describe, and their transactions would seem to hang. */
async function requireNoAuthorizer(link: Link, nodeId: number, isKafka: boolean): Promise<void> {
  const { errorCode } = await link.send(DESCRIBE_ACLS, TRANSACTION_ACLS);
  if (errorCode === ErrorCode.SECURITY_DISABLED) return;
  const fix = isKafka
    ? 'It runs Apache Kafka, which does not report that; run kafka-transactions as a super user'
    : 'The user needs Describe on all transactional IDs, and Alter on the cluster';
  throw new KafkaError(
    'TRANSACTIONAL_ID_AUTHORIZATION_FAILED',
    `ACLs may hide transactions on broker ${nodeId}. ${fix}`,
  );
}
