import { partitionName } from '../../../../protocol/topic-partition.ts';
import {
  type Evidence,
  type FetchHistory,
  type GroupPartition,
  type GroupView,
  RECENT_MS,
  type Start,
} from '../evidence.ts';
import { nameOf } from '../libraries.ts';
import { type Detection, type Detector, found, showAndSkip, withMemberReads } from './detector.ts';

/** Applications commonly retry a record three times on purpose, so only further retries are suspicious. */
const MIN_RETRIES = 4;
/** A test rarely lasts the nine seconds that kafkajs takes to reach `MIN_RETRIES`. */
const MIN_FINAL_RETRIES = 2;
const MIN_RESTARTS = 3;
/** This many restarts per minute are a crash loop; a developer's hot reloads cause fewer. */
const CRASH_LOOP_RUNS = 10;
/** Consumers of retry topics deliberately seek back to a record until its delay has passed. */
const RETRY_TOPIC = /(retry|retries|delay|delayed|backoff)(?![a-z])/i;

/**
 * A group receives one offset again and again without getting past it, by retrying or by restarting. A retry looks like
 * a deliberate wait, and a crash like a hot reload, so it is a note unless it does both, or restarts rapidly.
 */
export const poisonPill: Detector = (evidence) =>
  evidence.groups.flatMap((group) =>
    withMemberReads(group).flatMap(([partition, reads]) => ofPartition(group, partition, reads, evidence) ?? []),
  );

function ofPartition(
  group: GroupView,
  partition: GroupPartition,
  reads: readonly FetchHistory[],
  evidence: Evidence,
): Detection | undefined {
  const { start, committed } = partition;
  if (start === undefined) return undefined;

  const retries = retried(reads, start, partition, group.partitions.length > 1, evidence);
  const stuck = retries ?? restarted(reads, start, partition, evidence.nowMs);
  if (stuck === undefined || (committed ?? -1) > stuck.offset) return undefined;

  const finding = describe(group.groupId, partition, start, stuck);
  const wasKilled = start.member.end === 'disconnected';
  const hasExited = wasKilled || group.members.length === 0;
  const stop = { ...partition, offset: stuck.offset, firstOffset: stuck.offset, wasKilled };
  return evidence.isFinal && hasExited ? { ...finding, stops: [stop] } : finding;
}

type Stuck = { readonly offset: number; readonly times: number; readonly isCertain: boolean };

function describe(groupId: string, at: GroupPartition, start: Start, { offset, times, isCertain }: Stuck): Detection {
  const { client } = start.member;
  const restarts = start.restarts > 0 ? ', and has restarted in between' : '';
  const record = isCertain ? 'This record' : 'Unless it pauses or waits on purpose, this record';

  const text =
    `${nameOf(client)} in group ${groupId} has received offset ${offset} of ${partitionName(at)} ` +
    `${times} times without committing it${restarts}.`;
  const advice =
    `${record}, or an uncommitted one after it, may be crashing your handler. ` +
    'Catch the error, and skip or dead-letter the record.';
  const skip = showAndSkip(groupId, at, offset);

  const status = isCertain ? 'warning' : 'note';
  return found(client, { code: 'poison-pill', status, groupId, ...at, offset, text, advice, ...skip });
}

function retried(
  reads: readonly FetchHistory[],
  start: Start,
  { topic }: GroupPartition,
  hasOthers: boolean,
  { nowMs, settleMs, isFinal }: Evidence,
) {
  const rewinds = reads.flatMap(({ rewind }) => rewind ?? []).sort((a, b) => b.atMs - a.atMs);
  const [latest] = rewinds;
  if (latest === undefined || nowMs - latest.atMs > RECENT_MS) return undefined;

  const same = rewinds.filter(({ offset }) => offset === latest.offset);
  const retries = same.reduce((sum, { count }) => sum + count, 0);
  const isAtRecord = reads.at(-1)?.offset === latest.offset;
  const minRetries = isFinal && isAtRecord ? MIN_FINAL_RETRIES : MIN_RETRIES;
  // Each rebalance also sends a consumer back to its committed offset.
  if (retries - start.rejoins < minRetries) return undefined;

  const isCertain = start.restarts >= MIN_RESTARTS;
  // Pausing discards prefetched records, so a consumer that pauses for each record fetches its other partitions again.
  const isWorking =
    hasOthers &&
    same.length === 1 &&
    latest.atMs - start.member.progressMs < 1.5 * Math.max(settleMs, latest.intervalMs);
  if (!isCertain && (isWorking || RETRY_TOPIC.test(topic))) return undefined;

  // A consumer that has got past the record may be about to commit it.
  const isRetrying = nowMs - latest.atMs < 2 * latest.intervalMs || isAtRecord;
  return { offset: latest.offset, times: retries + same.length, isCertain: isCertain || (isFinal && isRetrying) };
}

function restarted(reads: readonly FetchHistory[], start: Start, { log }: GroupPartition, nowMs: number) {
  if (start.restarts < MIN_RESTARTS || nowMs - start.atMs > RECENT_MS || log === undefined) return undefined;

  const offset = start.offset >= 0 ? start.offset : log.logStartOffset;
  const runs = reads.filter((read) => read.firstOffset === offset && read.firstDeliveryMs !== null);
  // What follows the last record of a transaction is its marker, which many clients do not commit.
  const isOnlyMarker = log.isTransactional && log.highWatermark === offset + 1;
  if (runs.length <= MIN_RESTARTS || isOnlyMarker) return undefined;

  const times = Math.min(runs.length, start.restarts + 1);
  const recentRuns = runs.filter(({ firstMs }) => nowMs - firstMs < RECENT_MS).length;
  return { offset, times, isCertain: Math.min(times, recentRuns) >= CRASH_LOOP_RUNS };
}
