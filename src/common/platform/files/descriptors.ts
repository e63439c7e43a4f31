/**
 * The file descriptors of this process. `ulimit -n` limits how many files and sockets can be open together. If none is
 * left, work on files waits, since nothing is wrong with the disk. Connections may not take the last ones.
 */
import { readFileSync } from 'node:fs';
import { sleep } from '../../async/sleep.ts';
import { SystemClock } from '../clock.ts';
import { codeOf } from '../failure.ts';
import { descriptorOf } from '../network/node-internals.ts';

/** The maximum number of descriptors that connections leave free: enough for files that are open only briefly. */
const KEPT_FOR_FILES = 256;
const RETRY_MS = 20;

/** Why a connection with one of the last descriptors is closed. */
export const DESCRIPTORS_USED_UP =
  'the file descriptors of this process are almost used up; raise ulimit -n, or LimitNOFILE of its systemd unit';

/** The number of files and sockets that this process may open; `Infinity` if unknown, as everywhere but on Linux. */
export function descriptorLimit(): number {
  if (process.platform !== 'linux') return Number.POSITIVE_INFINITY;
  // Node raises its limit to the hard limit when it starts.
  const most = /^Max open files +(\d+)/m.exec(readFileSync('/proc/self/limits', 'utf8'))?.[1];
  return most === undefined ? Number.POSITIVE_INFINITY : Number(most);
}

/**
 * Returns a function that tells whether a new connection has one of the last descriptors and must be closed. The system
 * always assigns the lowest free number, so all lower ones are in use.
 */
export function lastDescriptors(limit = descriptorLimit()): (socket: object) => boolean {
  const first = limit - Math.min(limit / 4, KEPT_FOR_FILES);
  return (socket) => descriptorOf(socket) >= first;
}

/** Lets work wait while there is no descriptor for it. */
export class DescriptorWait {
  #closeIdle: (() => Promise<boolean>) | undefined;

  /** See `FileSystem.onShortage`. */
  onShortage(closeIdle: () => Promise<boolean>): void {
    this.#closeIdle = closeIdle;
  }

  /** Runs `open` again until it gets a descriptor. */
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
