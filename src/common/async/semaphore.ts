/** Limits how many tasks run concurrently. Waiting tasks start in FIFO order. */
export class Semaphore {
  readonly #size: () => number;
  readonly #waiting: { readonly begin: () => void; readonly slots: number }[] = [];
  #running = 0;

  /** @param size returns the concurrency limit, which is re-read whenever a task is queued or finishes */
  constructor(size: () => number) {
    this.#size = size;
  }

  get isIdle(): boolean {
    return this.#running === 0 && this.#waiting.length === 0;
  }

  /**
   * Waits for free slots, then runs `work`. If the signal has been aborted by then, rejects without calling `work`.
   * @param slots a task that needs more than the limit runs alone
   */
  async run<T>(signal: AbortSignal | undefined, work: () => Promise<T>, slots = 1): Promise<T> {
    await new Promise<void>((begin) => {
      this.#waiting.push({ begin, slots });
      this.#fill();
    });
    try {
      signal?.throwIfAborted();
      return await work();
    } finally {
      this.#running -= slots;
      this.#fill();
    }
  }

  #fits(slots: number): boolean {
    const size = this.#size();
    return size > 0 && (this.#running === 0 || this.#running + slots <= size);
  }

  #fill(): void {
    while (this.#waiting.length > 0 && this.#fits(this.#waiting[0]!.slots)) {
      const { begin, slots } = this.#waiting.shift()!;
      this.#running += slots;
      begin();
    }
  }
}

/** A semaphore with a second, lower limit for each client, so that one client cannot make the others wait. */
export class SharedSemaphore {
  readonly #all: Semaphore;
  readonly #share: number;
  readonly #byClient = new Map<string, Semaphore>();

  constructor(size: number, share: number) {
    this.#all = new Semaphore(() => size);
    this.#share = share;
  }

  /** See `Semaphore.run`. */
  async run<T>(client: string, signal: AbortSignal | undefined, work: () => Promise<T>, slots = 1): Promise<T> {
    const own = this.#byClient.get(client) ?? new Semaphore(() => this.#share);
    this.#byClient.set(client, own);
    try {
      return await own.run(signal, () => this.#all.run(signal, work, slots), slots);
    } finally {
      if (this.#byClient.get(client)?.isIdle) this.#byClient.delete(client);
    }
  }
}
