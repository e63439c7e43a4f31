/** Broker checks shared by all artefact scenarios. */
import assert from 'node:assert/strict';
import { execFile, spawn } from 'node:child_process';
import { promisify } from 'node:util';
import { folder } from '../../harness/install.ts';
import { until } from '../../harness/wait.ts';

export const CODEC_TOPICS = ['none', 'gzip', 'snappy', 'lz4', 'zstd'].map((codec) => `matrix.kafkajs.${codec}`);

/** Prints `ok NAME` or `not ok NAME: why`. `work` may return a note. */
export async function scenario(name, work) {
  const startedAt = Date.now();
  try {
    const note = await work();
    console.log(
      `ok ${name} (${note === undefined ? '' : `${note}; `}${((Date.now() - startedAt) / 1000).toFixed(1)} s)`,
    );
  } catch (error) {
    process.exitCode = 1;
    console.log(`not ok ${name}: ${String(error?.stack ?? error).replaceAll('\n', ' | ')}`);
  }
}

/** Runs a command and resolves with its standard output. */
export async function output([command, ...args], { input = '', ...options } = {}) {
  const running = promisify(execFile)(command, args, { timeout: 300_000, maxBuffer: 1 << 26, ...options });
  running.child.stdin.on('error', () => {}).end(input);
  try {
    return (await running).stdout;
  } catch (failure) {
    failure.message += failure.stdout?.slice(-4000) ?? '';
    throw failure;
  }
}

/**
 * Uses kafkajs either to write records whose contents are derived from their offsets, or to read such records back and
 * verify them.
 */
export function kafkajs(action, address, topics, env = {}) {
  const command = [process.execPath, folder('clients/kafkajs', 'client.mjs'), action, address, ...topics];
  return output(command, { env: { ...process.env, KAFKAJS_NO_PARTITIONER_WARNING: '1', ...env } });
}

/** Starts a program in a process group of its own, and waits until it has printed `expected`. */
export async function started([command, ...args], expected, options = {}) {
  const child = spawn(command, args, { stdio: ['ignore', 'pipe', 'pipe'], detached: true, ...options });
  let log = '';
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (chunk) => (log += chunk));
  const ended = new Promise((resolve) => child.once('close', resolve));
  const signal = (name) => child.exitCode === null && child.signalCode === null && process.kill(-child.pid, name);
  await until(expected, () => expected.test(log) || child.exitCode !== null, 120_000).catch(() => signal('SIGKILL'));
  assert.match(log, expected);
  return {
    pid: child.pid,
    log: () => log,
    /** Sends SIGTERM to the program and resolves with its exit code. */
    stop() {
      signal('SIGTERM');
      return ended;
    },
  };
}

/** Checks the console page, its script, and the OpenAPI document, whose library is loaded on first request. */
export async function checkConsole(url) {
  const page = await (await fetch(url, { headers: { accept: 'text/html' } })).text();
  const script = await fetch(new URL(/<script type="module" src="([^"]+)"/.exec(page)[1], url));
  assert.equal(script.status, 200);
  assert.ok((await script.text()).length > 1000);
  assert.ok((await (await fetch(new URL('/openapi.json', url))).json()).paths['/produce']);
}
