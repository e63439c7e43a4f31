import { KafkaError } from '../../../../protocol/errors.ts';
import type { Transaction } from './transaction.ts';

/** The outcome of a request for one transactional ID: the state to store and the response to return. */
export interface TransactionDecision<T> {
  /**
   * The state to write, or null to write nothing. Writing the unchanged state proves that this broker is still the
   * coordinator.
   */
  readonly next: Transaction | null;
  readonly response: T;
}

/**
 * The inputs that the coordinator needs to handle a request, other than the request itself and the transaction's
 * current state.
 */
export interface DecisionContext {
  readonly nowMs: number;
  /** The cluster's finalized `transaction.version`. It is used when the coordinator itself aborts a transaction. */
  readonly transactionVersion: number;
  /**
   * Returns an unused producer ID. Throws COORDINATOR_LOAD_IN_PROGRESS if this broker has none left and must wait for
   * the controller to allocate more.
   */
  takeProducerId(): number;
}

export function unknownProducerId(transactionalId: string): KafkaError {
  return new KafkaError(
    'INVALID_PRODUCER_ID_MAPPING',
    `the producer ID is not assigned to transactional ID ${transactionalId}`,
  );
}

export function producerFenced(transactionalId: string): KafkaError {
  return new KafkaError('PRODUCER_FENCED', `fenced by a newer producer with transactional ID ${transactionalId}`);
}

/** Returns the error for a request that arrives while the previous transaction's markers are still being written. */
export function concurrentTransactions(transactionalId: string): KafkaError {
  return new KafkaError(
    'CONCURRENT_TRANSACTIONS',
    `the previous transaction of ${transactionalId} is still completing`,
  );
}
