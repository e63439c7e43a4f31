import { codeOf } from './failure.ts';
import { clearTimeout, setTimeout } from './real-time.ts';

const POLL_INTERVAL_MS = 100;

/**
 * Calls `onExit` once, when the process `pid` has exited, even if it was killed with SIGKILL. Does nothing if `pid` is
 * 0, which is the parent process ID of the first process in a container. The check does not keep this process alive.
 * @returns a function that stops the check
 */
export function watchParent(pid: number, onExit: () => void): () => void {
  if (pid === 0) return () => {};
  // If `pid` is the direct parent, also watch `process.ppid`. A dead process keeps its ID until it is reaped, but its
  // children are reparented immediately.
  const isDirectParent = process.ppid === pid;
  let timer: NodeJS.Timeout | undefined;
  const check = (): void => {
    if ((isDirectParent && process.ppid !== pid) || !exists(pid)) onExit();
    else timer = setTimeout(check, POLL_INTERVAL_MS).unref();
  };
  check();
  return () => clearTimeout(timer);
}

function exists(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch (failure) {
    // Only ESRCH means that the process is gone. EPERM means that it exists but belongs to another user.
    return codeOf(failure) !== 'ESRCH';
  }
}
