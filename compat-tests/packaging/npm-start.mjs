/** Runs `npm start` the way a user would, but on a free port and with a temporary data directory. */
import { spawn } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { root } from '../../scripts/project.mjs';
import { respondsToApiVersions } from '../harness/broker.ts';
import { freePort } from '../harness/ports.ts';
import { until } from '../harness/wait.ts';

/** Verifies that the broker responds, and that it stops when SIGTERM is sent only to the npm process. */
export async function startAndStopByNpm() {
  const data = mkdtempSync(join(tmpdir(), 'samsa-start-'));
  const port = await freePort();
  const http = `http://127.0.0.1:${await freePort()}`;
  const settings = [`listeners=PLAINTEXT://127.0.0.1:${port}`, `http.listeners=${http}`, `log.dirs=${data}`].flatMap(
    (setting) => ['--set', setting],
  );
  // Start npm in its own process group, so that it can be killed together with its child processes if the test fails.
  const npm = spawn('npm', ['start', '--', ...settings], { cwd: root, stdio: 'ignore', detached: true });
  try {
    await until('the broker to respond', () => respondsToApiVersions(port));
    await until('HTTP to respond', () => isReady(http));
    process.kill(npm.pid, 'SIGTERM');
    await until('the broker to stop', async () => !(await respondsToApiVersions(port)));
  } finally {
    killGroup(npm.pid);
    rmSync(data, { recursive: true, force: true });
  }
}

async function isReady(http) {
  try {
    return (await fetch(`${http}/ready`)).ok;
  } catch {
    return false;
  }
}

function killGroup(leader) {
  try {
    process.kill(-leader, 'SIGKILL');
  } catch (error) {
    if (error.code !== 'ESRCH') throw error;
  }
}
