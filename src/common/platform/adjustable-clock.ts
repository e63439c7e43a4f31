import { Mutex } from '../async/mutex.ts';
import { type Clock, SystemClock, type Timer, type TimerKind } from './clock.ts';
import { nextIteration } from './real-time.ts';

interface AdjustableTimer {
  /** The due time, as measured by the adjustable clock. */
  readonly dueMs: number;
  readonly kind: TimerKind;
  readonly callback: () => void;
  inner: Timer;
}

/**
 * The maximum number of deadline timers that one `advance` call fires at their exact due times. Each takes one event
 * loop iteration (25 µs). Once this limit is reached, `advance` covers the remaining time in larger steps, using at most
 * this many additional iterations.
 */
const EXACT_ITERATIONS = 5_000;
/**
 * `advance` runs upkeep timers in a few rounds: at the end of the interval, and before that at 1/8 of the interval, at
 * 1/64, and so on. The early rounds let multi-step work finish. For example, when the clock advances by a day, a
 * transaction times out early enough for its cleanup to complete. Firing every upkeep timer on time (3 per second when
 * idle) would cost 1 s of CPU time per simulated day.
 */
const ROUND_FACTOR = 8;
const FIRST_ROUND_MS = 5_000;
/**
 * The number of event loop iterations that `advance` waits after a round of upkeep timers, so that the work they started,
 * such as deleting segments, can finish.
 */
const ROUND_ITERATIONS = 20;
/**
 * The minimum timer delay during `advance`. Without it, a chain of zero-delay timers would keep `advance` from
 * finishing.
 */
const MIN_DELAY_MS = 0.001;

/** A system clock that tests can advance. */
export class AdjustableClock implements Clock {
  readonly #inner: Clock;
  readonly #timers = new Set<AdjustableTimer>();
  readonly #advances = new Mutex();
  /**
   * The inner clock's time when the current `advance` call started. The passage of real time is ignored until that call
   * completes.
   */
  #paused: { readonly nowMs: number; readonly monotonicMs: number } | undefined;
  #aheadMs = 0;
  /** The part of `#aheadMs` that `rewind` has undone for wall-clock time. It still applies to monotonic time. */
  #rewoundMs = 0;

  constructor(inner: Clock = new SystemClock()) {
    this.#inner = inner;
  }

  now(): number {
    return Math.floor((this.#paused?.nowMs ?? this.#inner.now()) + (this.#aheadMs - this.#rewoundMs));
  }

  monotonic(): number {
    return (this.#paused?.monotonicMs ?? this.#inner.monotonic()) + this.#aheadMs;
  }

  after(delayMs: number, callback: () => void, kind: TimerKind = 'deadline'): Timer {
    const dueMs = this.monotonic() + Math.max(delayMs, this.#paused === undefined ? 0 : MIN_DELAY_MS);
    const timer: AdjustableTimer = { dueMs, kind, callback, inner: NO_TIMER };
    this.#timers.add(timer);
    if (this.#paused === undefined) this.#arm(timer);
    return {
      cancel: () => {
        timer.inner.cancel();
        this.#timers.delete(timer);
      },
    };
  }

  nextIteration(callback: () => void): void {
    this.#inner.nextIteration(callback);
  }

  /**
   * Advances the clock by `ms` and fires, in order, all deadline timers that become due, including those created along
   * the way. After the first `EXACT_ITERATIONS` timers, the rest may fire up to `ms` / 5,000 late. Upkeep timers run a few
   * times during the interval and once at its end. Which timers fire does not depend on how much real time the call
   * takes. Concurrent calls run one after another. Rejects if a timer callback throws.
   */
  async advance(duration: number | bigint): Promise<void> {
    const ms = typeof duration === 'bigint' ? Number(duration) : duration;
    if (!(Number.isFinite(ms) && ms >= 0)) {
      throw new RangeError(`cannot advance the clock by ${ms} ms: expected a finite, non-negative number`);
    }
    return this.#advances.run(() => this.#advance(ms));
  }

  /**
   * Resets `now` to the real time once all pending `advance` calls have completed. As when the system clock is set
   * back, monotonic time and timers are not affected.
   */
  rewind(): Promise<void> {
    return this.#advances.run(async () => {
      this.#rewoundMs = this.#aheadMs;
    });
  }

  async #advance(ms: number): Promise<void> {
    this.#paused = { nowMs: this.#inner.now(), monotonicMs: this.#inner.monotonic() };
    for (const timer of this.#timers) timer.inner.cancel();
    try {
      await this.#fireWithin(ms);
    } finally {
      this.#paused = undefined;
      for (const timer of this.#timers) this.#arm(timer);
    }
    await nextIteration();
  }

  async #fireWithin(ms: number): Promise<void> {
    const aheadMs = this.#aheadMs + ms;
    const startMs = this.monotonic();
    let iterations = 0;
    for (const roundMs of roundsOf(ms).map((elapsedMs) => startMs + elapsedMs)) {
      for (let next = this.#first('deadline', roundMs); next !== undefined; next = this.#first('deadline', roundMs)) {
        const leapMs = iterations++ < EXACT_ITERATIONS ? 0 : ms / EXACT_ITERATIONS;
        this.#goTo(Math.min(next.dueMs + leapMs, roundMs));
        this.#fire(next);
        await nextIteration();
      }
      this.#goTo(roundMs);
      for (let next = this.#first('upkeep', roundMs); next !== undefined; next = this.#first('upkeep', roundMs)) {
        this.#fire(next);
      }
      for (let iteration = 0; iteration < ROUND_ITERATIONS; iteration++) await nextIteration();
    }
    this.#aheadMs = Math.max(this.#aheadMs, aheadMs);
  }

  #goTo(monotonicMs: number): void {
    this.#aheadMs += Math.max(0, monotonicMs - this.monotonic());
  }

  #arm(timer: AdjustableTimer): void {
    timer.inner = this.#inner.after(timer.dueMs - this.monotonic(), () => this.#fire(timer));
  }

  #fire(timer: AdjustableTimer): void {
    timer.inner.cancel();
    if (this.#timers.delete(timer)) timer.callback();
  }

  /** Returns the earliest timer of this kind that is due at or before `atMs`. In a tie, the oldest wins. */
  #first(kind: TimerKind, atMs: number): AdjustableTimer | undefined {
    let first: AdjustableTimer | undefined;
    for (const timer of this.#timers) {
      if (timer.kind !== kind || timer.dueMs > atMs) continue;
      if (first === undefined || timer.dueMs < first.dueMs) first = timer;
    }
    return first;
  }
}

/** Returns the times, relative to the start of an `advance(ms)` call, at which upkeep timers are run. */
function roundsOf(ms: number): number[] {
  const earlierMs = ms / ROUND_FACTOR;
  return earlierMs < FIRST_ROUND_MS ? [ms] : [...roundsOf(earlierMs), ms];
}

const NO_TIMER: Timer = { cancel: () => {} };
