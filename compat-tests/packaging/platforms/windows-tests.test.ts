/**
 * `npm run test:compat -- windows-tests`: runs `npm test` under Wine, in a copy of the clone with the dependencies that
 * npm installs on Windows. Needs root. `--tests PATH` selects test files, and can be repeated.
 */

import assert from 'node:assert/strict';
import { copyFileSync, cpSync, existsSync } from 'node:fs';
import { basename, join } from 'node:path';
import { beforeAll, test } from 'vitest';
import { root } from '../../../scripts/common/project.mjs';
import { installed } from '../../../scripts/release/install.mjs';
import { nodeOf } from '../../../scripts/release/program.mjs';
import { temporaryDirectory } from '../../harness/cleanup.ts';
import { run } from '../../harness/install.ts';
import { suiteOptions } from '../../harness/suite.ts';
import { Wine } from './wine.ts';

const { tests: paths = ['test/'] } = suiteOptions({ tests: { type: 'string', multiple: true } });
const home = temporaryDirectory('windows');
const node = join(home, 'node.exe');
const clone = join(home, 'samsa');

beforeAll(async () => {
  copyFileSync((await nodeOf('windows-x64')).binary, node);
  const tracked = run('git', ['ls-files', '-coz', '--exclude-standard']).split('\0');
  for (const path of [...tracked, 'dist']) {
    if (path !== '' && existsSync(join(root, path))) cpSync(join(root, path), join(clone, path), { recursive: true });
  }
  const forWindows = ['--os=win32', '--cpu=x64'];
  const dependencies = await installed('development-windows', root, ['--include=dev', ...forWindows]);
  // Hard links are much faster, but work only within one file system.
  run('sh', ['-c', 'cp -al "$@" || cp -a "$@"', 'sh', join(dependencies, 'node_modules'), clone]);
  // Wine has no npm, so install the tools that the type declarations are built with where the clone will look for them.
  const tools = await installed('windows-tools', join(root, 'scripts', 'release', 'tools'), forWindows);
  cpSync(tools, join(clone, 'node_modules', '.cache', 'samsa', basename(tools).replace('windows-', '')), {
    recursive: true,
  });
});

test('npm test under Wine', async () => {
  const wine = new Wine(home);
  const env = { SAMSA_TEST_WINE: '1', NO_COLOR: '1' };
  const tests = wine.start([node, 'scripts/test.mjs', ...paths], { cwd: clone, env });
  console.log(`To follow the output: tail -f ${tests.logPath}`);
  assert.equal(await tests.exited, 0, tests.log());
  console.log(tests.log().trimEnd().split('\n').at(-1));
});
