import { freeMemory } from '../../../common/platform/free-memory.ts';
import { type Key, KeyHash } from './key-hash.ts';

/** The size of one entry, which consists of a 128-bit hash and an offset. Kafka's entries are the same size. */
const ENTRY_BYTES = 24;
const WORDS = 4;
const FIRST_CAPACITY = 1024;
/** The load factor above which the table grows, up to its maximum size. */
const GROW_ABOVE = 0.75;
/** Both tables exist during a rehash, so a table above this fraction of the maximum size gets all of it at once. */
const MAX_INTERIM_SHARE = 0.25;
/** The number of slots rehashed between yields (about 0.5 ms of work). */
const SLOTS_PER_STEP = 4096;

interface Table {
  readonly capacity: number;
  readonly hashes: Uint32Array;
  /** The offset stored in each slot, plus one, so that 0 can mark an empty slot. */
  readonly offsets: Float64Array;
}

/**
 * The latest offset of each key, in bounded memory. Stores a hash instead of the key, like Kafka's `SkimpyOffsetMap`.
 */
export class OffsetMap {
  /** The maximum number of keys. */
  readonly slots: number;
  /** The highest log offset whose key has been added to the map, or −1 if the map is empty. */
  latestOffset = -1;
  readonly #hash = new KeyHash();
  #size = 0;
  #table: Table;

  /** @param maxBytes the maximum table size. Memory usage briefly exceeds it by up to 25% while the table grows. */
  constructor(maxBytes: number) {
    this.slots = Math.floor(maxBytes / ENTRY_BYTES);
    this.#table = newTable(Math.min(FIRST_CAPACITY, this.slots));
  }

  get size(): number {
    return this.#size;
  }

  /** Whether `grow` must be called before the next `put`. */
  get needsGrowth(): boolean {
    const { capacity } = this.#table;
    return this.#size + 1 > capacity * GROW_ABOVE && capacity < this.slots;
  }

  /** Rehashes the map into a larger table, yielding periodically. */
  *grow(): Generator<undefined, void> {
    const { hashes, offsets, capacity } = this.#table;
    const larger = newTable(capacity * 2 > this.slots * MAX_INTERIM_SHARE ? this.slots : capacity * 2);
    for (let slot = 0; slot < capacity; slot++) {
      if (slot % SLOTS_PER_STEP === 0) yield;
      if (offsets[slot] === 0) continue;
      const words = hashes.subarray(slot * WORDS, (slot + 1) * WORDS);
      const to = find(larger, words);
      larger.hashes.set(words, to * WORDS);
      larger.offsets[to] = offsets[slot]!;
    }
    this.free();
    this.#table = larger;
  }

  /** Releases the table without waiting for the garbage collector. The map must not be used afterwards. */
  free(): void {
    freeMemory(this.#table.hashes);
    freeMemory(this.#table.offsets);
  }

  /** Returns the key's previous offset, or −1 if it is new. */
  put(key: Key, offset: number): number {
    if (this.#size >= this.slots) throw new RangeError(`the offset map is full (${this.slots} slots)`);
    const words = this.#hash.of(key);
    const { hashes, offsets } = this.#table;
    const slot = find(this.#table, words);
    const previous = offsets[slot]! - 1;
    if (previous === -1) {
      hashes.set(words, slot * WORDS);
      this.#size++;
    }
    offsets[slot] = offset + 1;
    this.latestOffset = offset;
    return previous;
  }

  /** Returns the offset of the latest record with this key, or −1 if the key is not in the map. */
  get(key: Key): number {
    return this.#table.offsets[find(this.#table, this.#hash.of(key))]! - 1;
  }
}

/**
 * Returns the slot that holds the hash or, if the hash is absent, the empty slot where it should be stored. `newTable`
 * guarantees that there is always an empty slot.
 */
function find({ capacity, hashes, offsets }: Table, words: Uint32Array): number {
  let slot = words[0]! % capacity;
  while (offsets[slot] !== 0 && !isAt(hashes, slot * WORDS, words)) slot = slot + 1 === capacity ? 0 : slot + 1;
  return slot;
}

function isAt(hashes: Uint32Array, at: number, words: Uint32Array): boolean {
  for (let word = 0; word < WORDS; word++) if (hashes[at + word] !== words[word]) return false;
  return true;
}

/**
 * Creates a hash table with one more slot than requested, so that there is always an empty slot at which probing stops.
 */
function newTable(slots: number): Table {
  const capacity = slots + 1;
  return { capacity, hashes: new Uint32Array(capacity * WORDS), offsets: new Float64Array(capacity) };
}
