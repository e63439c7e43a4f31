import { partitionName } from '../../../../protocol/topic-partition.ts';
import { suggest } from '../../../common/text/advice.ts';
import { count, shellCommand } from '../../../common/text/wording.ts';
import type { Evidence, FetchHistory, GroupPartition, GroupView } from '../evidence.ts';
import { isSameClient, nameOf, type Sender, termsOf } from '../libraries.ts';
import {
  type Detection,
  type Detector,
  found,
  LOSS_MS,
  ownerReads,
  rewindTo,
  SKEW_MS,
  withMemberReads,
} from './detector.ts';
import { startOf } from './resumptions.ts';

/** A consumer has started at the end of a topic that had records, and has received nothing since, or has restarted there. */
export const startsAtLatest: Detector = (evidence) => [
  ...evidence.groups.flatMap((group) => {
    const restarts = group.partitions.flatMap((partition) => ofRestart(group, partition, evidence) ?? []);
    const first = ofGroup(group, evidence).filter(({ topic }) => restarts.every((each) => each.topic !== topic));
    return [...restarts, ...first];
  }),
  ...evidence.tailing.flatMap((reader) => withoutGroup(reader, evidence)),
];

/** A run has ended before the group's first commit, and the next one has started at a later end of the partition. */
function ofRestart(group: GroupView, partition: GroupPartition, { nowMs, isFinal }: Evidence): Detection | undefined {
  const { freshStarts, log, committed } = partition;
  if (group.isManaged || freshStarts === undefined || log === undefined) return undefined;
  const runs = freshStarts.runs.filter((run) => startOf(run, log) !== null);
  const first = runs[0];
  const last = runs.at(-1);
  if (first?.start == null || !last?.start?.isLatest || nowMs - last.start.atMs >= LOSS_MS) return undefined;

  const from = first.start.offset;
  const to = last.start.offset;
  const isRewound = Math.min(committed ?? to, freshStarts.lowestCommit ?? to) < to;
  if (to - from <= Number(log.isTransactional) || isRewound) return undefined;

  // An application that never commits may want only the records that arrive while it runs.
  const isCommitting = group.partitions.some((each) => each.committed !== null);
  const status = isCommitting || isFinal ? 'warning' : 'note';
  const { groupId } = group;
  const { client } = last.member;
  const wereFetched = log.reads.some(
    (read) =>
      isSameClient(read.client, first.member.client) &&
      read.offers.some(({ endOffset, atMs }) => endOffset > from && atMs < last.atMs),
  );
  const upTo = wereFetched || log.isTransactional ? 'up to ' : '';
  const text =
    `${nameOf(client)} has skipped ${upTo}${count(to - from, 'record')} of ${partitionName(log)} (offsets ${from} to ${to - 1}), ` +
    `because its group ${groupId} had not committed yet, and started at the latest again.` +
    (wereFetched ? ' An earlier run had fetched records from there, and may not have handled them.' : '');
  const advice = `So that a restart before the first commit skips nothing, ${termsOf(client).earliest}.`;
  const firstLeft = Math.max(from, log.logStartOffset);
  const commands = firstLeft < to ? [rewindTo(groupId, log, firstLeft)] : [];
  const subject = { groupId, topic: log.topic, partition: log.partition };
  return found(client, { code: 'starts-at-latest', status, ...subject, text, advice, commands });
}

function ofGroup(group: GroupView, { isFinal }: Evidence): Detection[] {
  const { groupId } = group;
  const partitions = withMemberReads(group).map(([partition, reads]) => {
    // A test may stop its consumer before it checks the findings.
    const hasStopped = isFinal && group.members.length === 0;
    const skipped = skippedIn(partition, hasStopped ? reads : ownerReads(partition));
    return { ...partition, reads, skipped };
  });

  const byTopic = Map.groupBy(partitions, ({ topic }) => topic);
  return [...byTopic].flatMap(([topic, ofTopic]) => {
    const first = ofTopic.find(({ skipped }) => skipped > 0);
    const client = (first?.owner ?? first?.start?.member)?.client;
    if (client === undefined) return [];

    const hasReceived = ofTopic.some(({ reads }) => reads.some(hasDelivered));
    const status = isFinal && !hasReceived ? 'warning' : 'note';
    return describeGroup(client, groupId, topic, recordsIn(ofTopic), status);
  });
}

function describeGroup(client: Sender, groupId: string, topic: string, records: string, status: Detection['status']) {
  const text =
    `${nameOf(client)} has skipped the ${records} already in ${topic}, ` +
    `because its group ${groupId} had no committed offset and started at the latest.`;

  const advice = `To read existing records, ${termsOf(client).earliest}.`;
  const commands = [
    suggest(
      'If the group has committed since, stop it and rewind it',
      shellCommand`samsa group reset ${groupId} --topic ${topic} --to earliest`,
    ),
  ];
  return found(client, { code: 'starts-at-latest', status, groupId, topic, text, advice, commands });
}

/** Always a note: a consumer that stores its own offsets and has caught up looks the same. */
function withoutGroup(
  { client, topic, logs }: Evidence['tailing'][number],
  { nowMs, settleMs }: Evidence,
): Detection[] {
  const reads = logs.flatMap((log) => log.reads.findLast((read) => isSameClient(read.client, client)) ?? []);
  const isDeliberate = client.family === 'samsa' || /StreamThread|StateUpdater/.test(client.clientId);
  if (isDeliberate || reads.some(hasDelivered)) return [];

  const hasSkipped = reads.some(({ skipped, firstMs }) => skipped > 0 && nowMs - firstMs >= settleMs);
  return hasSkipped ? [describeReader(client, topic, recordsIn(reads))] : [];
}

function describeReader(client: Sender, topic: string, records: string): Detection {
  const text =
    `${nameOf(client)} has skipped the ${records} already in ${topic}, ` +
    'because it started at the latest offset, without a group. Nothing has arrived since.';
  const advice = `To read existing records, ${termsOf(client).earliest}, or seek to the beginning.`;
  return found(client, { code: 'starts-at-latest', status: 'note', topic, text, advice });
}

function hasDelivered({ firstDeliveryMs }: FetchHistory): boolean {
  return firstDeliveryMs !== null;
}

function recordsIn(parts: readonly Pick<FetchHistory, 'skipped'>[]): string {
  const total = parts.reduce((sum, { skipped }) => sum + skipped, 0);
  return count(total, 'record');
}

function skippedIn({ start, committed }: GroupPartition, reads: readonly FetchHistory[]): number {
  if (start?.offset !== -1) return 0;

  const read = reads.find((each) => {
    const beganAfterJoin = each.firstMs >= start.member.joinedMs - SKEW_MS;
    const hasCommittedOtherOffset = (committed ?? each.firstOffset) !== each.firstOffset;
    return each.skipped > 0 && !hasDelivered(each) && beganAfterJoin && !hasCommittedOtherOffset;
  });
  return read?.skipped ?? 0;
}
