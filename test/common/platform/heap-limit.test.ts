import { spawnSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { LIMITS } from '../../../src/common/metrics/limits.ts';

/** Fills the heap until the process exits, and prints the usage as a fraction of the limit on the way. */
const FILL = `
  import { writeSync } from 'node:fs';
  import { heapLimitBytes, heapUsedBytes } from '${new URL('../../../src/common/platform/heap-limit.ts', import.meta.url)}';
  for (const kept = []; ; kept.push(new Array(100_000).fill(kept.length))) {
    // Otherwise a quarter of this small heap can be promoted at once, after the last sample.
    gc({ type: 'minor' });
    writeSync(1, heapUsedBytes() / heapLimitBytes() + '\\n');
  }`;

test.each([
  { where: 'NODE_OPTIONS', NODE_OPTIONS: '--max-old-space-size=64', flags: [] },
  { where: 'the command line', NODE_OPTIONS: '--max-old-space-size=128', flags: ['--max_old_space_size=64'] },
])('health would warn before a process exhausts a heap whose size is set in $where', ({ NODE_OPTIONS, flags }) => {
  const usagesWith = (...more: string[]) => {
    const args = [...flags, ...more, '--expose-gc', '--input-type=module', '--eval', FILL];
    const { stdout, stderr } = spawnSync(process.execPath, args, {
      env: { ...process.env, NODE_OPTIONS },
      encoding: 'utf8',
    });
    expect(stderr).toContain('heap out of memory');
    return stdout.trim().split('\n').map(Number);
  };

  const usages = usagesWith();
  expect(usages[0]).toBeLessThan(LIMITS.heap.warnsAt);
  expect(usages.at(-1)).toBeGreaterThan(LIMITS.heap.warnsAt);

  // Node 24 gives up on so tight a loop before the heap is full.
  const atLimit = usagesWith('--no-detect-ineffective-gcs-near-heap-limit').at(-1);
  expect(atLimit).toBeGreaterThan(0.9);
  expect(atLimit).toBeLessThan(1.2);
});
