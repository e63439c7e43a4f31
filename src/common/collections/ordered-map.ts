const MAX_CHUNK_ENTRIES = 128;

/**
 * A map sorted by key. Its entries are in a list of sorted chunks, so that a change moves only a few of them. Full
 * chunks split and empty ones are removed, but chunks are never merged.
 */
export class OrderedMap<K, V> {
  readonly #compare: (a: K, b: K) => number;
  /** Only an empty map has an empty chunk. */
  #chunks: { readonly keys: K[]; readonly values: V[] }[] = [{ keys: [], values: [] }];
  #size = 0;

  constructor(compare: (a: K, b: K) => number) {
    this.#compare = compare;
  }

  get size(): number {
    return this.#size;
  }

  get(key: K): V | undefined {
    const { chunk, at, isFound } = this.#find(key);
    return isFound ? this.#chunks[chunk]!.values[at] : undefined;
  }

  has(key: K): boolean {
    return this.#find(key).isFound;
  }

  set(key: K, value: V): void {
    const { chunk, at, isFound } = this.#find(key);
    const { keys, values } = this.#chunks[chunk]!;
    if (isFound) {
      values[at] = value;
      return;
    }

    keys.splice(at, 0, key);
    values.splice(at, 0, value);
    this.#size++;
    if (keys.length <= MAX_CHUNK_ENTRIES) return;
    const middle = keys.length >>> 1;
    this.#chunks.splice(chunk + 1, 0, { keys: keys.splice(middle), values: values.splice(middle) });
  }

  /** Deletes the entry for `key`, and returns whether there was one. */
  delete(key: K): boolean {
    const { chunk, at, isFound } = this.#find(key);
    if (!isFound) return false;

    const { keys, values } = this.#chunks[chunk]!;
    keys.splice(at, 1);
    values.splice(at, 1);
    this.#size--;
    if (keys.length === 0 && this.#size > 0) this.#chunks.splice(chunk, 1);
    return true;
  }

  clear(): void {
    this.#chunks = [{ keys: [], values: [] }];
    this.#size = 0;
  }

  first(): [K, V] | undefined {
    return this.#entry(0, 0);
  }

  last(): [K, V] | undefined {
    return this.#entry(this.#chunks.length, -1);
  }

  /** The entry with the greatest key ≤ `key`. */
  floor(key: K): [K, V] | undefined {
    const { chunk, at, isFound } = this.#find(key);
    return this.#entry(chunk, isFound ? at : at - 1);
  }

  /** The entry with the greatest key < `key`. */
  lower(key: K): [K, V] | undefined {
    const { chunk, at } = this.#find(key);
    return this.#entry(chunk, at - 1);
  }

  /** The entry with the smallest key > `key`. */
  higher(key: K): [K, V] | undefined {
    const { chunk, at, isFound } = this.#find(key);
    return this.#entry(chunk, isFound ? at + 1 : at) ?? this.#entry(chunk + 1, 0);
  }

  /**
   * Iterates in key order over the entries with `from` ≤ key < `to`. Either bound may be omitted. The map must not be
   * modified during iteration.
   */
  *entries(from?: K, to?: K): Generator<[K, V]> {
    let { chunk, at } = from === undefined ? { chunk: 0, at: 0 } : this.#find(from);
    for (; chunk < this.#chunks.length; chunk++, at = 0) {
      const { keys, values } = this.#chunks[chunk]!;
      for (; at < keys.length; at++) {
        if (to !== undefined && this.#compare(keys[at]!, to) >= 0) return;
        yield [keys[at]!, values[at]!];
      }
    }
  }

  *values(from?: K, to?: K): Generator<V> {
    for (const [, value] of this.entries(from, to)) yield value;
  }

  /** Returns where `key` is, or where it would be inserted. */
  #find(key: K): { chunk: number; at: number; isFound: boolean } {
    const chunks = this.#chunks;
    let chunk = 0;
    for (let high = chunks.length - 1; chunk < high;) {
      const middle = (chunk + high + 1) >>> 1;
      if (this.#compare(chunks[middle]!.keys[0]!, key) <= 0) chunk = middle;
      else high = middle - 1;
    }

    const { keys } = chunks[chunk]!;
    let at = 0;
    let isFound = false;
    for (let high = keys.length; at < high;) {
      const middle = (at + high) >>> 1;
      const order = this.#compare(keys[middle]!, key);
      isFound ||= order === 0;
      if (order < 0) at = middle + 1;
      else high = middle;
    }
    return { chunk, at, isFound };
  }

  /** If `at` is −1, returns the last entry of the previous chunk. */
  #entry(chunk: number, at: number): [K, V] | undefined {
    const index = at < 0 ? chunk - 1 : chunk;
    if (index < 0 || index >= this.#chunks.length || this.#size === 0) return undefined;
    const { keys, values } = this.#chunks[index]!;
    const place = at < 0 ? keys.length - 1 : at;
    return place < keys.length ? [keys[place]!, values[place]!] : undefined;
  }
}

export function ascending(a: number, b: number): number {
  return a - b;
}

export type ReadonlyOrderedMap<K, V> = Omit<OrderedMap<K, V>, 'set' | 'delete' | 'clear'>;
