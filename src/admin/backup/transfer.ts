/** Runs large data transfers concurrently and reports their progress. */
import { setMaxListeners } from 'node:events';
import { inParallel } from '../../common/async/in-parallel.ts';

export interface TransferOptions {
  readonly signal: AbortSignal;
  readonly onProgress?: (progress: { label: string; done: number; total: number; bytes: number }) => void;
}

/** Each concurrent transfer holds about two segments in memory. */
const PARALLEL_TRANSFERS = 4;

/** Reports progress: adds `work` to the amount of work completed, and `bytes` to the number of bytes transferred. */
export type Advance = (work: number, bytes?: number) => void;

/** Runs a few transfers at a time. The first failure aborts the others. Resolves with the bytes transferred. */
export async function transferEach<T>(
  items: readonly T[],
  { label, total, signal, onProgress }: TransferOptions & { readonly label: string; readonly total: number },
  transfer: (item: T, advance: Advance, signal: AbortSignal) => Promise<void>,
): Promise<number> {
  const failed = new AbortController();
  const either = AbortSignal.any([signal, failed.signal]);
  setMaxListeners(0, either);
  const progress = { label, total, done: 0, bytes: 0 };
  const advance: Advance = (work, bytes = work) => {
    progress.done += work;
    progress.bytes += bytes;
    onProgress?.(progress);
  };
  advance(0);
  await inParallel(items, PARALLEL_TRANSFERS, async (item) => {
    if (!either.aborted) await transfer(item, advance, either).catch((failure) => failed.abort(failure));
  });
  either.throwIfAborted();
  return progress.bytes;
}
