import type { Clock, Timer, TimerKind } from '../platform/clock.ts';
import { Heap } from './heap.ts';

/** Cancelled entries are not removed from the heap until there are at least this many of them. */
const MIN_DEAD_TO_SWEEP = 64;
/**
 * If a timer fires at least this late, the event loop was blocked, and requests that arrived on time may not have been
 * read yet.
 */
const LATE_MS = 50;

/**
 * Multiplexes many timers onto a single timer of the underlying clock, by keeping them in a heap. Every delayed fetch,
 * session and write has a timer, and nearly all of them are cancelled before they fire. Cancelled ("dead") entries stay
 * in the heap until they make up half of it, so creating and cancelling a timer each take constant time
 * (`bench/micro/timers.ts`).
 */
export class TimerHeap implements Clock {
  readonly #clock: Clock;
  /** The `TimerKind` shared by all timers in this heap. The underlying timer is created with the same kind. */
  readonly #kind: TimerKind;
  /**
   * Timers of kind `upkeep` are kept in a separate heap, so that the underlying clock can distinguish them from
   * `deadline` timers.
   */
  readonly #upkeep: TimerHeap | undefined;
  #entries = new Heap(isBefore);
  #dead = 0;
  #made = 0;
  #alarm: Timer | undefined;
  /**
   * The time at which the underlying timer will fire. The entry that it was set for may have been cancelled by then.
   */
  #alarmMs = Number.POSITIVE_INFINITY;

  constructor(clock: Clock, kind: TimerKind = 'deadline') {
    this.#clock = clock;
    this.#kind = kind;
    if (kind === 'deadline') this.#upkeep = new TimerHeap(clock, 'upkeep');
  }

  get size(): number {
    return this.#alive + (this.#upkeep?.size ?? 0);
  }

  get #alive(): number {
    return this.#entries.size - this.#dead;
  }

  now(): number {
    return this.#clock.now();
  }

  monotonic(): number {
    return this.#clock.monotonic();
  }

  nextIteration(callback: () => void): void {
    this.#clock.nextIteration(callback);
  }

  after(delayMs: number, callback: () => void, kind: TimerKind = this.#kind): Timer {
    if (kind === 'upkeep' && this.#upkeep !== undefined) return this.#upkeep.after(delayMs, callback);
    const dueMs = this.#clock.monotonic() + Math.max(delayMs, 0);
    const entry: Entry = { dueMs, order: this.#made++, callback };
    this.#entries.add(entry);
    if (dueMs < this.#alarmMs) this.#setAlarm(dueMs);
    return { cancel: () => this.#cancel(entry) };
  }

  #cancel(entry: Entry): void {
    if (entry.callback === null) return;
    entry.callback = null;
    this.#dead++;
    if (this.#alive === 0) this.#clear();
    else if (this.#dead > Math.max(this.#alive, MIN_DEAD_TO_SWEEP)) this.#sweep();
  }

  /** Empties the heap and cancels the underlying timer, which would otherwise keep the process alive. */
  #clear(): void {
    this.#entries = new Heap(isBefore);
    this.#dead = 0;
    this.#alarm?.cancel();
    this.#alarmMs = Number.POSITIVE_INFINITY;
  }

  #sweep(): void {
    this.#entries.filter(({ callback }) => callback !== null);
    this.#dead = 0;
  }

  #setAlarm(dueMs: number): void {
    this.#alarm?.cancel();
    this.#alarmMs = dueMs;
    const fire = (): void => {
      // If the timer fired late, wait one event loop iteration, so that heartbeats that have already arrived are processed
      // before their sessions can expire.
      if (this.#clock.monotonic() - dueMs < LATE_MS) this.#ring();
      else this.#clock.nextIteration(() => this.#ring());
    };
    this.#alarm = this.#clock.after(dueMs - this.#clock.monotonic(), fire, this.#kind);
  }

  /** Fires all timers that are due. A timer that is added by one of the callbacks does not fire until the next call. */
  #ring(): void {
    this.#alarmMs = Number.POSITIVE_INFINITY;
    const nowMs = this.#clock.monotonic();
    const made = this.#made;
    try {
      for (let first = this.#first(); first !== undefined && isDue(first, nowMs, made); first = this.#first()) {
        this.#entries.removeFirst();
        const { callback } = first;
        // Clear the callback before calling it, so that cancelling a timer that has already fired has no effect.
        first.callback = null;
        callback?.();
      }
    } finally {
      const next = this.#first();
      if (next !== undefined && next.dueMs < this.#alarmMs) this.#setAlarm(next.dueMs);
    }
  }

  /** Returns the next pending entry, discarding any dead entries ahead of it. */
  #first(): Entry | undefined {
    for (let first = this.#entries.first; first !== undefined; first = this.#entries.first) {
      if (first.callback !== null) return first;
      this.#entries.removeFirst();
      this.#dead--;
    }
    return undefined;
  }
}

interface Entry {
  readonly dueMs: number;
  /** Creation sequence number, which orders timers that are due at the same time. */
  readonly order: number;
  /** The timer's callback, or null once the timer has fired or been cancelled. */
  callback: (() => void) | null;
}

function isBefore(one: Entry, other: Entry): boolean {
  return one.dueMs < other.dueMs || (one.dueMs === other.dueMs && one.order < other.order);
}

function isDue({ dueMs, order }: Entry, nowMs: number, made: number): boolean {
  return dueMs <= nowMs && order < made;
}
