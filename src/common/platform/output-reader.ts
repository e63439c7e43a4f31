/**
 * Detects that the reader has closed an output stream, even if nothing is written. Node reports a closed pipe only on
 * the next write. `poll`, which GNU `tail -f` also uses, reports it immediately.
 */
import { loadKoffi } from './native.ts';
import { clearTimeout, setTimeout } from './real-time.ts';

/** Polling is cheap: each check takes a microsecond. */
const POLL_INTERVAL_MS = 100;
/** The layout of `struct pollfd`: int fd, short events, short revents. It is the same on Linux and macOS. */
const POLLFD_BYTES = 8;
const REVENTS_AT = 6;
/** POLLERR means a pipe without readers. POLLHUP means a closed socket, and a closed pipe on macOS. */
const POLLERR = 0x08;
const POLLHUP = 0x10;

/**
 * Calls `onGone` once when the reader of the pipe or socket `descriptor` has closed it. Files and terminals never
 * report this. Does not keep the process alive. On systems without `poll` (Windows), only the next write fails.
 * @returns a function that stops the check
 */
export function watchOutputReader(descriptor: number, onGone: () => void): () => void {
  const isGone = loadPoll(descriptor);
  if (isGone === undefined) return () => {};
  let timer: NodeJS.Timeout | undefined;
  const check = (): void => {
    if (isGone()) onGone();
    else timer = setTimeout(check, POLL_INTERVAL_MS).unref();
  };
  check();
  return () => clearTimeout(timer);
}

/** Returns undefined on systems without `poll`, or if koffi's binary is missing. */
function loadPoll(descriptor: number): (() => boolean) | undefined {
  if (process.platform !== 'linux' && process.platform !== 'darwin') return undefined;
  try {
    const poll: (pollfd: Buffer, count: number, timeoutMs: number) => number = loadKoffi()
      .load(null)
      .func('int poll(void *, unsigned long, int)');
    const pollfd = Buffer.alloc(POLLFD_BYTES);
    pollfd.writeInt32LE(descriptor);
    return () => poll(pollfd, 1, 0) > 0 && (pollfd.readInt16LE(REVENTS_AT) & (POLLERR | POLLHUP)) !== 0;
  } catch {
    return undefined;
  }
}
