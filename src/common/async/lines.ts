/**
 * Like `KeyedMutex`, but a task leaves its line as soon as its signal is aborted. Use it when waiting tasks hold memory
 * that is no longer charged to anyone once their caller has given up.
 */
export class Lines {
  /** The tasks of each key that has a running one. */
  readonly #lines = new Map<string, { running: number; readonly waiting: Set<() => void> }>();
  readonly #width: number;

  /** @param width how many tasks of one key may run at once */
  constructor(width = 1) {
    this.#width = width;
  }

  isBusy(key: string): boolean {
    return this.#lines.has(key);
  }

  /**
   * Calls `work` in its turn among the tasks of the same key, and synchronously if it need not wait. If the signal
   * is aborted first, rejects with its reason.
   */
  async run<T>(key: string, signal: AbortSignal | undefined, work: () => Promise<T>): Promise<T> {
    signal?.throwIfAborted();
    const line = this.#lines.get(key) ?? { running: 0, waiting: new Set() };
    this.#lines.set(key, line);
    if (line.running < this.#width) line.running++;
    else await turnIn(line.waiting, signal);
    try {
      signal?.throwIfAborted();
      return await work();
    } finally {
      const [next] = line.waiting;
      if (next !== undefined) next();
      else if (--line.running === 0) this.#lines.delete(key);
    }
  }
}

function turnIn(line: Set<() => void>, signal: AbortSignal | undefined): Promise<void> {
  return new Promise((resolve, reject) => {
    const begin = (): void => {
      line.delete(begin);
      signal?.removeEventListener('abort', leave);
      resolve();
    };
    const leave = (): void => {
      line.delete(begin);
      reject(signal?.reason);
    };
    line.add(begin);
    signal?.addEventListener('abort', leave, { once: true });
  });
}
