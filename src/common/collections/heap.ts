/** A binary min-heap, ordered by `isBefore`. */
export class Heap<T> {
  /** The children of entry `i` are at `2i + 1` and `2i + 2`. */
  #entries: T[] = [];
  readonly #isBefore: (one: T, other: T) => boolean;

  constructor(isBefore: (one: T, other: T) => boolean, entries: Iterable<T> = []) {
    this.#isBefore = isBefore;
    for (const entry of entries) this.add(entry);
  }

  get size(): number {
    return this.#entries.length;
  }

  get first(): T | undefined {
    return this.#entries[0];
  }

  add(entry: T): void {
    let at = this.#entries.length;
    while (at > 0) {
      const above = (at - 1) >> 1;
      const parent = this.#entries[above]!;
      if (!this.#isBefore(entry, parent)) break;
      this.#entries[at] = parent;
      at = above;
    }
    this.#entries[at] = entry;
  }

  removeFirst(): T | undefined {
    const first = this.#entries[0];
    const last = this.#entries.pop();
    if (last !== undefined && this.#entries.length > 0) this.#sink(last, 0);
    return first;
  }

  /** Keeps only the entries for which `isKept` returns true. */
  filter(isKept: (entry: T) => boolean): void {
    this.#entries = this.#entries.filter(isKept);
    for (let at = (this.#entries.length >> 1) - 1; at >= 0; at--) this.#sink(this.#entries[at]!, at);
  }

  /** Inserts `entry` at index `place` and sifts it down. */
  #sink(entry: T, place: number): void {
    const count = this.#entries.length;
    let at = place;
    for (let below = 2 * at + 1; below < count; below = 2 * at + 1) {
      if (below + 1 < count && this.#isBefore(this.#entries[below + 1]!, this.#entries[below]!)) below++;
      const child = this.#entries[below]!;
      if (!this.#isBefore(child, entry)) break;
      this.#entries[at] = child;
      at = below;
    }
    this.#entries[at] = entry;
  }
}
