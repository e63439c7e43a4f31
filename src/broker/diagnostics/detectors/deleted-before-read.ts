import { partitionName, type TopicPartition } from '../../../../protocol/topic-partition.ts';
import { suggest } from '../../../common/text/advice.ts';
import { count, shellCommand } from '../../../common/text/wording.ts';
import {
  type Evidence,
  type FetchHistory,
  type GroupPartition,
  type GroupView,
  type PartitionView,
  RECENT_MS,
} from '../evidence.ts';
import { nameOf, type Sender } from '../libraries.ts';
import { type Detection, type Detector, found, withMemberReads } from './detector.ts';

/** A loss cannot be undone, so it is reported for longer than other events. */
const LOSS_MS = 10 * RECENT_MS;
const BECAUSE = 'because they were deleted before it read them';

/** Records were deleted before a consumer had read them. A stopped group may be obsolete, so that is a note. */
export const deletedBeforeRead: Detector = ({ groups, troubled, deletedJobs, nowMs }) => [
  ...groups.flatMap((group) => withMemberReads(group).flatMap(([each, reads]) => ofGroup(group, each, reads, nowMs))),
  ...troubled.flatMap((log) => ofReaders(log, nowMs)),
  ...deletedJobs.map(ofQueue),
];

function ofQueue({ kind, count: total, ...place }: Evidence['deletedJobs'][number]): Detection {
  const text = `Retention has deleted ${count(total, kind)} of queue ${place.groupId} from ${partitionName(place)}.`;
  const advice = 'Raise or remove retention.ms and retention.bytes. The default retention keeps jobs and dead letters.';
  const commands = [suggest("See the topic's configs", shellCommand`samsa config get topic ${place.topic} --all`)];
  return found(undefined, { code: 'deleted-before-read', status: 'warning', ...place, text, advice, commands });
}

function ofGroup(
  group: GroupView,
  partition: GroupPartition,
  reads: readonly FetchHistory[],
  nowMs: number,
): Detection[] {
  const { groupId, members, isStable } = group;
  const { committed, log, start } = partition;
  const skip = reads
    .flatMap(({ outOfRange }) => outOfRange ?? [])
    .findLast(({ offset, wasReading, atMs }) => nowMs - atMs < LOSS_MS && (wasReading || offset === start?.offset));

  if (skip === undefined || start === undefined) {
    const isStopped = isStable && members.length === 0;
    if (!isStopped || committed === null || log === undefined) return [];
    return ofDeletedRange(partition, committed, log.logStartOffset, { kind: 'pending', groupId });
  }

  const { offset: from, logStartOffset: to } = skip;
  // Another connection may have fetched the records: an earlier member's, or another application's with this client ID.
  const wereReceived = reads.some(
    ({ outOfRange, firstOffset, furthestOffset }) => outOfRange === null && firstOffset <= from && furthestOffset >= to,
  );
  const kind = wereReceived ? 'possible' : 'certain';
  return ofDeletedRange(partition, from, to, { kind, groupId, client: start.member.client });
}

/** This covers consumers that assign partitions manually. Where a group has the same finding, that one is kept. */
function ofReaders(log: PartitionView, nowMs: number): Detection[] {
  return log.reads.flatMap(({ client, outOfRange: skip }) => {
    if (!skip?.wasReading || nowMs - skip.atMs >= LOSS_MS) return [];
    return ofDeletedRange(log, skip.offset, skip.logStartOffset, { kind: 'certain', groupId: null, client });
  });
}

interface Loss {
  readonly kind: 'pending' | 'possible' | 'certain';
  readonly groupId: string | null;
  readonly client?: Sender;
}

function ofDeletedRange(partition: TopicPartition, from: number, to: number, loss: Loss): Detection[] {
  // A single offset may be a transaction marker.
  if (to - from < 2) return [];

  // A reader without a group may be a tool that tails the topic, and loses nothing that matters.
  const status = loss.kind === 'certain' && loss.groupId !== null ? 'warning' : 'note';
  return [describe(partition, from, to, loss, status)];
}

function describe(
  { topic, partition }: TopicPartition,
  from: number,
  to: number,
  { kind, groupId, client }: Loss,
  status: Detection['status'],
): Detection {
  const who = groupId === null ? nameOf(client!) : `Group ${groupId}`;
  const name = partitionName({ topic, partition });
  const records = `${count(to - from, 'record')} of ${name} (offsets ${from} to ${to - 1})`;
  const text = {
    pending: `${who} will never receive ${records}, although its lag includes them: they have been deleted.`,
    possible: `${who} may have missed ${records}, ${BECAUSE}.`,
    certain: `${who} has missed ${records}, ${BECAUSE}.`,
  }[kind];

  const advice = 'Keep consumers running, or keep records longer with retention.ms and retention.bytes.';
  const commands = [suggest("See the topic's configs", shellCommand`samsa config get topic ${topic} --all`)];
  return found(client, {
    code: 'deleted-before-read',
    status,
    groupId,
    topic,
    partition,
    offset: to,
    text,
    advice,
    commands,
  });
}
