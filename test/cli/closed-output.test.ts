/**
 * Checks that commands exit when their output pipe is closed, by running `… | head -1` in a real shell, and that they
 * fail when their output cannot be written.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { describe, expect, onTestFinished, test } from 'vitest';
import { isWindows } from '../support/platform.ts';
import { startTestBroker } from '../support/test-broker.ts';
import { cli } from './commands/support.ts';

const MAIN = join(import.meta.dirname, '..', '..', 'dist', 'cli', 'main.js');

/** Returns the output of `head -1` and the exit code of the piped command, whose standard input stays open. */
async function pipedToHead(args: readonly string[], input = ''): Promise<{ line: string; code: string }> {
  const script = '{ "$@"; echo "code $?" >&2; } | head -n 1';
  const shell = spawn('sh', ['-c', script, 'sh', process.execPath, MAIN, ...args]);
  shell.stdin.write(input);
  const [line, code] = await Promise.all([text(shell.stdout), text(shell.stderr), once(shell, 'close')]);
  shell.stdin.destroy();
  return { line, code };
}

test('an uncaught error is printed when standard error is a pipe', async () => {
  const crash = "data:text/javascript,process.once('beforeExit', () => { throw new Error('planted'); })";
  const child = spawn(process.execPath, ['--import', crash, MAIN, '--version']);
  expect(await text(child.stderr)).toContain('Error: planted');
});

test.each([
  ['start --help', 'stdout', 0],
  ['topic --help', 'stdout', 0],
  ['start --unknown', 'stderr', 2],
] as const)('samsa %s keeps its exit code when nothing reads its %s', async (command, stream, code) => {
  const child = spawn(process.execPath, [MAIN, ...command.split(' ')]);
  child[stream].destroy();
  expect(await once(child, 'exit')).toEqual([code, null]);
});

// Only Linux has /dev/full. The file size limit cuts a write short, as a disk does when it fills up.
test.runIf(process.platform === 'linux').each([
  ['consume t -e -G g', '"$@" >/dev/full'],
  ['consume t -e -G g', 'ulimit -f 1; "$@" >export'],
  ['topic list', '"$@" >/dev/full'],
])('samsa %s fails with one message in %s, and commits nothing', async (command, script) => {
  const { port } = await startTestBroker();
  const stdin = `${'x'.repeat(5000)}\n`;
  await cli(port, ['produce', 't'], { stdin });
  const cwd = mkdtempSync(join(tmpdir(), 'samsa-output-'));
  onTestFinished(() => rmSync(cwd, { recursive: true }));

  const args = [process.execPath, MAIN, ...command.split(' '), '-b', `127.0.0.1:${port}`];
  const shell = spawn('sh', ['-c', script, 'sh', ...args], { cwd });
  const [stderr, [code]] = await Promise.all([text(shell.stderr), once(shell, 'close')]);

  expect(stderr).toMatch(/^samsa: the output is incomplete, .*(ENOSPC|EFBIG).*\n$/);
  expect(code).toBe(1);
  expect((await cli(port, ['consume', 't', '-e', '-G', 'g'])).stdout).toBe(stdin);
});

// The pipeline needs a POSIX shell.
describe.skipIf(isWindows)('when the pipe closes and no further record arrives', { tags: 'long' }, () => {
  test.each(['consume t', 'consume t --json', 'consume t -c 2', 'consume t -G readers', 'tail t'])(
    'samsa %s exits with code 0',
    async (command) => {
      const { port } = await startTestBroker();
      await cli(port, ['produce', 't'], { stdin: 'first\n' });
      const { line, code } = await pipedToHead([...command.split(' '), '-b', `127.0.0.1:${port}`]);
      expect(line).toContain('first');
      expect(code).toBe('code 0\n');
      const groups = JSON.parse((await cli(port, ['group', 'list', '--json'])).stdout);
      expect(groups.filter(({ state }: { state: string }) => state !== 'Empty')).toEqual([]);
    },
  );

  test('samsa wire exits even though its standard input is still open', async () => {
    const request = { name: 'MetadataRequest', version: 0, hex: '00000000' };
    const { line, code } = await pipedToHead(['wire'], `${JSON.stringify(request)}\n`);
    expect(JSON.parse(line)).toMatchObject({ json: { topics: [] } });
    expect(code).toBe('code 0\n');
  });
});
