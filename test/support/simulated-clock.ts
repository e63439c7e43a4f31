import type { Clock, Timer } from '../../src/common/platform/clock.ts';
import { nextTurn, setImmediate } from '../../src/common/platform/real-time.ts';

interface SimulatedTimer {
  readonly dueMs: number;
  readonly order: number;
  readonly callback: () => void;
}

/**
 * A clock that moves only with `advance`. Timers fire by due time, then in creation order. Event loop turns are real
 * but take no simulated time.
 */
export class SimulatedClock implements Clock {
  readonly #startMs: number;
  /**
   * Time since the start. Timers use this rather than absolute time, where adding a nanosecond to 2^40 ms is lost to
   * rounding, so a timer set for the remainder would fire endlessly.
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

  nextTurn(callback: () => void): void {
    setImmediate(callback);
  }

  /** Advances time by `ms` and fires all timers that become due, letting promises settle after each. */
  async advance(ms: number): Promise<void> {
    const targetMs = this.#elapsedMs + ms;
    for (let next = this.#next(); next !== undefined && next.dueMs <= targetMs; next = this.#next()) {
      this.#timers.delete(next);
      this.#elapsedMs = Math.max(this.#elapsedMs, next.dueMs);
      next.callback();
      await nextTurn();
    }
    this.#elapsedMs = targetMs;
    await nextTurn();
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
