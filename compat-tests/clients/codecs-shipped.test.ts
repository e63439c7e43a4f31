/** Runs the codec tests on the Node version that we ship. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'vitest';
import { root } from '../../scripts/common/project.mjs';
import { outputOf } from '../harness/commands.ts';
import { installShippedNode } from '../harness/install.ts';

const FILES = [
  'test/common/records/temporary-records.test.ts',
  'test/protocol/records/compression.test.ts',
  'test/protocol/records/decoder-isolation.test.ts',
  'test/protocol/records/frame-options.test.ts',
  'test/protocol/records/zstd-stream.test.ts',
];

test('the codec tests pass', async () => {
  const script = join(root, 'scripts', 'test.mjs');
  const output = await outputOf([installShippedNode(), script, ...FILES, '--reporter=verbose'], { cwd: root });
  assert.match(output, /zstd in Node.*decodes the same whatever came before it/);
});
