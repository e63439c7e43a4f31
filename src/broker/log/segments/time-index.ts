import { readInt64, writeInt64 } from '../../../../protocol/wire/integers.ts';
import { countWhile } from '../../../common/collections/binary-search.ts';
import { ensureCapacity } from './offset-index.ts';

const ENTRY_BYTES = 12;

export interface TimestampOffset {
  /** The timestamp in ms. Values above 2^53 are rounded to the nearest double. */
  readonly timestamp: number;
  readonly offset: number;
}

/**
 * A segment's `.timeindex`: a sparse mapping from the max timestamp so far (8 bytes) to a batch's last offset relative
 * to the segment's base offset (4 bytes). Both fields are big-endian and increase from entry to entry. The in-memory
 * layout matches the file.
 */
export class TimeIndex {
  readonly #baseOffset: number;
  #bytes: Buffer;
  #count: number;

  constructor(baseOffset: number, bytes: Buffer = Buffer.alloc(0)) {
    this.#baseOffset = baseOffset;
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

  /**
   * Whether the index has reached `maxBytes`. One slot is reserved for the final entry, which is appended when the
   * segment is sealed.
   */
  isFull(maxBytes: number): boolean {
    return this.#count >= Math.floor(maxBytes / ENTRY_BYTES) - 1;
  }

  /** The last entry, or timestamp −1 at the base offset if the index is empty. */
  last(): TimestampOffset {
    return this.#count === 0 ? { timestamp: -1, offset: this.#baseOffset } : this.at(this.#count - 1);
  }

  /** Adds an entry if its timestamp is later than the last one. */
  maybeAppend(timestamp: number, offset: number): void {
    if (timestamp <= this.last().timestamp) return;
    const at = this.#count * ENTRY_BYTES;
    this.#bytes = ensureCapacity(this.#bytes, at + ENTRY_BYTES);
    writeInt64(this.#bytes, timestamp, at);
    this.#bytes.writeInt32BE(offset - this.#baseOffset, at + 8);
    this.#count++;
  }

  /** The last entry at or before `timestamp`, or timestamp −1 at the base offset if there is none. */
  lookup(timestamp: number): TimestampOffset {
    const count = countWhile(this.#count, (entry) => this.#timestampAt(entry) <= timestamp);
    return count === 0 ? { timestamp: -1, offset: this.#baseOffset } : this.at(count - 1);
  }

  copy(): TimeIndex {
    return new TimeIndex(this.#baseOffset, Buffer.from(this.bytes));
  }

  /** Drops the index's reference to its buffer. The buffer must not be used afterwards. */
  detach(): void {
    this.#bytes = Buffer.alloc(0);
    this.#count = 0;
  }

  /** Removes the entries at or above `offset`. */
  truncateTo(offset: number): void {
    this.#count = countWhile(this.#count, (entry) => this.#offsetAt(entry) < offset);
  }

  /** Whether the entries are in increasing order. A corrupt index usually fails this check. */
  isSane(): boolean {
    if (this.#bytes.length % ENTRY_BYTES !== 0) return false;
    if (this.#count === 0) return true;
    const last = this.#count - 1;
    if (this.#offsetAt(last) < this.#baseOffset || this.#timestampAt(last) < 0) return false;
    const timestamp = this.#timestampAt(last);
    return last === 0 || (this.#timestampAt(last - 1) < timestamp && this.#timestampAt(0) < timestamp);
  }

  at(entry: number): TimestampOffset {
    return { timestamp: this.#timestampAt(entry), offset: this.#offsetAt(entry) };
  }

  #timestampAt(entry: number): number {
    return readInt64(this.#bytes, entry * ENTRY_BYTES);
  }

  #offsetAt(entry: number): number {
    return this.#baseOffset + this.#bytes.readInt32BE(entry * ENTRY_BYTES + 8);
  }
}
