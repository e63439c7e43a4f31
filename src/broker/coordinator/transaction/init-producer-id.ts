/**
 * Handles InitProducerId, which a producer sends on startup or to recover from an error. Fences earlier producers with
 * the same transactional ID.
 */
import { KafkaError } from '../../../../protocol/errors.ts';
import type { TransactionCoordinatorConfig } from './config.ts';
import { concurrentTransactions, type DecisionContext, producerFenced, type TransactionDecision } from './decision.ts';
import type { InitProducerIdRequest, ProducerIdentity } from './requests.ts';
import {
  bumpsEpoch,
  fenced,
  isEnding,
  isEpochExhausted,
  NO_TIMEOUT,
  NONE,
  type Transaction,
  unknownTransaction,
  withProducer,
} from './transaction.ts';

/** @throws TRANSACTIONAL_ID_AUTHORIZATION_FAILED, UNSUPPORTED_VERSION, INVALID_TRANSACTION_TIMEOUT */
export function checkInitRequest(
  { transactionTimeoutMs, enableTwoPhaseCommit, keepPreparedTransaction }: InitProducerIdRequest,
  { transactionMaxTimeoutMs: maxTimeoutMs, transactionTwoPhaseCommitEnable }: TransactionCoordinatorConfig,
): void {
  if (enableTwoPhaseCommit && !transactionTwoPhaseCommitEnable) {
    throw new KafkaError(
      'TRANSACTIONAL_ID_AUTHORIZATION_FAILED',
      'two-phase commit is disabled (transaction.two.phase.commit.enable=false)',
    );
  }
  if (keepPreparedTransaction) {
    throw new KafkaError('UNSUPPORTED_VERSION', 'keeping prepared transactions is not supported');
  }
  if (enableTwoPhaseCommit || (transactionTimeoutMs > 0 && transactionTimeoutMs <= maxTimeoutMs)) return;
  throw new KafkaError(
    'INVALID_TRANSACTION_TIMEOUT',
    `the transaction timeout of ${transactionTimeoutMs} ms is not between 1 and transaction.max.timeout.ms=${maxTimeoutMs}`,
  );
}

/**
 * Assigns the producer its ID and epoch. If the transactional ID has an open transaction, aborts that transaction and
 * responds with null instead, and the producer must retry.
 * @throws PRODUCER_FENCED, CONCURRENT_TRANSACTIONS
 */
export function initProducerId(
  known: Transaction | undefined,
  request: InitProducerIdRequest,
  context: DecisionContext,
): TransactionDecision<ProducerIdentity | null> {
  const { transactionalId, current, enableTwoPhaseCommit, transactionTimeoutMs } = request;
  const transaction = known ?? unknownTransaction(context.takeProducerId());
  if (isEnding(transaction)) throw concurrentTransactions(transactionalId);
  if (current !== null && !mayContinue(transaction, current)) throw producerFenced(transactionalId);
  if (transaction.state === 'ONGOING') {
    // Unlike in Kafka, the request of a fenced producer, or a delayed one, does not abort its successor's transaction.
    if (current !== null && current.producerEpoch !== transaction.producerEpoch) throw producerFenced(transactionalId);
    return { next: fence(transaction, context), response: null };
  }
  const timeoutMs = enableTwoPhaseCommit ? NO_TIMEOUT : transactionTimeoutMs;
  const producer = newIdentity(transaction, current, context);
  if (producer === undefined) throw producerFenced(transactionalId);
  const { producerId, producerEpoch } = producer;
  const next = withProducer(transaction, { ...producer, timeoutMs }, context.nowMs);
  return { next, response: { producerId, producerEpoch } };
}

/** Aborts an open transaction and fences its producer. */
export function fence(transaction: Transaction, { nowMs, transactionVersion, takeProducerId }: DecisionContext) {
  const needsId = bumpsEpoch(transactionVersion) && isEpochExhausted(transaction.producerEpoch);
  return fenced(transaction, transactionVersion, needsId ? takeProducerId() : NONE, nowMs);
}

/**
 * Whether the producer ID in the request is valid for this transactional ID. It must be the current ID or, if the
 * request is a retry, the previous one.
 */
function mayContinue(transaction: Transaction, { producerId, producerEpoch }: ProducerIdentity): boolean {
  return (
    transaction.producerEpoch === NONE ||
    producerId === transaction.producerId ||
    (producerId === transaction.previousProducerId && isEpochExhausted(producerEpoch))
  );
}

/** Returns the producer's next ID and epoch, or undefined if its current epoch is too old. */
function newIdentity(
  { producerId, producerEpoch, lastProducerEpoch }: Transaction,
  current: ProducerIdentity | null,
  { takeProducerId }: DecisionContext,
): (ProducerIdentity & Pick<Transaction, 'lastProducerEpoch'>) | undefined {
  const isCurrent = current === null || producerEpoch === NONE || current.producerEpoch === producerEpoch;
  if (isCurrent) {
    // A new producer cannot be retrying an earlier request, so there is no previous epoch to remember.
    const last = current === null ? NONE : producerEpoch;
    if (isEpochExhausted(producerEpoch)) {
      return { producerId: takeProducerId(), producerEpoch: 0, lastProducerEpoch: last };
    }
    return { producerId, producerEpoch: producerEpoch + 1, lastProducerEpoch: last };
  }
  // The request carries the previous epoch, so it is a retry after a lost response.
  if (current.producerEpoch === lastProducerEpoch) return { producerId, producerEpoch, lastProducerEpoch };
  return undefined;
}
