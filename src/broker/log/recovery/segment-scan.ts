/** Finds the corrupt ranges of a sealed segment while its log is in use (ADR 0087). */
import { KafkaError } from '../../../../protocol/errors.ts';
import { batchFault } from '../appends/batch-fault.ts';
import type { SealedSegment } from '../tiered-log.ts';
import { type DamageAt, type DamagedPart, findDamage } from './damage.ts';

/**
 * Verifies frames, checksums and offsets. If the segment ends before the next one starts, the result is a part without
 * bytes, although compaction may be the cause.
 * @param scanned called with the size of each chunk; it may wait, or throw to end the scan
 */
export async function scanSealed(
  { segment, nextOffset }: SealedSegment,
  scanned: (bytes: number) => Promise<void>,
): Promise<DamagedPart[]> {
  let end: DamageAt = { position: 0, offset: segment.baseOffset, leaderEpoch: -1 };
  /** The start of the previous batch, if a gap precedes it. Its base offset may then be corrupt. */
  let afterGap: DamageAt | undefined;
  try {
    for await (const located of segment.scan()) {
      const from = end.position;
      for (const { batch, position } of located) {
        const isValid = batch.isValid();
        if (batchFault(batch, end.offset, segment.baseOffset, isValid) !== undefined || batch.nextOffset > nextOffset) {
          const isOverlap = isValid && batch.baseOffset < end.offset;
          return await findDamage(segment, isOverlap ? (afterGap ?? end) : end, nextOffset);
        }
        afterGap = batch.baseOffset > end.offset ? end : undefined;
        end = { position: position + batch.sizeInBytes, offset: batch.nextOffset, leaderEpoch: -1 };
      }
      await scanned(end.position - from);
    }
  } catch (error) {
    // An invalid frame.
    if (!(error instanceof KafkaError)) throw error;
  }
  if (end.position < segment.sizeInBytes) return findDamage(segment, end, nextOffset);
  return end.offset < nextOffset ? [{ ...end, end: end.position, nextOffset }] : [];
}
