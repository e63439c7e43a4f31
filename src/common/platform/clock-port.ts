/** The types of the clock port. They need nothing from Node, so that the console can share the helpers that use them. */

export interface Timer {
  /** Cancels the timer. Does nothing if the timer has already fired or been cancelled. */
  cancel(): void;
}

/**
 * The kind of a timer. An `upkeep` timer is for periodic work whose exact timing does not matter, such as heartbeats
 * and checkpoints. Every other timer is a `deadline`.
 */
export type TimerKind = 'deadline' | 'upkeep';

export interface Clock {
  /** Wall-clock time, milliseconds since the epoch. */
  now(): number;
  /** The number of milliseconds since an arbitrary starting point. The value never decreases. */
  monotonic(): number;
  /**
   * Returns how many milliseconds the machine has spent suspended, which `monotonic` does not count. The method is
   * absent if the clock cannot measure this.
   */
  suspendedMs?(): number;
  /**
   * Calls `callback` once after `delayMs`, unless the timer is cancelled. Any delay is allowed; a negative delay counts
   * as zero. When a test advances the clock, a recurring `upkeep` timer fires only a few times instead of thousands of
   * times.
   */
  after(delayMs: number, callback: () => void, kind?: TimerKind): Timer;
  /** Calls `callback` in a later event loop iteration, after all I/O that is ready now. Callbacks run in FIFO order. */
  nextIteration(callback: () => void): void;
}
