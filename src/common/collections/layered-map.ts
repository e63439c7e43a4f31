/**
 * Immutable maps with structural sharing, for metadata images, which contain thousands of topics and change very little
 * from one version to the next. A layered map consists of a large immutable base and a small overlay of changes. When
 * the overlay grows too large, it is merged into a new base. Updating a map of n entries therefore copies only about √n
 * of them.
 */

/**
 * The minimum size at which a map is layered. Smaller maps are simply copied, which takes microseconds and keeps reads
 * fast.
 */
const LAYERED_FROM = 1000;

/**
 * Returns a new map with `changes` applied. A change whose value is `undefined` removes the entry. The caller must not
 * modify either argument afterwards.
 */
export function withChanges<K, V>(from: ReadonlyMap<K, V>, changes: ReadonlyMap<K, V | undefined>): ReadonlyMap<K, V> {
  if (changes.size === 0) return from;
  const [base, before] = layersOf(from);
  const all = before === undefined ? changes : new Map([...before, ...changes]);
  if (base.size >= LAYERED_FROM && all.size ** 2 <= base.size) return new LayeredMap(base, all);
  const merged = new Map(base);
  for (const [key, value] of all) {
    if (value === undefined) merged.delete(key);
    else merged.set(key, value);
  }
  return merged;
}

/**
 * Returns the values that `to` has in addition to those of `from`, or undefined if it also lacks or replaces any. If
 * the maps share their base, only their overlays are compared.
 */
export function additions<K, V>(from: ReadonlyMap<K, V>, to: ReadonlyMap<K, V>): V[] | undefined {
  const [fromBase, fromChanges] = layersOf(from);
  const [toBase, toChanges] = layersOf(to);
  const keys =
    fromBase === toBase ? new Set([...(fromChanges?.keys() ?? []), ...(toChanges?.keys() ?? [])]) : to.keys();
  const added: V[] = [];
  for (const key of keys) {
    const before = from.get(key);
    const after = to.get(key);
    if (before === after) continue;
    if (before !== undefined || after === undefined) return undefined;
    added.push(after);
  }
  return from.size + added.length === to.size ? added : undefined;
}

function layersOf<K, V>(map: ReadonlyMap<K, V>): [base: ReadonlyMap<K, V>, changes?: ReadonlyMap<K, V | undefined>] {
  return map instanceof LayeredMap ? map.layers() : [map];
}

/** A read-only view of a base map with changes applied. A change to `undefined` hides the base entry. */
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
