/** Runs `npm start` the way a user would, but on a free port and with a temporary data directory. */
import { spawn } from 'node:child_process';
import { test } from 'vitest';
import { root } from '../../scripts/common/project.mjs';
import { respondsToApiVersions } from '../harness/broker-process.ts';
import { killGroup, onExit, temporaryDirectory } from '../harness/cleanup.ts';
import { freePort } from '../harness/ports.ts';
import { until } from '../harness/wait.ts';

test('the broker serves requests, and exits when npm is stopped', async () => {
  const data = temporaryDirectory('start');
  const address = `127.0.0.1:${await freePort()}`;
  const http = `http://127.0.0.1:${await freePort()}`;
  const settings = [`listeners=PLAINTEXT://${address}`, `http.listeners=${http}`, `log.dirs=${data}`].flatMap(
    (setting) => ['--set', setting],
  );
  // Start npm in its own process group, so that it can be killed together with its child processes if the test fails.
  const npm = spawn('npm', ['start', '--', ...settings], { cwd: root, stdio: 'ignore', detached: true });
  onExit(() => killGroup(npm.pid!));
  await until('the broker to respond', () => respondsToApiVersions(address));
  await until('HTTP to respond', async () => (await fetch(`${http}/ready`).catch(() => undefined))?.ok);
  // Only npm gets the signal.
  npm.kill('SIGTERM');
  await until('the broker to stop', async () => !(await respondsToApiVersions(address)));
});
