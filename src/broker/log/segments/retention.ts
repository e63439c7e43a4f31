/**
 * Selects the segments that retention should delete. It always takes the oldest segments first, and only those below
 * the high watermark.
 */

import { KafkaError } from '../../../../protocol/errors.ts';
import type { TopicPartition } from '../../../../protocol/topic-partition.ts';
import { largestTimestampIn } from './batch-scan.ts';
import type { Segment } from './segment.ts';

export interface RetentionBounds {
  /** The retention time and size limits. For both, −1 means unlimited. */
  readonly retentionMs: number;
  readonly retentionBytes: number;
  /**
   * Whether the log is tiered. If so, segments with future timestamps expire based on their file modification time, as
   * in Kafka.
   */
  readonly isTiered?: boolean;
  readonly nowMs: number;
  readonly logStartOffset: number;
  readonly logEndOffset: number;
  readonly highWatermark: number;
  /** The limits delete only segments that end at or before this offset. Default: all. */
  readonly allowedEnd?: number;
}

/** The offsets below which retention is about to delete a log's records. */
export interface DueRecords {
  readonly dueEnd: number;
  /** The part of it that the topic's own limits demand, as opposed to the broker's defaults. */
  readonly explicitEnd: number;
}

/** Lets the readers of a log keep records from the default retention. */
export interface RetentionGuard {
  /** False if `allowedEnd` would allow everything. */
  covers(topic: string): boolean;
  /** The offset below which records may be deleted, from `explicitEnd` to `dueEnd`. Never rejects. */
  allowedEnd(topicPartition: TopicPartition, due: DueRecords): Promise<number>;
}

export async function segmentsToDelete(segments: readonly Segment[], bounds: RetentionBounds): Promise<Segment[]> {
  const {
    retentionMs,
    retentionBytes,
    logStartOffset,
    logEndOffset,
    highWatermark,
    allowedEnd = logEndOffset,
  } = bounds;
  let excessBytes = 0;
  if (retentionBytes >= 0) {
    excessBytes = segments.reduce((sum, { sizeInBytes }) => sum + sizeInBytes, 0) - retentionBytes;
  }
  const deletable: Segment[] = [];
  for (const [index, segment] of segments.entries()) {
    const next = segments[index + 1];
    if (highWatermark < (next?.baseOffset ?? logEndOffset)) break;
    if (next === undefined && segment.sizeInBytes === 0) break;
    const isBelowStart = next !== undefined && next.baseOffset <= logStartOffset;
    if (!isBelowStart && (next?.baseOffset ?? logEndOffset) > allowedEnd) break;
    const isTooMuch = excessBytes >= segment.sizeInBytes && excessBytes > 0;
    const isTooOld = retentionMs >= 0 && (await isExpired(segment, bounds));
    if (!isBelowStart && !isTooMuch && !isTooOld) break;
    excessBytes -= segment.sizeInBytes;
    deletable.push(segment);
  }
  return deletable;
}

async function isExpired(segment: Segment, { retentionMs, nowMs, isTiered }: RetentionBounds): Promise<boolean> {
  const timestamp = await segment.retentionTimestamp();
  if (isTiered === true && timestamp > nowMs) return nowMs - (await segment.lastModifiedMs()) > retentionMs;
  return nowMs - timestamp > retentionMs && nowMs - (await confirmedTimestamp(segment)) > retentionMs;
}

/**
 * Returns the timestamp that determines when the segment expires, after verifying it against the segment's batches. The
 * time index has no checksum, and a corrupt or missing entry must not cause valid records to be deleted.
 */
export async function confirmedTimestamp(segment: Segment): Promise<number> {
  const { timestamp, offset } = await segment.largestTimestamp();
  try {
    // Even a genuine entry may not be the last one, so check all the batches after it.
    const largestFrom = (position: number) => largestTimestampIn(segment.scan(position), { timestamp: -1, offset });
    const isConfirmed = (await largestFrom(await segment.startFor(offset))).timestamp === timestamp;
    const largest = isConfirmed ? timestamp : (await largestFrom(0)).timestamp;
    return largest >= 0 ? largest : await segment.lastModifiedMs();
  } catch (error) {
    // The segment is corrupt, so the index cannot be verified against it.
    if (!(error instanceof KafkaError)) throw error;
    return segment.retentionTimestamp();
  }
}
