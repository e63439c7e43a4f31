/** Removes what a suite or benchmark has created, even if it fails or is interrupted. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

const pending = new Set<() => void>();

/** Registers a synchronous action for the end of the process. Returns a function that runs it now instead. */
export function onExit(action: () => void): () => void {
  if (!process.listeners('exit').includes(cleanUp)) {
    process.on('exit', cleanUp);
    // By default, Node terminates on these signals without an `exit` event.
    for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) {
      process.once(signal, () => {
        cleanUp();
        process.kill(process.pid, signal);
      });
    }
  }
  const runOnce = (): void => {
    if (pending.delete(runOnce)) action();
  };
  pending.add(runOnce);
  return runOnce;
}

/** Runs the registered actions, the newest first. */
export function cleanUp(): void {
  for (const action of [...pending].reverse()) {
    try {
      action();
    } catch (error) {
      process.stderr.write(`cleanup failed: ${error}\n`);
    }
  }
}

/** Creates a directory that is removed when the process ends. */
export function temporaryDirectory(name: string, parent = tmpdir()): string {
  const directory = mkdtempSync(join(parent, `samsa-${name}-`));
  onExit(() => removeDirectory(directory));
  return directory;
}

/** Retries, because a process that was just killed may still create a file in the directory. */
export function removeDirectory(directory: string): void {
  rmSync(directory, { recursive: true, force: true, maxRetries: 5 });
}

/** Kills what is left of the process group of a child that was spawned with `detached`. */
export function killGroup(leader: number): void {
  try {
    process.kill(-leader, 'SIGKILL');
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error;
  }
}
