import { partitionName } from '../../../../protocol/topic-partition.ts';
import { suggest } from '../../../common/text/advice.ts';
import { count, shellCommand } from '../../../common/text/wording.ts';
import type { Evidence, FetchHistory, GroupPartition, GroupView, PartitionView } from '../evidence.ts';
import { nameOf, type Sender, termsOf } from '../libraries.ts';
import { type Detection, type Detector, found, LOSS_MS, rewindTo, withMemberReads } from './detector.ts';
import { resumedAt } from './resumptions.ts';

/** Records were deleted before a consumer had read them. A stopped group may be obsolete, so that is a note. */
export const deletedBeforeRead: Detector = (evidence) => [
  ...evidence.groups.flatMap((group) =>
    withMemberReads(group).flatMap(([each, reads]) => ofGroup(group, each, reads, evidence)),
  ),
  ...evidence.troubled.flatMap((log) => ofReaders(log, evidence)),
  ...evidence.deletedJobs.map(ofQueue),
];

function ofQueue({ kind, count: total, ...place }: Evidence['deletedJobs'][number]): Detection {
  const text = `Retention has deleted ${count(total, kind)} of queue ${place.groupId} from ${partitionName(place)}.`;
  const advice = 'Raise or remove retention.ms and retention.bytes. The default retention keeps jobs and dead letters.';
  const commands = [suggest("See the topic's configs", shellCommand`samsa config get topic ${place.topic} --all`)];
  return found(undefined, { code: 'deleted-before-read', status: 'warning', ...place, text, advice, commands });
}

interface Loss {
  readonly kind: 'pending' | 'possible' | 'certain';
  readonly groupId: string | null;
  readonly client?: Sender;
  readonly from: number;
  /** The log start offset when the consumer was refused. */
  readonly deletedTo: number;
  /** Where the consumer has resumed, if that is later. */
  readonly to: number;
  /** Whether an earlier run has received some of these records, and may have handled them. */
  readonly wereSomeReceived?: boolean;
}

function ofGroup(
  group: GroupView,
  partition: GroupPartition,
  reads: readonly FetchHistory[],
  evidence: Evidence,
): Detection[] {
  const { groupId, members, isStable } = group;
  const { committed, log, start } = partition;
  if (log === undefined) return [];
  const failed = reads.findLast(({ outOfRange: skip }) => {
    return skip !== null && evidence.nowMs - skip.atMs < LOSS_MS && (skip.wasReading || skip.offset === start?.offset);
  });

  if (failed?.outOfRange == null || start === undefined) {
    const isStopped = isStable && members.length === 0;
    if (!isStopped || committed === null) return [];
    const to = log.logStartOffset;
    return ofLoss(log, { kind: 'pending', groupId, from: committed, deletedTo: to, to }, evidence);
  }

  const { offset: from, logStartOffset: deletedTo, wasReading } = failed.outOfRange;
  const resumed = Math.max(deletedTo, resumedAt(failed, reads) ?? 0);
  const isRewound = committed !== null && committed >= deletedTo && committed < resumed;
  const to = isRewound ? deletedTo : resumed;

  // Another connection may have fetched the records: an earlier member's, or another application's with this client ID.
  const others = reads.filter(({ outOfRange, firstOffset }) => outOfRange === null && firstOffset <= from);
  const wereReceived = others.some(({ furthestOffset }) => furthestOffset >= (wasReading ? deletedTo : to));
  const wereSomeReceived = others.some(({ offers }) => offers.some(({ endOffset }) => endOffset > from));
  const kind = wereReceived ? 'possible' : 'certain';
  return ofLoss(log, { kind, groupId, client: start.member.client, from, deletedTo, to, wereSomeReceived }, evidence);
}

/** This covers consumers that assign partitions manually. Where a group has the same finding, that one is kept. */
function ofReaders(log: PartitionView, evidence: Evidence): Detection[] {
  return log.reads.flatMap((read) => {
    const { client, outOfRange: skip } = read;
    if (!skip?.wasReading || evidence.nowMs - skip.atMs >= LOSS_MS) return [];
    const to = Math.max(skip.logStartOffset, resumedAt(read, log.reads) ?? 0);
    const range = { from: skip.offset, deletedTo: skip.logStartOffset, to };
    return ofLoss(log, { kind: 'certain', groupId: null, client, ...range }, evidence);
  });
}

function ofLoss(log: PartitionView, loss: Loss, { seenAfter }: Evidence): Detection[] {
  const { from, to } = loss;
  // The offsets may all be those of markers and aborted records. A single one usually is.
  const seen = seenAfter({ topic: log.topic, partition: log.partition, offset: from });
  if ((seen?.offset ?? from + 1) >= to) return [];
  const mayBeNone = log.isTransactional && !seen?.isRecord;
  return [describe(log, mayBeNone ? { ...loss, kind: 'possible' } : loss)];
}

function describe(log: PartitionView, loss: Loss): Detection {
  const { topic, partition } = log;
  const { kind, groupId, client, from, deletedTo, to } = loss;
  const who = groupId === null ? nameOf(client!) : `Group ${groupId}`;
  const upTo = log.isTransactional || loss.wereSomeReceived ? 'up to ' : '';
  const records = `${upTo}${count(to - from, 'record')} of ${partitionName(log)} (offsets ${from} to ${to - 1})`;

  const firstLeft = Math.max(deletedTo, log.logStartOffset);
  const left = to > firstLeft ? ` The last ${to - firstLeft} can still be read.` : '';
  const because =
    to === deletedTo
      ? 'because they were deleted before it read them'
      : `because the first ${deletedTo - from} had been deleted, and it then resumed at offset ${to}`;
  const text = {
    pending: `${who} will never receive ${records}, although its lag includes them: they have been deleted.`,
    possible: `${who} may have missed ${records}, ${because}.${left}`,
    certain: `${who} has missed ${records}, ${because}.${left}`,
  }[kind];

  const resume =
    to > deletedTo && client ? ` To resume at the first record that is left, ${termsOf(client).earliest}.` : '';
  const advice = `Keep consumers running, or keep records longer with retention.ms and retention.bytes.${resume}`;
  const commands = [
    ...(left !== '' && groupId !== null ? [rewindTo(groupId, log, firstLeft)] : []),
    suggest("See the topic's configs", shellCommand`samsa config get topic ${topic} --all`),
  ];
  // A reader without a group may be a tool that tails the topic, and loses nothing that matters.
  const status = kind === 'certain' && groupId !== null ? 'warning' : 'note';
  const subject = { groupId, topic, partition, offset: deletedTo };
  return found(client, { code: 'deleted-before-read', status, ...subject, text, advice, commands });
}
