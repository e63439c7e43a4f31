import type { TopicPartition } from '../../../protocol/topic-partition.ts';
import type { Cluster } from '../cluster.ts';
import { readAt } from './dead-letter-log.ts';
import type { Range } from './offset-ranges.ts';
import type { ShareOffset } from './share-offsets.ts';

/** A backlog of at most this many offsets is counted by reading it, so that transaction markers are excluded. */
const MAX_READ = 1000;

/**
 * Counts the unfinished messages in a partition of a retry topic. The result may be too high, but never too low.
 * @param stored the queue's position, or undefined if no worker has read the partition yet
 * @param leaderOffset the leader's start offset. The stored one may still point to a completed message.
 */
export async function retryBacklog(
  cluster: Cluster,
  partition: TopicPartition,
  [start, end]: Range,
  stored: ShareOffset | undefined,
  leaderOffset = -1,
): Promise<number> {
  const lag = stored?.lag ?? end - start;
  const offset = Math.max(start, stored?.offset ?? start, leaderOffset);
  if (lag === 0 || offset >= end || end - offset > MAX_READ) return lag;
  const read = await readAt(cluster, { ...partition, offset }, { isolation: 'read_committed' }).catch(() => undefined);
  return read !== undefined && read.nextOffset >= end ? Math.min(lag, read.messages.length) : lag;
}
