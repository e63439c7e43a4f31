export const SIGNAL_WORDS = 2;

/**
 * An eventcount: a synchronization primitive that lets a thread sleep until another thread has changed shared memory.
 * The event loop thread waits asynchronously, while other threads may block. Each signal has at most one waiter. No
 * wakeup is ever lost, and when there is no waiter, `raise` costs only one atomic load.
 */
export class SharedSignal {
  readonly #words: Int32Array;
  readonly #count: number;
  readonly #sleeper: number;

  /** @param at index of the signal's first word in `words`, an array over a SharedArrayBuffer */
  constructor(words: Int32Array, at: number) {
    this.#words = words;
    this.#count = at;
    this.#sleeper = at + 1;
  }

  /** Wakes the waiter, if any. Call it after changing the shared memory. */
  raise(): void {
    if (Atomics.load(this.#words, this.#sleeper) === 0) return;
    Atomics.add(this.#words, this.#count, 1);
    Atomics.notify(this.#words, this.#count);
  }

  /** Resolves when `holds()` returns true. The promise does not keep the process alive. */
  async wait(holds: () => boolean): Promise<void> {
    while (!holds()) {
      const seen = this.#announce();
      if (!holds()) await Atomics.waitAsync(this.#words, this.#count, seen).value;
      this.#leave();
    }
  }

  /** Blocks the thread until `holds()` returns true. */
  waitSync(holds: () => boolean): void {
    while (!holds()) {
      const seen = this.#announce();
      if (!holds()) Atomics.wait(this.#words, this.#count, seen);
      this.#leave();
    }
  }

  /**
   * Registers the waiter and returns the current count. Every later `raise` increments the count, so a wait on the old
   * value returns immediately.
   */
  #announce(): number {
    const seen = Atomics.load(this.#words, this.#count);
    Atomics.store(this.#words, this.#sleeper, 1);
    return seen;
  }

  #leave(): void {
    Atomics.store(this.#words, this.#sleeper, 0);
  }
}
