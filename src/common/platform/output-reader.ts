/**
 * Detects when the reader of an output pipe has closed it, even if nothing is being written. Node reports a closed pipe
 * only on the next write, but the `poll` system call reports it immediately. GNU `tail -f` uses the same technique.
 */
import { cFunction } from './native.ts';
import { clearTimeout, setTimeout } from './real-time.ts';

/** How often to check the pipe. Frequent polling is cheap, because each check takes only a microsecond. */
const POLL_INTERVAL_MS = 100;
/** The layout of `struct pollfd`: int fd, short events, short revents. It is the same on Linux and macOS. */
const POLLFD_BYTES = 8;
const REVENTS_AT = 6;
/**
 * POLLERR means that the pipe has no readers. POLLHUP means that the socket is closed; macOS also reports it for a
 * closed pipe.
 */
const POLLERR = 0x08;
const POLLHUP = 0x10;

type Poll = (pollfd: Buffer, count: number, timeoutMs: number) => number;

/**
 * Calls `onGone` once, when the reader at the other end of the pipe or socket `descriptor` closes it. This never
 * happens for files and terminals. The check does not keep the process alive. On systems without `poll` (Windows), a
 * closed pipe goes unnoticed until the next write fails.
 * @returns a function that stops the check
 */
export function watchOutputReader(descriptor: number, onGone: () => void): () => void {
  const hasPoll = process.platform === 'linux' || process.platform === 'darwin';
  const poll = hasPoll ? cFunction<Poll>('int poll(void *, unsigned long, int)') : undefined;
  if (poll === undefined) return () => {};

  const pollfd = Buffer.alloc(POLLFD_BYTES);
  pollfd.writeInt32LE(descriptor);
  let timer: NodeJS.Timeout | undefined;
  const check = (): void => {
    if (poll(pollfd, 1, 0) > 0 && (pollfd.readInt16LE(REVENTS_AT) & (POLLERR | POLLHUP)) !== 0) onGone();
    else timer = setTimeout(check, POLL_INTERVAL_MS).unref();
  };
  check();
  return () => clearTimeout(timer);
}
