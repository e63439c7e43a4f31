/** Builds the list of aborted transactions that comes with the records of a `read_committed` read. */
import { BATCH_HEADER_BYTES, MAGIC, PRODUCER_ID } from '../../../protocol/records/layout.ts';
import { readInt64 } from '../../../protocol/wire/integers.ts';
import type { TurnBudget } from '../../common/async/scheduler.ts';
import { type IntegerKey, integerKey } from '../../common/collections/safe-keys.ts';
import type { FetchData } from './fetch-data.ts';
import { baseOffsetAt, checkedSizeAt } from './segments/batch-walk.ts';
import type { AbortedCollector, TransactionIndex } from './segments/transaction-index.ts';

/** A list of up to this many transactions is the same as Kafka's. */
const MAX_COMPLETE = 500;

/**
 * Any number of transactions can span a read without having a batch in it. A long list therefore keeps only the
 * producers of the returned batches, which bounds it by their size. Readers need no others, because they start afresh
 * with each read. Markers count as batches, since librdkafka expects an entry for each abort marker.
 */
export class AbortedList implements AbortedCollector {
  readonly #records: readonly Buffer[] | undefined;
  readonly #budget: TurnBudget;
  readonly #client: string;
  /** Pairs of producer ID and first offset. They become objects only once they are known to be needed. */
  #pairs: number[] = [];
  /** The offset of each producer's first batch in the records. Set when the list becomes long. */
  #firstBatches: Map<IntegerKey, number> | undefined;
  #added = 0;

  /** @param records undefined if they are not in memory. The list is then unusable if it `isLong` */
  constructor(records: readonly Buffer[] | undefined, budget: TurnBudget, client = '') {
    this.#records = records;
    this.#budget = budget;
    this.#client = client;
  }

  inTurn<T>(step: () => T): Promise<T> {
    return this.#budget.call(this.#client, step);
  }

  get isLong(): boolean {
    return this.#firstBatches !== undefined;
  }

  /** The number of transactions offered so far. */
  get added(): number {
    return this.#added;
  }

  add(index: TransactionIndex, entry: number): boolean {
    const producerId = index.producerIdAt(entry);
    if (++this.#added === MAX_COMPLETE + 1) this.#shorten();
    if (this.#firstBatches?.has(integerKey(producerId)) ?? true)
      this.#pairs.push(producerId, index.firstOffsetAt(entry));
    return this.#firstBatches?.size !== 0;
  }

  #shorten(): void {
    const firstBatches = firstBatchesOf(this.#records ?? []);
    const pairs = this.#pairs;
    this.#firstBatches = firstBatches;
    this.#pairs = [];
    for (let at = 0; at < pairs.length; at += 2) {
      if (firstBatches.has(integerKey(pairs[at]!))) this.#pairs.push(pairs[at]!, pairs[at + 1]!);
    }
  }

  /** @param late how many of the first transactions added belong at the end, because their markers are later */
  finish(late = 0): NonNullable<FetchData['abortedTransactions']> {
    const pairs = this.#pairs;
    const firstBatches = this.#firstBatches;
    const list: { producerId: number; firstOffset: number }[] = [];
    for (let at = 0; at < pairs.length; at += 2) list.push({ producerId: pairs[at]!, firstOffset: pairs[at + 1]! });
    if (firstBatches === undefined) return late === 0 ? list : [...list.slice(late), ...list.slice(0, late)];
    // kafkajs does not sort the list, and takes at most one entry per record, so order the entries as it needs them.
    const neededAt = ({ producerId, firstOffset }: (typeof list)[number]): number =>
      Math.max(firstOffset, firstBatches.get(integerKey(producerId))!);
    return list.sort((a, b) => neededAt(a) - neededAt(b));
  }
}

function firstBatchesOf(records: readonly Buffer[]): Map<IntegerKey, number> {
  const found = new Map<IntegerKey, number>();
  for (const buffer of records) {
    for (let at = 0; at + BATCH_HEADER_BYTES <= buffer.length; at += checkedSizeAt(buffer, at)) {
      const producerId = buffer[at + MAGIC]! < 2 ? -1 : readInt64(buffer, at + PRODUCER_ID);
      if (producerId === -1) continue;
      const key = integerKey(producerId);
      if (!found.has(key)) found.set(key, baseOffsetAt(buffer, at));
    }
  }
  return found;
}
