/**
 * Determines the uncompacted range of a log, and how much of it may be compacted now. Corresponds to Kafka's
 * `LogCleanerManager` and `LogToClean`.
 */
import type { Segment } from '../segments/segment.ts';
import type { DirtyPart } from './cleaner.ts';
import type { CompactableLog } from './compactable-log.ts';

export interface DirtyRange extends DirtyPart {
  readonly cleanableBytes: number;
  readonly totalBytes: number;
  /** Dirty bytes as a fraction of all compactable bytes; 0 for an empty log. */
  readonly ratio: number;
  /** How far the oldest dirty record is past `max.compaction.lag.ms`; 0 if it is not overdue. */
  readonly overdueMs: number;
  /** The reason for resetting the checkpoint to `firstDirtyOffset`; null if the checkpoint is still valid. */
  readonly resetReason: string | null;
}

/**
 * Determines which part of the log can be compacted now.
 * @param checkpoint the offset up to which the log has been compacted, or `undefined` if it has never been compacted
 */
export async function dirtyRange(
  log: CompactableLog,
  checkpoint: number | undefined,
  nowMs: number,
): Promise<DirtyRange> {
  const check = log.watch();
  const { firstDirtyOffset, resetReason } = firstDirty(log, checkpoint);
  const dirty = log.sealedSegments(firstDirtyOffset);
  const bound = Math.min(log.lastStableOffset, log.activeOffset, await lagBound(log, dirty, nowMs));
  const uncleanable = log.sealedSegments(Math.max(firstDirtyOffset, bound))[0];
  const firstUncleanableOffset = uncleanable?.baseOffset ?? log.activeOffset;
  const cleanBytes = sizeOf(log.segments(0, firstDirtyOffset));
  const cleanableBytes = sizeOf(
    log.segments(Math.min(firstDirtyOffset, firstUncleanableOffset), firstUncleanableOffset),
  );
  const totalBytes = cleanBytes + cleanableBytes;
  return {
    firstDirtyOffset,
    firstUncleanableOffset,
    check,
    cleanableBytes,
    totalBytes,
    ratio: totalBytes === 0 ? 0 : cleanableBytes / totalBytes,
    overdueMs: await overdue(log, dirty, nowMs),
    resetReason,
  };
}

export function isDue({ overdueMs, cleanableBytes, ratio }: DirtyRange, minCleanableDirtyRatio: number): boolean {
  return (overdueMs > 0 && cleanableBytes > 0) || ratio > minCleanableDirtyRatio;
}

function firstDirty(
  { logStartOffset, logEndOffset }: CompactableLog,
  checkpoint: number | undefined,
): Pick<DirtyRange, 'firstDirtyOffset' | 'resetReason'> {
  const from = checkpoint ?? logStartOffset;
  if (from < logStartOffset) {
    return { firstDirtyOffset: logStartOffset, resetReason: 'the cleaner checkpoint is below the log start offset' };
  }
  // The log was truncated to below the checkpoint, so the records before the checkpoint can no longer be assumed to be
  // compacted.
  if (from > logEndOffset) {
    return { firstDirtyOffset: logStartOffset, resetReason: 'the cleaner checkpoint is above the log end offset' };
  }
  return { firstDirtyOffset: from, resetReason: null };
}

/**
 * Returns the offset at which compaction must stop because of `min.compaction.lag.ms`. This is the base offset of the
 * first segment whose records are too recent to compact.
 */
async function lagBound({ config }: CompactableLog, dirty: readonly Segment[], nowMs: number): Promise<number> {
  if (config.minCompactionLagMs <= 0) return Number.POSITIVE_INFINITY;
  for (const segment of dirty) {
    if ((await segment.retentionTimestamp()) > nowMs - config.minCompactionLagMs) return segment.baseOffset;
  }
  return Number.POSITIVE_INFINITY;
}

async function overdue({ config }: CompactableLog, dirty: readonly Segment[], nowMs: number): Promise<number> {
  const dueMs = nowMs - Math.max(config.maxCompactionLagMs, 0);
  // Records without a timestamp, or with one before 1970, are never overdue.
  if (dueMs <= 0) return 0;
  let earliestMs = Number.POSITIVE_INFINITY;
  for (const segment of dirty) {
    const timestamp = await segment.firstBatchTimestamp();
    if (timestamp !== undefined && timestamp > 0) earliestMs = Math.min(earliestMs, timestamp);
  }
  return Math.max(dueMs - earliestMs, 0);
}

function sizeOf(segments: readonly Segment[]): number {
  return segments.reduce((sum, { sizeInBytes }) => sum + sizeInBytes, 0);
}
