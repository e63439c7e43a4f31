import { partitionName } from '../../../../protocol/topic-partition.ts';
import { type GroupPartition, RECENT_MS, type Read, type Start } from '../evidence.ts';
import { nameOf } from '../libraries.ts';
import { type Detector, found, showRecord, withMemberReads } from './detector.ts';

/** Applications commonly retry a record three times. */
const MIN_RETRIES = 4;
const MIN_RESTARTS = 3;
/** More runs per minute than a developer's hot reloads cause. */
const CRASH_LOOP_RUNS = 10;

/**
 * A group receives one offset again and again without getting past it, by retrying or by restarting. A crash looks like
 * a hot reload, so restarts are a note unless they are rapid.
 */
export const poisonPill: Detector = ({ groups, nowMs }) =>
  groups.flatMap((group) =>
    withMemberReads(group).flatMap(([partition, reads]) => {
      const { start, committed } = partition;
      if (start === undefined) return [];
      const retries = retried(reads, start, partition, nowMs);
      const stuck = retries ?? restarted(reads, start, partition, nowMs);
      if (stuck === undefined || (committed ?? -1) > stuck.offset) return [];
      const { offset, times, isCertain } = stuck;
      const { client } = start.member;
      return found(client, {
        code: 'poison-pill',
        status: isCertain ? 'warning' : 'note',
        groupId: group.groupId,
        topic: partition.topic,
        partition: partition.partition,
        offset,
        text: `${nameOf(client)} in group ${group.groupId} has received offset ${offset} of ${partitionName(partition)} ${times} times without committing it${retries === undefined ? ', and has restarted in between' : ''}.`,
        advice: `${isCertain ? 'This' : 'Unless that is on purpose, this'} record, or an uncommitted one after it, may be crashing your handler. Catch the error, and skip or dead-letter the record. See it with: ${showRecord(partition, offset)}`,
      });
    }),
  );

function retried(reads: readonly Read[], { rejoins }: Start, { committed, log }: GroupPartition, nowMs: number) {
  const rewinds = reads.flatMap(({ rewind }) => rewind ?? []).sort((a, b) => b.atMs - a.atMs);
  const [latest] = rewinds;
  if (latest === undefined || nowMs - latest.atMs > RECENT_MS) return undefined;
  const same = rewinds.filter(({ offset }) => offset === latest.offset);
  const retries = same.reduce((sum, { count }) => sum + count, 0);
  // Each rebalance also sends a consumer back to its committed offset.
  if (retries - rejoins < MIN_RETRIES) return undefined;
  // An application that never commits may be replaying the topic.
  const isCertain = committed !== null || latest.offset !== log?.logStartOffset;
  return { offset: latest.offset, times: retries + same.length, isCertain };
}

function restarted(reads: readonly Read[], start: Start, { log }: GroupPartition, nowMs: number) {
  if (start.restarts < MIN_RESTARTS || nowMs - start.atMs > RECENT_MS || log === undefined) return undefined;
  const offset = start.offset >= 0 ? start.offset : log.logStartOffset;
  const runs = reads.filter((read) => read.firstOffset === offset && read.firstDeliveryMs !== null);
  // What follows the last record of a transaction is its marker, which many clients do not commit.
  const isOnlyMarker = log.isTransactional && log.highWatermark === offset + 1;
  if (runs.length <= MIN_RESTARTS || isOnlyMarker) return undefined;
  const times = Math.min(runs.length, start.restarts + 1);
  const recentRuns = runs.filter(({ firstMs }) => nowMs - firstMs < RECENT_MS).length;
  return { offset, times, isCertain: Math.min(times, recentRuns) >= CRASH_LOOP_RUNS };
}
