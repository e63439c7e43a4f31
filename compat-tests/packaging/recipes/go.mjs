/** `npm run test:compat -- recipe-go`: runs a copy of `docs/recipes/go`, with the built CLI as `samsa`. */
import assert from 'node:assert/strict';
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { root } from '../../../scripts/project.mjs';
import { folder } from '../../harness/install.ts';
import { output, scenario } from '../artefacts/support.mjs';

const cwd = mkdtempSync(join(tmpdir(), 'samsa-go-'));
const env = { ...process.env, SAMSA_EXECUTABLE: join(cwd, 'samsa') };
// These are the compiler flags of the franz-go suite, so its build cache is reused.
const goTest = (...args) => output(['go', 'test', '-v', '-vet=off', '-gcflags=all=-N -l', ...args], { cwd, env });
try {
  cpSync(join(root, 'docs', 'recipes', 'go'), cwd, { recursive: true });
  cpSync(folder('packaging/recipes', 'variants', 'reset_test.go'), join(cwd, 'reset_test.go'));
  const script = `#!/bin/sh\nexec '${process.execPath}' '${join(root, 'dist', 'cli', 'main.js')}' "$@"\n`;
  writeFileSync(env.SAMSA_EXECUTABLE, script, { mode: 0o755 });

  await scenario('the Go recipe passes, and a franz-go consumer stays connected across resets', async () =>
    assert.equal((await goTest()).match(/^--- PASS/gm).length, 3),
  );
  await scenario('a Go test fails if its fault never fires', async () => {
    const file = join(cwd, 'orders_test.go');
    writeFileSync(file, readFileSync(file, 'utf8').replace('"count": 1}, nil', '"clientId": "nobody"}, nil'));
    await assert.rejects(goTest('-run', 'Acknowledgement'), /POST \/reset: .*nobody/s);
  });
} finally {
  rmSync(cwd, { recursive: true, force: true });
}
