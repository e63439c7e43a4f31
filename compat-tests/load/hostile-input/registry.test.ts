/**
 * Fills the schema registry in extreme ways, sends extreme requests to each of its routes, and measures the longest
 * event loop iteration (in CPU time of the main thread) and the memory. Each shape runs in its own process, with its broker.
 */

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'vitest';
import { temporaryDirectory } from '../../harness/cleanup.ts';
import { outputOf, TYPESCRIPT } from '../../harness/commands.ts';
import { folder } from '../../harness/install.ts';
import { growthLimitMib, isSelected, options, waitLimitMs } from './options.ts';
import type { Measurements } from './registry-probe.ts';
import { shapes } from './registry-shapes.ts';

test.each(Object.keys(shapes).filter(isSelected))('registry: %s', async (shape) => {
  const file = join(temporaryDirectory('registry'), 'measurements.json');
  const probe = [folder('load/hostile-input/registry-probe.ts'), shape, options.mib, options['abandon-ms'], file];
  await outputOf([process.execPath, '--expose-gc', ...TYPESCRIPT, ...probe]);
  const { stateMib, growthMib, results }: Measurements = JSON.parse(readFileSync(file, 'utf8'));
  if (options.verbose) for (const { report } of results) console.log(report);
  const [worst] = results.toSorted((a, b) => b.stepMs - a.stepMs);
  console.log(`${results.length} requests | state ${stateMib} MiB, peak +${growthMib} MiB | ${worst!.report}`);
  assert.deepEqual(
    results.filter(({ stepMs, isExpected }) => stepMs > waitLimitMs || !isExpected),
    [],
  );
  assert.ok(growthMib <= growthLimitMib, `the broker grew by ${growthMib} MiB`);
});
