import type { Clock, Timer } from './clock.ts';

const TICK_MS = 10;
/**
 * The maximum time by which this clock advances per tick, so that a 750 ms timeout spans at least 30 event loop iterations.
 */
const MAX_STEP_MS = 25;

interface PacedTimer {
  readonly dueMs: number;
  readonly callback: () => void;
  inner: Timer;
}

/**
 * A real-time clock for nodes that share an event loop (ADR 0036). The clock stands still while the event loop is
 * blocked, because no node can send heartbeats during that time. Afterwards it catches up in small steps.
 */
export class PacedClock implements Clock {
  readonly #inner: Clock;
  readonly #timers = new Set<PacedTimer>();
  /**
   * The timer for the next tick. It runs only while other timers are pending, so that an idle clock does not keep the
   * process alive. While the clock is idle, it follows real time exactly.
   */
  #tick: Timer | undefined;
  /**
   * The inner clock's monotonic time at the last tick, and how far this clock lagged behind the inner clock at that
   * moment.
   */
  #tickMs = 0;
  #tickLagMs = 0;

  constructor(inner: Clock) {
    this.#inner = inner;
  }

  now(): number {
    return this.#inner.now() - Math.floor(this.#lagAt(this.#inner.monotonic()));
  }

  monotonic(): number {
    const innerMs = this.#inner.monotonic();
    return innerMs - this.#lagAt(innerMs);
  }

  after(delayMs: number, callback: () => void): Timer {
    if (this.#tick === undefined) this.#startTick(this.#inner.monotonic(), 0);
    const check = (): void => {
      const remainingMs = timer.dueMs - this.monotonic();
      if (remainingMs > 0) timer.inner = this.#inner.after(remainingMs, check);
      else this.#fire(timer);
    };
    const timer = { dueMs: this.monotonic() + delayMs, callback, inner: this.#inner.after(delayMs, check) };
    this.#timers.add(timer);
    return { cancel: () => this.#remove(timer) };
  }

  nextIteration(callback: () => void): void {
    this.#inner.nextIteration(callback);
  }

  #lagAt(innerMs: number): number {
    return this.#tick === undefined ? 0 : this.#tickLagMs + Math.max(0, innerMs - this.#tickMs - MAX_STEP_MS);
  }

  #startTick(innerMs: number, lagMs: number): void {
    this.#tickMs = innerMs;
    this.#tickLagMs = lagMs;
    this.#tick = this.#inner.after(TICK_MS, () => this.#onTick());
  }

  #onTick(): void {
    const innerMs = this.#inner.monotonic();
    const lagMs = this.#tickLagMs;
    this.#startTick(innerMs, Math.max(0, lagMs + innerMs - this.#tickMs - MAX_STEP_MS));
    if (lagMs === 0) return;
    // Fire due timers here, because while this clock is catching up, they become due before their timers on the inner
    // clock fire.
    const nowMs = this.monotonic();
    const due = [...this.#timers].filter(({ dueMs }) => dueMs <= nowMs);
    for (const timer of due.sort((a, b) => a.dueMs - b.dueMs)) this.#fire(timer);
  }

  #fire(timer: PacedTimer): void {
    if (!this.#timers.has(timer)) return;
    try {
      timer.callback();
    } finally {
      this.#remove(timer);
    }
  }

  #remove(timer: PacedTimer): void {
    timer.inner.cancel();
    this.#timers.delete(timer);
    if (this.#timers.size > 0) return;
    this.#tick?.cancel();
    this.#tick = undefined;
  }
}
