/**
 * Like `KeyedMutex`, but a task leaves its line as soon as its signal is aborted. Use it when waiting tasks hold memory
 * that is no longer charged to anyone once their caller has given up.
 */
export class Lines {
  /** The waiting tasks of each key that has a running one. */
  readonly #lines = new Map<string, Set<() => void>>();

  isBusy(key: string): boolean {
    return this.#lines.has(key);
  }

  /**
   * Calls `work` once all earlier tasks for the same key have settled, and synchronously if there are none. If the signal
   * is aborted first, rejects with its reason.
   */
  async run<T>(key: string, signal: AbortSignal, work: () => Promise<T>): Promise<T> {
    signal.throwIfAborted();
    const line = this.#lines.get(key) ?? new Set();
    if (this.#lines.has(key)) await turnIn(line, signal);
    else this.#lines.set(key, line);
    try {
      signal.throwIfAborted();
      return await work();
    } finally {
      const [next] = line;
      if (next === undefined) this.#lines.delete(key);
      else next();
    }
  }
}

function turnIn(line: Set<() => void>, signal: AbortSignal): Promise<void> {
  return new Promise((resolve, reject) => {
    const begin = (): void => {
      line.delete(begin);
      signal.removeEventListener('abort', leave);
      resolve();
    };
    const leave = (): void => {
      line.delete(begin);
      reject(signal.reason);
    };
    line.add(begin);
    signal.addEventListener('abort', leave, { once: true });
  });
}
