/** Handles AddPartitionsToTxn and AddOffsetsToTxn, and verifies that partitions belong to a transaction (KIP-890). */

import type { ErrorName } from '../../../../protocol/errors.ts';
import type { TransactionalProducer } from '../../log/admission/transaction-verifier.ts';
import {
  concurrentTransactions,
  type DecisionContext,
  producerFenced,
  type TransactionDecision,
  unknownProducerId,
} from './decision.ts';
import type { AddPartitionsRequest, PartitionsRequest } from './requests.ts';
import { bumpsEpoch, includesAll, isEnding, type Transaction, withPartitions } from './transaction.ts';

/**
 * Responds with the transaction's start time.
 * @throws INVALID_PRODUCER_ID_MAPPING, PRODUCER_FENCED, CONCURRENT_TRANSACTIONS
 */
export function addPartitions(
  known: Transaction | undefined,
  request: AddPartitionsRequest,
  { nowMs }: DecisionContext,
): TransactionDecision<number> {
  const { transactionalId, partitions, transactionVersion } = request;
  // Check for a transaction that is still completing before validating the producer, because the producer may already
  // be using the ID and epoch that take effect once that transaction completes.
  if (known !== undefined && isEnding(known)) throw concurrentTransactions(transactionalId);
  const transaction = checkedProducer(known, request);
  if (transaction.state === 'ONGOING' && includesAll(transaction.partitions, partitions)) {
    // Without an epoch per transaction, outdated state may show an earlier transaction.
    return { next: bumpsEpoch(transactionVersion) ? null : transaction, response: transaction.startMs };
  }
  const next = withPartitions(transaction, partitions, transactionVersion, nowMs);
  return { next, response: next.startMs };
}

/** Whether the partitions all belong to this producer's open transaction. */
export function hasPartitions(known: Transaction | undefined, request: PartitionsRequest): boolean {
  const { producerId, producerEpoch, partitions } = request;
  const isOwn = known?.producerId === producerId && known.producerEpoch === producerEpoch;
  return isOwn && known.state === 'ONGOING' && includesAll(known.partitions, partitions);
}

/**
 * Returns NONE for each partition in the transaction, and TRANSACTION_ABORTABLE for any other.
 * @throws INVALID_PRODUCER_ID_MAPPING, PRODUCER_FENCED, CONCURRENT_TRANSACTIONS
 */
export function verifyPartitions(known: Transaction | undefined, request: PartitionsRequest): ErrorName[] {
  const transaction = checkedProducer(known, request);
  if (isEnding(transaction)) throw concurrentTransactions(request.transactionalId);
  return request.partitions.map((each) =>
    includesAll(transaction.partitions, [each]) ? 'NONE' : 'TRANSACTION_ABORTABLE',
  );
}

/** @throws INVALID_PRODUCER_ID_MAPPING, PRODUCER_FENCED */
export function checkedProducer(
  transaction: Transaction | undefined,
  { transactionalId, producerId, producerEpoch }: TransactionalProducer,
): Transaction {
  if (transaction?.producerId !== producerId) throw unknownProducerId(transactionalId);
  if (transaction.producerEpoch !== producerEpoch) throw producerFenced(transactionalId);
  return transaction;
}
