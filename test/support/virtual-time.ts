import type { Clock, Timer } from '../../src/common/platform/clock.ts';
import { nextIteration } from '../../src/common/platform/real-time.ts';

interface Event {
  /** The time at which the event is due, in milliseconds since the start of the simulation. */
  readonly atMs: number;
  readonly order: number;
  run: (() => void) | null;
}

const START_MS = 1_700_000_000_000;
/**
 * If more than this many events occur at the same instant, the simulation is assumed to be stuck in an endless loop of
 * zero-delay timers.
 */
const MAX_EVENTS_AT_ONCE = 200_000;

/**
 * A virtual clock that stands still while the program runs, and then jumps to the next event. Events run one at a time,
 * in order of due time and then in creation order. All promise callbacks that an event triggers run before the next
 * event.
 */
export class VirtualTime implements Clock {
  readonly #heap: Event[] = [];
  #elapsedMs = 0;
  #order = 0;
  #events = 0;

  /** The number of events that have run so far. */
  get events(): number {
    return this.#events;
  }

  now(): number {
    return START_MS + Math.floor(this.#elapsedMs);
  }

  monotonic(): number {
    return this.#elapsedMs;
  }

  after(delayMs: number, run: () => void): Timer {
    const event: Event = { atMs: this.#elapsedMs + Math.max(delayMs, 0), order: this.#order++, run };
    this.#push(event);
    return {
      cancel: () => {
        event.run = null;
      },
    };
  }

  nextIteration(run: () => void): void {
    this.after(0, run);
  }

  /** Advances time by `ms`, running all events that become due. */
  async advance(ms: number): Promise<void> {
    await this.until(() => false, ms);
  }

  /**
   * Runs events until `isTrue` returns true, calling it after each event. Resolves to false if `withinMs` elapses
   * first, and rejects if virtual time stops advancing.
   */
  async until(isTrue: () => boolean, withinMs: number): Promise<boolean> {
    const endMs = this.#elapsedMs + withinMs;
    let atOnce = 0;
    // Let previously started promise chains settle first.
    await nextIteration();
    while (!isTrue()) {
      const event = this.#heap[0];
      if (event === undefined || event.atMs > endMs) {
        this.#elapsedMs = endMs;
        return false;
      }
      this.#pop();
      if (event.run === null) continue;
      atOnce = event.atMs === this.#elapsedMs ? atOnce + 1 : 0;
      if (atOnce > MAX_EVENTS_AT_ONCE) {
        throw new Error(`virtual time is stuck at ${event.atMs} ms: endless loop of zero-delay timers`);
      }
      this.#elapsedMs = event.atMs;
      this.#events++;
      event.run();
      await nextIteration();
    }
    return true;
  }

  /**
   * Runs events until `work` settles, and resolves with its result. Rejects if `work` has not settled within `withinMs`
   * of virtual time.
   */
  async finish<T>(work: Promise<T>, withinMs: number): Promise<T> {
    let isSettled = false;
    const settled = (): void => {
      isSettled = true;
    };
    work.then(settled, settled);
    if (await this.until(() => isSettled, withinMs)) return work;
    throw new Error(`timed out after ${withinMs} ms of virtual time`);
  }

  #push(event: Event): void {
    const heap = this.#heap;
    let at = heap.push(event) - 1;
    while (at > 0) {
      const parent = (at - 1) >> 1;
      if (!isBefore(event, heap[parent]!)) break;
      heap[at] = heap[parent]!;
      at = parent;
    }
    heap[at] = event;
  }

  #pop(): void {
    const heap = this.#heap;
    const last = heap.pop()!;
    if (heap.length === 0) return;
    let at = 0;
    for (let child = 1; child < heap.length; child = 2 * at + 1) {
      if (child + 1 < heap.length && isBefore(heap[child + 1]!, heap[child]!)) child++;
      if (!isBefore(heap[child]!, last)) break;
      heap[at] = heap[child]!;
      at = child;
    }
    heap[at] = last;
  }
}

function isBefore(a: Event, b: Event): boolean {
  return a.atMs < b.atMs || (a.atMs === b.atMs && a.order < b.order);
}
