import type { FetchHistory, GroupPartition, Start } from '../evidence.ts';
import { fetchesInBackground, nameOf, type Sender, termsOf } from '../libraries.ts';
import {
  type Detection,
  type Detector,
  found,
  isFetching,
  ownerReads,
  SKEW_MS,
  seconds,
  UNCOMMITTED_MS,
} from './detector.ts';

/** A group has been receiving records for a while and has committed none. Some applications store offsets elsewhere. */
export const neverCommits: Detector = ({ groups, nowMs }) =>
  groups.flatMap(({ groupId, isManaged, partitions }) => {
    const hasCommitted = partitions.some(({ committed, start }) => start && (committed ?? -1) !== start.offset);
    if (isManaged || hasCommitted || groupId.startsWith('console-consumer-')) return [];

    for (const partition of partitions) {
      const finding = ofPartition(groupId, partition, nowMs);
      if (finding !== undefined) return finding;
    }
    return [];
  });

function ofPartition(groupId: string, partition: GroupPartition, nowMs: number): Detection | undefined {
  const { start, owner, topic } = partition;
  if (start === undefined || owner === undefined || nowMs - start.atMs < UNCOMMITTED_MS) return undefined;

  // A group that has committed in the past is more likely stalled.
  const mayHang = fetchesInBackground(owner.client);
  if (mayHang && start.offset >= 0) return undefined;

  // A consumer that has stopped fetching is still busy with its first records.
  const fetching = ownerReads(partition).filter((read) => isFetching(read, nowMs));
  const overdue = fetching.find((read) => isCommitOverdue(read, start, partition, nowMs));
  if (overdue === undefined) return undefined;

  const forMs = nowMs - Math.max(start.atMs, overdue.firstDeliveryMs!);
  return describe(groupId, topic, owner.client, forMs);
}

function isCommitOverdue(read: FetchHistory, start: Start, { log }: GroupPartition, nowMs: number): boolean {
  const { firstDeliveryMs, firstMs, firstOffset, offset } = read;
  const hasHadTime = firstDeliveryMs !== null && nowMs - firstDeliveryMs >= UNCOMMITTED_MS;
  const beganAfterJoin = firstMs >= start.member.joinedMs - SKEW_MS;
  // A single offset may be a transaction marker.
  const hasAdvanced = offset - Math.max(firstOffset, start.offset) > (log?.isTransactional ? 1 : 0);
  return hasHadTime && beganAfterJoin && hasAdvanced;
}

function describe(groupId: string, topic: string, client: Sender, forMs: number): Detection {
  const text =
    `${nameOf(client)} has been reading ${topic} for ${seconds(forMs)}, ` +
    `but its group ${groupId} has committed nothing in that time. ` +
    'After a restart, it will not resume where it stopped.';

  const orHangs = fetchesInBackground(client) ? ' If it already does, check whether the handler is hanging.' : '';
  const advice = `${termsOf(client).commit}.${orHangs}`;
  return found(client, { code: 'never-commits', status: 'note', groupId, topic, text, advice });
}
