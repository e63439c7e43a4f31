/**
 * Maps files into memory read-only, through koffi. Reading a mapping crashes the process if the file was truncated or
 * its disk has failed (SIGBUS), or if `unmap` has been called (SIGSEGV). Therefore, map only immutable files, and do
 * not keep references to the mapped bytes.
 */
import { cFunction, loadKoffi64 } from '../native.ts';
import type { SealedFile } from './file-system.ts';

/**
 * Maps the first `size` bytes of an open file; `undefined` if `mmap` fails. The descriptor may be closed afterwards.
 */
export type MapFile = (descriptor: number, size: number) => SealedFile | undefined;

/** These values are the same on Linux and macOS. */
const PROT_READ = 1;
const MAP_SHARED = 1;
/** The value `(void *) -1`, which `mmap` returns on failure. */
const MAP_FAILED = 0xffff_ffff_ffff_ffffn;

type Mmap = (hint: null, size: number, protection: number, flags: number, descriptor: number, at: number) => bigint;
type Munmap = (address: bigint, size: number) => number;

/** The `mmap` and `munmap` system calls. */
export interface Maps {
  /** Maps part of an open file. `at` must be a multiple of the page size. Returns `undefined` if `mmap` fails. */
  map(descriptor: number, at: number, size: number): bigint | undefined;
  unmap(address: bigint, size: number): void;
}

/**
 * Loads the `mmap` and `munmap` bindings. Returns `undefined` on platforms other than Linux and macOS, or if koffi's
 * binary is missing.
 */
export function loadMaps(): Maps | undefined {
  if (process.platform !== 'linux' && process.platform !== 'darwin') return undefined;
  const mmap = cFunction<Mmap>('void *mmap(void *, size_t, int, int, int, int64_t)', loadKoffi64);
  const munmap = cFunction<Munmap>('int munmap(void *, size_t)');
  if (mmap === undefined || munmap === undefined) return undefined;
  return {
    map(descriptor, at, size) {
      const address = mmap(null, size, PROT_READ, MAP_SHARED, descriptor, at);
      return address === MAP_FAILED ? undefined : address;
    },
    unmap: (address, size) => void munmap(address, size),
  };
}

/**
 * Loads a function that memory-maps a file. Returns `undefined` on platforms other than Linux and macOS, or if koffi's
 * binary is missing.
 */
export function loadMapFile(): MapFile | undefined {
  const maps = loadMaps();
  if (maps === undefined) return undefined;
  const { view } = loadKoffi64();
  return (descriptor, size) => {
    const address = maps.map(descriptor, 0, size);
    if (address === undefined) return undefined;
    return { bytes: Buffer.from(view(address, size)), isMapped: true, close: () => maps.unmap(address, size) };
  };
}
