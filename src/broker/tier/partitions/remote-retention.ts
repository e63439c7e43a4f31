/** Decides where a tiered log begins, and which of its remote segments are no longer needed. Only its leader asks. */
import type { RemoteSegment } from '../metadata/records.ts';
import type { RemoteLog } from './remote-log.ts';

/** The log start after `retention.ms` and `retention.bytes`, which count local and remote records together. */
export function retainedFrom(remote: RemoteLog, nowMs: number): number {
  const { log } = remote.partition;
  const { lineage } = remote;
  const spans = lineage.spans.slice(lineage.indexOf(log.logStartOffset));
  // The store lacks the first records if an earlier leader has deleted them, or if the log start was not saved before a crash.
  const available = Math.min(spans[0]?.segment.startOffset ?? log.localStartOffset, log.localStartOffset);
  let start = Math.max(log.logStartOffset, available);
  const { cleanupPolicy, retentionBytes } = log.config;
  if (!cleanupPolicy.has('delete')) return start;
  // Where segments overlap, the common records count once.
  const sizes = spans.map(({ segment: { startOffset, endOffset, sizeBytes }, end }, at) => {
    const from = Math.max(startOffset, spans[at - 1]?.end ?? 0);
    return (sizeBytes * (end - from)) / (endOffset + 1 - startOffset);
  });
  const totalBytes = sizes.reduce((sum, size) => sum + size, log.tiered.bytesFrom(spans.at(-1)?.end ?? 0));
  let bytesTooMany = retentionBytes < 0 ? 0 : totalBytes - retentionBytes;
  for (const [at, { segment, end }] of spans.entries()) {
    if (end > log.highWatermark || (bytesTooMany < sizes[at]! && !isExpired(remote, segment, nowMs))) break;
    bytesTooMany -= sizes[at]!;
    start = end;
  }
  return start;
}

/**
 * The segments to delete, the oldest first. A broker that only believes that it leads must not delete what the real leader
 * needs. So an unfinished copy goes only when finished ones have its records (ADR 0059).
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
    // It has none of the log's records. Another unclean election could bring its records back.
    if (state === 'copyFinished') return end <= from && isExpired(remote, segment, nowMs);
    return log.config.tiering?.isCopying === false || remote.copiedUntil(from) >= end;
  });
}

function isExpired({ partition }: RemoteLog, { maxTimestampMs }: RemoteSegment, nowMs: number): boolean {
  const { cleanupPolicy, retentionMs } = partition.log.config;
  return cleanupPolicy.has('delete') && retentionMs >= 0 && nowMs - maxTimestampMs > retentionMs;
}
