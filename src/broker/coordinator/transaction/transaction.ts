/**
 * The state of a transactional ID and its transitions (Kafka's `TransactionMetadata`). States are immutable: each
 * transition creates a new state, which is also the value of its record.
 */
import assert from 'node:assert';
import type { TopicPartition } from '../../../../protocol/topic-partition.ts';
import { getOrInsert } from '../../../common/collections/get-or-insert.ts';
import type { ProducerIdentity } from './requests.ts';
import { STATES, type TransactionState } from './states.ts';

/** Partition numbers by topic. */
export type TransactionPartitions = ReadonlyMap<string, ReadonlySet<number>>;

export interface Transaction extends ProducerIdentity {
  readonly state: TransactionState;
  /** The producer ID before the last state transition; −1 if there was none. */
  readonly previousProducerId: number;
  /**
   * The producer ID to switch to after this transaction, if the current ID has run out of epochs. Otherwise it is −1.
   */
  readonly nextProducerId: number;
  /** The epoch before the last bump, used to detect retries. −1 if there can be none. */
  readonly lastProducerEpoch: number;
  readonly timeoutMs: number;
  readonly partitions: TransactionPartitions;
  /** When the latest transaction started; −1 if there has been none. */
  readonly startMs: number;
  readonly updatedMs: number;
  /**
   * The client's transaction.version or, if the coordinator aborted the transaction, the cluster's transaction.version.
   */
  readonly transactionVersion: number;
}

export const NONE = -1;
const MAX_EPOCH = 32_767;
/** The special timeout value that identifies a two-phase commit transaction. Such transactions never time out. */
export const NO_TIMEOUT = 2_147_483_647;
/** The first transaction.version in which each transaction has its own epoch. */
const EPOCH_BUMP = 2;
const NO_PARTITIONS: TransactionPartitions = new Map();

/**
 * Whether the producer ID has run out of epochs. The highest epoch is never given to a client, so that the coordinator
 * can always bump the epoch once more to fence it.
 */
export function isEpochExhausted(epoch: number): boolean {
  return epoch >= MAX_EPOCH - 1;
}

export function bumpsEpoch(transactionVersion: number): boolean {
  return transactionVersion >= EPOCH_BUMP;
}

/**
 * Whether the commit or abort has been decided but its markers have not all been written. No other transition is
 * possible until they are.
 */
export function isEnding({ state }: Transaction): boolean {
  return state === 'PREPARE_COMMIT' || state === 'PREPARE_ABORT';
}

/**
 * Returns the initial state of a new transactional ID. The state is not persisted until the producer has been assigned
 * an epoch.
 */
export function unknownTransaction(producerId: number): Transaction {
  return {
    state: 'EMPTY',
    producerId,
    producerEpoch: NONE,
    previousProducerId: NONE,
    nextProducerId: NONE,
    lastProducerEpoch: NONE,
    timeoutMs: 0,
    partitions: NO_PARTITIONS,
    startMs: NONE,
    updatedMs: 0,
    transactionVersion: 0,
  };
}

/** Initializes a producer with a new epoch or a new producer ID. */
export function withProducer(
  transaction: Transaction,
  producer: ProducerIdentity & Pick<Transaction, 'lastProducerEpoch' | 'timeoutMs'>,
  nowMs: number,
): Transaction {
  return next(transaction, 'EMPTY', { ...producer, partitions: NO_PARTITIONS, startMs: NONE, updatedMs: nowMs });
}

export function withPartitions(
  transaction: Transaction,
  added: readonly TopicPartition[],
  transactionVersion: number,
  nowMs: number,
): Transaction {
  const partitions = new Map(transaction.partitions);
  const copies = new Map<string, Set<number>>();
  for (const { topic, partition } of added) {
    partitions.set(topic, getOrInsert(copies, topic, () => new Set(partitions.get(topic))).add(partition));
  }
  const startMs = transaction.state === 'ONGOING' ? transaction.startMs : nowMs;
  // The producer evidently has its current epoch, so a request with the previous one is no retry, but delayed.
  return next(transaction, 'ONGOING', {
    lastProducerEpoch: NONE,
    partitions,
    startMs,
    updatedMs: nowMs,
    transactionVersion,
  });
}

/**
 * Transitions to PREPARE_COMMIT or PREPARE_ABORT.
 * @param nextProducerId the producer ID for subsequent transactions if `isEpochExhausted`; −1 otherwise
 */
export function decided(
  transaction: Transaction,
  committed: boolean,
  transactionVersion: number,
  nextProducerId: number,
  nowMs: number,
): Transaction {
  const { producerEpoch, startMs } = transaction;
  const epochs = bumpsEpoch(transactionVersion)
    ? { producerEpoch: Math.min(producerEpoch + 1, MAX_EPOCH), lastProducerEpoch: producerEpoch }
    : {};
  return next(transaction, committed ? 'PREPARE_COMMIT' : 'PREPARE_ABORT', {
    ...epochs,
    nextProducerId,
    // A producer may commit or abort when no transaction is open. In that case, use the current time as the start time.
    startMs: transaction.state === 'ONGOING' ? startMs : nowMs,
    updatedMs: nowMs,
    transactionVersion,
  });
}

/**
 * Aborts a transaction on the coordinator's initiative. Always bumps the epoch to fence the producer, regardless of the
 * transaction version.
 */
export function fenced(
  transaction: Transaction,
  transactionVersion: number,
  nextProducerId: number,
  nowMs: number,
): Transaction {
  const aborted = decided(transaction, false, transactionVersion, nextProducerId, nowMs);
  if (bumpsEpoch(transactionVersion)) return aborted;
  return {
    ...aborted,
    producerEpoch: Math.min(transaction.producerEpoch + 1, MAX_EPOCH),
    lastProducerEpoch: NONE,
    transactionVersion: 0,
  };
}

/**
 * Transitions to COMPLETE_COMMIT or COMPLETE_ABORT once all markers are written.
 * @param producer the producer ID and epoch for the next transaction
 */
export function completed(
  transaction: Transaction,
  nowMs: number,
  producer: ProducerIdentity = followingProducer(transaction),
): Transaction {
  const { state } = transaction;
  const { producerId, producerEpoch } = producer;
  return next(transaction, state === 'PREPARE_COMMIT' ? 'COMPLETE_COMMIT' : 'COMPLETE_ABORT', {
    producerId,
    producerEpoch,
    nextProducerId: NONE,
    partitions: NO_PARTITIONS,
    updatedMs: nowMs,
  });
}

/** Returns the producer ID and epoch that the producer must use once a prepared transaction has completed. */
export function followingProducer({
  transactionVersion,
  nextProducerId,
  producerId,
  producerEpoch,
}: Transaction): ProducerIdentity {
  const hasNewId = bumpsEpoch(transactionVersion) && nextProducerId !== NONE;
  return hasNewId ? { producerId: nextProducerId, producerEpoch: 0 } : { producerId, producerEpoch };
}

export function includesAll(partitions: TransactionPartitions, wanted: readonly TopicPartition[]): boolean {
  return wanted.every(({ topic, partition }) => partitions.get(topic)?.has(partition) === true);
}

export function partitionList(partitions: TransactionPartitions): TopicPartition[] {
  return [...partitions].flatMap(([topic, numbers]) => Array.from(numbers, (partition) => ({ topic, partition })));
}

function next(transaction: Transaction, state: TransactionState, changes: Partial<Transaction>): Transaction {
  assert(STATES[state].predecessors.includes(transaction.state), `${transaction.state} cannot precede ${state}`);
  const after = { ...transaction, previousProducerId: transaction.producerId, ...changes, state };
  const hasNewId = after.producerId !== transaction.producerId;
  assert(hasNewId || after.producerEpoch >= transaction.producerEpoch, 'a fenced epoch never becomes valid again');
  return after;
}
