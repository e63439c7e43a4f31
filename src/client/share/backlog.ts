/** Counts the unfinished jobs in one partition. Its lag also includes deleted records and transaction markers. */

import type { TopicPartition } from '../../../protocol/topic-partition.ts';
import type { Cluster } from '../cluster.ts';
import { readPart } from '../consume/scan.ts';
import type { Deliveries } from './deliveries.ts';
import type { Range } from './offset-ranges.ts';
import type { ShareOffset } from './share-offsets.ts';

/** A backlog of at most this many offsets is counted by reading it, so that transaction markers are excluded. */
const MAX_READ = 1000;

export interface Backlog {
  /** May be too high, but never too low. */
  readonly count: number;
  readonly isExact: boolean;
  /** The unfinished jobs that are no longer in the log. */
  readonly deleted: number;
}

interface BacklogOptions {
  readonly bounds: Range;
  /** The queue's position, or undefined if no worker has read the partition yet. */
  readonly stored: ShareOffset | undefined;
  /** The leader's view, if it reports one. The stored offset may still point to a completed or deleted message. */
  readonly leader: Deliveries | undefined;
  readonly isRetryTopic: boolean;
}

export async function backlogIn(
  cluster: Cluster,
  partition: TopicPartition,
  { bounds: [start, end], stored, leader, isRetryTopic }: BacklogOptions,
): Promise<Backlog> {
  const storedOffset = stored?.offset ?? start;
  const storedLag = Math.max(0, stored?.lag ?? end - storedOffset);
  const offset = Math.max(start, storedOffset, leader?.startOffset ?? 0);
  const span = Math.max(0, end - offset);

  // The stored state does not tell on which side of the log start offset its completed jobs are.
  const isShortened = storedOffset < start;
  const completed = isShortened ? (leader?.completed ?? -1) : 0;
  const lag = Math.max(0, Math.min(storedLag, span - Math.max(completed, 0)));
  const isLagExact = lag === 0 || completed >= 0 || storedLag === end - storedOffset;
  const deleted = isShortened ? Math.max(0, storedLag - (end - start)) : 0;
  if (lag === 0 || !(isRetryTopic || leader?.hasMarkers)) return { count: lag, isExact: isLagExact, deleted };

  const jobs = span > MAX_READ ? undefined : await recordsFrom(cluster, partition, [offset, end]);
  if (jobs === undefined) return { count: lag, isExact: false, deleted };
  // With both completed jobs and markers in the range, it is unknown how many of the markers count as completed.
  return { count: Math.min(lag, jobs), isExact: isLagExact && (jobs === span || lag === span || jobs === 0), deleted };
}

/** The number of committed records in the range, or undefined if one read does not tell. */
async function recordsFrom(cluster: Cluster, partition: TopicPartition, [offset, end]: Range) {
  const read = await readPart(cluster, { ...partition, offset }, { isolation: 'read_committed' }).catch(
    () => undefined,
  );
  return read !== undefined && read.nextOffset >= end
    ? read.messages.filter((each) => each.offset < end).length
    : undefined;
}
