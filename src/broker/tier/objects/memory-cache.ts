import { LRUCache } from 'lru-cache';
import { Downloads } from './downloads.ts';

const MAX_DOWNLOADS = 8;
/** The estimated overhead of an entry, excluding its value. */
const ENTRY_BYTES = 512;

/** An in-memory LRU cache for small downloads, bounded by total size. */
export class MemoryCache<T extends object> {
  readonly #values: LRUCache<string, T>;
  readonly #downloads = new Downloads<T>(MAX_DOWNLOADS);

  constructor(maxBytes: number, sizeOf: (value: T) => number) {
    // Cache a value even if it exceeds the size limit, which evicts all other values. Otherwise, every read would have
    // to download it again.
    const sizeCalculation = (value: T): number => Math.min(ENTRY_BYTES + sizeOf(value), maxBytes);
    this.#values = new LRUCache({ maxSize: maxBytes, sizeCalculation });
  }

  cached(key: string): T | undefined {
    return this.#values.get(key);
  }

  delete(key: string): void {
    this.#values.delete(key);
  }

  /** Returns the cached value for `key`, downloading it first if necessary. A failed download is not cached. */
  async get(key: string, download: () => Promise<T>): Promise<T> {
    const add = async (): Promise<T> => {
      const value = await download();
      this.#values.set(key, value);
      return value;
    };
    return this.#values.get(key) ?? this.#downloads.join(key, add, (value) => value);
  }
}
