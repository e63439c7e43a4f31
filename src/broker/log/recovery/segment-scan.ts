/** Finds the corrupt ranges of a segment while its log is in use (ADR 0087). */
import { KafkaError } from '../../../../protocol/errors.ts';
import { codeOf } from '../../../common/platform/failure.ts';
import { batchFault } from '../appends/batch-fault.ts';
import { type EpochOf, hasCorruptEpoch } from '../segments/batch-epochs.ts';
import type { Segment } from '../segments/segment.ts';
import type { SealedSegment } from '../tiered-log.ts';
import { type DamageAt, type DamagedPart, findDamage } from './damage.ts';

/**
 * Verifies the size, checksum, offsets and leader epoch of every batch in a sealed segment. If the segment's offsets end before the
 * next segment starts, the gap is reported as a zero-length damaged part, even though compaction may have caused it.
 * @param scanned called with the size of each chunk; it may wait, or throw to end the scan
 */
export async function scanSealed(
  { segment, nextOffset }: SealedSegment,
  epochOf: EpochOf,
  scanned: (bytes: number) => Promise<void>,
): Promise<DamagedPart[]> {
  let end: DamageAt = { position: 0, offset: segment.baseOffset, leaderEpoch: -1 };
  /**
   * The start of the previous batch, if there is an offset gap before it. Such a gap may mean that the batch's base
   * offset is corrupt.
   */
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
        const leaderEpoch = batch.partitionLeaderEpoch;
        if (leaderEpoch !== end.leaderEpoch && (await hasCorruptEpoch(segment, batch, epochOf))) {
          return await findDamage(segment, end, nextOffset);
        }

        afterGap = batch.baseOffset > end.offset ? end : undefined;
        end = { position: position + batch.sizeInBytes, offset: batch.nextOffset, leaderEpoch };
      }
      await scanned(end.position - from);
    }
  } catch (error) {
    // Bad sectors, and checksum failures on ZFS or Btrfs, are read errors. Their extent is unknown.
    if (codeOf(error) === 'EIO') return [{ ...end, end: segment.sizeInBytes, nextOffset }];
    // A `KafkaError` means that a batch has an invalid size. The code below finds the extent of the corruption.
    if (!(error instanceof KafkaError)) throw error;
  }

  if (end.position < segment.sizeInBytes) return findDamage(segment, end, nextOffset);
  return end.offset < nextOffset ? [{ ...end, end: end.position, nextOffset }] : [];
}

/** Whether the batches that a segment has so far are valid. Unlike `scanSealed`, this allows concurrent appends. */
export async function isIntact(
  segment: Segment,
  epochOf: EpochOf,
  scanned: (bytes: number) => Promise<void>,
): Promise<boolean> {
  let nextOffset = segment.baseOffset;
  let leaderEpoch = -1;
  try {
    for await (const located of segment.scanToEnd(0)) {
      for (const { batch } of located) {
        if (batchFault(batch, nextOffset, segment.baseOffset) !== undefined) return false;
        if (batch.partitionLeaderEpoch !== leaderEpoch && (await hasCorruptEpoch(segment, batch, epochOf))) {
          return false;
        }
        ({ nextOffset, partitionLeaderEpoch: leaderEpoch } = batch);
      }
      await scanned(located.reduce((sum, { batch }) => sum + batch.sizeInBytes, 0));
    }
    return true;
  } catch (error) {
    if (!(error instanceof KafkaError) && codeOf(error) !== 'EIO') throw error;
    return false;
  }
}
