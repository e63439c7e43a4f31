/**
 * `node scripts/run.mjs bench/micro/chaos-judging.ts [RECORDS]`: how long `samsa chaos` takes to judge a large run while
 * it lasts. Its broker shares the event loop, and is blocked for one step at a time.
 */
import { diffOutputsInSteps } from '../../src/chaos/verdict/diff-outputs.ts';
import { evidenceOf } from '../../test/chaos/items.ts';
import { LARGE_RUNS } from '../../test/chaos/large-runs.ts';

const records = Number(process.argv[2] ?? 10_000);

console.log(`${`${records} records`.padEnd(36)}  total CPU, ms  longest step: CPU, ms  wall, ms`);
for (const [name, create] of Object.entries(LARGE_RUNS)) {
  const { reference, items, facts } = create(records);
  const steps = measure(diffOutputsInSteps(reference, evidenceOf(reference, items, facts)));
  const total = steps.reduce((sum, { cpuMs }) => sum + cpuMs, 0).toFixed(0);
  const cpu = Math.max(...steps.map(({ cpuMs }) => cpuMs)).toFixed(0);
  const wall = Math.max(...steps.map(({ wallMs }) => wallMs)).toFixed(0);
  console.log(name.padEnd(36) + total.padStart(15) + cpu.padStart(23) + wall.padStart(10));
}

function measure(steps: Iterator<void>): { cpuMs: number; wallMs: number }[] {
  const times = [];
  for (let isDone = false; !isDone;) {
    const startedMs = performance.now();
    const usage = process.cpuUsage();
    isDone = steps.next().done === true;
    const { user, system } = process.cpuUsage(usage);
    times.push({ cpuMs: (user + system) / 1000, wallMs: performance.now() - startedMs });
  }
  return times;
}
