/** EndTxn, for both kinds of clients. */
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
 * The response is the producer's identity for its next transaction; −1 for clients before transaction.version 2, which
 * keep theirs.
 * @throws INVALID_PRODUCER_ID_MAPPING, PRODUCER_FENCED, CONCURRENT_TRANSACTIONS, INVALID_TXN_STATE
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

/** The epoch does not change, so a repeated request looks like the first one. Its result must be the same. */
function endWithSameEpoch(
  known: Transaction | undefined,
  request: EndTransactionRequest,
  { nowMs }: DecisionContext,
): TransactionDecision<ProducerIdentity> {
  const { transactionalId, committed } = request;
  const transaction = checkedProducer(known, request);
  if (isEnding(transaction)) throw concurrentTransactions(transactionalId);
  if (transaction.state === 'ONGOING') {
    return { next: decided(transaction, committed, 0, NONE, nowMs), response: NO_IDENTITY };
  }
  if (transaction.state !== resultState(committed)) throw invalidState(request, transaction);
  return { next: null, response: NO_IDENTITY };
}

/**
 * Each transaction has its own epoch, so the epoch tells repeated requests from new ones. `current` is the stored epoch,
 * `repeated` the one before it:
 *
 * | state          | abort, current | abort, repeated   | commit, current   | commit, repeated  |
 * | -------------- | -------------- | ----------------- | ----------------- | ----------------- |
 * | ONGOING        | aborts         | PRODUCER_FENCED   | commits           | PRODUCER_FENCED   |
 * | EMPTY          | aborts         | PRODUCER_FENCED   | INVALID_TXN_STATE | PRODUCER_FENCED   |
 * | COMPLETE_ABORT | aborts         | as the first time | INVALID_TXN_STATE | INVALID_TXN_STATE |
 * | COMPLETE_COMMIT| aborts         | INVALID_TXN_STATE | INVALID_TXN_STATE | as the first time |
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
  // Kafka does not look at the version. So if an older client has replaced this one, and its transaction is over, both
  // get the same epoch, and one can commit the records that the other has aborted.
  const mayBeRepeated = isComplete && bumpsEpoch(known.transactionVersion);
  const isRepeated = mayBeRepeated && (hadPreviousId || known.producerEpoch === producerEpoch + 1);
  if (isRepeated) {
    if (known.state !== resultState(committed)) throw invalidState(request, known);
    return { next: null, response: { producerId: known.producerId, producerEpoch: known.producerEpoch } };
  }
  if (known.producerEpoch !== producerEpoch) throw producerFenced(transactionalId);
  // A producer that does not know whether it has begun a transaction aborts.
  if (committed && known.state !== 'ONGOING') throw invalidState(request, known);
  const nextProducerId = isEpochExhausted(producerEpoch) ? takeProducerId() : NONE;
  const next = decided(known, committed, transactionVersion, nextProducerId, nowMs);
  return { next, response: followingProducer(next) };
}

function resultState(committed: boolean): Transaction['state'] {
  return committed ? 'COMPLETE_COMMIT' : 'COMPLETE_ABORT';
}

function invalidState({ transactionalId, committed }: EndTransactionRequest, { state }: Transaction): KafkaError {
  const wish = committed ? 'committed' : 'aborted';
  return new KafkaError('INVALID_TXN_STATE', `${transactionalId} is in state ${state} and cannot be ${wish}`);
}
