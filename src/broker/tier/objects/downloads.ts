import { Semaphore } from '../../../common/async/semaphore.ts';
import { getOrInsert } from '../../../common/collections/get-or-insert.ts';

/** Limits the number of concurrent downloads, and shares one download among all callers that need the same key. */
export class Downloads<T> {
  readonly #limit: number;
  readonly #slots: Semaphore;
  readonly #release: (value: T) => void;
  /** The running and queued downloads, by key. */
  readonly #byKey = new Map<string, { readonly result: Promise<T>; callers: number }>();

  /** @param release called with a download's result once every caller that shared the download has finished using it */
  constructor(limit: number, release: (value: T) => void = () => {}) {
    this.#limit = limit;
    this.#slots = new Semaphore({ total: limit });
    this.#release = release;
  }

  /** How many more downloads could start immediately. */
  get freeSlots(): number {
    return this.#limit - this.#byKey.size;
  }

  /**
   * Downloads the object for `key` and passes the result to `use`. If that key is already being downloaded, waits for
   * that download instead of calling `download`.
   */
  async join<R>(key: string, download: () => Promise<T>, use: (value: T) => R | Promise<R>): Promise<R> {
    const shared = getOrInsert(this.#byKey, key, () => ({
      result: this.#slots.run('', download).finally(() => this.#byKey.delete(key)),
      callers: 0,
    }));
    shared.callers++;
    const value = await shared.result;
    const used = await use(value);
    if (--shared.callers === 0) this.#release(value);
    return used;
  }
}
