import { SystemClock } from '../../common/platform/clock.ts';

/** A run reads the clock ten times per second, so a longer gap means that the machine is overloaded or was frozen. */
const MAX_STEP_MS = 1000;

/**
 * A clock that skips the time in which this process was frozen. The broker runs in this process, so that time must not
 * count towards the application's timeouts.
 */
export class StallFreeClock extends SystemClock {
  #readMs = super.monotonic();
  #elapsedMs = 0;

  override monotonic(): number {
    const nowMs = super.monotonic();
    this.#elapsedMs += Math.min(nowMs - this.#readMs, MAX_STEP_MS);
    this.#readMs = nowMs;
    return this.#elapsedMs;
  }
}
