/** Runs docs/chaos.md as written. `--runs N` limits the runs of the corrected service. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, dirname, join } from 'node:path';
import { parseArgs } from 'node:util';
import { root } from '../../../scripts/project.mjs';
import { pythonWith } from '../../harness/install.ts';
import { step } from '../../harness/wait.ts';

// The other arguments of the suite are for chaos.mjs.
const { runs } = parseArgs({ options: { runs: { type: 'string' } }, strict: false }).values;
const page = readFileSync(join(root, 'docs', 'chaos.md'), 'utf8');
const blocks = (language) =>
  [...page.matchAll(/^```(\w+)\n(.*?)^```$/gms)].filter((match) => match[1] === language).map((match) => match[2]);
const cwd = mkdtempSync(join(tmpdir(), 'samsa-chaos-guide-'));
const PATH = [dirname(pythonWith('clients/librdkafka')), process.env.PATH].join(delimiter);
const env = { ...process.env, PATH, NODE: process.execPath, MAIN: join(root, 'dist', 'cli', 'main.js') };
const shell = (line) =>
  spawnSync('sh', ['-c', `samsa() { "$NODE" "$MAIN" "$@" 2>&1; }; ${line}`], { cwd, env, encoding: 'utf8' });

try {
  const [[service], [input], [find, verify], [output], [diff]] = ['python', 'yaml', 'sh', 'text', 'diff'].map(blocks);
  writeFileSync(join(cwd, 'billing.py'), service);
  writeFileSync(join(cwd, 'orders.yaml'), input);
  await step('the README shows the command of the guide', () =>
    assert.ok(readFileSync(join(root, 'README.md'), 'utf8').includes(find.trim())),
  );
  await step("the guide's service fails as the guide shows", () => {
    const { status, stdout } = shell(find);
    assert.equal(status, 1, stdout);
    // The number of planned runs and the requests around the fault depend on how the client batches.
    const stable = (text) => text.replace(/1\/\d+/, '').replace(/What happened:.*?\n\n/s, '');
    assert.equal(stable(stdout), stable(output));
    assert.match(stdout, /OffsetCommit orders-0 at 1\n {2}-- SIGKILL\n/);
  });
  const without = (sign) => diff.replaceAll(new RegExp(`^\\${sign}.*\n`, 'gm'), '').replaceAll(/^./gm, '');
  writeFileSync(join(cwd, 'billing.py'), service.replace(without('+'), without('-')));
  for (const line of verify.trim().split('\n')) {
    await step(`the corrected service passes: ${line}`, () => {
      const { status, stdout } = shell(runs === undefined ? line : line.replace(' -- ', ` --runs ${runs} -- `));
      assert.equal(status, 0, stdout);
    });
  }
} finally {
  rmSync(cwd, { recursive: true, force: true });
}
