import { suggest } from '../../../common/text/advice.ts';
import { shellCommand } from '../../../common/text/wording.ts';
import { type Evidence, type GroupPartition, type GroupView, RECENT_MS } from '../evidence.ts';
import { nameOf, termsOf } from '../libraries.ts';
import { type Detection, type Detector, found } from './detector.ts';

/** A consumer is reported for this long after it has joined. */
const REPORTED_MS = 10 * RECENT_MS;

/**
 * A consumer has received nothing, because its group had already committed every record. Any restart can look like
 * this.
 */
export const alreadyConsumed: Detector = (evidence) =>
  evidence.groups.flatMap((group) => {
    const consumed = consumedPartition(group, evidence);
    return consumed === undefined ? [] : describe(group, consumed);
  });

function consumedPartition({ isManaged, partitions }: GroupView, { nowMs, settleMs }: Evidence) {
  const started = partitions.filter(({ start }) => start !== undefined);
  if (isManaged || !started.every(hasResumedAtEnd)) return undefined;

  const isRecent = (joinedMs: number) => nowMs - joinedMs >= settleMs && nowMs - joinedMs < REPORTED_MS;
  return started.find(({ start, log }) => start!.offset > log!.logStartOffset && isRecent(start!.member.joinedMs));
}

function hasResumedAtEnd({ start, log, committed }: GroupPartition): boolean {
  if (start === undefined || log === undefined || start.member.hasCommitted) return false;

  // Many clients do not commit the marker that follows the last record of a transaction.
  const isAtEnd = Math.max(start.offset, log.logStartOffset) >= log.highWatermark - Number(log.isTransactional);
  return isAtEnd && start.offset === (committed ?? -1);
}

function describe({ groupId }: GroupView, { topic, start }: GroupPartition): Detection {
  const { client } = start!.member;
  const terms = termsOf(client);

  const text =
    `${nameOf(client)} has received nothing since it started, ` +
    `because its group ${groupId} had already committed all records of ${topic}.`;
  const advice =
    `A group resumes at its committed offsets, even if you ${terms.earliest}. ` +
    `To read the records again, use a new ${terms.groupId}, or reset the group's offsets.`;
  const commands = [
    suggest(
      'Stop the group, and then rewind it',
      shellCommand`samsa group reset ${groupId} --topic ${topic} --to earliest`,
    ),
  ];
  return found(client, { code: 'already-consumed', status: 'note', groupId, topic, text, advice, commands });
}
