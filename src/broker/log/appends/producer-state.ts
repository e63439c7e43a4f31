import type { BatchView } from '../../../../protocol/records/batch.ts';
import { isMirroredProducerId, isRetiredProducerId } from '../../../../protocol/samsa/producer-ids.ts';
import type { TopicPartition } from '../../../../protocol/topic-partition.ts';
import { ascending, OrderedMap } from '../../../common/collections/ordered-map.ts';
import { type IntegerKey, integerKey } from '../../../common/collections/safe-keys.ts';
import {
  type BatchSource,
  isInTransaction,
  mayHaveForgotten,
  ProducerChecks,
  readMarker,
} from '../admission/producer-checks.ts';
import type { TransactionalBatch, Verification } from '../admission/verification.ts';
import type { AbortedTransaction } from '../segments/transaction-index.ts';
import { NO_EPOCH, type ProducedBatch, type ProducerEntry, RETRY_WINDOW_MS } from './producer-entry.ts';
import { ProducerLimit } from './producer-limit.ts';

/**
 * The number of batches remembered per producer for duplicate detection. An idempotent producer can have 5 batches in
 * flight per broker, and may retry batches that it sent to the old leader after the new leader has received later ones.
 * Apache Kafka remembers only 5, so it fails to detect such duplicates.
 */
const BATCHES_KEPT = 10;

const NO_OFFSET = -1;
const NO_BATCHES: readonly ProducedBatch[] = [];

type Mutable<T> = { -readonly [K in keyof T]: T[K] };

interface MutableEntry extends Mutable<ProducerEntry> {
  batches: ProducedBatch[];
  /** The leader epoch of the producer's last batch, or `NO_EPOCH` if it is unknown. */
  leaderEpoch: number;
  /** When its last batch was appended. For a loaded producer, the first expiry check sets this. */
  seenMs: number | undefined;
  /** Whether its last batch was loaded, or copied after its commit, and may thus be much older than `seenMs`. */
  isReplayed: boolean;
}

interface Completed {
  readonly lastOffset: number;
}

/**
 * The producer state of a partition, equivalent to Kafka's `ProducerStateManager`. It tracks the recent batches of
 * idempotent producers in order to detect duplicates and sequence gaps. It also tracks ongoing transactions, which
 * determine the last stable offset.
 */
export class ProducerState {
  /** How many bytes before `restoredOffset` have been searched for forgotten batches. */
  recalledBytes = 0;
  readonly limit: ProducerLimit;
  readonly #topicPartition: TopicPartition;
  readonly #checks: ProducerChecks;
  readonly #producers = new Map<IntegerKey, MutableEntry>();
  /** Maps the first offset of each ongoing transaction to its producer ID. */
  readonly #ongoing = new OrderedMap<number, number>(ascending);
  /**
   * Completed transactions whose markers have not been fully replicated yet (they are at or above the high watermark),
   * keyed by first offset.
   */
  readonly #unreplicated = new OrderedMap<number, Completed>(ascending);
  /** The offset up to which the log has been applied to this producer state, exclusive. */
  #endOffset = 0;
  #restoredOffset = 0;
  /** A lower bound of the producers' `seenMs`, which spares `forgetIdle` a search that would find none. */
  #earliestSeenMs = Number.NEGATIVE_INFINITY;

  constructor(topicPartition: TopicPartition, limit = new ProducerLimit()) {
    this.limit = limit;
    this.#topicPartition = topicPartition;
    this.#checks = new ProducerChecks(topicPartition);
  }

  get endOffset(): number {
    return this.#endOffset;
  }

  /** The offset of the last `reset`. Every later batch has been applied. */
  get restoredOffset(): number {
    return this.#restoredOffset;
  }

  get size(): number {
    return this.#producers.size;
  }

  has(producerId: number): boolean {
    return this.#producers.has(integerKey(producerId));
  }

  entries(): Iterable<ProducerEntry> {
    return this.#producers.values();
  }

  /** Whether a producer that has not expired has ended a transaction here. */
  get hasMarkers(): boolean {
    for (const { coordinatorEpoch } of this.entries()) if (coordinatorEpoch >= 0) return true;
    return false;
  }

  get ongoingCount(): number {
    return this.#ongoing.size;
  }

  /** The producers that have an ongoing transaction, oldest transaction first. */
  *ongoing(): Generator<ProducerEntry> {
    for (const producerId of this.#ongoing.values()) yield this.#producers.get(integerKey(producerId))!;
  }

  /** Resets the state to the given producer entries (none by default), as of `offset`. */
  reset(offset: number, entries: Iterable<ProducerEntry> = []): void {
    this.#producers.clear();
    this.#ongoing.clear();
    this.#unreplicated.clear();
    this.#endOffset = offset;
    this.#restoredOffset = offset;
    this.recalledBytes = 0;
    for (const entry of entries) {
      if (isRetiredProducerId(entry.producerId) && entry.currentTransactionFirstOffset < 0) continue;
      Object.assign(this.#entry(entry.producerId), entry, { batches: [...entry.batches], recalledBatches: NO_BATCHES });
      this.#earliestSeenMs = Number.NEGATIVE_INFINITY;
      const { currentTransactionFirstOffset } = entry;
      if (currentTransactionFirstOffset >= 0) this.#ongoing.set(currentTransactionFirstOffset, entry.producerId);
    }
  }

  /** Whether the batch may be the retry of one that was appended before `restoredOffset`. */
  mayHaveForgotten(batch: BatchView): boolean {
    const entry = this.#producers.get(integerKey(batch.producerId));
    return entry !== undefined && mayHaveForgotten(entry, batch);
  }

  /**
   * Gives the restored producers the batches that they would remember if the log had stayed open.
   * @param tail the last batches before `restoredOffset`, in log order
   */
  async recall(tail: AsyncIterable<readonly BatchView[]>): Promise<void> {
    const replayed = new ProducerState(this.#topicPartition);
    for await (const batches of tail) {
      for (const batch of batches) {
        const entry = this.#producers.get(integerKey(batch.producerId));
        const isWanted = entry?.recalledBatches !== undefined && entry.producerEpoch === batch.producerEpoch;
        if (isWanted && !batch.isControl && batch.isValid()) replayed.apply(batch);
      }
    }

    for (const { producerId, batches, previousLeaderBatches = NO_BATCHES } of replayed.entries()) {
      // The producer may have expired meanwhile.
      const entry = this.#producers.get(integerKey(producerId));
      if (entry !== undefined) entry.recalledBatches = [...batches, ...previousLeaderBatches];
    }
  }

  /** Only safe if all of their records have been deleted. A producer's next batch opens its transaction again. */
  forgetOpenTransactions(): void {
    for (const entry of this.#producers.values()) entry.currentTransactionFirstOffset = NO_OFFSET;
    this.#ongoing.clear();
  }

  inheritVerifications(other: ProducerState): void {
    this.#checks.verifications = other.#checks.verifications;
  }

  /**
   * Starts verifying the batch's transaction, or returns the verification that is already in progress. Returns
   * `undefined` if the transaction is already ongoing in this log.
   * @param addsPartition whether the verification adds the partition to the transaction
   * @throws INVALID_PRODUCER_EPOCH
   */
  beginVerification(batch: TransactionalBatch, addsPartition: boolean, nowMs: number): Verification | undefined {
    return this.#checks.beginVerification(
      this.#producers.get(integerKey(batch.producerId)),
      batch,
      addsPartition,
      nowMs,
    );
  }

  /** Whether the batch's transaction is ongoing in this log, or has been verified with the coordinator. */
  isVerified(batch: TransactionalBatch): boolean {
    const entry = this.#producers.get(integerKey(batch.producerId));
    return isInTransaction(entry, batch) || this.#checks.verifications.get(batch)?.isVerified === true;
  }

  /** Checks a batch before the leader appends it at `offset`. See `ProducerChecks.check`. */
  check(batch: BatchView, source: BatchSource, offset: number): ProducedBatch | undefined {
    const { producerId } = batch;
    return producerId < 0
      ? undefined
      : this.#checks.check(this.#producers.get(integerKey(producerId)), batch, source, offset);
  }

  /**
   * Updates the producer state for a batch that is in the log or is about to be written. The batch's offsets must be
   * final.
   * @param transactionVersion as in `TransactionRules`
   * @param appendedMs the current time, unless the batch is read back from the log
   * @param isReplayed false if the batch's writer is still waiting for the response
   * @returns the transaction that the batch aborted, if any, so that it can be added to the transaction index
   */
  apply(
    batch: BatchView,
    transactionVersion = 0,
    appendedMs?: number,
    isReplayed = true,
  ): AbortedTransaction | undefined {
    this.#endOffset = batch.nextOffset;
    const { producerId } = batch;
    if (producerId < 0) return undefined;
    // Each of these IDs wrote a single batch, and together they would not fit in memory.
    if (isRetiredProducerId(producerId) && !batch.isTransactional) return undefined;
    if (batch.isTransactional) this.#checks.verifications.onAppended(batch, transactionVersion);
    if (batch.isControl) return this.#applyMarker(batch);
    const entry = this.#entry(producerId);
    setEpoch(entry, batch.producerEpoch);
    const { lastSequence, lastOffset, baseOffset, maxTimestamp, partitionLeaderEpoch } = batch;
    // The producer of a copied batch cannot retry it here.
    if (isMirroredProducerId(producerId)) entry.batches.length = 0;
    if (entry.leaderEpoch !== partitionLeaderEpoch) {
      entry.leaderEpoch = partitionLeaderEpoch;
      if (entry.batches.length > 0) entry.previousLeaderBatches = [...entry.batches];
    }
    if (entry.batches.length === BATCHES_KEPT) entry.batches.shift();
    entry.batches.push({ lastSequence, lastOffset, offsetDelta: lastOffset - baseOffset, timestamp: maxTimestamp });
    entry.lastTimestamp = maxTimestamp;
    entry.seenMs = appendedMs;
    this.#earliestSeenMs = Math.min(this.#earliestSeenMs, appendedMs ?? Number.NEGATIVE_INFINITY);
    entry.isReplayed = isReplayed;
    if (batch.isTransactional && entry.currentTransactionFirstOffset < 0) {
      entry.currentTransactionFirstOffset = baseOffset;
      this.#ongoing.set(baseOffset, producerId);
    }
    return undefined;
  }

  /**
   * The first offset of the earliest transaction that is ongoing or whose marker is above the high watermark;
   * `undefined` if there is none.
   */
  firstUnstableOffset(): number | undefined {
    const undecided = this.#ongoing.first()?.[0];
    const unreplicated = this.#unreplicated.first()?.[0];
    if (undecided === undefined) return unreplicated;
    return unreplicated === undefined ? undecided : Math.min(undecided, unreplicated);
  }

  /** The time of the latest batch in the oldest open transaction, in ms; `undefined` if none is open. */
  oldestTransactionTimestamp(): number | undefined {
    const oldest = this.#ongoing.first();
    return oldest === undefined ? undefined : this.#producers.get(integerKey(oldest[1]))?.lastTimestamp;
  }

  /** The first offset of the producer's open transaction, or −1 if it has none. */
  transactionFirstOffset(producerId: number): number {
    return this.#producers.get(integerKey(producerId))?.currentTransactionFirstOffset ?? NO_OFFSET;
  }

  /**
   * Called when the high watermark advances to `offset`. Completed transactions whose markers are below that offset no
   * longer hold back the last stable offset.
   */
  onHighWatermark(offset: number): void {
    if (this.#unreplicated.size === 0) return;
    const stable = [...this.#unreplicated.entries()].filter(([, { lastOffset }]) => lastOffset < offset);
    for (const [firstOffset] of stable) this.#unreplicated.delete(firstOffset);
  }

  /**
   * Advances the state's end offset to `offset` without applying any batches. This is needed after a gap in the log, or
   * when the log start offset changes.
   */
  advanceTo(offset: number): void {
    this.#endOffset = Math.max(this.#endOffset, offset);
  }

  /** Removes producers that were inactive for `expirationMs`, unless they are in a transaction or may still retry. */
  removeExpired(nowMs: number, expirationMs: number): void {
    this.forgetIdle(nowMs, Math.min(expirationMs, RETRY_WINDOW_MS), nowMs - expirationMs);
    this.#checks.verifications.removeExpired(nowMs, expirationMs);
  }

  /** Forgets the producers that have no open transaction, and have not been seen for `idleMs`. */
  forgetIdle(nowMs: number, idleMs: number, maxTimestamp = Number.POSITIVE_INFINITY): void {
    if (nowMs - this.#earliestSeenMs < idleMs) return;
    this.#earliestSeenMs = nowMs;
    for (const entry of this.#producers.values()) {
      entry.seenMs ??= nowMs;
      const isIdle = entry.currentTransactionFirstOffset < 0 && nowMs - entry.seenMs >= idleMs;
      if (isIdle && entry.lastTimestamp <= maxTimestamp) this.#producers.delete(integerKey(entry.producerId));
      else this.#earliestSeenMs = Math.min(this.#earliestSeenMs, entry.seenMs);
    }
  }

  /**
   * Of the producers without an open transaction, keeps only the `keptCount` that come last in the log.
   * @param maxTimestamp if set, a producer is forgotten only if it was replayed, and has no later timestamp. The batches
   * after that of a recent producer are recent too, whatever their timestamps are.
   */
  forgetEarliest(keptCount: number, maxTimestamp?: number): void {
    if (this.size <= keptCount) return;
    const isOld = (entry: MutableEntry): boolean =>
      maxTimestamp === undefined || (entry.isReplayed && entry.lastTimestamp <= maxTimestamp);
    if (!this.#producers.values().some(isOld)) return;

    const closed = [...this.#producers.values()].filter((entry) => entry.currentTransactionFirstOffset < 0);
    closed.sort((a, b) => lastOffsetOf(b) - lastOffsetOf(a));
    for (const entry of closed.slice(keptCount).reverse()) {
      if (isOld(entry)) this.#producers.delete(integerKey(entry.producerId));
      else if (entry.batches.length > 0) return;
    }
  }

  #applyMarker(batch: BatchView): AbortedTransaction | undefined {
    const marker = readMarker(batch);
    if (marker === undefined) return undefined;
    const { producerId, baseOffset: lastOffset } = batch;
    const entry = this.#entry(producerId);
    const firstOffset = entry.currentTransactionFirstOffset;
    setEpoch(entry, batch.producerEpoch);
    entry.coordinatorEpoch = marker.coordinatorEpoch;
    entry.lastTimestamp = batch.maxTimestamp;
    entry.currentTransactionFirstOffset = NO_OFFSET;
    // If the transaction wrote no records to this partition, its marker does not affect consumers, so there is nothing
    // to track.
    if (firstOffset < 0) return undefined;
    this.#ongoing.delete(firstOffset);
    this.#unreplicated.set(firstOffset, { lastOffset });
    if (marker.type === 'commit') return undefined;
    return { producerId, firstOffset, lastOffset, lastStableOffset: this.#ongoing.first()?.[0] ?? lastOffset + 1 };
  }

  #entry(producerId: number): MutableEntry {
    let entry = this.#producers.get(integerKey(producerId));
    if (entry === undefined) {
      this.limit.add(this);
      entry = {
        producerId,
        producerEpoch: NO_EPOCH,
        coordinatorEpoch: -1,
        lastTimestamp: -1,
        currentTransactionFirstOffset: NO_OFFSET,
        batches: [],
        previousLeaderBatches: undefined,
        recalledBatches: undefined,
        leaderEpoch: NO_EPOCH,
        seenMs: undefined,
        isReplayed: true,
      };
      this.#producers.set(integerKey(producerId), entry);
    }
    return entry;
  }
}

function lastOffsetOf({ batches }: ProducerEntry): number {
  return batches.at(-1)?.lastOffset ?? NO_OFFSET;
}

function setEpoch(entry: MutableEntry, producerEpoch: number): void {
  if (entry.producerEpoch === producerEpoch) return;
  entry.producerEpoch = producerEpoch;
  entry.batches = [];
  entry.previousLeaderBatches = undefined;
  entry.recalledBatches = undefined;
}
