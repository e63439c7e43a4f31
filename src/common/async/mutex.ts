/** Locks for asynchronous work (ADR 0082). They are fair and not reentrant. */

const UNLOCKED = Promise.resolve();
const ignore = (): void => {};

/** Runs one task at a time, in call order. */
export class Mutex {
  #released = UNLOCKED;

  /** Calls `work` asynchronously once all earlier tasks have settled. The caller must handle rejections. */
  run<T>(work: () => T | PromiseLike<T>): Promise<T> {
    const result = this.#released.then(work);
    this.#released = result.then(ignore, ignore);
    return result;
  }

  /**
   * Waits for the lock, and resolves with a function that releases it. Calling that function more than once is
   * harmless.
   */
  async acquire(): Promise<() => void> {
    const earlier = this.#released;
    let release = ignore;
    this.#released = new Promise((resolve) => {
      release = resolve;
    });
    await earlier;
    return release;
  }

  /** Resolves when all currently queued tasks have settled. Returns the same promise until another task is queued. */
  settled(): Promise<void> {
    return this.#released;
  }
}

/** Provides a separate mutex for each key. A key uses no memory while it is unlocked. */
export class KeyedMutex {
  /** The last queued task for each key, which the next task waits for. */
  readonly #latest = new Map<string, Promise<unknown>>();

  isLocked(key: string): boolean {
    return this.#latest.has(key);
  }

  /**
   * Calls `work` once all earlier tasks for the same key have settled. If there are none, `work` is called
   * synchronously. The caller must handle rejections.
   */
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
