/** A lock for asynchronous work (ADR 0082). It is fair and not reentrant. For a lock per key, use `Semaphore`. */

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

  /** Resolves when all currently queued tasks have settled. Returns the same promise until another task is queued. */
  settled(): Promise<void> {
    return this.#released;
  }
}
