/** A Samsa broker in a child process, on a free port, with a temporary data directory. */
import { spawn } from 'node:child_process';
import { appendFileSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { root } from '../../scripts/bootstrap.mjs';
import { freePort } from './ports.mjs';

const limitMs = 60_000;

/**
 * Starts the built broker with the given Node. Returns its address, its log and a stop function. Startup and shutdown
 * time out. With `COMPAT_FINDINGS=file`, the broker examines its clients, and its findings are appended to that file.
 * @param home the result of an earlier call, to reuse its port, its data or both
 * @param nodeArgs Node options
 * @param under the parent of the temporary data directory
 * @param settings additional `key=value` settings
 * @param env additional environment variables
 * @param checkout the checkout whose build is started
 * @param signal kills the broker, even during startup
 */
export async function startSamsa({
  node = process.execPath,
  nodeArgs = [],
  home,
  under = tmpdir(),
  settings: more = [],
  env = {},
  checkout = root,
  startLimitMs = limitMs,
  stopLimitMs = limitMs,
  signal,
} = {}) {
  const data = home?.data ?? mkdtempSync(join(under, 'samsa-compat-'));
  mkdirSync(data, { recursive: true });
  const port = home?.port ?? (await freePort());
  // Disable retention. The test records have timestamps from 2023, so retention would delete them during a run.
  const settings = [`listeners=PLAINTEXT://127.0.0.1:${port}`, `log.dirs=${data}`, 'log.retention.ms=-1', ...more];
  const { COMPAT_FINDINGS } = process.env;
  if (COMPAT_FINDINGS !== undefined) settings.push('samsa.diagnostics=full');
  const main = join(checkout, 'dist', 'cli', 'main.js');
  const args = [...nodeArgs, main, 'start', ...settings.flatMap((setting) => ['--set', setting])];
  const child = spawn(node, args, { cwd: data, env: { ...process.env, ...env }, stdio: ['ignore', 'pipe', 'pipe'] });
  const output = [];
  child.stdout.on('data', (chunk) => output.push(chunk));
  child.stderr.on('data', (chunk) => output.push(chunk));
  const exited = new Promise((resolve) => child.once('exit', (code, signal) => resolve({ code, signal })));
  const log = () => Buffer.concat(output).toString();
  if (COMPAT_FINDINGS !== undefined)
    child.once('exit', () =>
      appendFileSync(
        COMPAT_FINDINGS,
        log()
          .match(/^\{.*"samsa\.findings".*\n/gm)
          ?.join('') ?? '',
      ),
    );

  signal?.addEventListener('abort', () => child.kill('SIGKILL'));

  const startedAt = performance.now();
  while (!(await respondsToApiVersions(port))) {
    if (child.signalCode !== null) throw new Error(`the broker was killed by ${child.signalCode}:\n${log()}`);
    if (child.exitCode !== null) throw new Error(`the broker stopped with exit code ${child.exitCode}:\n${log()}`);
    if (performance.now() - startedAt > startLimitMs) {
      child.kill('SIGKILL');
      throw new Error(`the broker did not respond within ${startLimitMs} ms:\n${log()}`);
    }
    await new Promise((resolve) => setTimeout(resolve, 20));
  }

  return {
    address: `127.0.0.1:${port}`,
    home: { data, port },
    pid: child.pid,
    readyMs: performance.now() - startedAt,
    log,
    async kill() {
      child.kill('SIGKILL');
      await exited;
    },
    /** Stops the broker with SIGTERM. Throws on an unclean exit. */
    async stop({ keepData = false } = {}) {
      const alive = child.exitCode === null && child.signalCode === null;
      child.kill('SIGTERM');
      const late = setTimeout(() => child.kill('SIGKILL'), stopLimitMs);
      const { code, signal } = await exited;
      clearTimeout(late);
      if (!keepData) rmSync(data, { recursive: true, force: true });
      if (!alive) throw new Error(`the broker died during the suite (${signal ?? `exit code ${code}`}):\n${log()}`);
      if (code !== 0) throw new Error(`the broker stopped with ${signal ?? `exit code ${code}`}:\n${log()}`);
    },
  };
}

/** Sends ApiVersions version 0 and waits for any response. */
export function respondsToApiVersions(port, host = '127.0.0.1') {
  // Size 10, API key 18, version 0, correlation ID 1, null client ID.
  const request = Buffer.from('0000000a0012000000000001ffff', 'hex');
  return new Promise((resolve) => {
    const socket = connect({ port, host }, () => socket.write(request));
    const end = (response) => {
      socket.destroy();
      resolve(response);
    };
    socket.setTimeout(2_000, () => end(false));
    socket
      .on('data', () => end(true))
      .on('error', () => end(false))
      .on('close', () => end(false));
  });
}
