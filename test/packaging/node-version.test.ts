/** Runs the built package in a process that claims to be Node 22. */
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { expect, test } from 'vitest';

const SENTENCE = `Samsa needs Node 26.14 or later, but this is ${process.version}.`;

function onOldNode(...args: string[]) {
  const preload = `data:text/javascript,Object.defineProperty(process.versions, 'node', { value: '22.23.3' })`;
  const cwd = join(import.meta.dirname, '../../dist');
  return spawnSync(process.execPath, ['--import', preload, ...args], { cwd, encoding: 'utf8' });
}

test('the command prints one sentence that names the versions that work', () => {
  expect(onOldNode('cli/main.js', '--version')).toMatchObject({ status: 1, stdout: '', stderr: `${SENTENCE}\n` });
});

test.each(['index.js', 'index.cjs', 'queue/index.js', 'protocol/index.js'])('importing %s throws it', (file) => {
  const { stdout } = onOldNode('--eval', `import('./${file}').catch(({ message }) => console.log(message))`);
  expect(stdout).toBe(`${SENTENCE}\n`);
});
