import type { BatchView } from '../../../../protocol/records/batch.ts';
import { controlType } from '../../../../protocol/records/control.ts';
import { type IntegerKey, IntegerSet, integerKey } from '../../../common/collections/safe-keys.ts';
import { inlineRecords } from '../../../common/records/inline.ts';
import type { AbortedTransaction } from '../segments/transaction-index.ts';
import { AbortedQueue } from './aborted-queue.ts';

/** An aborted transaction whose marker has not been read yet. */
interface OpenAbort {
  /** Its number in the `AbortedQueue`. */
  readonly id: number;
  hasData: boolean;
}

/**
 * Tracks transactions while compaction scans a log in offset order. It determines which records were aborted, and which
 * markers belong to transactions with no remaining records. Equivalent to Kafka's `CleanedTransactionMetadata`.
 */
export class TransactionTracker {
  /**
   * Called for each aborted transaction that still has data, so that it can be added to the new segment's transaction
   * index.
   */
  onAborted: (transaction: AbortedTransaction) => void = () => {};
  /**
   * The IDs of the producers for which records of a committed transaction have been read, but not yet the commit
   * marker.
   */
  readonly #committed = new IntegerSet();
  /** Aborted transactions whose batches have not been read yet. */
  readonly #pending = new AbortedQueue();
  /** The aborted transaction that each producer is in. */
  readonly #aborted = new Map<IntegerKey, OpenAbort>();

  /** Adds aborted transactions, before their batches are read. See `AbortedQueue.add`. */
  expect(slice: Float64Array, from: number): void {
    this.#pending.add(slice, from);
  }

  /**
   * Processes the next batch. Returns true if it holds aborted data, or is a marker for a transaction with no remaining
   * data.
   */
  pass(batch: BatchView): boolean {
    this.#begin(batch.lastOffset);
    if (batch.isControl) return this.#passControl(batch);
    if (!batch.isTransactional) return false;
    const aborted = this.#aborted.get(integerKey(batch.producerId));
    if (aborted === undefined) {
      this.#committed.add(batch.producerId);
      return false;
    }
    aborted.hasData = true;
    return true;
  }

  #passControl(batch: BatchView): boolean {
    const first = inlineRecords(batch).next();
    // The control batch is empty because an earlier compaction removed its marker.
    if (first.done === true) return true;
    const type = controlType(first.value);
    if (type === 'commit') return !this.#committed.delete(batch.producerId);
    if (type !== 'abort') return false;
    const aborted = this.#aborted.get(integerKey(batch.producerId));
    this.#aborted.delete(integerKey(batch.producerId));
    if (aborted === undefined || !aborted.hasData) return true;
    this.onAborted(this.#pending.at(aborted.id));
    return false;
  }

  #begin(offset: number): void {
    const pending = this.#pending;
    for (let id = pending.takeUpTo(offset); id !== undefined; id = pending.takeUpTo(offset)) {
      // Retention may have deleted the marker's segment. Nothing would then end the transaction, and the producer's
      // later records would be removed.
      if (pending.lastOffset(id) < offset) continue;
      const key = integerKey(pending.producerId(id));
      if (!this.#aborted.has(key)) this.#aborted.set(key, { id, hasData: false });
    }
  }
}
