/** Pre-faults the memory that the data file system will use, and keeps it resident during a run. */
import { closeSync, openSync, rmSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { removeDirectory, temporaryDirectory } from '../../compat-tests/harness/cleanup.ts';

/** The maximum number of bytes that a three-second run is expected to write, plus a safety margin. */
const BYTES = 5 * 1024 ** 3;
const PAGE_BYTES = 4096;
/** Linux returns free memory to the host in 2 MB blocks. The gaps between retained pages are smaller than that. */
const PIECE_BYTES = 512 * 1024;
/** A file system that keeps its files in memory. */
export const MEMORY = '/dev/shm';

/** The directory of the file whose pages are kept allocated. */
let held: string | undefined;

/**
 * Writes and deletes a file, but keeps one page of each chunk allocated in a second file until the next call. This
 * stops a virtual machine from returning the freed memory to its host, which it otherwise does after two seconds.
 * Faulting that memory back in makes writes to `/dev/shm` up to three times as expensive, and the slowdown would begin
 * in the middle of a run. Call this again between runs, because Linux periodically compacts the retained pages, which
 * releases the gaps between them.
 */
export function holdMemory(): void {
  if (held !== undefined) removeDirectory(held);
  held = temporaryDirectory('held-memory', MEMORY);
  const removed = openSync(join(held, 'removed'), 'w');
  const kept = openSync(join(held, 'kept'), 'w');
  const piece = Buffer.alloc(PIECE_BYTES - PAGE_BYTES);
  const page = Buffer.alloc(PAGE_BYTES);
  for (let written = 0; written < BYTES; written += PIECE_BYTES) {
    writeSync(removed, piece);
    writeSync(kept, page);
  }
  closeSync(removed);
  closeSync(kept);
  rmSync(join(held, 'removed'));
}
