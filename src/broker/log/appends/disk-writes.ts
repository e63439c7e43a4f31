import type { Clock } from '../../../common/platform/clock.ts';

/**
 * The largest write that may run on the event loop; larger writes always use the thread pool. For comparison, writing a
 * 1 MB batch takes less than a millisecond.
 */
const MAX_BLOCKING_BYTES = 2 * 1024 * 1024;
/**
 * The smallest write that is worth running in parallel. Smaller writes finish in less time than it takes to hand them
 * to another thread.
 */
const MIN_PARALLEL_BYTES = 32 * 1024;
/**
 * The maximum number of writes to run in parallel in the thread pool. Any more would compete with the event loop for
 * CPU.
 */
const MAX_PARALLEL_WRITES = 2;
const SLOW_MS = 5;
/**
 * After a slow write, all writes use the thread pool for a period equal to the slow write's duration multiplied by this
 * factor. This keeps the event loop from being blocked more than 10% of the time.
 */
const BACKOFF_FACTOR = 10;

/**
 * Schedules the writes of one log directory. Writing to the page cache takes microseconds, less than a handoff to the
 * thread pool, so writes run on the event loop, with two exceptions:
 *
 * - If several logs have large writes in the same event loop iteration, up to two of them run in the thread pool.
 * - After a slow write, all writes run in the thread pool for a while.
 */
export class DiskWrites {
  readonly #clock: Clock;
  #backoffUntilMs = Number.NEGATIVE_INFINITY;
  /** Writes scheduled for the next event loop iteration. */
  #waiting: (() => void)[] = [];
  /** The number of scheduled writes that have yet to run in the current event loop iteration. */
  #later = 0;
  /** The number of writes that are currently running in the thread pool. */
  #parallel = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Calls `write` in the next event loop iteration, so that more appends can be batched. */
  readonly schedule = (write: () => void): void => {
    this.#waiting.push(write);
    if (this.#waiting.length === 1) this.#clock.nextIteration(this.#writeAll);
  };

  readonly #writeAll = (): void => {
    const writes = this.#waiting;
    this.#waiting = [];
    this.#later = writes.length;
    for (const write of writes) {
      this.#later--;
      write();
    }
  };

  /** Whether a write of `bytes` may run on the event loop now. */
  mayBlock(bytes: number): boolean {
    if (bytes > MAX_BLOCKING_BYTES || this.#clock.monotonic() < this.#backoffUntilMs) return false;
    return bytes < MIN_PARALLEL_BYTES || this.#later === 0 || this.#parallel >= MAX_PARALLEL_WRITES;
  }

  /**
   * Runs a write on the event loop and measures its duration. If it is slow, subsequent writes use the thread pool for
   * a while.
   */
  timed<T>(write: () => T): T {
    const startMs = this.#clock.monotonic();
    const result = write();
    const endMs = this.#clock.monotonic();
    const tookMs = endMs - startMs;
    if (tookMs > SLOW_MS) this.#backoffUntilMs = endMs + BACKOFF_FACTOR * tookMs;
    return result;
  }

  async inParallel(write: () => Promise<void>): Promise<void> {
    this.#parallel++;
    try {
      await write();
    } finally {
      this.#parallel--;
    }
  }
}
