/** Finds batches in a buffer using only their sizes and offsets. The batches were validated when they were written. */
import { KafkaError } from '../../../../protocol/errors.ts';
import { type BatchView, LOG_OVERHEAD_BYTES } from '../../../../protocol/records/batch.ts';
import { LAST_OFFSET_DELTA, LENGTH, MAGIC } from '../../../../protocol/records/layout.ts';
import { readInt32, readInt64 } from '../../../../protocol/wire/integers.ts';

export interface LocatedBatch {
  readonly batch: BatchView;
  /** The position of the batch in the segment's `.log` file. */
  readonly position: number;
}

/** The slice of a buffer that is returned to a reader. */
export interface BatchSlice {
  readonly start: number;
  readonly end: number;
  /** The offset that follows the last batch in the slice, or the requested offset if the slice is empty. */
  readonly nextOffset: number;
  /**
   * The position where the search for the first batch stopped. It is past the buffer's end if a skipped batch is
   * incomplete.
   */
  readonly resume: number;
  /** The size of the first batch at or above the requested offset, even if it did not fit; 0 if there is none. */
  readonly firstBatchBytes: number;
  /** Whether the batch that follows the slice starts before `nextOffset`. */
  readonly isOverlapped: boolean;
}

/** Returns the size of the batch at position `at`. The buffer must contain the first 12 bytes of the batch. */
export function batchSizeAt(buffer: Buffer, at: number): number {
  return LOG_OVERHEAD_BYTES + readInt32(buffer, at + LENGTH);
}

/** The offset of the batch's first record, or of its last record for a compressed legacy message. */
export function baseOffsetAt(buffer: Buffer, at: number): number {
  return readInt64(buffer, at);
}

/** Returns the last offset of the batch at position `at`. The buffer must contain the batch header. */
export function lastOffsetAt(buffer: Buffer, at: number): number {
  const offset = readInt64(buffer, at);
  return buffer[at + MAGIC]! >= 2 ? offset + readInt32(buffer, at + LAST_OFFSET_DELTA) : offset;
}

/** The size of the smallest legacy message, which has magic 0 and no key or value. */
export const MIN_BATCH_BYTES = 26;

/**
 * Whether the buffer holds enough of a batch header between `at` and `end` for `batchSizeAt` and `lastOffsetAt` to be
 * called.
 */
export function hasHeaderAt(buffer: Buffer, at: number, end = buffer.length): boolean {
  if (at + MIN_BATCH_BYTES > end) return false;
  return buffer[at + MAGIC]! < 2 || at + LAST_OFFSET_DELTA + 4 <= end;
}

/**
 * The position of the batch that contains `from`, or of the next one. The search starts at `at`, which must be a batch
 * boundary. If there is no such batch, returns where the search stopped, which is past the end of the buffer if a batch
 * is incomplete.
 * @throws CORRUPT_MESSAGE for an invalid size, which would otherwise cause an infinite loop
 */
export function startOfBatch(buffer: Buffer, from: number, at = 0): number {
  let start = at;
  while (hasHeaderAt(buffer, start) && lastOffsetAt(buffer, start) < from) start += checkedSizeAt(buffer, start);
  return start;
}

/**
 * Selects the complete batches from offset `from` that end below `bound` and fit in `maxBytes`. With `minOneMessage`,
 * the first batch may be larger.
 * @throws CORRUPT_MESSAGE for an invalid batch size
 */
export function cutBatches(
  buffer: Buffer,
  from: number,
  bound: number,
  maxBytes: number,
  minOneMessage: boolean,
): BatchSlice {
  const start = startOfBatch(buffer, from);
  let end = Math.min(start, buffer.length);
  let nextOffset = from;
  let firstBatchBytes = 0;
  while (hasHeaderAt(buffer, end)) {
    const lastOffset = lastOffsetAt(buffer, end);
    if (lastOffset >= bound) break;
    const size = checkedSizeAt(buffer, end);
    if (firstBatchBytes === 0) firstBatchBytes = size;
    if (end + size > buffer.length) break;
    if (end + size - start > maxBytes && !(minOneMessage && end === start)) break;
    // Leave a suspect batch to the next read, which verifies it.
    if (end > start && isOutOfOrder(buffer, end, nextOffset)) break;
    end += size;
    nextOffset = lastOffset + 1;
  }
  const isOverlapped = hasHeaderAt(buffer, end) && baseOffsetAt(buffer, end) < nextOffset;
  return { start: Math.min(start, buffer.length), end, nextOffset, resume: start, firstBatchBytes, isOverlapped };
}

/** Whether the base offset of the batch at `at`, which has no checksum, makes it overlap one of its neighbours. */
function isOutOfOrder(buffer: Buffer, at: number, nextOffset: number): boolean {
  const baseOffset = baseOffsetAt(buffer, at);
  if (baseOffset <= nextOffset) return baseOffset < nextOffset;
  const next = at + batchSizeAt(buffer, at);
  return hasHeaderAt(buffer, next) && baseOffsetAt(buffer, next) <= lastOffsetAt(buffer, at);
}

/** Like `batchSizeAt`, but throws CORRUPT_MESSAGE for an invalid size. */
export function checkedSizeAt(buffer: Buffer, at: number): number {
  const size = batchSizeAt(buffer, at);
  if (size >= MIN_BATCH_BYTES) return size;
  throw new KafkaError(
    'CORRUPT_MESSAGE',
    `a batch in the log has an invalid size of ${size} bytes; check its segment with samsa dump-log`,
  );
}
