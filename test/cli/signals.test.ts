/**
 * Checks that, like a JVM process, a broker shuts down gracefully on SIGHUP, SIGINT and SIGTERM, even if it cannot
 * write its log output.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, existsSync, mkdtempSync, openSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { freePort } from '../../compat-tests/harness/ports.ts';
import * as api from '../support/apis.ts';
import { eventually } from '../support/eventually.ts';
import { RawClient } from '../support/raw-client.ts';
import { cli } from './commands/support.ts';

const MAIN = join(import.meta.dirname, '..', '..', 'dist', 'cli', 'main.js');
const SCRIPT = '/usr/bin/script';

const quoted = (word: string): string => `'${word.replaceAll("'", `'\\''`)}'`;

/** Waits until a shell has written a line to the file, and returns the line. */
async function lineOf(path: string): Promise<string> {
  const read = () => (existsSync(path) ? readFileSync(path, 'utf8') : '');
  await expect.poll(read).toMatch(/\n$/);
  return read();
}

/** Starts a broker process by calling `run`, and resolves when the broker is ready. */
async function startedBy(run: (command: string[], home: string) => ChildProcess) {
  const home = mkdtempSync(join(tmpdir(), 'samsa-signals-'));
  const port = await freePort();
  const settings = [`listeners=PLAINTEXT://127.0.0.1:${port}`, `log.dirs=${home}/data`];
  const child = run([process.execPath, MAIN, 'start', ...settings.flatMap((setting) => ['--set', setting])], home);
  const exited = once(child, 'exit');
  onTestFinished(async () => {
    child.kill('SIGKILL');
    await exited;
    rmSync(home, { recursive: true, force: true });
  });
  const client = await eventually(() => RawClient.connect(port));
  // The response arrives once the broker is ready.
  await client.request(api.metadata, 12, { topics: [] });
  client.close();
  return { child, exited, home, port, wasClean: () => existsSync(join(home, 'data', '.kafka_cleanshutdown')) };
}

test.each([
  [[], 'broker 1 flushes records before it acknowledges them'],
  [['--durable', '--set', 'samsa.durable=false'], 'broker 1 flushes records before it acknowledges them'],
  [['--no-durable'], 'restart it without samsa.durable=false'],
])('the options %j decide whether a broker flushes, even without a subcommand', async (options, expected) => {
  const { port } = await startedBy(([node, main, _start, ...args]) =>
    spawn(node!, [main!, ...options, '--set', 'http.listeners=', ...args], { stdio: 'ignore' }),
  );
  const { stdout } = await cli(port, ['doctor']);
  expect(stdout).toContain(expected);
});

/** Writes to /dev/full fail as they do on a full disk. */
test.runIf(existsSync('/dev/full')).each<NodeJS.Signals>(['SIGHUP', 'SIGINT', 'SIGTERM'])(
  'the broker shuts down gracefully on %s even if it cannot write its log output',
  { tags: 'long' },
  async (signal) => {
    const { child, exited, wasClean } = await startedBy(([file, ...args]) => {
      const output = openSync('/dev/full', 'w');
      const started = spawn(file!, args, { stdio: ['ignore', output, output] });
      closeSync(output);
      return started;
    });
    child.kill(signal);
    expect(await exited).toEqual([0, null]);
    expect(wasClean()).toBe(true);
  },
);

test.runIf(process.platform === 'linux' && existsSync(SCRIPT))(
  'the broker shuts down gracefully when its terminal is closed',
  async () => {
    const { child, home, wasClean } = await startedBy((command, directory) => {
      // The outer shell exits when its terminal closes, which sends SIGHUP to the broker. The inner shell survives and
      // records the broker's exit code.
      const line = `(trap '' HUP; ${command.map(quoted).join(' ')}; echo $? > ${quoted(directory)}/code); :`;
      return spawn(SCRIPT, ['-qc', line, '/dev/null'], { stdio: ['pipe', 'ignore', 'ignore'] });
    });
    // The child holds the master side of the terminal, so killing it closes the terminal.
    child.kill('SIGKILL');
    expect(await lineOf(`${home}/code`)).toBe('0\n');
    expect(wasClean()).toBe(true);
  },
);

test.runIf(process.platform === 'linux' && existsSync(SCRIPT))(
  'the broker does not crash when it prints to a terminal that has been closed',
  async () => {
    const { child, exited, home, wasClean } = await startedBy((command, directory) => {
      // In a session of its own, the broker receives no SIGHUP, so it is still running after the terminal has closed.
      const broker = `setsid ${command.map(quoted).join(' ')} & echo $! > ${quoted(directory)}/pid`;
      const line = `(trap '' HUP; ${broker}; wait $!; echo $? > ${quoted(directory)}/code); :`;
      return spawn(SCRIPT, ['-qc', line, '/dev/null'], { stdio: ['pipe', 'ignore', 'ignore'] });
    });
    child.kill('SIGKILL');
    await exited;
    // On SIGINT, the broker prints that it is shutting down.
    process.kill(Number(await lineOf(`${home}/pid`)), 'SIGINT');
    expect(await lineOf(`${home}/code`)).toBe('0\n');
    expect(wasClean()).toBe(true);
  },
);

test('the systemd unit restarts a node that a signal has shut down with exit code 0', () => {
  expect(readFileSync(new URL('../../deploy/samsa.service', import.meta.url), 'utf8')).toMatch(/^Restart=always$/m);
});
