/**
 * An abstraction over time and event loop scheduling. Production code uses the system clock, and tests use a simulated
 * one.
 */
import { uptime } from 'node:os';
import type { Clock, Timer } from './clock-port.ts';
import { clearTimeout, monotonic, now, setImmediate, setTimeout } from './real-time.ts';

export type { Clock, Timer, TimerKind } from './clock-port.ts';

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

  nextIteration(callback: () => void): void {
    setImmediate(callback);
  }
}
