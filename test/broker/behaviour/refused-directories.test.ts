/**
 * Checks that a broker that cannot write to its log directory reports the directory's owner and a command that fixes
 * the problem.
 */
import { spawn } from 'node:child_process';
import { chmodSync, cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';

const ROOT = join(import.meta.dirname, '../../..');
const NOBODY = 65_534;
const isRoot = process.getuid?.() === 0;

/** Creates a directory that all users can access. */
function place(): string {
  const path = mkdtempSync(join(tmpdir(), 'samsa-refused-'));
  chmodSync(path, 0o755);
  onTestFinished(() => rmSync(path, { recursive: true, force: true }));
  return path;
}

/** Node's arguments for running Samsa without root. Both Node and the clone may be in a private home directory. */
function unprivilegedSamsa(): string[] {
  if (!isRoot) return [join(ROOT, 'dist/cli/main.js')];
  const copy = place();
  for (const name of ['dist', 'package.json']) cpSync(join(ROOT, name), join(copy, name), { recursive: true });
  const dropRoot = `if (process.getuid() === 0) process.setgroups([]), process.setgid(${NOBODY}), process.setuid(${NOBODY})`;
  return ['--import', `data:text/javascript,${dropRoot}`, join(copy, 'dist/cli/main.js')];
}

async function failedStart(directory: string, ...more: string[]): Promise<string> {
  const args = ['start', '--set', 'listeners=PLAINTEXT://127.0.0.1:0', '--set', `log.dirs=${directory}`, ...more];
  const child = spawn(process.execPath, [...unprivilegedSamsa(), ...args], { stdio: 'pipe', cwd: '/' });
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

it.runIf(isRoot)('one chown command covers the log directory, whichever file was refused first', async () => {
  const directory = place();
  chmodSync(directory, 0o777);
  writeFileSync(join(directory, 'meta.properties'), '', { mode: 0o600 });
  expect(/chown -R \d+ (.*?)(?: as root)?"/.exec(await failedStart(directory))?.[1]).toBe(directory);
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
