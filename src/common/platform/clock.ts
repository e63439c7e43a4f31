/** Abstracts time and event loop turns: real in production, simulated in tests. */
import { uptime } from 'node:os';
import { clearTimeout, monotonic, now, setImmediate, setTimeout } from './real-time.ts';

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
  /** Increases by the time that the machine spends suspended, if `monotonic` does not. Absent if that is unknown. */
  suspendedMs?(): number;
  /**
   * Calls `callback` once after `delayMs`, unless cancelled. Any delay is allowed; negative delays count as zero. When
   * a test advances the clock, upkeep runs a few times instead of thousands of times.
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

export class SystemClock implements Clock {
  now(): number {
    return now();
  }

  monotonic(): number {
    return monotonic();
  }

  /** Linux counts a suspension in the uptime but not in the monotonic time. */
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
