/**
 * Checks that a broker that cannot write to its log directory reports the directory's owner and a command that fixes
 * the problem.
 */
import { spawn } from 'node:child_process';
import { chmodSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';

const MAIN = join(import.meta.dirname, '../../../dist/cli/main.js');
const NOBODY = 65_534;
const isRoot = process.getuid?.() === 0;

/** Creates a directory that all users can access. */
function place(): string {
  const path = mkdtempSync(join(tmpdir(), 'samsa-refused-'));
  chmodSync(path, 0o755);
  onTestFinished(() => rmSync(path, { recursive: true, force: true }));
  return path;
}

async function failedStart(directory: string, ...more: string[]): Promise<string> {
  const args = [MAIN, 'start', '--set', 'listeners=PLAINTEXT://127.0.0.1:0', '--set', `log.dirs=${directory}`, ...more];
  const child = spawn(process.execPath, args, {
    stdio: 'pipe',
    cwd: '/',
    ...(isRoot ? { uid: NOBODY, gid: NOBODY } : {}),
  });
  let output = '';
  for (const stream of [child.stdout, child.stderr]) {
    stream.on('data', (chunk) => {
      output += chunk;
    });
  }
  const code = await new Promise((resolve) => child.once('close', resolve));
  expect(code, output).toBe(more.length === 0 ? 1 : 2);
  // The advice is printed only once.
  expect(output.match(/chown|is a file, not a directory/g)).toHaveLength(1);
  // The log is JSON, which escapes the backslashes of Windows paths.
  return output.replaceAll('\\\\', '\\');
}

it.runIf(isRoot)(
  'the error for a volume owned by another user names the owner and the user running the broker, and suggests a chown command',
  async () => {
    const directory = join(place(), 'data');
    mkdirSync(directory);
    const output = await failedStart(directory);
    expect(output).toContain(`the broker runs as user ${NOBODY}, and ${directory} belongs to user 0`);
    expect(output).toContain(`chown -R ${NOBODY} ${directory}`);
  },
);

it.runIf(isRoot)('the error for files that root left in the log directory suggests a chown command', async () => {
  const directory = place();
  chmodSync(directory, 0o777);
  writeFileSync(join(directory, '.lock'), '');
  const output = await failedStart(directory);
  expect(output).toContain(`${join(directory, '.lock')} belongs to user 0`);
  expect(output).toContain(`chown -R ${NOBODY} ${directory}`);
});

it.runIf(isRoot)('the error for a config file owned by another user suggests chown', async () => {
  const directory = place();
  const file = join(directory, 'server.properties');
  writeFileSync(file, '', { mode: 0o600 });
  expect(await failedStart(join(directory, 'data'), file)).toContain(`${file} belongs to user 0`);
});

it('startup fails if the log directory path is a regular file', async () => {
  const file = join(place(), 'data');
  writeFileSync(file, '');
  chmodSync(file, 0o777);
  expect(await failedStart(file)).toContain(`${file} is a file, not a directory`);
});
