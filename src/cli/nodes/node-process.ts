import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import type { NodeProcess } from './supervisor.ts';

export interface NodeProcessOptions {
  /** Command-line arguments for `samsa`. */
  readonly args: readonly string[];
  /** Receives each line of the node's output. */
  readonly onLine: (line: string) => void;
}

/**
 * Spawns `samsa` with the given arguments. The child gets its own process group, because a terminal sends Ctrl-C to the
 * whole group and the supervisor must control shutdown. The node sends its client address once it is ready. If the
 * supervisor dies, the IPC channel closes and the node shuts down.
 */
export function startNode({ args, onLine }: NodeProcessOptions): NodeProcess {
  const [node, main] = [process.execPath, process.argv[1]!];
  const child = spawn(node, [...process.execArgv, main, ...args], {
    detached: true,
    stdio: ['ignore', 'pipe', 'pipe', 'ipc'],
  });
  for (const stream of [child.stdout!, child.stderr!]) createInterface({ input: stream }).on('line', onLine);
  return {
    ready: new Promise((resolve) => child.once('message', (address) => resolve(String(address)))),
    ended: new Promise((resolve, reject) => {
      // `close` fires after the last line of output.
      child.once('close', (code, signal) => resolve({ code, signal }));
      child.once('error', reject);
    }),
    kill: (signal) => void child.kill(signal),
  };
}
