/** Verifies the batch headers on which a search by offset has relied (ADR 0087). */
import { KafkaError } from '../../../../protocol/errors.ts';
import { batchFault } from '../appends/batch-fault.ts';
import { baseOffsetAt } from './batch-walk.ts';
import type { Segment } from './segment.ts';

/** Enough for the batches between two index entries. */
const CHUNK_BYTES = 16 * 1024;

/**
 * Call this when a search for `offset` has not found a batch that starts there. That is normal after compaction, but it
 * is also how a corrupt header looks, and nobody else would verify the batches that are skipped or cut because of it.
 * @param endOffset returns an offset that is above all batches of the segment
 * @throws CORRUPT_MESSAGE if the batch that the search found, or the one before a gap, is corrupt
 */
export async function verifySearch(segment: Segment, offset: number, endOffset: () => number): Promise<void> {
  const fail = (position: number, fault: string): never => {
    throw new KafkaError(
      'CORRUPT_MESSAGE',
      `the batch at byte ${position} of ${segment.path('.log')} has ${fault}; check it with samsa dump-log`,
    );
  };
  let nextOffset = segment.baseOffset;
  let failSkipped: (() => never) | undefined;
  let isFound = false;
  for await (const located of segment.scanToEnd(await segment.startFor(offset), CHUNK_BYTES)) {
    for (const { batch, position } of located) {
      // No checksum covers the base offset of a batch after a gap, so its successor must confirm it.
      if (isFound) {
        if (baseOffsetAt(batch.buffer, batch.start) < nextOffset)
          fail(position, 'offsets that overlap the previous batch');
        return;
      }
      const { lastOffset } = batch;
      const fault =
        batchFault(batch, nextOffset, segment.baseOffset) ??
        (lastOffset >= endOffset() ? `last offset ${lastOffset}, beyond the end of the segment` : undefined);
      isFound = lastOffset >= offset;
      if (!isFound) failSkipped = fault === undefined ? undefined : () => fail(position, fault);
      else if (fault !== undefined) fail(position, fault);
      else if (batch.baseOffset === nextOffset) return;
      else if (batch.baseOffset > offset) failSkipped?.();
      nextOffset = lastOffset + 1;
    }
  }
  if (!isFound) failSkipped?.();
}
