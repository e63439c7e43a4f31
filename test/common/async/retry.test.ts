import { getEventListeners } from 'node:events';
import { expect, test } from 'vitest';
import { exponentialBackoff, retry } from '../../../src/common/async/retry.ts';
import { sleep, waitAtMost } from '../../../src/common/async/sleep.ts';
import { SimulatedClock } from '../../support/simulated-clock.ts';

/** Advances the clock by a second. Returns the time at which the promise settled, and its result. */
async function outcome(clock: SimulatedClock, promise: Promise<unknown>) {
  const ended = promise.catch((failure: Error) => failure.message).then((result) => [clock.monotonic(), result]);
  await clock.advance(0);
  await clock.advance(1000);
  return ended;
}

function abortedAfter(clock: SimulatedClock, ms: number): AbortSignal {
  const controller = new AbortController();
  clock.after(ms, () => controller.abort(new Error('stopped')));
  return controller.signal;
}

test('sleep resolves on time and removes its abort listener', async () => {
  const clock = new SimulatedClock();
  const { signal } = new AbortController();
  expect(await outcome(clock, sleep(clock, 70, signal))).toEqual([70, undefined]);
  expect(getEventListeners(signal, 'abort')).toEqual([]);
});

test('sleep rejects as soon as its signal is aborted', async () => {
  const clock = new SimulatedClock();
  const signal = abortedAfter(clock, 20);
  expect(await outcome(clock, sleep(clock, 70, signal))).toEqual([20, 'stopped']);
  await expect(sleep(clock, 70, signal)).rejects.toThrow('stopped');
});

test.each([
  [30, 30],
  [90, 50],
])('waitAtMost with a 50 ms limit and a %d ms task resolves after %d ms', async (workMs, expectedMs) => {
  const clock = new SimulatedClock();
  expect(await outcome(clock, waitAtMost(clock, 50, sleep(clock, workMs)))).toEqual([expectedMs, undefined]);
});

test.each([
  { until: 'the operation succeeds', failures: 4, abortMs: 999, attempts: [0, 10, 30, 60, 90], end: [90, 'done'] },
  { until: 'the retry policy throws', failures: 9, abortMs: 999, attempts: [0, 10, 30, 60, 90], end: [90, 'broken'] },
  { until: 'the signal is aborted', failures: 9, abortMs: 15, attempts: [0, 10], end: [15, 'stopped'] },
])('retry backs off until $until', async ({ failures, abortMs, attempts, end }) => {
  const clock = new SimulatedClock();
  const times: number[] = [];
  const work = async (): Promise<string> => {
    if (times.push(clock.monotonic()) <= failures) throw new Error('broken');
    return 'done';
  };
  const delayMs = (failure: unknown, retries: number): number => {
    if (retries === 4) throw failure;
    return exponentialBackoff(10, 30, retries);
  };
  expect(await outcome(clock, retry(clock, work, delayMs, abortedAfter(clock, abortMs)))).toEqual(end);
  expect(times).toEqual(attempts);
});
