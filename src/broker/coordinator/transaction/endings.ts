import assert from 'node:assert';
import { type ErrorName, toKafkaError } from '../../../../protocol/errors.ts';
import type { TopicPartition } from '../../../../protocol/topic-partition.ts';
import { exponentialBackoff } from '../../../common/async/retry.ts';
import { getOrInsert } from '../../../common/collections/get-or-insert.ts';
import type { Clock, Timer } from '../../../common/platform/clock.ts';
import type { Logger } from '../../../common/platform/logging/logger.ts';
import type { MarkerErrors, TransactionMarker } from './requests.ts';
import { isEnding, partitionList, type Transaction } from './transaction.ts';

/** Delivers transaction markers to partition leaders. */
export interface MarkerChannel {
  /** The partition's leader: −1 if it currently has none, undefined if the partition does not exist. */
  leaderOf(partition: TopicPartition): number | undefined;
  /** Sends a transaction marker to a broker. Rejects if the broker cannot be reached. */
  write(brokerId: number, marker: TransactionMarker): Promise<MarkerErrors>;
}

export interface EndingsOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly markers: MarkerChannel;
  /** The leader epoch of the transactional ID's __transaction_state partition; undefined if another broker leads it. */
  readonly coordinatorEpoch: (transactionalId: string) => number | undefined;
  /**
   * Writes the completion record, unless the transaction's state has changed. The in-memory state is updated before the
   * record is committed. Rejects with NOT_COORDINATOR after a leader change.
   * @param isOutdated true if a partition already contains later transactions from this producer, in which case the
   * producer must be given a new producer ID
   */
  readonly complete: (transactionalId: string, transaction: Transaction, isOutdated: boolean) => Promise<void>;
}

/** A transaction that is being completed. */
interface Ending {
  readonly transaction: Transaction;
  readonly startedMs: number;
  /** Partitions that still need the marker. */
  waiting: readonly TopicPartition[];
  /** Why the last attempt failed. */
  trouble: string;
  retries: number;
  retry: Timer | null;
  isReported: boolean;
  /** Whether a partition has permanently rejected the marker; see `OUTDATED`. */
  isOutdated: boolean;
  /**
   * Whether the completion record has been queued. From then on, the next transaction may start, because its records
   * will come after the completion record in the log.
   */
  isComplete: boolean;
  /** Requests waiting for the transaction to complete. */
  readonly listeners: Set<() => void>;
}

const FIRST_BACKOFF_MS = 10;
const MAX_BACKOFF_MS = 1000;
/** A warning is logged once if a transaction takes longer than this to complete. */
const LATE_AFTER_MS = 30_000;

/**
 * If a partition rejects a marker with one of these errors, it does not need the marker, because it could not have
 * accepted the transaction's records either.
 */
const MARKER_NOT_NEEDED: readonly ErrorName[] = ['UNSUPPORTED_FOR_MESSAGE_FORMAT', 'UNSUPPORTED_VERSION'];

/**
 * Errors that mean the partition already has later records from the producer. This can happen after a power failure, if
 * the latest __transaction_state records had not been flushed. In that situation, Apache Kafka permanently rejects the
 * transactional ID.
 */
const OUTDATED: readonly ErrorName[] = ['INVALID_PRODUCER_EPOCH', 'TRANSACTION_COORDINATOR_FENCED'];

/**
 * Completes prepared transactions: writes markers to all their partitions, then the completion record. Retries until it
 * succeeds or another broker becomes the coordinator. Corresponds to Kafka's `TransactionMarkerChannelManager`.
 */
export class TransactionEndings {
  readonly #options: EndingsOptions;
  readonly #endings = new Map<string, Ending>();
  #isClosed = false;

  constructor(options: EndingsOptions) {
    this.#options = options;
  }

  /** Starts completing a transaction whose prepare record is committed. Supersedes any earlier attempt for this ID. */
  begin(transactionalId: string, transaction: Transaction): void {
    assert(isEnding(transaction), 'markers are written only for a stored decision');
    if (this.#isClosed) return;
    const earlier = this.#endings.get(transactionalId);
    earlier?.retry?.cancel();
    const ending: Ending = {
      transaction,
      startedMs: this.#options.clock.monotonic(),
      waiting: partitionList(transaction.partitions),
      trouble: '',
      retries: 0,
      retry: null,
      isReported: false,
      isOutdated: false,
      isComplete: false,
      listeners: earlier?.listeners ?? new Set(),
    };
    this.#endings.set(transactionalId, ending);
    void this.#run(transactionalId, ending);
  }

  /** The partitions that still need a marker; undefined if the transaction is not being completed. */
  waiting(transactionalId: string): readonly TopicPartition[] | undefined {
    return this.#endings.get(transactionalId)?.waiting;
  }

  /** The ID of a transaction that began to be aborted by this monotonic time, and still lacks markers. */
  stillAborting(sinceMs: number): string | undefined {
    for (const [transactionalId, { transaction, startedMs }] of this.#endings) {
      if (transaction.state !== 'PREPARE_COMMIT' && startedMs <= sinceMs) return transactionalId;
    }
    return undefined;
  }

  /**
   * Resolves when the next transaction for this ID can start, or after `timeoutMs`. Returns undefined if it can start
   * now.
   */
  ended(transactionalId: string, timeoutMs: number): Promise<void> | undefined {
    const ending = this.#endings.get(transactionalId);
    if (ending === undefined || ending.isComplete) return undefined;
    return new Promise((resolve) => {
      const onEnded = (): void => {
        timer.cancel();
        resolve();
      };
      const timer = this.#options.clock.after(timeoutMs, () => {
        ending.listeners.delete(onEnded);
        resolve();
      });
      ending.listeners.add(onEnded);
    });
  }

  /** Stops completing transactions. The next coordinator completes any that are unfinished. */
  close(): void {
    this.#isClosed = true;
    for (const transactionalId of this.#endings.keys()) this.finish(transactionalId);
  }

  async #run(transactionalId: string, ending: Ending): Promise<void> {
    const { clock, logger } = this.#options;
    const isDone = await this.#attempt(transactionalId, ending).catch((err: unknown) => {
      logger.error({ err, transactionalId }, 'failed to write transaction markers; retrying');
      return false;
    });
    if (isDone || this.#endings.get(transactionalId) !== ending) return;
    this.#report(transactionalId, ending);
    const backoffMs = exponentialBackoff(FIRST_BACKOFF_MS, MAX_BACKOFF_MS, ending.retries++);
    ending.retry = clock.after(backoffMs, () => void this.#run(transactionalId, ending));
  }

  #report(transactionalId: string, ending: Ending): void {
    const { clock, logger } = this.#options;
    const openMs = clock.monotonic() - ending.startedMs;
    if (openMs < LATE_AFTER_MS || ending.isReported) return;
    ending.isReported = true;
    logger.warn(
      { transactionalId, partitions: ending.waiting.slice(0, 10), openMs, trouble: ending.trouble },
      'cannot write transaction markers; read_committed consumers of these partitions are blocked',
    );
  }

  /** Makes one attempt to complete the transaction. Returns true if this coordinator has nothing more to do for it. */
  async #attempt(transactionalId: string, ending: Ending): Promise<boolean> {
    const { coordinatorEpoch, complete } = this.#options;
    const epoch = coordinatorEpoch(transactionalId);
    if (epoch === undefined) return this.finish(transactionalId);
    if (ending.waiting.length > 0) await this.#writeMarkers(ending, epoch);
    if (ending.waiting.length > 0 || this.#endings.get(transactionalId) !== ending) return false;
    try {
      const completion = complete(transactionalId, ending.transaction, ending.isOutdated);
      ending.isComplete = true;
      notifyAll(ending.listeners);
      await completion;
    } catch (failure) {
      const { error, message } = toKafkaError(failure);
      ending.trouble = message;
      ending.isComplete = false;
      if (error !== 'NOT_COORDINATOR') return false;
    }
    return this.#endings.get(transactionalId) !== ending || this.finish(transactionalId);
  }

  /** Stops completing this ID's transaction. */
  finish(transactionalId: string): true {
    const ending = this.#endings.get(transactionalId);
    this.#endings.delete(transactionalId);
    ending?.retry?.cancel();
    notifyAll(ending?.listeners ?? new Set());
    return true;
  }

  /**
   * Sends the marker to the leaders of all pending partitions. A partition stays pending if its leader did not write
   * the marker.
   */
  async #writeMarkers(ending: Ending, coordinatorEpoch: number): Promise<void> {
    const { markers } = this.#options;
    const byLeader = new Map<number, TopicPartition[]>();
    for (const partition of ending.waiting) {
      const leader = markers.leaderOf(partition);
      if (leader !== undefined) getOrInsert(byLeader, leader, () => []).push(partition);
    }
    const remaining = await Promise.all(
      Array.from(byLeader, ([leader, partitions]) => this.#writeTo(leader, ending, coordinatorEpoch, partitions)),
    );
    ending.waiting = remaining.flat();
  }

  async #writeTo(
    leader: number,
    ending: Ending,
    coordinatorEpoch: number,
    partitions: readonly TopicPartition[],
  ): Promise<readonly TopicPartition[]> {
    if (leader < 0) {
      ending.trouble = 'a partition has no leader';
      return partitions;
    }

    const { producerId, producerEpoch, transactionVersion, state } = ending.transaction;
    const committed = state === 'PREPARE_COMMIT';
    try {
      const errors = await this.#options.markers.write(leader, {
        producerId,
        producerEpoch,
        transactionVersion,
        committed,
        coordinatorEpoch,
        partitions,
      });

      return partitions.filter((_partition, index) => {
        const error = errors[index] ?? 'UNKNOWN_SERVER_ERROR';
        if (error === 'NONE' || MARKER_NOT_NEEDED.includes(error)) return false;
        ending.trouble = error;
        if (!OUTDATED.includes(error)) return true;
        ending.isOutdated = true;
        return false;
      });
    } catch (failure) {
      ending.trouble = toKafkaError(failure).message;
      return partitions;
    }
  }
}

function notifyAll(listeners: Set<() => void>): void {
  const waiting = [...listeners];
  listeners.clear();
  for (const listener of waiting) listener();
}
