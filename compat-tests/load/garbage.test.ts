/**
 * Counts the garbage that steady produce and fetch requests leave in V8's old generation. That garbage causes the long
 * pauses (ADR 0006), and unlike their duration, its amount does not depend on the speed of the machine.
 */
import assert from 'node:assert/strict';
import { test } from 'vitest';
import { outputOf, TYPESCRIPT } from '../harness/commands.ts';
import { folder } from '../harness/install.ts';

/** With these flags, only `gc()` collects the old generation, and it has finished when the call returns. */
const FLAGS = [
  '--expose-gc',
  '--initial-old-space-size=512',
  '--no-memory-reducer',
  '--no-flush-bytecode',
  '--no-concurrent-array-buffer-sweeping',
];
const MAX_BYTES_PER_ROUND = 4000;

test(`a record and the fetch that waits for it leave at most ${MAX_BYTES_PER_ROUND} bytes of old garbage`, async () => {
  const output = await outputOf([process.execPath, ...FLAGS, ...TYPESCRIPT, folder('load/garbage-probe.ts')]);
  console.log(`${output} bytes`);
  assert.ok(Number.parseInt(output, 10) <= MAX_BYTES_PER_ROUND);
});
