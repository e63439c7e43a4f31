/** Limits how many tasks run concurrently. Waiting tasks start in FIFO order. */
export class Semaphore {
  readonly #size: () => number;
  readonly #waiting: (() => void)[] = [];
  #running = 0;

  /** @param size returns the concurrency limit, which is re-read whenever a task is queued or finishes */
  constructor(size: () => number) {
    this.#size = size;
  }

  /**
   * Waits for a free slot, then runs `work`. If the signal has been aborted by then, rejects without calling `work`.
   */
  async run<T>(signal: AbortSignal | undefined, work: () => Promise<T>): Promise<T> {
    await new Promise<void>((begin) => {
      this.#waiting.push(begin);
      this.#fill();
    });
    try {
      signal?.throwIfAborted();
      return await work();
    } finally {
      this.#running--;
      this.#fill();
    }
  }

  #fill(): void {
    while (this.#waiting.length > 0 && this.#running < this.#size()) {
      this.#running++;
      this.#waiting.shift()!();
    }
  }
}
