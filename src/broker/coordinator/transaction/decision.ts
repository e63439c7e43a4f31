import { KafkaError } from '../../../../protocol/errors.ts';
import type { Transaction } from './transaction.ts';

/** The result of a request for one transactional id. */
export interface TransactionDecision<T> {
  /** The next state; null to change nothing. */
  readonly next: Transaction | null;
  readonly response: T;
}

/** Facts that decisions need beside the request and the transaction. */
export interface DecisionContext {
  readonly nowMs: number;
  /** The finalized transaction.version. It applies to aborts by the coordinator itself. */
  readonly transactionVersion: number;
  /** An unused producer id. Throws COORDINATOR_LOAD_IN_PROGRESS if the controller must allocate more first. */
  takeProducerId(): number;
}

export function unknownProducerId(transactionalId: string): KafkaError {
  return new KafkaError('INVALID_PRODUCER_ID_MAPPING', `the producer id is not that of ${transactionalId}`);
}

export function producerFenced(transactionalId: string): KafkaError {
  return new KafkaError('PRODUCER_FENCED', `a newer producer uses ${transactionalId}`);
}

/** The previous transaction is decided, but not all of its markers are written. */
export function concurrentTransactions(transactionalId: string): KafkaError {
  return new KafkaError('CONCURRENT_TRANSACTIONS', `the previous transaction of ${transactionalId} is still ending`);
}
