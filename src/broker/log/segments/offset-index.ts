import { copyBytes } from '../../../../protocol/wire/copy.ts';
import { countWhile } from '../../../common/collections/binary-search.ts';

const ENTRY_BYTES = 8;

/**
 * A segment's `.index`: a sparse mapping from a batch's last offset (relative to the segment's base offset) to its
 * position in the `.log`. Both fields are 4-byte big-endian integers that increase from entry to entry. The in-memory
 * layout matches the file.
 */
export class OffsetIndex {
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

  isFull(maxBytes: number): boolean {
    return this.#count >= Math.floor(maxBytes / ENTRY_BYTES);
  }

  append(offset: number, position: number): void {
    if (this.#count > 0 && offset <= this.#offsetAt(this.#count - 1)) {
      throw new RangeError(`offset ${offset} is not above the last indexed offset ${this.#offsetAt(this.#count - 1)}`);
    }
    const at = this.#count * ENTRY_BYTES;
    this.#bytes = ensureCapacity(this.#bytes, at + ENTRY_BYTES);
    this.#bytes.writeInt32BE(offset - this.#baseOffset, at);
    this.#bytes.writeInt32BE(position, at + 4);
    this.#count++;
  }

  /** Counts the index entries whose offset is at most `offset` and whose file position is at most `position`. */
  countUpTo(offset: number, position = Number.POSITIVE_INFINITY): number {
    const count = countWhile(this.#count, (entry) => this.#offsetAt(entry) <= offset);
    return position === Number.POSITIVE_INFINITY
      ? count
      : Math.min(
          count,
          countWhile(this.#count, (entry) => this.#positionAt(entry) <= position),
        );
  }

  /** The file position stored in the last index entry, or 0 if the index is empty. */
  get lastPosition(): number {
    return this.#count === 0 ? 0 : this.#positionAt(this.#count - 1);
  }

  copy(): OffsetIndex {
    return new OffsetIndex(this.#baseOffset, Buffer.from(this.bytes));
  }

  /** Drops the index's reference to its buffer. The buffer must not be used afterwards. */
  detach(): void {
    this.#bytes = Buffer.alloc(0);
    this.#count = 0;
  }

  /** Removes the entries at or above `offset`. */
  truncateTo(offset: number): void {
    this.#count = this.countUpTo(offset - 1);
  }

  /**
   * Whether the entries are in increasing order and are consistent with a `.log` file of `logSize` bytes. A corrupt
   * index usually fails this check.
   */
  isSane(logSize: number): boolean {
    if (this.#bytes.length % ENTRY_BYTES !== 0) return false;
    if (this.#count === 0) return true;
    const last = this.#count - 1;
    if (this.#positionAt(last) >= logSize || this.#offsetAt(last) <= this.#baseOffset) return false;
    return last === 0 || this.#offsetAt(last - 1) < this.#offsetAt(last);
  }

  at(entry: number): { readonly offset: number; readonly position: number } {
    return { offset: this.#offsetAt(entry), position: this.#positionAt(entry) };
  }

  #offsetAt(entry: number): number {
    return this.#baseOffset + this.#bytes.readInt32BE(entry * ENTRY_BYTES);
  }

  #positionAt(entry: number): number {
    return this.#bytes.readInt32BE(entry * ENTRY_BYTES + 4);
  }
}

/** Returns a buffer of at least `size` bytes that begins with the contents of `bytes`. */
export function ensureCapacity(bytes: Buffer, size: number): Buffer {
  if (bytes.length >= size) return bytes;
  const grown = Buffer.alloc(Math.max(size, bytes.length * 2, 64));
  copyBytes(bytes, grown);
  return grown;
}
