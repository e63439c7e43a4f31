/**
 * Reports the delivery state of a share partition's records, which only the partition leader knows. It is used to
 * inspect queues (ADR 0053).
 */
import type { Partition } from '../replication/partition.ts';
import type { SharePartitions } from './share-partitions.ts';
import { NEVER, RecordState, type Run, sizeOf, Window } from './window.ts';

const { AVAILABLE, ACQUIRED } = RecordState;
const MAX_LISTED = 20;

/**
 * Builds the `startOffset` and `deliveries` fields of DescribeShareGroupOffsets. Uses the persisted state if the group
 * has no sessions. Rejects if the share coordinator returns an error.
 * @param partition must be led by this broker
 */
export async function deliveriesIn(shares: SharePartitions, groupId: string, partition: Partition) {
  const { runs, startOffset } =
    shares.find(groupId, partition)?.window ?? (await storedWindow(shares, groupId, partition));
  const nowMs = shares.ports.clock.monotonic();
  const held = new Map<string, number>();
  for (const run of runs) {
    if (run.deliveryState === ACQUIRED) held.set(run.memberId, (held.get(run.memberId) ?? 0) + sizeOf(run));
  }
  const failed = runs.filter(hasFailed).sort((a, b) => b.deliveryCount - a.deliveryCount);
  const mostDelivered = failed.slice(0, MAX_LISTED).flatMap((run) =>
    Array.from({ length: Math.min(sizeOf(run), MAX_LISTED) }, (_, index) => ({
      offset: run.firstOffset + index,
      deliveryCount: run.deliveryCount,
      isAcquired: run.deliveryState === ACQUIRED,
      dueMs: run.dueMs === NEVER ? -1 : Math.max(0, Math.floor(run.dueMs - nowMs)),
    })),
  );
  const deliveries = {
    holders: [...held].map(([memberId, count]) => ({ memberId, count })),
    retrying: failed.reduce((sum, run) => sum + sizeOf(run), 0),
    delayed: failed.filter(isDelayed).reduce((sum, run) => sum + sizeOf(run), 0),
    mostDelivered: mostDelivered.slice(0, MAX_LISTED),
  };
  return { startOffset, deliveries };
}

function isDelayed({ deliveryState, dueMs }: Run): boolean {
  return deliveryState === AVAILABLE && dueMs !== NEVER;
}

function hasFailed({ deliveryState, deliveryCount }: Run): boolean {
  return deliveryState === ACQUIRED ? deliveryCount > 1 : deliveryState === AVAILABLE && deliveryCount > 0;
}

async function storedWindow({ ports }: SharePartitions, groupId: string, partition: Partition): Promise<Window> {
  const key = { groupId, topicId: partition.topicId, partition: partition.topicPartition.partition };
  const { startOffset, stateBatches } = await ports.persister.read(key, partition.leaderEpoch);
  const window = new Window(startOffset, stateBatches);
  window.moveStart(partition.log.logStartOffset);
  return window;
}
