/** Reads the batches of a segment's `.log` sequentially, starting at a given position. */
import { batches } from '../../../../protocol/records/batch.ts';
import { batchSizeAt, type LocatedBatch } from './batch-walk.ts';
import type { TimestampOffset } from './time-index.ts';

const CHUNK_BYTES = 1024 ** 2;

/** Reads from the given file position into `buffer`, and returns the part of the buffer that was filled. */
type ReadAt = (position: number, buffer: Buffer) => Promise<Buffer>;

/**
 * Yields the batches between two positions. Only batch sizes are validated: an invalid size throws CORRUPT_MESSAGE, and
 * an incomplete batch ends the scan. A yielded batch is valid only until the next iteration, because the read buffer is
 * reused. Reusing it makes recovery three times as fast.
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

    // The caller must receive the batches that precede a corrupt one before it sees the error.
    if (found.length > 0) yield found;
    if (failure !== undefined) throw failure;

    if (next === 0) {
      // A corrupt length must not cause the rest of the file to be read into memory.
      if (buffer.length < chunkBytes || batchSizeAt(buffer, 0) > end - at) return;
      chunkBytes = batchSizeAt(buffer, 0);
    } else {
      at += next;
      chunkBytes = CHUNK_BYTES;
    }
  }
}

/**
 * Returns the highest timestamp among the batches, along with the last offset of the batch that contains it. Returns
 * `known` if no batch has a higher timestamp.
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
