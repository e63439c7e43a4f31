import type { Clock } from '../platform/clock.ts';

/** The maximum amount of idle time that counts as credit towards a later burst, as in Kafka's `Throttler`. */
const PERIOD_MS = 300;

/** A rate limiter shared by several callers, which limits their combined average throughput. */
export class Throttle {
  readonly #clock: Clock;
  /**
   * The time by which all the bytes counted so far would have been processed if they were processed at the permitted
   * rate.
   */
  #spentUntilMs: number;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#spentUntilMs = clock.monotonic();
  }

  /**
   * Counts `bytes` against the rate limit, and returns how many milliseconds the caller must wait before continuing.
   */
  spend(bytes: number, maxBytesPerSecond: number): number {
    const nowMs = this.#clock.monotonic();
    const fromMs = Math.max(this.#spentUntilMs, nowMs - PERIOD_MS);
    this.#spentUntilMs = fromMs + (bytes / maxBytesPerSecond) * 1000;
    const waitMs = this.#spentUntilMs - nowMs;
    // Timers have 1 ms resolution, so a shorter delay is carried over to the next call.
    return waitMs < 1 ? 0 : waitMs;
  }
}
