import { fetchesInBackground, nameOf, type Sender, termsOf } from '../libraries.ts';
import {
  type Detector,
  type Found,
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
      const { start, owner, topic, log } = partition;
      if (start === undefined || owner === undefined || nowMs - start.atMs < UNCOMMITTED_MS) continue;
      const mayHang = fetchesInBackground(owner.client);
      // A group that has committed in the past is more likely stalled.
      if (mayHang && start.offset >= 0) continue;
      // A consumer that has stopped fetching is still busy with its first records.
      const read = ownerReads(partition)
        .filter((each) => isFetching(each, nowMs))
        .find(
          ({ firstDeliveryMs, firstMs, firstOffset, offset }) =>
            firstDeliveryMs !== null &&
            nowMs - firstDeliveryMs >= UNCOMMITTED_MS &&
            firstMs >= start.member.joinedMs - SKEW_MS &&
            // A single offset may be a transaction marker.
            offset - Math.max(firstOffset, start.offset) > (log?.isTransactional ? 1 : 0),
        );
      if (read === undefined) continue;
      return describe(groupId, topic, owner.client, nowMs - Math.max(start.atMs, read.firstDeliveryMs!));
    }
    return [];
  });

function describe(groupId: string, topic: string, client: Sender, forMs: number): Found {
  const text = `${nameOf(client)} has been reading ${topic} for ${seconds(forMs)}, but its group ${groupId} has committed nothing in that time. After a restart, it will not resume where it stopped.`;
  const orHangs = fetchesInBackground(client) ? ' If it already does, check whether the handler is hanging.' : '';
  const advice = `${termsOf(client).commit}.${orHangs}`;
  return found(client, { code: 'never-commits', status: 'note', groupId, topic, text, advice });
}
