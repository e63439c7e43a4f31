import { suggest } from '../../../common/text/advice.ts';
import { count, shellCommand } from '../../../common/text/wording.ts';
import type { Evidence, FetchHistory, GroupPartition, GroupView } from '../evidence.ts';
import { isSameClient, nameOf, type Sender, termsOf } from '../libraries.ts';
import { type Detection, type Detector, found, ownerReads, SKEW_MS, withMemberReads } from './detector.ts';

/** A consumer has started at the end of a topic that had records, and has received nothing since. */
export const startsAtLatest: Detector = (evidence) => [
  ...evidence.groups.flatMap((group) => ofGroup(group, evidence)),
  ...evidence.tailing.flatMap((reader) => withoutGroup(reader, evidence)),
];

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
