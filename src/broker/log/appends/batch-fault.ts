/**
 * Detects batches that are invalid at their position in a segment. Recovery truncates the log at the first such batch.
 */
import type { BatchView } from '../../../../protocol/records/batch.ts';

const MAX_RELATIVE_OFFSET = 2 ** 31 - 1;

/**
 * Describes what is wrong with the batch, as a phrase that completes "the batch has ...". Returns `undefined` for a
 * valid batch. `nextOffset` is the offset after the previous batch, or the segment's base offset. Pass `isValid` if the
 * checksum is already verified.
 */
export function batchFault(
  batch: BatchView,
  nextOffset: number,
  segmentBaseOffset: number,
  isValid = batch.isValid(),
): string | undefined {
  if (!isValid) return 'an invalid checksum';
  const { baseOffset, lastOffset } = batch;
  if (baseOffset < nextOffset) return `base offset ${baseOffset}, below the next offset ${nextOffset}`;
  if (lastOffset < baseOffset) return `last offset ${lastOffset}, below its base offset ${baseOffset}`;
  if (lastOffset - segmentBaseOffset > MAX_RELATIVE_OFFSET) {
    return `last offset ${lastOffset}, too far from the segment's base offset ${segmentBaseOffset}`;
  }
  return undefined;
}
