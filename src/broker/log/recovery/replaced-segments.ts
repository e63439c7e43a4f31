/**
 * Finds segments that compaction has merged into an earlier one, but whose files are back. That happens if a partition
 * is copied twice without deleting the files that have gone in between (ADR 0120).
 */
import { isCorruption } from '../../../../protocol/records/verified-batches.ts';
import { batchFault } from '../appends/batch-fault.ts';
import type { Segment } from '../segments/segment.ts';

export interface Overlap {
  readonly merged: Segment;
  /** The segments after `merged`, up to the next one that is known to belong to the log. */
  readonly unlisted: readonly Segment[];
  /** The base offset of that next segment. */
  readonly limit: number;
  /** Whether the manifest lists `merged` with its current size, and that next segment directly after it. */
  readonly isListed: boolean;
}

/** Returns the segments that `merged` has replaced, or none unless all of its batches are intact. */
export async function replacedSegments({ merged, unlisted, limit, isListed }: Overlap): Promise<readonly Segment[]> {
  let end = merged.baseOffset;
  let overlapping = 0;
  try {
    for await (const located of merged.scanToEnd(0)) {
      for (const { batch } of located) {
        if (batchFault(batch, end, merged.baseOffset) !== undefined || batch.nextOffset > limit) return [];
        end = batch.nextOffset;
        if (end > unlisted[0]!.baseOffset) overlapping++;
      }
    }
  } catch (error) {
    if (!isCorruption(error)) throw error;
    return [];
  }
  if (isListed) return overlapping > 0 ? unlisted : [];
  // Require two overlapping batches. A single one may just have a corrupt base offset, which the checksum does not
  // cover.
  return overlapping > 1 ? unlisted.filter(({ baseOffset }) => baseOffset < end) : [];
}
