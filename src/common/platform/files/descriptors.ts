/**
 * Manages file descriptors. `ulimit -n` limits the total number of open files and sockets. When descriptors run out,
 * file operations wait instead of failing, because there is nothing wrong with the disk. The last few descriptors are
 * reserved for files and cannot be used for connections.
 */
import { readFileSync } from 'node:fs';
import { sleep } from '../../async/sleep.ts';
import { SystemClock } from '../clock.ts';
import { codeOf } from '../failure.ts';
import { cFunction } from '../native.ts';
import { descriptorOf } from '../network/node-internals.ts';

/** The maximum number of descriptors reserved for files, enough for all short-lived file operations. */
const RESERVED_FOR_FILES = 256;
const RETRY_MS = 20;

/**
 * The reason that is reported when a connection is closed because it was assigned one of the descriptors reserved for
 * files.
 */
export const DESCRIPTORS_EXHAUSTED =
  'the process is running out of file descriptors; raise ulimit -n, or LimitNOFILE in its systemd unit';

const NO_LIMIT = Number.POSITIVE_INFINITY;

/** The number of files and sockets that this process may open; `Infinity` if unknown, as on Windows. */
export function descriptorLimit(): number {
  // macOS has no `/proc`.
  if (process.platform === 'darwin') return cFunction<() => number>('int getdtablesize(void)')?.() ?? NO_LIMIT;
  if (process.platform !== 'linux') return NO_LIMIT;
  // Read the soft limit, which Node raises to the hard limit at startup.
  const limit = /^Max open files +(\d+)/m.exec(readFileSync('/proc/self/limits', 'utf8'))?.[1];
  return limit === undefined ? NO_LIMIT : Number(limit);
}

/**
 * Returns a predicate that checks whether a new connection uses a reserved descriptor and must be closed. The OS always
 * assigns the lowest free descriptor, so a high number means that few are left.
 */
export function lastDescriptors(limit = descriptorLimit()): (socket: object) => boolean {
  const first = limit - Math.min(limit / 4, RESERVED_FOR_FILES);
  return (socket) => descriptorOf(socket) >= first;
}

/** Delays file operations until a descriptor is available. */
export class DescriptorWait {
  #closeIdle: (() => Promise<boolean>) | undefined;

  /** Sets the callback that closes an idle file when descriptors run out. See `FileSystem.onShortage`. */
  onShortage(closeIdle: () => Promise<boolean>): void {
    this.#closeIdle = closeIdle;
  }

  /** Retries `open` until a descriptor is available. */
  async run<T>(open: () => Promise<T>): Promise<T> {
    for (;;) {
      try {
        return await open();
      } catch (error) {
        const code = codeOf(error);
        if (this.#closeIdle === undefined || (code !== 'EMFILE' && code !== 'ENFILE')) throw error;
      }
      if (!(await this.#closeIdle())) await sleep(new SystemClock(), RETRY_MS);
    }
  }
}
