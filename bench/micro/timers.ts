/**
 * `node scripts/run.mjs bench/micro/timers.ts`: creates and cancels a timer, as a delayed fetch or a heartbeat does, while many timers
 * are pending. Compares plain `setTimeout` with a timer heap driven by a single timeout.
 */

import type { Clock } from '../../src/common/platform/clock.ts';
import { internals, median } from './bundle.ts';

const OPERATIONS = 300_000;
const RUNS = 5;

const { SystemClock, TimerHeap } = await internals();
const cases = [
  { waiting: 10, delays: 'one', delayOf: () => 500 },
  { waiting: 1000, delays: 'one', delayOf: () => 500 },
  { waiting: 1000, delays: 'many', delayOf: (i: number) => 500 + ((i * 7919) % 30_000) },
  { waiting: 50_000, delays: 'many', delayOf: (i: number) => 500 + ((i * 7919) % 30_000) },
];
console.log('waiting  delays   setTimeout, ns     heap, ns');
for (const { waiting, delays, delayOf } of cases) {
  const found = [new SystemClock(), new TimerHeap(new SystemClock())].map((clock) =>
    median(Array.from({ length: RUNS }, () => nanoseconds(clock, waiting, delayOf))),
  );
  const columns = found.map((each) => each.toFixed(0).padStart(13));
  console.log(`${`${waiting}`.padStart(7)}  ${delays.padStart(6)}   ${columns.join('')}`);
}

/** Measures how many nanoseconds it takes to create a new timer and cancel the oldest pending one. */
function nanoseconds(clock: Pick<Clock, 'after'>, waiting: number, delayOf: (i: number) => number): number {
  const ring = Array.from({ length: waiting + 1 }, (_, i) => clock.after(delayOf(i), () => {}));
  const startedAt = performance.now();
  for (let i = 0; i < OPERATIONS; i++) {
    const place = i % ring.length;
    ring[place]!.cancel();
    ring[place] = clock.after(delayOf(i), () => {});
  }
  const tookMs = performance.now() - startedAt;
  for (const timer of ring) timer.cancel();
  return (tookMs * 1e6) / OPERATIONS;
}
