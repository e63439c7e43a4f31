/**
 * The heap that long-lived objects can use. V8's `heap_size_limit` also counts the young generation, so a process with
 * `--max-old-space-size=256` reports a limit of 352 MiB or more, and still exits at 256 MiB.
 */
import { getHeapSpaceStatistics, getHeapStatistics } from 'node:v8';

const MIB = 1024 ** 2;
const OLD_SPACE_FLAG = /--max[-_]old[-_]space[-_]size=(\d+)/g;
/** When V8 sizes the heap itself, the young generation takes at most this much, and a small share of a small heap. */
const MAX_YOUNG_BYTES = 192 * MIB;
const MAX_YOUNG_SHARE = 1 / 8;

/** The size of the old generation at which the process exits. V8 does not report it, so it may be a little too low. */
export function heapLimitBytes(): number {
  const total = getHeapStatistics().heap_size_limit;
  // The last flag wins, and the command line overrides the environment.
  const options = [process.env.NODE_OPTIONS ?? '', ...process.execArgv].join(' ');
  const flagBytes = Number([...options.matchAll(OLD_SPACE_FLAG)].at(-1)?.[1]) * MIB;
  if (flagBytes > 0 && flagBytes < total) return flagBytes;
  return Math.floor(total - Math.min(total * MAX_YOUNG_SHARE, MAX_YOUNG_BYTES));
}

/** The usage that counts towards `heapLimitBytes`. */
export function heapUsedBytes(): number {
  return getHeapSpaceStatistics()
    .filter(({ space_name }) => !space_name.startsWith('new_'))
    .reduce((sum, { space_used_size }) => sum + space_used_size, 0);
}
