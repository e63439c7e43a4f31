/**
 * Node's real timers and clocks, captured at module load. Fake timers (`vi.useFakeTimers()`, `jest.useFakeTimers()`)
 * replace the globals, but a broker in the same process must keep running.
 */
import { performance } from 'node:perf_hooks';
import timers from 'node:timers';

export const { setTimeout, clearTimeout, setImmediate } = timers;

/** Milliseconds since the epoch. */
export const now = Date.now;

/** Milliseconds since the process started; never decreases. */
export const monotonic = performance.now.bind(performance);

/** Yields to other pending work on the event loop. */
export function nextIteration(): Promise<void> {
  return new Promise((resolve) => void setImmediate(resolve));
}
