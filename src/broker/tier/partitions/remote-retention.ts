/**
 * Computes a tiered log's start offset, and which of its remote segments are no longer needed. Used only on the leader.
 */
import type { RemoteSegment } from '../metadata/records.ts';
import type { RemoteLog } from './remote-log.ts';

/**
 * The log start offset after applying `retention.ms` and `retention.bytes`, which count local and remote records
 * together.
 */
export function retainedFrom(remote: RemoteLog, nowMs: number): number {
  const { log } = remote.partition;
  const { lineage } = remote;
  const spans = lineage.spans.slice(lineage.indexOf(log.logStartOffset));
  // The first records are missing from remote storage if an earlier leader deleted them, or if the log start offset was
  // not checkpointed before a crash.
  const available = Math.min(spans[0]?.segment.startOffset ?? log.localStartOffset, log.localStartOffset);
  let start = Math.max(log.logStartOffset, available);
  const { cleanupPolicy, retentionBytes } = log.config;
  if (!cleanupPolicy.has('delete')) return start;
  // Where segments overlap, count the shared records once.
  const sizes = spans.map(({ segment: { startOffset, endOffset, sizeBytes }, end }, at) => {
    const from = Math.max(startOffset, spans[at - 1]?.end ?? 0);
    return (sizeBytes * (end - from)) / (endOffset + 1 - startOffset);
  });
  const totalBytes = sizes.reduce((sum, size) => sum + size, log.tiered.bytesFrom(spans.at(-1)?.end ?? 0));
  let excessBytes = retentionBytes < 0 ? 0 : totalBytes - retentionBytes;
  for (const [at, { segment, end }] of spans.entries()) {
    if (end > log.highWatermark || (excessBytes < sizes[at]! && !isExpired(remote, segment, nowMs))) break;
    excessBytes -= sizes[at]!;
    start = end;
  }
  return start;
}

/**
 * The segments to delete, oldest first. A zombie leader must not delete what the real leader needs, so an unfinished
 * copy is deleted only once finished copies cover its records (ADR 0059).
 */
export function unneededSegments(remote: RemoteLog, nowMs: number): RemoteSegment[] {
  const { log, leaderEpoch } = remote.partition;
  const { lineage } = remote;
  return remote.all.filter((segment) => {
    const { state, startOffset, endOffset, leaderEpochs } = segment;
    if (state === 'deleteStarted' || endOffset < log.logStartOffset) return true;
    if (leaderEpochs.some((each) => each.leaderEpoch > leaderEpoch)) return false;
    const from = Math.max(startOffset, log.logStartOffset);
    const end = lineage.endOf(segment);
    // Keep a fully divergent segment until it expires: another unclean election could bring its records back.
    if (state === 'copyFinished') return end <= from && isExpired(remote, segment, nowMs);
    return log.config.tiering?.isCopying === false || remote.copiedUntil(from) >= end;
  });
}

function isExpired({ partition }: RemoteLog, { maxTimestampMs }: RemoteSegment, nowMs: number): boolean {
  const { cleanupPolicy, retentionMs } = partition.log.config;
  return cleanupPolicy.has('delete') && retentionMs >= 0 && nowMs - maxTimestampMs > retentionMs;
}
