/** Locates batches in a segment file, so that they can be sent without being read into memory. */
import { BatchView } from '../../../../protocol/records/batch.ts';
import { baseOffsetAt, batchSizeAt, checkedSizeAt, hasHeaderAt, lastOffsetAt } from './batch-walk.ts';
import type { Segment } from './segment.ts';

/** The initial and maximum number of bytes to read at a time when scanning batch headers. */
const FIRST_BYTES = 2048;
const MAX_BYTES = 1024 ** 2;

/** The location of a run of complete batches that have not been read. */
export interface LocatedBatches {
  readonly position: number;
  readonly sizeInBytes: number;
  readonly baseOffset: number;
  /** From the header of the first batch. */
  readonly first: Pick<BatchView, 'partitionLeaderEpoch' | 'lastOffset'>;
  /** The offset that follows the last of these batches. */
  readonly nextOffset: number;
}

/**
 * Locates the batches that `Segment.read` would return, using only the index and the headers at both ends of the range.
 * Returns `undefined` if they total less than `minBytes`, or if offsets overlap at the end.
 */
export async function locateBatches(
  segment: Segment,
  from: number,
  bound: number,
  minBytes: number,
  maxBytes: number,
  minOneMessage = false,
): Promise<LocatedBatches | undefined> {
  const before = await segment.startFor(from);
  let baseOffset = from;
  let firstBatchBytes = 0;
  const first = { partitionLeaderEpoch: -1, lastOffset: from };
  const position = await walkHeaders(segment, before, (buffer, at) => {
    baseOffset = baseOffsetAt(buffer, at);
    firstBatchBytes = batchSizeAt(buffer, at);
    first.partitionLeaderEpoch = new BatchView(buffer, at).partitionLeaderEpoch;
    first.lastOffset = lastOffsetAt(buffer, at);
    return first.lastOffset < from;
  });

  const limit = Math.min(position + Math.max(maxBytes, minOneMessage ? firstBatchBytes : 0), segment.sizeInBytes);
  if (limit - position < minBytes) return undefined;

  const known = await segment.startFor(bound - 1, limit);
  let nextOffset = from;
  let overlaps = false;
  const end = await walkHeaders(segment, Math.max(known, position), (buffer, at, batchPosition) => {
    const lastOffset = lastOffsetAt(buffer, at);
    const fits = lastOffset < bound && batchPosition + batchSizeAt(buffer, at) <= limit;
    overlaps ||= batchPosition > position && baseOffsetAt(buffer, at) < nextOffset;
    nextOffset = fits ? lastOffset + 1 : Math.max(nextOffset, baseOffsetAt(buffer, at));
    return fits;
  });

  const sizeInBytes = end - position;
  return sizeInBytes < minBytes || overlaps ? undefined : { position, sizeInBytes, baseOffset, first, nextOffset };
}

/**
 * Scans batch headers starting at `position`, which must be a batch boundary. Returns the position of the first batch
 * for which `passes` returns false, or the end of the segment.
 */
export async function walkHeaders(
  segment: Segment,
  position: number,
  passes: (buffer: Buffer, at: number, position: number) => boolean,
): Promise<number> {
  let reached = position;
  // Double the read size each time, because a sparse index may have many small batches between entries.
  for (let bytes = FIRST_BYTES; reached < segment.sizeInBytes; bytes = Math.min(2 * bytes, MAX_BYTES)) {
    const buffer = Buffer.allocUnsafe(Math.min(bytes, segment.sizeInBytes - reached));
    await segment.fill(buffer, reached);
    let at = 0;
    while (hasHeaderAt(buffer, at)) {
      if (!passes(buffer, at, reached + at)) return reached + at;
      at += checkedSizeAt(buffer, at);
    }
    if (at === 0) break;
    reached += at;
  }
  return reached;
}
