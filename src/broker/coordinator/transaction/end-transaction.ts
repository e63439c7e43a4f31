/**
 * Handles EndTxn, both for clients whose epoch is bumped after each transaction (transaction.version 2) and for older
 * clients.
 */
import { KafkaError } from '../../../../protocol/errors.ts';
import {
  concurrentTransactions,
  type DecisionContext,
  producerFenced,
  type TransactionDecision,
  unknownProducerId,
} from './decision.ts';
import { checkedProducer } from './partitions.ts';
import type { EndTransactionRequest, ProducerIdentity } from './requests.ts';
import {
  bumpsEpoch,
  decided,
  followingProducer,
  isEnding,
  isEpochExhausted,
  NONE,
  type Transaction,
} from './transaction.ts';

const NO_IDENTITY: ProducerIdentity = { producerId: NONE, producerEpoch: NONE };

/**
 * Commits or aborts a transaction, and responds with the producer ID and epoch for the next one. Clients that do not
 * support `transaction.version` 2 receive −1 for both and keep their current values.
 * @throws INVALID_PRODUCER_ID_MAPPING, PRODUCER_FENCED, CONCURRENT_TRANSACTIONS, INVALID_TXN_STATE,
 * COORDINATOR_NOT_AVAILABLE
 */
export function endTransaction(
  known: Transaction | undefined,
  request: EndTransactionRequest,
  context: DecisionContext,
): TransactionDecision<ProducerIdentity> {
  return bumpsEpoch(request.transactionVersion)
    ? endWithNewEpoch(known, request, context)
    : endWithSameEpoch(known, request, context);
}

/**
 * Handles EndTxn for clients whose epoch is not bumped after each transaction. For these clients, a retry is
 * indistinguishable from the original request, so it must get the same result.
 */
function endWithSameEpoch(
  known: Transaction | undefined,
  request: EndTransactionRequest,
  { nowMs }: DecisionContext,
): TransactionDecision<ProducerIdentity> {
  const { transactionalId, committed, expectedStartMs } = request;
  const transaction = checkedProducer(known, request);
  if (isEnding(transaction)) throw concurrentTransactions(transactionalId);
  if (transaction.state === 'ONGOING') {
    // Another coordinator has ended the expected transaction. A producer that still awaits this response retries.
    if (expectedStartMs !== undefined && expectedStartMs !== transaction.startMs) {
      throw new KafkaError(
        'COORDINATOR_NOT_AVAILABLE',
        `the request may be for an earlier transaction of ${transactionalId}`,
      );
    }
    return { next: decided(transaction, committed, 0, NONE, nowMs), response: NO_IDENTITY };
  }
  if (transaction.state !== resultState(committed)) throw invalidState(request, transaction);
  return { next: transaction, response: NO_IDENTITY };
}

/**
 * Each transaction has its own epoch, so the epoch distinguishes retries from new requests. `current` is the stored
 * epoch, and `retry` is the previous epoch:
 *
 * | state           | abort, current | abort, retry      | commit, current   | commit, retry     |
 * | --------------- | -------------- | ----------------- | ----------------- | ----------------- |
 * | ONGOING         | aborts         | PRODUCER_FENCED   | commits           | PRODUCER_FENCED   |
 * | EMPTY           | aborts         | PRODUCER_FENCED   | commits           | PRODUCER_FENCED   |
 * | COMPLETE_ABORT  | aborts         | original response | commits           | PRODUCER_FENCED   |
 * | COMPLETE_COMMIT | aborts         | INVALID_TXN_STATE | commits           | original response |
 */
function endWithNewEpoch(
  known: Transaction | undefined,
  request: EndTransactionRequest,
  { nowMs, takeProducerId }: DecisionContext,
): TransactionDecision<ProducerIdentity> {
  const { transactionalId, producerId, producerEpoch, committed, transactionVersion } = request;
  if (known === undefined) throw unknownProducerId(transactionalId);
  if (isEnding(known)) throw concurrentTransactions(transactionalId);
  const hadPreviousId =
    known.previousProducerId === producerId && known.producerEpoch === 0 && isEpochExhausted(producerEpoch);
  if (known.producerId !== producerId && !hadPreviousId) throw unknownProducerId(transactionalId);
  const isComplete = known.state === 'COMPLETE_COMMIT' || known.state === 'COMPLETE_ABORT';
  // Unlike Kafka, also check the transaction version. Otherwise this producer and an older client that replaced it
  // could share an epoch and commit each other's aborted records.
  const mayBeRepeated = isComplete && bumpsEpoch(known.transactionVersion);
  const isRepeated = mayBeRepeated && (hadPreviousId || known.producerEpoch === producerEpoch + 1);
  if (isRepeated) {
    // The coordinator has aborted the transaction, for a timeout or a successor.
    if (committed && known.state === 'COMPLETE_ABORT') throw producerFenced(transactionalId);
    if (known.state !== resultState(committed)) throw invalidState(request, known);
    return { next: known, response: { producerId: known.producerId, producerEpoch: known.producerEpoch } };
  }
  if (known.producerEpoch !== producerEpoch) throw producerFenced(transactionalId);
  // No transaction need be open, because the producer may not know whether its transaction has started.
  const nextProducerId = isEpochExhausted(producerEpoch) ? takeProducerId() : NONE;
  const next = decided(known, committed, transactionVersion, nextProducerId, nowMs);
  return { next, response: followingProducer(next) };
}

function resultState(committed: boolean): Transaction['state'] {
  return committed ? 'COMPLETE_COMMIT' : 'COMPLETE_ABORT';
}

function invalidState({ transactionalId, committed }: EndTransactionRequest, { state }: Transaction): KafkaError {
  const outcome = committed ? 'committed' : 'aborted';
  return new KafkaError(
    'INVALID_TXN_STATE',
    `transaction ${transactionalId} is in state ${state} and cannot be ${outcome}`,
  );
}
