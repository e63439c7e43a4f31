/** Clocks for tests that use real sockets or files, and so cannot advance a `SimulatedClock` at every step. */
import { SystemClock, type Timer } from '../../src/common/platform/clock.ts';
import { SimulatedClock } from './simulated-clock.ts';

/**
 * A clock that moves only when `advance` is called. Zero-delay timers still fire automatically, so a broker can run but
 * none of its timeouts expire.
 */
export class StoppedClock extends SimulatedClock {
  override after(delayMs: number, callback: () => void): Timer {
    if (delayMs > 0) return super.after(delayMs, callback);
    const immediate = setImmediate(callback);
    return { cancel: () => clearImmediate(immediate) };
  }
}

/**
 * A clock on which timers with a delay of `limitMs` or more never fire, so code that waits for such a timer hangs. This
 * clock cannot be wrapped in a `TimerHeap`.
 */
export class ShortTimersClock extends SystemClock {
  readonly #limitMs: number;

  constructor(limitMs: number) {
    super();
    this.#limitMs = limitMs;
  }

  override after(delayMs: number, callback: () => void): Timer {
    return delayMs < this.#limitMs ? super.after(delayMs, callback) : { cancel: () => {} };
  }
}

/**
 * A clock whose monotonic time advances only when a timer fires. As a result, backoff delays count toward a deadline,
 * but processing time does not.
 */
export class TimerDrivenClock extends SystemClock {
  #elapsedMs = 0;

  override monotonic(): number {
    return this.#elapsedMs;
  }

  override after(delayMs: number, callback: () => void): Timer {
    const dueMs = this.#elapsedMs + delayMs;
    return super.after(delayMs, () => {
      this.#elapsedMs = Math.max(this.#elapsedMs, dueMs);
      callback();
    });
  }
}
