/** Keeps small downloads in memory, up to a total size. It drops the least recently used first. */
import { LRUCache } from 'lru-cache';
import { Downloads } from './downloads.ts';

const MAX_DOWNLOADS = 8;
/** The estimated memory of an entry without its value. */
const ENTRY_BYTES = 512;

export class MemoryCache<T extends object> {
  readonly #values: LRUCache<string, T>;
  readonly #downloads = new Downloads<T>(MAX_DOWNLOADS);

  constructor(maxBytes: number, sizeOf: (value: T) => number) {
    // A value that is larger than the cache replaces all others. Otherwise every read would download it again.
    const sizeCalculation = (value: T): number => Math.min(ENTRY_BYTES + sizeOf(value), maxBytes);
    this.#values = new LRUCache({ maxSize: maxBytes, sizeCalculation });
  }

  /** A failed download is not remembered. */
  async get(key: string, download: () => Promise<T>): Promise<T> {
    const add = async (): Promise<T> => {
      const value = await download();
      this.#values.set(key, value);
      return value;
    };
    return this.#values.get(key) ?? this.#downloads.join(key, add, (value) => value);
  }
}
