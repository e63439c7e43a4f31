/**
 * `npm run test:compat -- windows-tests`: runs `npm test` under Wine, in a copy of the clone with the dependencies that
 * npm installs on Windows. Needs root. Arguments go to vitest.
 */
import { copyFileSync, cpSync, existsSync, mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { root } from '../../../scripts/project.mjs';
import { installed } from '../../../scripts/release/install.mjs';
import { nodeOf } from '../../../scripts/release/program.mjs';
import { run } from '../../harness/install.ts';
import { Wine } from './wine.mjs';

const home = mkdtempSync(join(tmpdir(), 'samsa-windows-'));
const [node, clone] = [join(home, 'node.exe'), join(home, 'samsa')];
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

const wine = new Wine(home);
const env = { SAMSA_TEST_WINE: '1', NO_COLOR: '1' };
const tests = wine.start([node, 'scripts/test.mjs', ...process.argv.slice(2)], { cwd: clone, env });
console.log(`# To follow the output: tail -f ${tests.logPath}`);
process.exitCode = (await tests.exited) === 0 ? 0 : 1;
const log = tests.log().trimEnd();
if (process.exitCode !== 0) console.log(log);
console.log(`${process.exitCode === 0 ? 'ok' : 'not ok'} npm test under Wine: ${log.split('\n').at(-1)}`);
