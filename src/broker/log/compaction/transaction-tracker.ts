/**
 * Tracks transactions while compaction scans a log in offset order. It determines which records were aborted, and which
 * markers belong to transactions with no remaining records. Equivalent to Kafka's `CleanedTransactionMetadata`.
 */
import type { BatchView } from '../../../../protocol/records/batch.ts';
import { controlType } from '../../../../protocol/records/control.ts';
import { ascending, OrderedMap } from '../../../common/collections/ordered-map.ts';
import { type IntegerKey, IntegerSet, integerKey } from '../../../common/collections/safe-keys.ts';
import { inlineRecords } from '../../../common/records/inline.ts';
import type { AbortedTransaction } from '../segments/transaction-index.ts';

interface Aborted {
  readonly transaction: AbortedTransaction;
  hasData: boolean;
}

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
  readonly #aborted = new Map<IntegerKey, Aborted>();
  /** Aborted transactions whose batches have not been read yet, by first offset. */
  readonly #pending = new OrderedMap<number, AbortedTransaction>(ascending);

  /** Adds aborted transactions from the transaction indexes, before their batches are read. Duplicates are allowed. */
  expect(transactions: Iterable<AbortedTransaction>): void {
    for (const transaction of transactions) this.#pending.set(transaction.firstOffset, transaction);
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
    if (aborted?.hasData !== true) return true;
    this.onAborted(aborted.transaction);
    return false;
  }

  #begin(offset: number): void {
    for (let next = this.#pending.first(); next !== undefined && next[0] <= offset; next = this.#pending.first()) {
      const [firstOffset, transaction] = next;
      this.#pending.delete(firstOffset);
      if (!this.#aborted.has(integerKey(transaction.producerId))) {
        this.#aborted.set(integerKey(transaction.producerId), { transaction, hasData: false });
      }
    }
  }
}
