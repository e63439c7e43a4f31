/**
 * Like vitest's `forks` pool, with two additions. Each worker leads a process group, so that no broker or client outlives
 * its suite. A worker can also run in a sandbox (ADR 0092).
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { PoolOptions, PoolRunnerInitializer, PoolWorker } from 'vitest/node';
import { killGroup } from '../cleanup.ts';
import { HANG_MS } from '../wait.ts';

/**
 * Runs a command in new network, mount and PID namespaces. However it ends, the kernel removes its processes, bridges,
 * mounts and loop devices. The shell stays alive as PID 1, to reap orphaned processes.
 */
const SANDBOX = [
  'unshare',
  '--net',
  '--mount',
  '--pid',
  '--mount-proc',
  '--kill-child',
  'bash',
  '-c',
  'ip link set lo up && COMPAT_SANDBOX=1 "$@"; exit $?',
  'bash',
];

export function pool({ isSandboxed }: { isSandboxed: boolean }): PoolRunnerInitializer {
  return { name: 'suites', createPoolWorker: (options) => worker(isSandboxed ? SANDBOX : [], options) };
}

function worker(prefix: string[], { distPath, execArgv, env, project }: PoolOptions): PoolWorker {
  let child: ChildProcess;
  let exited: Promise<unknown>;
  let isStopping = false;
  return {
    name: 'suites',
    on: (event, listener) => child.on(event, listener),
    off: (event, listener) => child.off(event, listener),
    send: (message) => child.send(message),
    deserialize: (data) => data,
    async start() {
      const [command, ...args] = [...prefix, process.execPath, ...execArgv, join(distPath, 'workers', 'forks.js')];
      child = spawn(command!, args, {
        env,
        stdio: ['ignore', 'inherit', 'inherit', 'ipc'],
        serialization: 'advanced',
        detached: true,
      });
      await once(child, 'spawn');
      exited = once(child, 'exit').then(([code, signal]) => {
        // Vitest's own error does not name the suite.
        if (!isStopping) console.error(`suite ${project.name} exited unexpectedly with ${signal ?? code}`);
        killGroup(child.pid!);
      });
    },
    async stop() {
      isStopping = true;
      // The worker then cleans up and exits (setup.ts).
      if (child.connected) child.disconnect();
      await Promise.race([exited, sleep(HANG_MS, undefined, { ref: false })]);
      killGroup(child.pid!);
    },
  };
}
