/** Keeps small downloads in memory, up to a total size. It drops the least recently used first. */
import { Downloads } from './downloads.ts';

const MOST_DOWNLOADS = 8;
/** The estimated memory of an entry without its value. */
const ENTRY_BYTES = 512;

export class MemoryCache<T> {
  readonly #mostBytes: number;
  readonly #sizeOf: (value: T) => number;
  readonly #values = new Map<string, T>();
  readonly #downloads = new Downloads<T>(MOST_DOWNLOADS);
  #sizeBytes = 0;

  constructor(mostBytes: number, sizeOf: (value: T) => number) {
    this.#mostBytes = mostBytes;
    this.#sizeOf = (value) => ENTRY_BYTES + sizeOf(value);
  }

  /** A failed download is not remembered. */
  async get(key: string, download: () => Promise<T>): Promise<T> {
    const known = this.#values.get(key);
    const add = async (): Promise<T> => this.#add(key, await download());
    if (known === undefined) return this.#downloads.join(key, add, (value) => value);
    this.#values.delete(key);
    this.#values.set(key, known);
    return known;
  }

  #add(key: string, value: T): T {
    this.#sizeBytes += this.#sizeOf(value);
    for (const [oldKey, old] of this.#values) {
      if (this.#sizeBytes <= this.#mostBytes) break;
      this.#values.delete(oldKey);
      this.#sizeBytes -= this.#sizeOf(old);
    }
    this.#values.set(key, value);
    return value;
  }
}
