import { partitionName } from '../../../../protocol/topic-partition.ts';
import { count, shellCommand } from '../../../common/collections/wording.ts';
import { type Evidence, type GroupPartition, type GroupView, RECENT_MS, type Read } from '../evidence.ts';
import { isSameClient, nameOf } from '../libraries.ts';
import {
  type Detector,
  type Found,
  found,
  hasSeenCommits,
  isFetching,
  SKEW_MS,
  seconds,
  showAndSkip,
  showRecord,
} from './detector.ts';

/** A consumer that is gone is reported for this long. */
const GONE_MS = 10 * RECENT_MS;

/**
 * A consumer has had records to process for a while, and has committed nothing. A long job looks like a hung handler, and
 * a shutdown like a crash, so it is a note. A queue that delivers nothing while its workers are idle is a warning.
 */
export const stalledConsumer: Detector = (evidence) => [
  ...evidence.groups.flatMap((group) =>
    hasSeenCommits(group) ? group.partitions.flatMap((each) => stalled(group, each, evidence)).slice(0, 3) : [],
  ),
  ...evidence.queues.flatMap(({ groupId, sinceMs, maxLocks, waiting, ...record }) => {
    if (evidence.nowMs - sinceMs < stallMs(evidence)) return [];
    const raise = shellCommand`samsa config set group ${groupId} share.partition.max.record.locks=4000`;
    return found(undefined, {
      code: 'stalled-consumer',
      status: 'warning',
      groupId,
      ...record,
      text: `Queue ${groupId} has delivered nothing for ${seconds(evidence.nowMs - sinceMs)}, with ${count(waiting, 'record')} waiting, because offset ${record.offset} of ${partitionName(record)} is unfinished. A partition delivers at most ${maxLocks} records past its oldest unfinished one.`,
      advice: `Give the handler a timeout, or move long jobs to a queue of their own.${maxLocks < 4000 ? ` To wait less often, run: ${raise}.` : ''} See the job with: ${showRecord(record, record.offset)}`,
    });
  }),
];

/** 30 seconds, or 3 for a test whose wait has already failed. */
function stallMs({ settleMs }: Evidence): number {
  return Math.max(6 * settleMs, 3000);
}

function stalled({ groupId, members }: GroupView, partition: GroupPartition, evidence: Evidence): Found[] {
  const { nowMs, settleMs, isFinal } = evidence;
  const { start, log, owner, committed } = partition;
  if (start === undefined || log === undefined) return [];
  const { client, joinedMs, progressMs, end, endedMs } = start.member;
  const isMember = owner?.memberId === start.member.memberId;
  // Outside a test, a consumer that was killed is usually being restarted.
  const isGone = end === 'left' || (isFinal && end === 'disconnected');
  if ((!isMember && members.length > 0) || (end !== null && !isGone)) return [];
  const read = log.reads.findLast(
    (each) =>
      isSameClient(each.client, client) &&
      each.fetchedMs >= joinedMs - SKEW_MS &&
      each.firstMs <= (endedMs ?? nowMs) &&
      (isGone || each.closedMs === null),
  );
  if (read === undefined) return [];
  const offset = committed ?? read.firstOffset;
  const offer = read.offers.find(({ endOffset }) => endOffset > offset + Number(log.isTransactional));
  if (offer === undefined || offset < log.logStartOffset) return [];
  // An application that never commits, and one that skips aborted records, go on fetching without a commit.
  const mayHaveRead = committed === null || (log.isTransactional && read.furthestOffset >= offer.endOffset);
  if (mayHaveRead && (isGone ? hasFetchedOn(read) : isFetching(read, nowMs, stallMs(evidence)))) return [];
  const forMs = nowMs - (endedMs ?? Math.max(progressMs, offer.atMs));
  // kafkajs waits for about ten seconds before it restarts a consumer.
  if (isGone ? forMs < 4 * settleMs || forMs > GONE_MS : forMs < stallMs(evidence)) return [];
  const [at, see] = [`offset ${offset} of ${partitionName(partition)}`, showAndSkip(groupId, partition, offset)];
  const hasGivenUp = isGone && read.rewind?.offset === offset && read.rewind.count > start.rejoins;
  return [
    found(client, {
      code: 'stalled-consumer',
      status: isFinal && hasGivenUp ? 'warning' : 'note',
      groupId,
      topic: partition.topic,
      partition: partition.partition,
      offset,
      text: isGone
        ? `${nameOf(client)} has left group ${groupId} at ${at}, without committing the records that it had received from there. Nobody has taken over.`
        : `${nameOf(client)} in group ${groupId} has been at ${at} for at least ${seconds(forMs)}, with a lag of ${log.highWatermark - offset}.${isMember ? '' : ' It is still connected, but its session has expired.'}`,
      advice: isGone
        ? `Unless it was shut down, this record or one after it has crashed it. ${client.family === 'kafkajs' ? 'kafkajs does not restart after a SyntaxError or TypeError. ' : ''}Catch errors in the handler. ${see}`
        : `Unless its work takes this long, the handler is hanging on this record or one after it${client.family === 'librdkafka' ? ', or with auto-commit on the one before' : ''}. Give its calls a timeout. ${see}`,
    }),
  ];
}

function hasFetchedOn({ furthestOffset, firstOffset }: Read): boolean {
  return furthestOffset > firstOffset;
}
