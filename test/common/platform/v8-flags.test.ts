import { execFileSync } from 'node:child_process';
import { expect, test } from 'vitest';

test.each([
  '--allocation-site-pretenuring',
  '--heap-growing-percent',
  '--turbo-fast-api-calls',
  '--external-memory-accounted-in-global-limit',
  '--incremental-marking-soft-trigger',
])('V8 still has the flag %s, which the `samsa` command sets', (flag) => {
  expect(execFileSync(process.execPath, ['--v8-options'], { encoding: 'utf8' })).toContain(`  ${flag} `);
});

/** Like a broker, it allocates far more in buffers than in the old generation, which is where symbols go. */
const HOLD_BUFFERS = `
  import { setImmediate } from 'node:timers/promises';
  import { tuneEngine } from '${new URL('../../../src/common/platform/tune-engine.ts', import.meta.url)}';
  const live = Array.from({ length: 200_000 }, (_, id) => ({ id, list: [id] }));
  tuneEngine('broker');
  gc();
  for (let round = 0; round < 100; round++) {
    live.push(Buffer.allocUnsafeSlow(1024 ** 2));
    for (let i = 0; i < 2000; i++) Symbol.for(round + ' ' + i);
    await setImmediate();
  }`;

test('a broker that holds many buffers marks its heap incrementally, instead of in one long pause', () => {
  const args = ['--expose-gc', '--trace-gc', '--input-type=module', '--eval', HOLD_BUFFERS];
  const trace = execFileSync(process.execPath, args, { encoding: 'utf8' }).split('\n');
  // V8 gives `testing` as the reason for a call of `gc()`.
  const fullCollections = trace.filter((line) => line.includes('Mark-Compact') && !line.includes('testing'));

  expect(fullCollections).not.toEqual([]);
  expect(fullCollections.filter((line) => !line.includes('since start of marking'))).toEqual([]);
});

/** Holds as much as a broker's full pools, and then allocates short-lived buffers. */
const FULL_POOLS = `
  import { setImmediate } from 'node:timers/promises';
  import { tuneEngine } from '${new URL('../../../src/common/platform/tune-engine.ts', import.meta.url)}';
  const pools = Array.from({ length: 400 }, () => Buffer.allocUnsafeSlow(1024 ** 2));
  tuneEngine('broker');
  gc();
  for (let round = 0; round < 200; round++) {
    Buffer.allocUnsafeSlow(128 * 1024);
    Array.from({ length: 1000 }, (_, id) => ({ id, pools }));
    await setImmediate();
  }`;

test.each([128, 512])(
  'a broker with a heap of %i MiB and full buffer pools does not collect all the time',
  (heapMiB) => {
    const flags = [`--max-old-space-size=${heapMiB}`, '--expose-gc', '--trace-gc', '--input-type=module'];
    const trace = execFileSync(process.execPath, [...flags, '--eval', FULL_POOLS], { encoding: 'utf8' });
    const afterTuning = trace.slice(trace.indexOf('testing'));

    expect(afterTuning).toContain('testing');
    expect(afterTuning.split('Mark-Compact').length - 1).toBeLessThan(5);
  },
);
