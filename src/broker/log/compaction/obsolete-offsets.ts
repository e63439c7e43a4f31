import type { BatchView } from '../../../../protocol/records/batch.ts';
import { freeMemory } from '../../../common/platform/free-memory.ts';

/**
 * The offsets of the records for which the first pass has found a later record with the same key. The second pass can
 * drop a batch of only such records without decompressing it again. This is only a shortcut: a batch that the bitmap
 * does not cover is filtered by its keys.
 */
export class ObsoleteOffsets {
  readonly #startOffset: number;
  readonly #bits: Uint8Array;
  #isReliable = true;

  /** Covers eight offsets per byte, from `startOffset` on. */
  constructor(startOffset: number, bytes: number) {
    this.#startOffset = startOffset;
    this.#bits = new Uint8Array(bytes);
  }

  add(offset: number): void {
    const at = offset - this.#startOffset;
    if (this.#covers(at)) this.#bits[at >>> 3]! |= 1 << (at & 7);
  }

  /** Call this for a record whose offset is outside its batch, since it could stand in for another batch's record. */
  disable(): void {
    this.#isReliable = false;
  }

  /** Whether every record of the batch is known to be obsolete. */
  hasAll(batch: BatchView): boolean {
    if (!this.#isReliable || batch.magic < 2) return false;

    // With as many obsolete offsets as records, no record can share its offset with another.
    const { count } = batch;
    if (count !== batch.lastOffsetDelta + 1) return false;

    const first = batch.baseOffset - this.#startOffset;
    for (let at = first; at < first + count; at++) {
      if (!this.#covers(at) || (this.#bits[at >>> 3]! & (1 << (at & 7))) === 0) return false;
    }
    return true;
  }

  /** Releases the bitmap without waiting for the garbage collector. */
  free(): void {
    freeMemory(this.#bits);
  }

  #covers(at: number): boolean {
    return at >= 0 && at < 8 * this.#bits.length;
  }
}
