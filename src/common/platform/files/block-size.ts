import { cFunction } from '../native.ts';

/** The size of `struct statvfs` in words, rounded up. */
const STATVFS_WORDS = 32;

type StatVfs = (path: string, words: number[]) => number;

/**
 * Returns the unit in which Linux counts a file system's blocks (`f_frsize`), or undefined if it cannot be read. Node
 * reports only the preferred transfer size (`f_bsize`), which is 256 times as large on Docker Desktop's virtiofs.
 */
export function blockBytesOf(path: string): number | undefined {
  if (process.platform !== 'linux') return undefined;
  const statvfs = cFunction<StatVfs>('int statvfs(const char *, _Out_ unsigned long *)');
  const words = new Array<number>(STATVFS_WORDS).fill(0);
  // In both glibc and musl, the structure starts with f_bsize and f_frsize.
  return statvfs?.(path, words) === 0 && words[1]! > 0 ? words[1] : undefined;
}
