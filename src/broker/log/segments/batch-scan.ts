/** Reads the batches of a segment's `.log` sequentially, starting at a given position. */
import { batches } from '../../../../protocol/records/batch.ts';
import { batchSizeAt, type LocatedBatch } from './batch-walk.ts';
import type { TimestampOffset } from './time-index.ts';

const CHUNK_BYTES = 1024 ** 2;

/** Reads from a position into the buffer. Returns the part that was filled. */
type ReadAt = (position: number, buffer: Buffer) => Promise<Buffer>;

/**
 * Yields the batches between two positions. Only sizes are validated: throws CORRUPT_MESSAGE for an invalid size, and
 * stops at an incomplete batch. Yielded batches are valid only until the next iteration, since the buffer is reused,
 * which makes recovery three times as fast.
 */
export async function* scanBatches(readAt: ReadAt, position: number, end: number): AsyncGenerator<LocatedBatch[]> {
  let at = position;
  let chunkBytes = CHUNK_BYTES;
  let memory = Buffer.alloc(0);
  while (at < end) {
    const length = Math.min(chunkBytes, end - at);
    if (memory.length < length) memory = Buffer.allocUnsafeSlow(length);
    const buffer = await readAt(at, memory.subarray(0, length));
    const found: LocatedBatch[] = [];
    let failure: unknown;
    let next = 0;
    try {
      for (const batch of batches(buffer)) {
        found.push({ batch, position: at + batch.start });
        next = batch.start + batch.sizeInBytes;
      }
    } catch (error) {
      failure = error;
    }
    if (found.length > 0) yield found;
    if (failure !== undefined) throw failure;
    if (next === 0) {
      // A corrupt length must not cause the rest of the file to be read into memory.
      if (buffer.length < chunkBytes || batchSizeAt(buffer, 0) > end - at) return;
      chunkBytes *= 4;
    } else {
      at += next;
      chunkBytes = CHUNK_BYTES;
    }
  }
}

/**
 * The highest timestamp among the batches and the last offset of the batch that has it, or `known` if no timestamp is
 * higher.
 */
export async function largestTimestampIn(
  scan: AsyncIterable<readonly LocatedBatch[]>,
  known: TimestampOffset,
): Promise<TimestampOffset> {
  let largest = known;
  for await (const located of scan) {
    for (const { batch } of located) {
      if (batch.maxTimestamp > largest.timestamp) {
        largest = { timestamp: batch.maxTimestamp, offset: batch.lastOffset };
      }
    }
  }
  return largest;
}
