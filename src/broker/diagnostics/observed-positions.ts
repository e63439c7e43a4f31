import { partitionName } from '../../../protocol/topic-partition.ts';
import type { ObservedPosition, PositionQuery } from '../lag/ports.ts';
import type { Sources } from './collectors/collectors.ts';
import { resumedAt, startOf } from './detectors/resumptions.ts';
import { type FreshStarts, type PartitionView, RECENT_MS, type Run } from './evidence.ts';
import type { LeaderQueries } from './leader-queries.ts';
import { isSameClient } from './libraries.ts';

/** Asks the leaders where groups are reading partitions in which they have no usable offset. One result per query. */
export async function observedPositions(
  { collectors, clock }: Sources,
  leaders: LeaderQueries,
  queries: readonly PositionQuery[],
): Promise<(ObservedPosition | undefined)[]> {
  const known = queries.map(({ groupId, partition }) => {
    if (collectors.members.group(groupId) === undefined) return undefined;
    const start = collectors.members.start(groupId, partition);
    const freshStarts = Number.isNaN(partition.offset) ? collectors.runs.of(groupId, partition) : undefined;
    return (start ?? freshStarts) && { partition, start, freshStarts };
  });
  const topics = new Set(known.flatMap((each) => each?.partition.topic ?? []));
  if (topics.size === 0) return [];

  const { partitions } = await leaders.query([...topics], []);
  const logs = new Map(partitions.map((log) => [partitionName(log), log]));
  return known.map((each) => {
    if (each === undefined) return undefined;
    const { partition, start, freshStarts } = each;
    const log = logs.get(partitionName(partition));
    // kafkajs deletes its committed offset when that is out of range.
    const offset = Number.isNaN(partition.offset) ? (start?.offset ?? -1) : partition.offset;
    const afterLoss = start && log && offset >= 0 ? positionAfterLoss(start.member, offset, log) : undefined;
    return afterLoss ?? (freshStarts && positionAfterStart(freshStarts, log, clock.monotonic()));
  });
}

/** The position of a group that has no committed offset, if it is known. */
function positionAfterStart(
  { runs, lowestCommit }: FreshStarts,
  log: PartitionView | undefined,
  nowMs: number,
): ObservedPosition | undefined {
  const run = runs.at(-1)!;
  // With a commit, these runs are over, and the offset has been deleted since.
  const start = lowestCommit === null ? runs.map((each) => startOf(each, log)).at(-1) : undefined;
  if (start == null) return undefined;

  // An application that stores its offsets elsewhere never commits, but keeps fetching.
  const isReceiving = log?.reads.some(({ client, offset, fetchedMs, offers, closedMs }) => {
    if (closedMs !== null || offset <= start.offset || !isSameClient(client, run.member.client)) return false;
    const lastMs = offset >= log.lastStableOffset ? fetchedMs : (offers.at(-1)?.atMs ?? 0);
    return nowMs - lastMs < RECENT_MS;
  });
  return { offset: start.offset, isStuck: isReceiving === false };
}

/** The position of a group whose member has been refused the records at `offset`, if it has resumed since. */
function positionAfterLoss(member: Run['member'], offset: number, log: PartitionView): ObservedPosition | undefined {
  const failed = log.reads.findLast(
    ({ client, outOfRange }) =>
      outOfRange !== null &&
      outOfRange.offset >= offset &&
      outOfRange.atMs >= member.joinedMs &&
      isSameClient(client, member.client),
  );
  const resumed = failed && resumedAt(failed, log.reads);
  return resumed === undefined ? undefined : { offset: resumed, isStuck: false };
}
