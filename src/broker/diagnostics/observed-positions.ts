import { partitionName } from '../../../protocol/topic-partition.ts';
import type { ObservedPosition, PositionQuery } from '../lag/ports.ts';
import type { Sources } from './collectors/collectors.ts';
import type { LeaderQueries } from './leader-queries.ts';
import { positionAfterLoss, positionAfterStart } from './resumptions.ts';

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
