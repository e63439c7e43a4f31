/** Runs a copy of `docs/recipes/go`, with the built CLI as `samsa`. */
import assert from 'node:assert/strict';
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, test } from 'vitest';
import { root } from '../../../scripts/common/project.mjs';
import { temporaryDirectory } from '../../harness/cleanup.ts';
import { outputOf, samsaScript } from '../../harness/commands.ts';
import { folder } from '../../harness/install.ts';

const cwd = temporaryDirectory('go');
const env = { SAMSA_EXECUTABLE: join(cwd, 'samsa') };
// These are the compiler flags of the franz-go suite, so its build cache is reused.
const goTest = (...args: string[]) =>
  outputOf(['go', 'test', '-v', '-vet=off', '-gcflags=all=-N -l', ...args], { cwd, env });

beforeAll(() => {
  cpSync(join(root, 'docs', 'recipes', 'go'), cwd, { recursive: true });
  cpSync(folder('packaging/recipes/variants/reset_test.go'), join(cwd, 'reset_test.go'));
  const script = `#!/bin/sh\nexec '${process.execPath}' '${samsaScript()}' "$@"\n`;
  writeFileSync(env.SAMSA_EXECUTABLE, script, { mode: 0o755 });
});

test('the Go recipe passes, and a franz-go consumer stays connected across resets', async () => {
  assert.equal((await goTest()).match(/^--- PASS/gm)?.length, 3);
});

test('a Go test fails if its fault never fires', async () => {
  const file = join(cwd, 'orders_test.go');
  writeFileSync(file, readFileSync(file, 'utf8').replace('"count": 1}, nil', '"clientId": "nobody"}, nil'));
  await assert.rejects(goTest('-run', 'Acknowledgement'), /POST \/reset: .*nobody/s);
});
