/**
 * Requests and answers of the transaction coordinator. They do not depend on protocol versions: the handlers translate
 * them to and from the protocol's messages.
 */
import type { ErrorName } from '../../../../protocol/errors.ts';
import type { TopicPartition } from '../../../../protocol/topic-partition.ts';

/** A producer id with its epoch. A producer with an older epoch is fenced. */
export interface ProducerIdentity {
  readonly producerId: number;
  readonly producerEpoch: number;
}

export interface InitProducerIdRequest {
  readonly transactionalId: string;
  /** A longer transaction is aborted. */
  readonly transactionTimeoutMs: number;
  /** The producer's own identity if it continues after an error; null for a new producer, which fences earlier ones. */
  readonly current: ProducerIdentity | null;
  /** Two-phase commit (KIP-939): such transactions have no time-out. */
  readonly enableTwoPhaseCommit: boolean;
  readonly keepPreparedTransaction: boolean;
}

/** A producer in its transaction. */
export interface TransactionalProducer extends ProducerIdentity {
  readonly transactionalId: string;
}

export interface PartitionsRequest extends TransactionalProducer {
  readonly partitions: readonly TopicPartition[];
}

export interface AddPartitionsRequest extends PartitionsRequest {
  /** The transaction.version of the client: 2 if its epoch is bumped at the end of each transaction, 0 for others. */
  readonly transactionVersion: number;
}

export interface EndTransactionRequest extends TransactionalProducer {
  readonly committed: boolean;
  /** As in `AddPartitionsRequest`. */
  readonly transactionVersion: number;
}

/** Empty filters match everything. */
export interface TransactionFilter {
  /** Kafka's names of states: `Ongoing`, `PrepareCommit` … */
  readonly states: readonly string[];
  readonly producerIds: readonly number[];
  /** Only transactions that are open for longer, in milliseconds; −1 for all. */
  readonly longerThanMs: number;
}

export interface ListedTransaction {
  readonly transactionalId: string;
  readonly producerId: number;
  readonly transactionState: string;
}

export interface TransactionList {
  readonly transactions: readonly ListedTransaction[];
  /** Names in the filter that are no states. */
  readonly unknownStates: readonly string[];
}

/** For metrics. */
export interface TransactionSummary {
  /** The number of transactional ids by the name of their state. */
  readonly ids: ReadonlyMap<string, number>;
  /** How long the oldest transaction is open, until its markers are written; 0 if none is. */
  readonly longestOpenMs: number;
}

export interface DescribedTransaction extends TransactionalProducer {
  readonly transactionState: string;
  readonly transactionTimeoutMs: number;
  /** −1 outside a transaction. */
  readonly transactionStartTimeMs: number;
  /** Partitions that wait for their marker are listed until it is written. */
  readonly partitions: readonly TopicPartition[];
}

/**
 * The end of a transaction on some partitions. The leaders write it into their logs, and the coordinators of groups
 * apply it to pending offsets.
 */
export interface TransactionMarker extends ProducerIdentity {
  readonly committed: boolean;
  /** The leader epoch of the partition of __transaction_state. Older coordinators are fenced. */
  readonly coordinatorEpoch: number;
  /** The transaction.version of the transaction. From 2 on, the marker's epoch is higher than that of the records. */
  readonly transactionVersion: number;
  readonly partitions: readonly TopicPartition[];
}

/** The result of a marker for each of its partitions, in the same order. */
export type MarkerErrors = readonly ErrorName[];
