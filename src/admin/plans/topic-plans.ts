/** Plans the deletion of a topic, or of its messages. */
import { EARLIEST_TIMESTAMP, LATEST_TIMESTAMP } from '../../../protocol/constants.ts';
import { ErrorCode } from '../../../protocol/errors.ts';
import { partitionName, type TopicPartition } from '../../../protocol/topic-partition.ts';
import type { Cluster } from '../../client/cluster.ts';
import { listOffsetsOnce } from '../../client/consume/offsets.ts';
import { throwIfTopicFailed } from '../../client/errors.ts';
import { count } from '../../common/text/wording.ts';
import { newPlan, offsetPins, type Pins, type Plan, pinnedOffset } from './plan.ts';

/** With more pins, a plan's ID might not fit in a URL of 8 KB, which is the default limit of proxies such as nginx. */
const MAX_PINNED_PARTITIONS = 300;

/** A topic in use keeps receiving messages, so the plan holds as long as it is the same topic, and is not newly in use. */
export async function planTopicDeletion(cluster: Cluster, topic: string): Promise<{ plan: Plan }> {
  const { topicId, partitions } = await currentTopic(cluster, topic);
  const { ranges, failure } = await rangesOf(cluster, partitions);
  const offsets = ranges.reduce((sum, { start, end }) => sum + end - start, 0);
  const isEmpty = failure === undefined && offsets === 0;

  const size = failure === undefined ? ` (${count(offsets, 'offset')} so far)` : '';
  const plan = newPlan({
    scope: { topicId, isEmpty },
    steps: [`Delete ${topic}, with ${count(partitions.length, 'partition')}`],
    losses: [
      isEmpty
        ? `${topic} has no messages. Its configs cannot be restored.`
        : `The messages of ${topic}${size} cannot be restored.`,
    ],
  });
  return { plan };
}

/** Leaves out the topics that cannot be described, because their deletion reports the reason. */
export async function planTopicDeletions(cluster: Cluster, topics: readonly string[]): Promise<Plan> {
  const plans: Plan[] = [];
  for (const { name, errorCode } of (await cluster.metadata(topics)).topics) {
    if (name !== null && errorCode === ErrorCode.NONE) plans.push((await planTopicDeletion(cluster, name)).plan);
  }
  return newPlan({
    scope: plans.map(({ id }) => id).sort(),
    steps: plans.flatMap(({ steps }) => steps),
    losses: plans.flatMap(({ losses }) => losses),
  });
}

/**
 * Plans to delete the messages that exist now. Those that arrive before the plan is confirmed are kept, unless there
 * are too many partitions to pin. The plan then says so.
 * @param before deletes only the messages that precede this offset
 */
export async function planRecordDeletion(
  cluster: Cluster,
  topic: string,
  { partition: only, before }: { readonly partition?: number | undefined; readonly before?: number | undefined },
  pins: Pins,
): Promise<{ plan: Plan; deletions: (TopicPartition & { before: number })[] }> {
  const { topicId, partitions } = await currentTopic(cluster, topic);
  const chosen = partitions.filter(({ partition }) => partition === (only ?? partition));
  const { ranges, failure } = await rangesOf(cluster, chosen);
  if (failure !== undefined) throw failure;

  const deletions = ranges.map(({ partition, end }) => ({
    topic,
    partition,
    before: before ?? pinnedOffset(pins, partition, end),
  }));
  const offsets = ranges.reduce(
    (sum, { start, end }, at) => sum + Math.max(0, Math.min(end, deletions[at]!.before) - start),
    0,
  );
  const ends = deletions.map((each) => [each.partition, each.before] as const);
  const isPinned = ends.length <= MAX_PINNED_PARTITIONS;
  const step = isPinned
    ? `Delete the current messages of ${topic}. Later messages, the configs and the groups are kept`
    : `Delete the messages of ${topic}, including those that arrive until you confirm. The configs and the groups are kept`;
  const plan = newPlan({
    ...(isPinned
      ? { scope: { topicId, ends }, pins: offsetPins(ends) }
      : { scope: { topicId, isEmpty: offsets === 0 } }),
    ...(offsets > 0 && {
      steps: [step],
      losses: [`These messages (${count(offsets, 'offset')}${isPinned ? '' : ' so far'}) cannot be restored.`],
    }),
  });
  return { plan, deletions };
}

/** Bypasses the metadata cache, which may describe an earlier topic of the same name. */
export async function currentTopic(cluster: Cluster, topic: string) {
  const found = (await cluster.metadata([topic])).topics[0]!;
  throwIfTopicFailed(found);
  const indexes = found.partitions.map(({ partitionIndex }) => partitionIndex).sort((a, b) => a - b);
  return { topicId: found.topicId, partitions: indexes.map((partition) => ({ topic, partition })) };
}

/** The ranges are meaningless if there is a `failure`, such as a partition without a leader. */
async function rangesOf(cluster: Cluster, partitions: readonly TopicPartition[]) {
  const starts = await listOffsetsOnce(cluster, partitions, EARLIEST_TIMESTAMP);
  const ends = await listOffsetsOnce(cluster, partitions, LATEST_TIMESTAMP);
  const ranges = partitions.map((each) => ({
    partition: each.partition,
    start: starts.found.get(partitionName(each)) ?? 0,
    end: ends.found.get(partitionName(each)) ?? 0,
  }));
  return { ranges, failure: starts.failure ?? ends.failure };
}
