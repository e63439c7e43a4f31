import { partitionName } from '../../../../protocol/topic-partition.ts';
import { type GroupPartition, type GroupView, RECENT_MS } from '../evidence.ts';
import { count, type Detector, found, memberReads } from './detector.ts';

/** A loss cannot be undone, so it is reported for longer than other events. */
const LOSS_MS = 10 * RECENT_MS;

/** Records were deleted before a group had read them. A stopped group may be obsolete, so that is a note. */
export const deletedBeforeRead: Detector = ({ groups, nowMs }) =>
  groups.flatMap((group) =>
    group.partitions.flatMap((partition) => {
      const { groupId, members, isStable } = group;
      const { committed, log, start } = partition;
      const skip = skipOf(group, partition, nowMs);
      const isStopped = isStable && members.length === 0;
      const from = skip?.offset ?? (isStopped ? committed : null);
      const to = skip?.logStartOffset ?? log?.logStartOffset ?? 0;
      // A single offset may be a transaction marker.
      if (from === null || to - from < 2) return [];
      const records = `${count(to - from, 'record')} of ${partitionName(partition)} (offsets ${from} to ${to - 1})`;
      return found(skip === undefined ? undefined : start?.member.client, {
        code: 'deleted-before-read',
        status: skip === undefined ? 'note' : 'warning',
        groupId,
        topic: partition.topic,
        partition: partition.partition,
        offset: to,
        text:
          skip === undefined
            ? `Group ${groupId} will never receive ${records}, although its lag includes them: they have been deleted.`
            : `Group ${groupId} has missed ${records}, because they were deleted before it read them.`,
        advice: `Keep consumers running, or keep records longer with retention.ms and retention.bytes. See them with: samsa config get topic ${partition.topic} --all`,
      });
    }),
  );

function skipOf(group: GroupView, partition: GroupPartition, nowMs: number) {
  const { start } = partition;
  if (start === undefined) return undefined;
  return memberReads(group, partition)
    .flatMap(({ outOfRange }) => outOfRange ?? [])
    .findLast(({ offset, wasReading, atMs }) => nowMs - atMs < LOSS_MS && (wasReading || offset === start.offset));
}
