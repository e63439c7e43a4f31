import { setImmediate } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { ApiStats, RequestStats } from '../../../src/broker/dispatch/request-stats.ts';
import { LoopWatch } from '../../../src/broker/metrics/loop-watch.ts';
import type { Clock, Timer } from '../../../src/common/platform/clock.ts';
import { linesLogger } from '../../support/lines-logger.ts';

/** A fake clock with a single timer, which fires only when the simulated event loop is not blocked. */
class LoopClock implements Clock {
  nowMs = 0;
  #dueMs = 0;
  #callback = (): void => {};

  now = (): number => this.nowMs;
  monotonic = (): number => this.nowMs;
  nextIteration(callback: () => void): void {
    callback();
  }
  after(delayMs: number, callback: () => void): Timer {
    this.#dueMs = this.nowMs + delayMs;
    this.#callback = callback;
    return { cancel() {} };
  }

  /** Advances time while the event loop is idle. */
  idle(ms: number): void {
    for (const endMs = this.nowMs + ms; this.#dueMs <= endMs;) {
      this.nowMs = this.#dueMs;
      this.#callback();
    }
  }

  /** Fires the timers that became due while the event loop was blocked. */
  free(): void {
    if (this.#dueMs <= this.nowMs) this.#callback();
  }
}

function watchedLoop({ isStarted = true } = {}) {
  const clock = new LoopClock();
  const stats = new RequestStats(clock);
  const lines: string[] = [];
  let usedCpuMs = 0;
  let idleMs = 0;
  const watch = new LoopWatch(clock, stats, linesLogger(lines), {
    cpuTimeMs: () => usedCpuMs,
    idleTimeMs: () => idleMs,
  });
  if (isStarted) watch.start();
  const sleep = (ms: number): void => {
    clock.nowMs += ms;
    idleMs += ms;
  };
  const run = (ms: number, cpuMs = ms): void => {
    clock.nowMs += ms;
    usedCpuMs += cpuMs;
  };
  const begin = (api: string, clientId: string): void => {
    watch.beginSlice(clock.nowMs);
    stats.began(new ApiStats(`${api}Request`, 0), { clientId, clientHost: '/10.0.0.1' });
  };
  const serve = async (api: string, clientId: string, ms: number, cpuMs = ms): Promise<void> => {
    begin(api, clientId);
    run(ms, cpuMs);
    await setImmediate();
  };
  return { clock, watch, lines, run, sleep, begin, serve };
}

it('an event loop stall is attributed to the request that caused it, not to later requests or to idle time', async () => {
  const { clock, watch, lines, serve } = watchedLoop();
  await serve('Produce', 'quick', 1);
  clock.free();
  clock.idle(5000);
  expect(watch.holds.size).toBe(0);
  await serve('Produce', 'quick', 1);
  await serve('Metadata', 'slow', 300);
  await serve('Fetch', 'quick', 1);
  clock.free();
  expect([...watch.holds.keys()]).toEqual(['Metadata']);
  expect(watch.holds.get('Metadata')?.count).toBe(1);
  expect(lines).toEqual([expect.stringContaining('Metadata from client slow ran for 300 ms')]);
  clock.idle(100);
  for (let i = 0; i < 100; i++) await serve('Fetch', `client ${i}`, 3);
  clock.free();
  expect(watch.holds.get('')?.count).toBe(1);
});

it('a laptop that wakes from sleep is told about the clock, and not about load', () => {
  const { clock, watch, lines, run, sleep } = watchedLoop();
  sleep(50_000_000);
  run(30);
  clock.free();
  expect(lines).toEqual([expect.stringMatching(/clock advanced by 833 min .* the machine slept/)]);
  expect(watch.holds.size).toBe(0);
});

it.each([30_000, 76_000])('a wait of %i ms is logged right after a shorter one, and suppresses shorter ones', (ms) => {
  const { clock, lines, run } = watchedLoop();
  for (const heldMs of [153, ms, 200]) {
    // The check is due after 20 ms.
    run(20 + heldMs, 1);
    clock.free();
  }
  expect(lines).toEqual([expect.stringContaining('waited 153 ms'), expect.stringContaining(`waited ${ms} ms`)]);
});

it('stalls during startup are not reported', async () => {
  const { clock, watch, lines, serve } = watchedLoop({ isStarted: false });
  await serve('CreateTopics', 'init', 500);
  clock.free();
  watch.start();
  clock.idle(100);
  expect(lines).toEqual([]);
  await serve('Metadata', 'slow', 300);
  clock.free();
  expect(lines).toEqual([expect.stringContaining('Metadata from client slow ran for 300 ms')]);
});

it("time spent in a handler's microtasks is attributed to the handler's request", async () => {
  const { clock, lines, run, begin } = watchedLoop();
  begin('Metadata', 'slow');
  for (let step = 0; step < 10; step++) await Promise.resolve().then(() => run(30));
  await setImmediate();
  clock.free();
  expect(lines).toEqual([expect.stringContaining('Metadata from client slow ran for 300 ms')]);
});

it('a stall is not attributed to a request if the process got no CPU time during the stall', async () => {
  const { clock, watch, lines, serve } = watchedLoop();
  await serve('ApiVersions', 'innocent', 318, 2);
  clock.free();
  expect([...watch.holds.keys()]).toEqual(['']);
  expect(lines).toEqual([
    expect.stringContaining('waited 298 ms for the event loop: the process used only 2 ms of CPU'),
  ]);
  expect(lines[0]).not.toContain('innocent');
});

it('background work is not attributed to the request that ran before it', async () => {
  const { clock, watch, lines, run, serve } = watchedLoop();
  await serve('ApiVersions', 'innocent', 1);
  run(200);
  // Simulate one time slice of background work.
  watch.beginSlice(clock.nowMs);
  run(200);
  await setImmediate();
  clock.free();
  expect(lines).toEqual([expect.stringContaining('used 401 ms of CPU time, not attributable to a single request')]);
  expect(lines[0]).not.toContain('innocent');
});
