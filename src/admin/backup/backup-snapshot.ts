/** Fixes what one pass of a backup contains: the cluster state, and an offset range of each partition. */

import { EARLIEST_TIMESTAMP, LATEST_TIMESTAMP } from '../../../protocol/constants.ts';
import { retryTopicOf } from '../../../protocol/samsa/scheduling.ts';
import { partitionName, type TopicIdPartition } from '../../../protocol/topic-partition.ts';
import type { Cluster } from '../../client/cluster.ts';
import { listOffsetsOnce } from '../../client/consume/offsets.ts';
import {
  GROUP_METADATA_TOPIC,
  SCHEDULED_MESSAGES_TOPIC,
  TRANSACTION_STATE_TOPIC,
} from '../../common/config/system-topics.ts';
import { areOfQueue } from '../copy/group-configs.ts';
import type { Warn } from '../copy/refusals.ts';
import { delayedMessageCount } from '../mirror/delayed-messages.ts';
import { backupTimeMs, type ClusterState } from './archive.ts';
import {
  currentTopicIds,
  type Job,
  type Pass,
  partitionsOf,
  recordOmission,
  type Snapshot,
  type Topic,
  withoutDeleted,
} from './backup-pass.ts';
import { newQueueTopics, reportUnselected } from './backup-selection.ts';
import { awaitCommitMarkers } from './cluster-log.ts';
import { readClusterState } from './cluster-state.ts';
import { emptyLog } from './copy-log.ts';

const MAX_CLOCK_SKEW_MS = 60_000;

export async function takeSnapshot(pass: Pass, selected: readonly Topic[]): Promise<Snapshot> {
  const { cluster, summary, isSelection } = pass;
  const names = selected.filter(({ role }) => role === 'data').map(({ name }) => name);
  const pending = await countDelayedMessages(cluster, names, summary.warn);

  // Group offsets are read before the end offsets, so they never point past the archived records.
  const state = await readClusterState(cluster, new Set(names), (sentence) => recordOmission(pass, sentence));
  const queueTopics = await newQueueTopics(pass, selected, state);
  const topics = [...selected, ...queueTopics];
  if (isSelection) await reportUnselected(cluster, names, state, summary);

  const cutAfterMs = Math.floor(cluster.ports.clock.now());
  const jobs = await captureOffsets(cluster, topics, consumedByQueues(state));
  const existing = withoutDeleted(topics, new Set(jobs.map(({ topicId }) => topicId)), summary);
  const timeMs = chooseBackupTime(pass);
  return { topics: existing, jobs, state, pending, cutAfterMs, timeMs };
}

/** A queue without offsets reads the topic with its name. */
function consumedByQueues({ groupConfigs, offsets }: ClusterState): Set<string> {
  const queues = new Set(groupConfigs.filter(areOfQueue).map(({ group }) => group));
  const consumed = offsets.filter(({ group, topic }) => queues.has(group) && topic !== retryTopicOf(group));
  return new Set([...queues, ...consumed.map(({ topic }) => topic)]);
}

/** Returns the current time, or a later one if that is needed to keep the backups in order. */
function chooseBackupTime({ cluster, summary, previousId }: Pass): number {
  const timeMs = Math.max(
    Math.floor(cluster.ports.clock.now()),
    previousId === null ? 0 : backupTimeMs(previousId) + 1,
  );

  if (timeMs > cluster.ports.clock.now() + MAX_CLOCK_SKEW_MS) {
    summary.warn(
      `backup ${previousId} is dated in the future, and so is this one. Check the clock, because --at relies on these dates`,
    );
  }
  return timeMs;
}

/** If the scheduler is unavailable, this only warns, so that the backup can proceed. */
export function countDelayedMessages(cluster: Cluster, topics: readonly string[], warn: Warn): Promise<number> {
  return delayedMessageCount(cluster, topics).catch((failure: Error) => {
    warn(`delayed messages could not be counted: ${failure.message}`);
    return 0;
  });
}

/**
 * Chooses the offset ranges to copy. If a transaction has a marker below any partition's cut offset, the ranges include
 * that whole transaction. Topics that have been deleted are left out.
 * @param jobTopics the topics to which jobs are added
 */
export async function captureOffsets(
  cluster: Cluster,
  topics: readonly Topic[],
  jobTopics?: ReadonlySet<string>,
): Promise<Job[]> {
  // The scheduler's log is copied first, before compaction can remove messages that are delivered after the cut. The
  // groups' log follows, before it loses the commits that are replaced after the cut.
  const urgency = ({ name }: Topic) => [GROUP_METADATA_TOPIC, SCHEDULED_MESSAGES_TOPIC].indexOf(name);
  const all = topics
    .toSorted((a, b) => urgency(b) - urgency(a))
    .flatMap((definition) => partitionsOf(definition).map((each) => ({ ...each, definition })));

  const starts = await offsetsUnlessDeleted(cluster, all, EARLIEST_TIMESTAMP);
  const cuts = await offsetsUnlessDeleted(cluster, all, LATEST_TIMESTAMP);
  await awaitCommitMarkers(cluster);
  const ends = await offsetsUnlessDeleted(cluster, all, LATEST_TIMESTAMP);

  // A delayed job that has a retry or a letter in the backup must be in its own topic too, or it would be delivered again.
  const withJobs = all.filter(({ topic }) => jobTopics?.has(topic));
  for (const [name, offset] of await offsetsUnlessDeleted(cluster, withJobs, LATEST_TIMESTAMP)) ends.set(name, offset);

  // Read these end offsets last, so that the backup includes the transaction states, deliveries and schemas for all of
  // the other archived records.
  const last = all.filter(
    ({ topic, definition }) =>
      topic === TRANSACTION_STATE_TOPIC || topic === SCHEDULED_MESSAGES_TOPIC || definition.role === 'schemas',
  );
  for (const [name, offset] of await offsetsUnlessDeleted(cluster, last, LATEST_TIMESTAMP)) ends.set(name, offset);

  const isUnknown = (each: TopicIdPartition) => [starts, cuts, ends].some((found) => !found.has(partitionName(each)));
  const deleted = new Set(all.filter(isUnknown).map(({ topicId }) => topicId));
  return all
    .filter(({ topicId }) => !deleted.has(topicId))
    .map((each) => {
      const name = partitionName(each);
      const startOffset = starts.get(name)!;
      return {
        ...each,
        startOffset,
        cutOffset: cuts.get(name)!,
        endOffset: ends.get(name)!,
        log: emptyLog(startOffset, false),
      };
    });
}

/** Like `listOffsets`, but omits the partitions of deleted topics instead of waiting for them. */
export async function offsetsUnlessDeleted(
  cluster: Cluster,
  partitions: readonly TopicIdPartition[],
  timestamp: number,
) {
  const offsets = new Map<string, number>();
  let left = partitions;
  await cluster.retrying(async () => {
    const { found, failure } = await listOffsetsOnce(cluster, left, timestamp);
    for (const [name, offset] of found) offsets.set(name, offset);
    if (failure === undefined) return;
    const topicIds = await currentTopicIds(cluster);
    left = left.filter((each) => !offsets.has(partitionName(each)) && topicIds.has(each.topicId));
    if (left.length > 0) throw failure;
  });
  return offsets;
}
