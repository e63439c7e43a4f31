import { SystemClock } from '../../common/platform/clock.ts';

/** A run reads the clock ten times per second, so a longer gap means that the machine is overloaded or was frozen. */
const MAX_STEP_MS = 1000;

/** Leaves out the time in which this process did not run. The application had no broker then, and is not to blame. */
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
