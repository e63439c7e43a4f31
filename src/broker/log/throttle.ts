/** Limits the average rate of several users together. */
import type { Clock } from '../../common/platform/clock.ts';

/** Unused capacity of this period may be used at once, as in Kafka's `Throttler`. */
const PERIOD_MS = 300;

export class Throttle {
  readonly #clock: Clock;
  /** When everything so far would be done at the permitted rate. */
  #spentUntilMs: number;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#spentUntilMs = clock.monotonic();
  }

  /** Counts bytes. Returns how many ms to wait before the next ones. */
  spend(bytes: number, maxBytesPerSecond: number): number {
    const nowMs = this.#clock.monotonic();
    const fromMs = Math.max(this.#spentUntilMs, nowMs - PERIOD_MS);
    this.#spentUntilMs = fromMs + (bytes / maxBytesPerSecond) * 1000;
    const waitMs = this.#spentUntilMs - nowMs;
    // Timers cannot wait for less. It is counted in the next call.
    return waitMs < 1 ? 0 : waitMs;
  }
}
