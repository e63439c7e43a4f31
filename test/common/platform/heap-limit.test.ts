import { spawnSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { LIMITS } from '../../../src/common/metrics/limits.ts';

/** Fills the heap until the process exits, and prints the usage as a fraction of the limit on the way. */
const FILL = `
  import { writeSync } from 'node:fs';
  import { heapLimitBytes, heapUsedBytes } from '${new URL('../../../src/common/platform/heap-limit.ts', import.meta.url)}';
  for (const kept = []; ; kept.push(new Array(100_000).fill(kept.length))) {
    writeSync(1, heapUsedBytes() / heapLimitBytes() + '\\n');
  }`;

test.each([
  { where: 'NODE_OPTIONS', NODE_OPTIONS: '--max-old-space-size=64', flags: [] },
  { where: 'the command line', NODE_OPTIONS: '--max-old-space-size=128', flags: ['--max_old_space_size=64'] },
])('health would warn before a process exhausts a heap whose size is set in $where', ({ NODE_OPTIONS, flags }) => {
  const args = [...flags, '--input-type=module', '--eval', FILL];
  const { stdout, stderr } = spawnSync(process.execPath, args, {
    env: { ...process.env, NODE_OPTIONS },
    encoding: 'utf8',
  });

  expect(stderr).toContain('heap out of memory');
  const usages = stdout.trim().split('\n').map(Number);
  expect(usages[0]).toBeLessThan(LIMITS.heap.warnsAt);
  expect(usages.at(-1)).toBeGreaterThan(0.9);
  expect(usages.at(-1)).toBeLessThan(1.2);
});
