/**
 * Immutable maps that share their entries. Images of the metadata contain thousands of topics, and each image has few
 * changes. A layered map is a large map that never changes, and the few entries that differ from it. When these become
 * too many, they are merged into a new large map. So a change of a map with n entries copies about √n of them.
 */

/** Smaller maps are copied, which takes microseconds, so that reading them stays as fast as possible. */
const LAYERED_FROM = 1000;

/** A map with changed entries; `undefined` removes one. Neither argument may be modified afterwards. */
export function withChanges<K, V>(from: ReadonlyMap<K, V>, changes: ReadonlyMap<K, V | undefined>): ReadonlyMap<K, V> {
  if (changes.size === 0) return from;
  const [base, before] = from instanceof LayeredMap ? from.layers() : [from, undefined];
  const all = before === undefined ? changes : new Map([...before, ...changes]);
  if (base.size >= LAYERED_FROM && all.size ** 2 <= base.size) return new LayeredMap(base, all);
  const merged = new Map(base);
  for (const [key, value] of all) {
    if (value === undefined) merged.delete(key);
    else merged.set(key, value);
  }
  return merged;
}

class LayeredMap<K, V> implements ReadonlyMap<K, V> {
  readonly size: number;
  readonly #base: ReadonlyMap<K, V>;
  readonly #changes: ReadonlyMap<K, V | undefined>;

  constructor(base: ReadonlyMap<K, V>, changes: ReadonlyMap<K, V | undefined>) {
    this.#base = base;
    this.#changes = changes;
    let { size } = base;
    for (const [key, value] of changes) size += Number(value !== undefined) - Number(base.has(key));
    this.size = size;
  }

  layers(): [base: ReadonlyMap<K, V>, changes: ReadonlyMap<K, V | undefined>] {
    return [this.#base, this.#changes];
  }

  get(key: K): V | undefined {
    return this.#changes.get(key) ?? (this.#changes.has(key) ? undefined : this.#base.get(key));
  }

  has(key: K): boolean {
    return this.get(key) !== undefined;
  }

  *entries(): Generator<[K, V], undefined> {
    for (const entry of this.#base) if (!this.#changes.has(entry[0])) yield entry;
    for (const [key, value] of this.#changes) if (value !== undefined) yield [key, value];
  }

  *keys(): Generator<K, undefined> {
    for (const [key] of this.entries()) yield key;
  }

  *values(): Generator<V, undefined> {
    for (const [, value] of this.entries()) yield value;
  }

  [Symbol.iterator](): Generator<[K, V], undefined> {
    return this.entries();
  }

  forEach(callback: (value: V, key: K, map: ReadonlyMap<K, V>) => void): void {
    for (const [key, value] of this.entries()) callback(value, key, this);
  }
}
