/**
 * Node's own timers and clocks, saved when this module loads. Fake timers of test runners (`vi.useFakeTimers()`,
 * `jest.useFakeTimers()`) replace the globals, but a broker in the same process must continue.
 */
import { performance } from 'node:perf_hooks';
import timers from 'node:timers';

export const { setTimeout, clearTimeout, setImmediate } = timers;

/** Milliseconds since the epoch. */
export const now = Date.now;

/** Milliseconds since the process started; never decreases. */
export const monotonic = performance.now.bind(performance);

/** Lets other pending work of the event loop run. */
export function nextTurn(): Promise<void> {
  return new Promise((resolve) => void setImmediate(resolve));
}
