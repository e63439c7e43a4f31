/**
 * An abstraction over time and event loop scheduling. Production code uses the system clock, and tests use a simulated
 * one.
 */
import { uptime } from 'node:os';
import { clearTimeout, monotonic, now, setImmediate, setTimeout } from './real-time.ts';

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
  /** Calls `callback` in a later event loop turn, after all I/O that is ready now. Callbacks run in FIFO order. */
  nextTurn(callback: () => void): void;
}

/** The monotonic time in whole milliseconds, for deadlines that are compared with the time at which a timer fires. */
export function steadyMs(clock: Clock): number {
  return Math.floor(clock.monotonic());
}

/** The maximum delay of a Node timer. */
const MAX_DELAY_MS = 2 ** 31 - 1;

/** The real clock, backed by the system time and Node's timers. */
export class SystemClock implements Clock {
  now(): number {
    return now();
  }

  monotonic(): number {
    return monotonic();
  }

  /**
   * On Linux, time spent suspended counts towards the uptime but not towards the monotonic time, so the difference
   * measures it.
   */
  suspendedMs(): number {
    return process.platform === 'linux' ? uptime() * 1000 - monotonic() : 0;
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
