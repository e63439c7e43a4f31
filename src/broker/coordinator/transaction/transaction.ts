/**
 * The state of a transactional id and its transitions (Kafka's `TransactionMetadata`). States are immutable: each
 * transition creates the next one, which is also the content of its record.
 */
import type { TopicPartition } from '../../../../protocol/topic-partition.ts';
import type { ProducerIdentity } from './requests.ts';
import { STATES, type TransactionState } from './states.ts';

/** Partition numbers by topic. */
export type TransactionPartitions = ReadonlyMap<string, ReadonlySet<number>>;

export interface Transaction extends ProducerIdentity {
  readonly state: TransactionState;
  /** The id before the last transition; −1 before the first one. */
  readonly previousProducerId: number;
  /** The id from the end of this transaction on, since the epochs of the current one are exhausted; −1 otherwise. */
  readonly nextProducerId: number;
  /** The epoch before the last bump, to recognise repeated requests. Not stored, so −1 after loading. */
  readonly lastProducerEpoch: number;
  readonly timeoutMs: number;
  readonly partitions: TransactionPartitions;
  /** −1 before the first transaction. */
  readonly startMs: number;
  readonly updatedMs: number;
  /** The transaction.version of the client, or of the cluster if the coordinator aborts by itself. */
  readonly transactionVersion: number;
}

export const NONE = -1;
const MAX_EPOCH = 32_767;
/** The time-out of two-phase commits, which never time out. */
export const NO_TIMEOUT = 2_147_483_647;
/** The transaction.version from which each transaction has its own epoch. */
const EPOCH_BUMP = 2;
const NO_PARTITIONS: TransactionPartitions = new Map();

/** Clients never get the highest epoch, so that the coordinator can always fence them. */
export function isEpochExhausted(epoch: number): boolean {
  return epoch >= MAX_EPOCH - 1;
}

export function bumpsEpoch(transactionVersion: number): boolean {
  return transactionVersion >= EPOCH_BUMP;
}

/** Whether the decision is made but markers are missing. Nothing else can happen until they are written. */
export function isEnding({ state }: Transaction): boolean {
  return state === 'PREPARE_COMMIT' || state === 'PREPARE_ABORT';
}

/** An id that is used for the first time. It is not stored before its producer got an epoch. */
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

/** A producer begins, with a new epoch or a new id. */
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
  for (const { topic, partition } of added) {
    partitions.set(topic, new Set(partitions.get(topic)).add(partition));
  }
  const startMs = transaction.state === 'ONGOING' ? transaction.startMs : nowMs;
  return next(transaction, 'ONGOING', { partitions, startMs, updatedMs: nowMs, transactionVersion });
}

/**
 * The decision to commit or abort.
 * @param nextProducerId from `isEpochExhausted` on, a new id for the following transactions; −1 otherwise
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
    // An abort may come without a transaction.
    startMs: transaction.state === 'ONGOING' ? startMs : nowMs,
    updatedMs: nowMs,
    transactionVersion,
  });
}

/** Aborts without the producer, which is fenced by a higher epoch, whatever its version. */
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
 * All markers are written.
 * @param producer the identity for the next transaction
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

/** The identity that the producer has after a decided transaction. */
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
  if (!STATES[state].predecessors.includes(transaction.state)) {
    throw new Error(`a transaction cannot go from ${transaction.state} to ${state}`);
  }
  return { ...transaction, previousProducerId: transaction.producerId, ...changes, state };
}
