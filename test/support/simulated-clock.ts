import type { Clock, Timer } from '../../src/common/platform/clock.ts';
import { nextIteration, setImmediate } from '../../src/common/platform/real-time.ts';

interface SimulatedTimer {
  readonly dueMs: number;
  readonly order: number;
  readonly callback: () => void;
}

/**
 * A clock that moves only when `advance` is called. Timers fire in order of due time, and timers with the same due time
 * fire in creation order. Event loop iterations are real but take no simulated time.
 */
export class SimulatedClock implements Clock {
  readonly #startMs: number;
  /**
   * The time since the clock was created. Timers use this instead of the absolute time, which is so large (about 2^40
   * ms) that adding a nanosecond to it has no effect. With absolute time, a timer set for such a tiny remaining delay
   * would fire over and over without time advancing.
   */
  #elapsedMs = 0;
  #order = 0;
  readonly #timers = new Set<SimulatedTimer>();

  constructor(startMs = 1_700_000_000_000) {
    this.#startMs = startMs;
  }

  now(): number {
    return this.#startMs + this.#elapsedMs;
  }

  monotonic(): number {
    return this.#elapsedMs;
  }

  after(delayMs: number, callback: () => void): Timer {
    const timer = { dueMs: this.#elapsedMs + Math.max(delayMs, 0), order: this.#order++, callback };
    this.#timers.add(timer);
    return { cancel: () => void this.#timers.delete(timer) };
  }

  nextIteration(callback: () => void): void {
    setImmediate(callback);
  }

  /** Advances time by `ms` and fires all timers that become due, letting promises settle after each. */
  async advance(ms: number): Promise<void> {
    const targetMs = this.#elapsedMs + ms;
    for (let next = this.#next(); next !== undefined && next.dueMs <= targetMs; next = this.#next()) {
      this.#timers.delete(next);
      this.#elapsedMs = Math.max(this.#elapsedMs, next.dueMs);
      next.callback();
      await nextIteration();
    }
    this.#elapsedMs = targetMs;
    await nextIteration();
  }

  #next(): SimulatedTimer | undefined {
    let first: SimulatedTimer | undefined;
    for (const timer of this.#timers) {
      if (
        first === undefined ||
        timer.dueMs < first.dueMs ||
        (timer.dueMs === first.dueMs && timer.order < first.order)
      ) {
        first = timer;
      }
    }
    return first;
  }
}
