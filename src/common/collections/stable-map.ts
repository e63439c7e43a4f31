const MIN_SWEEP_SIZE = 16;

/**
 * A map whose keys come and go with every request, and are mostly the same each time.
 *
 * A `Map` is a poor fit for that. It reallocates its hash table as entries are added and deleted, and in a long-lived
 * map every discarded table is in V8's old generation, where it keeps its values alive until the next full garbage
 * collection (ADR 0006). Here a deleted key keeps its slot until new keys have doubled the size of the table.
 */
export class StableMap<K, V> {
  readonly #slots = new Map<K, V | undefined>();
  #sweepSize = MIN_SWEEP_SIZE;

  get(key: K): V | undefined {
    return this.#slots.get(key);
  }

  set(key: K, value: V): void {
    this.#slots.set(key, value);
    if (this.#slots.size < this.#sweepSize) return;
    for (const [each, held] of this.#slots) if (held === undefined) this.#slots.delete(each);
    this.#sweepSize = Math.max(MIN_SWEEP_SIZE, 2 * this.#slots.size);
  }

  delete(key: K): void {
    if (this.#slots.has(key)) this.#slots.set(key, undefined);
  }

  /** Returns a copy of the values. */
  values(): V[] {
    return [...this.#slots.values()].filter((value) => value !== undefined);
  }
}
