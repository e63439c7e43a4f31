import { Mutex } from '../async/mutex.ts';
import { type Clock, SystemClock, type Timer, type TimerKind } from './clock.ts';
import { nextTurn } from './real-time.ts';

interface AdjustableTimer {
  /** The due time, as measured by the adjustable clock. */
  readonly dueMs: number;
  readonly order: number;
  readonly kind: TimerKind;
  readonly callback: () => void;
  inner: Timer;
}

/**
 * The number of deadlines that `advance` fires at their exact time, one per event loop turn (25 µs). The remaining time
 * is covered in at most as many coarser steps.
 */
const EXACT_TURNS = 5_000;
/**
 * `advance` runs upkeep timers in rounds, at …, 1/64 and 1/8 of the interval and at its end. When advancing by a day,
 * for example, a transaction thus times out early enough for its cleanup to finish. Firing every upkeep timer on time
 * (3 per second when idle) would cost 1 s of CPU time per simulated day.
 */
const ROUND_FACTOR = 8;
const FIRST_ROUND_MS = 5_000;
/** Event loop turns allowed for work started by an upkeep round, such as deleting segments. */
const ROUND_TURNS = 20;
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
  /** The inner clock's time when the current `advance` started. Real time is frozen until it completes. */
  #paused: { readonly nowMs: number; readonly monotonicMs: number } | undefined;
  #aheadMs = 0;
  /** The part of `#aheadMs` that applies only to monotonic time. */
  #rewoundMs = 0;
  #order = 0;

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
    const timer: AdjustableTimer = { dueMs, order: this.#order++, kind, callback, inner: NO_TIMER };
    this.#timers.add(timer);
    if (this.#paused === undefined) this.#arm(timer);
    return {
      cancel: () => {
        timer.inner.cancel();
        this.#timers.delete(timer);
      },
    };
  }

  nextTurn(callback: () => void): void {
    this.#inner.nextTurn(callback);
  }

  /**
   * Advances time by `ms` and fires all deadlines that become due, in order, including new ones. Beyond `EXACT_TURNS`
   * deadlines, they may fire up to `ms` / 5,000 late. Upkeep runs a few times along the way and once at the end. Which
   * timers fire does not depend on how long the call takes. Concurrent calls are serialized. Rejects if a timer throws.
   */
  async advance(ms: number): Promise<void> {
    if (!(Number.isFinite(ms) && ms >= 0))
      throw new RangeError(`cannot advance the clock by ${ms} ms: expected a finite, non-negative number`);
    return this.#advances.run(() => this.#advance(ms));
  }

  /**
   * Returns `now` to real time, once pending advances have completed. Like a step of the system clock, this affects
   * neither monotonic time nor timers.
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
    await nextTurn();
  }

  async #fireWithin(ms: number): Promise<void> {
    const aheadMs = this.#aheadMs + ms;
    const startMs = this.monotonic();
    let turns = 0;
    for (const roundMs of roundsOf(ms).map((elapsedMs) => startMs + elapsedMs)) {
      for (let next = this.#first('deadline', roundMs); next !== undefined; next = this.#first('deadline', roundMs)) {
        const leapMs = turns++ < EXACT_TURNS ? 0 : ms / EXACT_TURNS;
        this.#goTo(Math.min(next.dueMs + leapMs, roundMs));
        this.#fire(next);
        await nextTurn();
      }
      this.#goTo(roundMs);
      for (let next = this.#first('upkeep', roundMs); next !== undefined; next = this.#first('upkeep', roundMs)) {
        this.#fire(next);
      }
      for (let turn = 0; turn < ROUND_TURNS; turn++) await nextTurn();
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

  /** The first timer of this kind that is due at `atMs`. */
  #first(kind: TimerKind, atMs: number): AdjustableTimer | undefined {
    let first: AdjustableTimer | undefined;
    for (const timer of this.#timers) {
      if (timer.kind !== kind || timer.dueMs > atMs) continue;
      const isSooner =
        first === undefined || timer.dueMs < first.dueMs || (timer.dueMs === first.dueMs && timer.order < first.order);
      if (isSooner) first = timer;
    }
    return first;
  }
}

/** The elapsed times at which upkeep runs when advancing by `ms`. */
function roundsOf(ms: number): number[] {
  const earlierMs = ms / ROUND_FACTOR;
  return earlierMs < FIRST_ROUND_MS ? [ms] : [...roundsOf(earlierMs), ms];
}

const NO_TIMER: Timer = { cancel: () => {} };
