import { ABORTED_FIELDS, ABORTED_PER_SLICE, type AbortedTransaction } from '../segments/transaction-index.ts';

/**
 * Orders aborted transactions by first offset, without an object for each. It keeps the slices that it is given, which
 * queues can share, and refers to a transaction by a number. That takes 4 bytes in addition to the 32 in the slice.
 */
export class AbortedQueue {
  readonly #slices: Float64Array[] = [];
  /** A binary min-heap of transaction numbers. */
  #heap = new Uint32Array(16);
  #size = 0;

  /** Adds the transactions in a slice from `abortedSlices` whose markers are at or above `from`. */
  add(slice: Float64Array, from: number): void {
    let id = this.#slices.length * ABORTED_PER_SLICE;
    this.#slices.push(slice);
    for (let at = 0; at < slice.length; at += ABORTED_FIELDS, id++) if (this.lastOffset(id) >= from) this.#push(id);
  }

  /** Removes the earliest transaction and returns its number, unless it starts after `offset`. */
  takeUpTo(offset: number): number | undefined {
    const heap = this.#heap;
    const first = heap[0]!;
    if (this.#size === 0 || this.#firstOffset(first) > offset) return undefined;
    const moved = heap[--this.#size]!;
    const movedOffset = this.#firstOffset(moved);
    let at = 0;
    for (let child = 1; child < this.#size; child = 2 * at + 1) {
      if (child + 1 < this.#size && this.#firstOffset(heap[child + 1]!) < this.#firstOffset(heap[child]!)) child++;
      if (this.#firstOffset(heap[child]!) >= movedOffset) break;
      heap[at] = heap[child]!;
      at = child;
    }
    heap[at] = moved;
    return first;
  }

  producerId(id: number): number {
    return this.#field(id, 0);
  }

  lastOffset(id: number): number {
    return this.#field(id, 2);
  }

  at(id: number): AbortedTransaction {
    return {
      producerId: this.producerId(id),
      firstOffset: this.#firstOffset(id),
      lastOffset: this.lastOffset(id),
      lastStableOffset: this.#field(id, 3),
    };
  }

  #push(id: number): void {
    if (this.#size === this.#heap.length) {
      const grown = new Uint32Array(2 * this.#size);
      grown.set(this.#heap);
      this.#heap = grown;
    }
    const heap = this.#heap;
    let at = this.#size++;
    while (at > 0) {
      const parent = (at - 1) >> 1;
      if (this.#firstOffset(heap[parent]!) <= this.#firstOffset(id)) break;
      heap[at] = heap[parent]!;
      at = parent;
    }
    heap[at] = id;
  }

  #firstOffset(id: number): number {
    return this.#field(id, 1);
  }

  #field(id: number, field: number): number {
    return this.#slices[Math.floor(id / ABORTED_PER_SLICE)]![(id % ABORTED_PER_SLICE) * ABORTED_FIELDS + field]!;
  }
}
