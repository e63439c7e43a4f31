import { crc32c } from '../../../../protocol/records/crc32c.ts';
import { readInt64 } from '../../../../protocol/wire/integers.ts';
import { countWhile } from '../../../common/collections/binary-search.ts';
import { ensureCapacity } from './offset-index.ts';

const ENTRY_BYTES = 34;
const VERSION = 0;

export interface AbortedTransaction {
  readonly producerId: number;
  readonly firstOffset: number;
  /** The offset of the abort marker. */
  readonly lastOffset: number;
  /**
   * The last stable offset just after the abort marker was written. By then, every transaction that started below that
   * offset had completed.
   */
  readonly lastStableOffset: number;
}

/** In a slice, each transaction is four numbers, in the order of the fields of `AbortedTransaction`. */
export const ABORTED_FIELDS = 4;
export const ABORTED_PER_SLICE = 2048;

/** The number of entries that a search visits in one step. */
const ENTRIES_PER_STEP = 8192;

/** Runs a step of a search once the event loop has time for it. */
export type WithinBudget = <T>(step: () => T) => Promise<T>;

type IndexedSegments = Iterable<{
  readonly hasTransactions: boolean;
  transactions(withinBudget?: WithinBudget): Promise<TransactionIndex>;
}>;

export interface AbortedCollector {
  /** Is offered an entry of the index. Returns false to end the search. */
  add(index: TransactionIndex, entry: number): boolean;
  readonly withinBudget: WithinBudget;
}

/**
 * Collects the aborted transactions that overlap the offset range `[from, to)`. The first element of `segments` must be
 * the segment that contains `from`.
 */
export async function collectAborted(
  segments: IndexedSegments,
  from: number,
  to: number,
  into: AbortedCollector,
): Promise<void> {
  for (const segment of await into.withinBudget(() => [...segments].filter((each) => each.hasTransactions))) {
    const index = await segment.transactions(into.withinBudget);
    for (let entry = index.countBelow(from); entry < index.count; entry += ENTRIES_PER_STEP) {
      if (await into.withinBudget(() => index.collect(entry, to, into))) return;
    }
  }
}

/**
 * Yields the aborted transactions of `segments` that start below `to`. Each slice is the result of reading at most
 * `ABORTED_PER_SLICE` entries, and may be empty.
 */
export async function* abortedSlices(segments: IndexedSegments, to: number): AsyncGenerator<Float64Array> {
  for (const segment of [...segments]) {
    if (!segment.hasTransactions) continue;
    const index = await segment.transactions();
    for (let entry = 0; entry < index.count;) {
      const end = Math.min(index.count, entry + ABORTED_PER_SLICE);
      const slice = new Float64Array((end - entry) * ABORTED_FIELDS);
      let length = 0;
      let isLast = false;
      while (entry < end && !isLast) {
        const { producerId, firstOffset, lastOffset, lastStableOffset } = index.at(entry++);
        isLast = lastStableOffset >= to;
        if (firstOffset >= to) continue;
        slice[length++] = producerId;
        slice[length++] = firstOffset;
        slice[length++] = lastOffset;
        slice[length++] = lastStableOffset;
      }
      yield slice.subarray(0, length);
      if (isLast) return;
    }
  }
}

/**
 * A segment's `.txnindex`: the aborted transactions whose markers are in the segment, in marker order. Each entry is 34
 * bytes: version 0 (int16), then producer ID, first offset, last offset (the marker's) and last stable offset (int64
 * each).
 */
export class TransactionIndex {
  #bytes: Buffer;
  #count: number;

  constructor(bytes: Buffer = Buffer.alloc(0)) {
    this.#bytes = bytes;
    this.#count = Math.floor(bytes.length / ENTRY_BYTES);
  }

  get count(): number {
    return this.#count;
  }

  /** The file contents. */
  get bytes(): Buffer {
    return this.#bytes.subarray(0, this.#count * ENTRY_BYTES);
  }

  /** The CRC-32C of the entries, which Kafka's format lacks; undefined if there are none. */
  get checksum(): number | undefined {
    return this.#count === 0 ? undefined : crc32c(this.bytes);
  }

  append({ producerId, firstOffset, lastOffset, lastStableOffset }: AbortedTransaction): void {
    const at = this.#count * ENTRY_BYTES;
    this.#bytes = ensureCapacity(this.#bytes, at + ENTRY_BYTES);
    this.#bytes.writeInt16BE(VERSION, at);
    this.#bytes.writeBigInt64BE(BigInt(producerId), at + 2);
    this.#bytes.writeBigInt64BE(BigInt(firstOffset), at + 10);
    this.#bytes.writeBigInt64BE(BigInt(lastOffset), at + 18);
    this.#bytes.writeBigInt64BE(BigInt(lastStableOffset), at + 26);
    this.#count++;
  }

  /**
   * One step of `collectAborted`: offers the entries from `first` on that start below `to`. Returns true if the search
   * is over.
   */
  collect(first: number, to: number, into: AbortedCollector): boolean {
    const end = Math.min(this.#count, first + ENTRIES_PER_STEP);
    for (let entry = first; entry < end; entry++) {
      const at = entry * ENTRY_BYTES;
      if (readInt64(this.#bytes, at + 10) < to && !into.add(this, entry)) return true;
      if (readInt64(this.#bytes, at + 26) >= to) return true;
    }
    return false;
  }

  /** The number of transactions with markers below `offset`. */
  countBelow(offset: number): number {
    return countWhile(this.#count, (entry) => readInt64(this.#bytes, entry * ENTRY_BYTES + 18) < offset);
  }

  /** Removes transactions with markers at or above `offset`. */
  truncateTo(offset: number): void {
    while (this.#count > 0 && this.at(this.#count - 1).lastOffset >= offset) this.#count--;
  }

  /**
   * Whether the index is complete, has a known format version, and is consistent with a segment that starts at
   * `baseOffset`.
   */
  isSane(baseOffset: number): boolean {
    if (this.#bytes.length % ENTRY_BYTES !== 0) return false;
    for (let entry = 0; entry < this.#count; entry++) {
      if (this.#bytes.readInt16BE(entry * ENTRY_BYTES) !== VERSION || this.at(entry).lastOffset < baseOffset) {
        return false;
      }
    }
    return true;
  }

  producerIdAt(entry: number): number {
    return readInt64(this.#bytes, entry * ENTRY_BYTES + 2);
  }

  at(entry: number): AbortedTransaction {
    const at = entry * ENTRY_BYTES;
    return {
      producerId: readInt64(this.#bytes, at + 2),
      firstOffset: readInt64(this.#bytes, at + 10),
      lastOffset: readInt64(this.#bytes, at + 18),
      lastStableOffset: readInt64(this.#bytes, at + 26),
    };
  }
}
