/** Time and turns of the event loop as a port: real in production, simulated in tests. */
import { clearTimeout, monotonic, nextTurn, now, setImmediate, setTimeout } from './real-time.ts';

export interface Timer {
  /** Does nothing if the timer has fired or was cancelled. */
  cancel(): void;
}

/**
 * Upkeep is periodic work whose exact time does not matter, such as heartbeats and checkpoints. All other timers are
 * deadlines.
 */
export type TimerKind = 'deadline' | 'upkeep';

export interface Clock {
  /** Wall-clock time, milliseconds since the epoch. */
  now(): number;
  /** Milliseconds since a fixed moment; never decreases. */
  monotonic(): number;
  /**
   * Calls `callback` once after `delayMs`, unless cancelled. Any delay is allowed; negative ones count as zero. When a
   * test moves time ahead, upkeep runs a few times instead of thousands of times.
   */
  after(delayMs: number, callback: () => void, kind?: TimerKind): Timer;
  /** Calls `callback` in a later turn of the event loop, after all I/O that is ready now. Calls keep their order. */
  nextTurn(callback: () => void): void;
}

/** Node's timers cannot have longer delays. */
const MAX_DELAY_MS = 2 ** 31 - 1;

export class SystemClock implements Clock {
  now(): number {
    return now();
  }

  monotonic(): number {
    return monotonic();
  }

  after(delayMs: number, callback: () => void): Timer {
    let handle: NodeJS.Timeout;
    const arm = (remainingMs: number): void => {
      const step = Math.min(Math.max(remainingMs, 0), MAX_DELAY_MS);
      handle = setTimeout(() => {
        if (remainingMs > step) arm(remainingMs - step);
        else callback();
      }, step);
    };
    arm(delayMs);
    return { cancel: () => clearTimeout(handle) };
  }

  nextTurn(callback: () => void): void {
    setImmediate(callback);
  }
}

interface SimulatedTimer {
  readonly dueMs: number;
  readonly order: number;
  readonly callback: () => void;
}

/**
 * A clock that moves only with `advance`. Timers fire in order of their time, then of their creation. Turns of the
 * event loop are real and take no time.
 */
export class SimulatedClock implements Clock {
  readonly #startMs: number;
  /**
   * Time since the start. Timers use it instead of the absolute time: added to 2^40 ms, a nanosecond is lost to
   * rounding, and a timer for the remaining fraction would fire for ever.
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

  /** Moves time by `ms` and fires all timers that become due. Lets promises settle after each. */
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
