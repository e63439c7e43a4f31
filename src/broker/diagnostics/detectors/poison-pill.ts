import { partitionName } from '../../../../protocol/topic-partition.ts';
import { type GroupPartition, RECENT_MS, type Read, type Start } from '../evidence.ts';
import { nameOf } from '../libraries.ts';
import { type Detector, found, memberReads, showRecord } from './detector.ts';

/** Applications commonly retry a record three times. */
const MIN_RETRIES = 4;
const MIN_RESTARTS = 3;

/**
 * A group receives one offset again and again without getting past it, by retrying or by restarting. A crash looks like
 * a hot reload, so restarts are a note.
 */
export const poisonPill: Detector = ({ groups, nowMs }) =>
  groups.flatMap((group) =>
    group.partitions.flatMap((partition) => {
      const { start, committed } = partition;
      if (start === undefined) return [];
      const reads = memberReads(group, partition);
      const retries = retried(reads, start, nowMs);
      const stuck = retries ?? restarted(reads, start, partition, nowMs);
      if (stuck === undefined || (committed ?? -1) > stuck.offset) return [];
      const { offset, times } = stuck;
      const { client } = start.member;
      return found(client, {
        code: 'poison-pill',
        status: retries === undefined ? 'note' : 'warning',
        groupId: group.groupId,
        topic: partition.topic,
        partition: partition.partition,
        offset,
        text: `${nameOf(client)} in group ${group.groupId} has received offset ${offset} of ${partitionName(partition)} ${times} times without committing it${retries === undefined ? ', and has restarted in between' : ''}.`,
        advice: `${retries === undefined ? 'Unless you restarted it, this' : 'This'} record, or an uncommitted one after it, may be crashing your handler. Catch the error, and skip or dead-letter the record. See it with: ${showRecord(partition, offset)}`,
      });
    }),
  );

function retried(reads: readonly Read[], { rejoins }: Start, nowMs: number) {
  const rewinds = reads.flatMap(({ rewind }) => rewind ?? []).sort((a, b) => b.atMs - a.atMs);
  const [latest] = rewinds;
  if (latest === undefined || nowMs - latest.atMs > RECENT_MS) return undefined;
  const same = rewinds.filter(({ offset }) => offset === latest.offset);
  const retries = same.reduce((sum, { count }) => sum + count, 0);
  // Each rebalance also sends a consumer back to its committed offset.
  return retries - rejoins >= MIN_RETRIES ? { offset: latest.offset, times: retries + same.length } : undefined;
}

function restarted(reads: readonly Read[], start: Start, { log }: GroupPartition, nowMs: number) {
  if (start.restarts < MIN_RESTARTS || nowMs - start.atMs > RECENT_MS || log === undefined) return undefined;
  const offset = start.offset >= 0 ? start.offset : log.logStartOffset;
  const { length: times } = reads.filter((read) => read.firstOffset === offset && read.firstDeliveryMs !== null);
  // What follows the last record of a transaction is its marker, which many clients do not commit.
  const isOnlyMarker = log.isTransactional && log.highWatermark === offset + 1;
  return times > MIN_RESTARTS && !isOnlyMarker ? { offset, times: Math.min(times, start.restarts + 1) } : undefined;
}
