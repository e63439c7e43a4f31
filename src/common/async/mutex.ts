/** Locks for asynchronous work (ADR 0082). They are fair and not reentrant. */

const UNLOCKED = Promise.resolve();
const ignore = (): void => {};

/** Runs one piece of work at a time, in the order of the calls. */
export class Mutex {
  #released = UNLOCKED;

  /** Calls `work` after all earlier work, even if that fails, and never synchronously. The caller handles a failure. */
  run<T>(work: () => T | PromiseLike<T>): Promise<T> {
    const result = this.#released.then(work);
    this.#released = result.then(ignore, ignore);
    return result;
  }

  /** Resolves with the function that releases the lock. Further calls of that function do nothing. */
  async acquire(): Promise<() => void> {
    const earlier = this.#released;
    let release = ignore;
    this.#released = new Promise((resolve) => {
      release = resolve;
    });
    await earlier;
    return release;
  }

  /** Resolves when all work that is queued now has ended. It is the same promise until more work is queued. */
  settled(): Promise<void> {
    return this.#released;
  }
}

/** A lock for each key. A key without work takes no memory. */
export class KeyedMutex {
  /** The latest work for each key. The next one waits for it. */
  readonly #latest = new Map<string, Promise<unknown>>();

  isLocked(key: string): boolean {
    return this.#latest.has(key);
  }

  /** Calls `work` after all earlier work for the key, or synchronously if there is none. The caller handles a failure. */
  run<T>(key: string, work: () => Promise<T>): Promise<T> {
    const latest = this.#latest.get(key)?.then(work, work) ?? work();
    this.#latest.set(key, latest);
    const forget = (): void => {
      if (this.#latest.get(key) === latest) this.#latest.delete(key);
    };
    latest.then(forget, forget);
    return latest;
  }

  /** Resolves when all currently queued work has settled. */
  async settled(): Promise<void> {
    await Promise.allSettled(this.#latest.values());
  }
}
