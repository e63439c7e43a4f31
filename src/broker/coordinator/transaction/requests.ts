/**
 * Request and result types of the transaction coordinator. They are independent of protocol versions: the handlers
 * translate them to and from wire messages.
 */

import type { ErrorName } from '../../../../protocol/errors.ts';
import type { TopicPartition } from '../../../../protocol/topic-partition.ts';
import type { TransactionalProducer } from '../../log/admission/transaction-verifier.ts';

/** A producer ID and epoch. A producer with an older epoch is fenced. */
export type ProducerIdentity = Omit<TransactionalProducer, 'transactionalId'>;

export interface InitProducerIdRequest {
  readonly transactionalId: string;
  /** The transaction timeout. The coordinator aborts any transaction that stays open for longer. */
  readonly transactionTimeoutMs: number;
  /**
   * The producer's current ID and epoch when it is recovering from an error; null for a new producer, which fences
   * earlier ones.
   */
  readonly current: ProducerIdentity | null;
  /** Whether the producer uses two-phase commit (KIP-939). Two-phase commit transactions never time out. */
  readonly enableTwoPhaseCommit: boolean;
  readonly keepPreparedTransaction: boolean;
}

export interface PartitionsRequest extends TransactionalProducer {
  readonly partitions: readonly TopicPartition[];
}

export interface AddPartitionsRequest extends PartitionsRequest {
  /** The client's transaction.version: 2 if its epoch is bumped after each transaction, otherwise 0. */
  readonly transactionVersion: number;
}

export interface EndTransactionRequest extends TransactionalProducer {
  readonly committed: boolean;
  /**
   * The client's transaction.version. It is 2 if the producer epoch is bumped after each transaction, and 0 otherwise.
   */
  readonly transactionVersion: number;
  /** The start time of the transaction that the request's connection was last used for, if that is still open there. */
  readonly expectedStartMs?: number | undefined;
}

/** Selects the transactions to list. An empty list in a field means that the field does not restrict the results. */
export interface TransactionFilter {
  /** Kafka's state names, such as `Ongoing` or `PrepareCommit`. */
  readonly states: readonly string[];
  readonly producerIds: readonly number[];
  /** Matches only transactions that have been open for longer than this; −1 matches all. */
  readonly longerThanMs: number;
}

export interface ListedTransaction {
  readonly transactionalId: string;
  readonly producerId: number;
  readonly transactionState: string;
}

export interface TransactionList {
  readonly transactions: readonly ListedTransaction[];
  /** The state names in the request's filter that are not valid transaction states. */
  readonly unknownStates: readonly string[];
}

export interface TransactionSummary {
  readonly ids: ReadonlyMap<string, number>;
  /**
   * The age of the oldest open transaction, or 0 if there is none. A transaction is open until its markers are written.
   */
  readonly longestOpenMs: number;
}

export interface DescribedTransaction extends TransactionalProducer {
  readonly transactionState: string;
  readonly transactionTimeoutMs: number;
  /** When the transaction started; −1 if there is no transaction. */
  readonly transactionStartTimeMs: number;
  /**
   * The partitions in the transaction. While the transaction is being completed, only the partitions that still need a
   * marker are listed.
   */
  readonly partitions: readonly TopicPartition[];
}

/**
 * A commit or abort marker for a set of partitions. Leaders append it to their logs, and group coordinators apply it to
 * pending offsets.
 */
export interface TransactionMarker extends ProducerIdentity {
  readonly committed: boolean;
  /**
   * The coordinator epoch, which is the leader epoch of the __transaction_state partition. Partition leaders use it to
   * reject markers from previous coordinators.
   */
  readonly coordinatorEpoch: number;
  /**
   * The transaction version. In version 2 and later, the marker has a higher producer epoch than the transaction's
   * records.
   */
  readonly transactionVersion: number;
  readonly partitions: readonly TopicPartition[];
}

/** The error code from writing a marker to each partition, in the order of `TransactionMarker.partitions`. */
export type MarkerErrors = readonly ErrorName[];
