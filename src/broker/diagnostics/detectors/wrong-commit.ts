import { partitionName } from '../../../../protocol/topic-partition.ts';
import { suggest } from '../../../common/text/advice.ts';
import { count, shellCommand } from '../../../common/text/wording.ts';
import type { FetchHistory, GroupPartition, GroupView } from '../evidence.ts';
import { nameOf, type Sender } from '../libraries.ts';
import {
  type Detection,
  type Detector,
  found,
  hasSeenCommits,
  isFetching,
  ownerReads,
  UNCOMMITTED_MS,
} from './detector.ts';

const RULE = 'Commit the offset of the next record to read, which is the last processed offset plus one';

/** A group commits offsets that cannot be right. */
export const wrongCommit: Detector = ({ groups, nowMs }) =>
  groups.flatMap((group) => beyondTheEnd(group) ?? oneShort(group, nowMs) ?? []);

function beyondTheEnd({ groupId, partitions }: GroupView): Detection | undefined {
  const wrong = partitions.find(isBeyondTheEnd);
  if (wrong === undefined) return undefined;

  const client = (wrong.owner ?? wrong.start?.member)?.client;
  // A group that has not run since the broker started may be obsolete.
  const status = client === undefined ? 'note' : 'warning';
  return describeBeyondTheEnd(groupId, wrong, client, status);
}

function isBeyondTheEnd({ committed, committedBefore, log }: GroupPartition): boolean {
  return log !== undefined && Math.min(committed ?? 0, committedBefore ?? 0) > log.logEndOffset;
}

function describeBeyondTheEnd(
  groupId: string,
  wrong: GroupPartition,
  client: Sender | undefined,
  status: Detection['status'],
): Detection {
  const text =
    `Group ${groupId} has committed offset ${wrong.committed} of ${partitionName(wrong)}, ` +
    `which ends at offset ${wrong.log!.logEndOffset}. After a restart, it will skip records or read them again.`;

  const hint =
    client?.family === 'kafkajs' ? ': String(Number(message.offset) + 1), because the offset is a string' : '';
  const target = `${wrong.topic}:${wrong.partition}`;
  const advice = `${RULE}${hint}.`;
  const commands = [
    suggest(
      'Then stop the group, and move it',
      shellCommand`samsa group reset ${groupId} --topic ${target} --to OFFSET`,
    ),
  ];
  return found(client, { code: 'wrong-commit', status, groupId, topic: wrong.topic, text, advice, commands });
}

/** A handler that is slow on the last record of each partition looks the same, so this is a note. */
function oneShort(group: GroupView, nowMs: number): Detection | undefined {
  const { groupId, partitions } = group;
  const received = partitions.filter((each) => each.committed !== null && lastOfferMs(each) !== undefined);
  const [first] = received;
  if (first === undefined || !hasSeenCommits(group)) return undefined;
  if (!received.every((partition) => isOneShort(partition, nowMs))) return undefined;

  return describeOneShort(groupId, first, received.length - 1);
}

function isOneShort(partition: GroupPartition, nowMs: number): boolean {
  const { log, committed, start } = partition;
  if (start === undefined || log === undefined || log.isTransactional) return false;
  if (committed !== log.highWatermark - 1) return false;

  const idleMs = nowMs - Math.max(start.member.progressMs, lastOfferMs(partition)!);
  const isFetchingAtEnd = (read: FetchHistory) => read.offset === log.highWatermark && isFetching(read, nowMs);
  return idleMs >= UNCOMMITTED_MS && ownerReads(partition).some(isFetchingAtEnd);
}

function describeOneShort(groupId: string, first: GroupPartition, otherCount: number): Detection {
  const { client } = first.owner!;
  const others = otherCount > 0 ? ` The same goes for ${count(otherCount, 'other partition')}.` : '';
  const text =
    `${nameOf(client)} in group ${groupId} has read all of ${partitionName(first)}, ` +
    `but has committed ${first.committed} instead of ${first.committed! + 1}.${others} ` +
    'After a restart, it will receive the last record again.';
  const advice = `Unless the handler is still working on that record, it commits one too few. ${RULE}.`;
  return found(client, { code: 'wrong-commit', status: 'note', groupId, topic: first.topic, text, advice });
}

function lastOfferMs(partition: GroupPartition): number | undefined {
  return ownerReads(partition).at(-1)?.offers.at(-1)?.atMs;
}
