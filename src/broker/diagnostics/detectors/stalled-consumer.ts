import { partitionName } from '../../../../protocol/topic-partition.ts';
import { count } from '../../../common/text/wording.ts';
import {
  type Evidence,
  type FetchHistory,
  type GroupPartition,
  type GroupView,
  RECENT_MS,
  type Start,
} from '../evidence.ts';
import { isSameClient, nameOf, type Sender } from '../libraries.ts';
import {
  type Detection,
  type Detector,
  found,
  hasSeenCommits,
  isFetching,
  MAX_TOPICS,
  type Remedy,
  SKEW_MS,
  type Stop,
  seconds,
  showAndSkip,
  showRecord,
  stallMs,
  UNCOMMITTED_MS,
} from './detector.ts';

/** A consumer that has exited is reported for this long. */
const EXITED_MS = 10 * RECENT_MS;

interface Stall extends Stop {
  readonly cause: ReturnType<typeof causeWhileRunning | typeof causeOfExit>;
  readonly client: Sender;
  readonly forMs: number;
  readonly lag: number;
}

/**
 * A consumer has had records to process for a while, and has committed nothing. A long job looks like a hung handler,
 * and a shutdown like a crash, so it is a note. A group gets one finding per cause, however many partitions are
 * affected.
 */
export const stalledConsumer: Detector = (evidence) =>
  evidence.groups.filter(hasSeenCommits).flatMap((group) => {
    const stalls = group.partitions.flatMap((each) => stallOf(group, each, evidence) ?? []);
    const byCause = Map.groupBy(stalls, ({ cause }) => cause);
    return Array.from(byCause.values(), (same) => describe(group, same, evidence));
  });

function stallOf({ members }: GroupView, view: GroupPartition, evidence: Evidence): Stall | undefined {
  const { nowMs, settleMs, isFinal } = evidence;
  const { topic, partition, start, log, owner, committed } = view;
  if (start === undefined || log === undefined) return undefined;

  const { memberId, client, joinedMs, progressMs, end, endedMs } = start.member;
  const isOwner = owner?.memberId === memberId;
  // Outside a test, a consumer that was killed is usually being restarted.
  const hasExited = end === 'left' || (isFinal && end === 'disconnected');
  const isBeingReplaced = (!isOwner && members.length > 0) || (end !== null && !hasExited);
  if (isBeingReplaced) return undefined;

  const reads = log.reads.filter((each) => isSameClient(each.client, client) && each.firstMs <= (endedMs ?? nowMs));
  const read = reads.findLast((each) => each.fetchedMs >= joinedMs - SKEW_MS && (hasExited || each.closedMs === null));
  if (read === undefined) return undefined;

  const { firstOffset, furthestOffset } = read;
  const offset = committed ?? firstOffset;
  const uncommitted = read.offers.find(({ endOffset }) => endOffset > offset + Number(log.isTransactional));
  if (uncommitted === undefined || offset < log.logStartOffset) return undefined;

  // Most clients prefetch, so their fetches prove no progress if they die before the first auto-commit is due.
  const diedEarly =
    end === 'disconnected' && client.family !== 'kafkajs' && endedMs! - uncommitted.atMs < UNCOMMITTED_MS;
  const mayNeverCommit = committed === null && !diedEarly;
  const mayBeAborted = log.isTransactional && furthestOffset >= uncommitted.endOffset;
  const keptFetching = hasExited ? furthestOffset > firstOffset : isFetching(read, nowMs, stallMs(evidence));
  if (keptFetching && (mayNeverCommit || mayBeAborted)) return undefined;

  const forMs = nowMs - (endedMs ?? Math.max(progressMs, uncommitted.atMs));
  // kafkajs waits for about ten seconds before it restarts a consumer.
  const isDue = hasExited ? forMs >= 4 * settleMs && forMs <= EXITED_MS : forMs >= stallMs(evidence);
  if (!isDue) return undefined;

  const cause = hasExited
    ? causeOfExit(start, offset, read, reads)
    : causeWhileRunning(start, isOwner, forMs, evidence);
  const lag = log.highWatermark - offset;
  return { topic, partition, offset, firstOffset, wasKilled: end === 'disconnected', cause, client, forMs, lag };
}

/**
 * kafkajs sends heartbeats between records, so they show that its handler returns. Other clients send them in the
 * background, and so does kafkajs in a cluster, whenever a fetch from another broker is empty.
 */
function causeWhileRunning({ member }: Start, isOwner: boolean, forMs: number, { nowMs, brokerCount }: Evidence) {
  if (!isOwner) return 'session expired';
  const heartbeatsShowProgress = member.client.family === 'kafkajs' && brokerCount === 1;
  const sendsHeartbeats = nowMs - member.lastRequestMs < forMs / 2;
  return heartbeatsShowProgress && sendsHeartbeats ? 'slow' : 'slow or hung';
}

function causeOfExit({ rejoins }: Start, offset: number, read: FetchHistory, reads: readonly FetchHistory[]) {
  const hasRetried = read.rewind?.offset === offset && read.rewind.count > rejoins;
  if (hasRetried) return 'exited after retries';
  const earlierRuns = reads.filter(({ closedMs }) => closedMs !== null && closedMs <= read.firstMs);
  const wasReceivedBefore = earlierRuns.some(({ offers }) => offers.some(({ endOffset }) => endOffset > offset));
  return read.firstOffset === offset && wasReceivedBefore ? 'exited again' : 'exited';
}

function describe({ groupId }: GroupView, stalls: readonly Stall[], { isFinal }: Evidence): Detection {
  const first = stalls[0]!;
  const { cause, client, topic, partition, offset } = first;
  const topics = [...new Set(stalls.map((each) => each.topic))].slice(0, MAX_TOPICS);
  const text = textFor(groupId, stalls);
  const common = { groupId, topic, topics, text, ...adviceFor(groupId, first) };
  if (cause === 'slow') return found(client, { ...common, code: 'slow-batch', status: 'note' });

  const status = isFinal && cause === 'exited after retries' ? 'warning' : 'note';
  const finding = found(client, { ...common, code: 'stalled-consumer', status, partition, offset });
  // A running member may have handled a malformed record, and be about to commit it.
  return isFinal && cause !== 'slow or hung' ? { ...finding, stops: stalls } : finding;
}

function textFor(groupId: string, stalls: readonly Stall[]): string {
  const first = stalls[0]!;
  const { cause, client, offset, forMs } = first;
  const totalLag = stalls.reduce((sum, { lag }) => sum + lag, 0);
  const lasting = `for at least ${seconds(forMs)}, with a lag of ${totalLag}`;
  if (cause === 'slow') {
    return (
      `${nameOf(client)} in group ${groupId} has not committed ${lasting}. ` +
      'It still sends heartbeats, so unless it is paused, it is slowly working through a batch.'
    );
  }

  const others = stalls.length > 1 ? ` (and is behind in ${count(stalls.length - 1, 'other partition')})` : '';
  const at = `offset ${offset} of ${partitionName(first)}${others}`;
  const waiting = `${nameOf(client)} in group ${groupId} has been at ${at} ${lasting}.`;
  const left =
    `${nameOf(client)} has left group ${groupId} at ${at}, ` +
    'without committing the records that it had received from there. Nobody has taken over.';

  return {
    'slow or hung': waiting,
    'session expired': `${waiting} It is still connected, but its session has expired.`,
    exited: left,
    'exited again': `${left} Its previous run did not get past that offset either.`,
    'exited after retries': `${left} It had retried that offset.`,
  }[cause];
}

/** Skipping loses a record, so it is offered only if the consumer has stopped at that record more than once. */
function adviceFor(groupId: string, stall: Stall): Remedy {
  const { cause, client, offset } = stall;
  const commands = [showRecord('See the first uncommitted record', stall, offset)];
  const skip = showAndSkip(groupId, stall, offset);

  const noRestart = client.family === 'kafkajs' ? ' kafkajs does not restart after a SyntaxError or TypeError.' : '';
  const crash =
    `Unless it was shut down, this record or one after it has crashed it.${noRestart} ` +
    'Catch errors in the handler.';
  const previous = client.family === 'librdkafka' ? ', or with auto-commit on the one before' : '';
  const hang = `hanging on this record or one after it${previous}. Give its calls a timeout.`;

  return {
    slow: {
      advice:
        'kafkajs commits once per batch, so a crash would repeat the whole batch. ' +
        'To commit more often, pass autoCommitInterval to consumer.run().',
    },
    'slow or hung': {
      advice: `If it is slow and commits per batch, commit more often. Otherwise, the handler may be ${hang}`,
      commands,
    },
    'session expired': { advice: `Unless its work takes this long, the handler is ${hang}`, commands },
    exited: { advice: `${crash} Restart it to see whether it stops here again.`, commands },
    'exited again': { advice: crash, ...skip },
    'exited after retries': { advice: crash, ...skip },
  }[cause];
}
