/** Resets the committed offsets of an empty consumer group, or the start offsets of an empty share group. */

import { KafkaError } from '../../../protocol/errors.ts';
import { partitionName, type TopicPartition } from '../../../protocol/topic-partition.ts';
import type { Cluster } from '../cluster.ts';
import { type OffsetSpec, resolveOffsets } from '../consume/offset-spec.ts';
import { isError } from '../errors.ts';
import { deliveriesOf, startOffsetOf } from '../share/deliveries.ts';
import { retryTopicOf } from '../share/retry-topic.ts';
import { alterShareOffsets, isShareGroup, shareOffsets } from '../share/share-offsets.ts';
import { commitOffsets, committedOffsets } from './committed-offsets.ts';
import { selectedPartitions, type TopicSelection } from './topic-selection.ts';

export interface OffsetMove extends TopicPartition {
  /** The offset before the reset, or null if the group has no committed offset for the partition. */
  readonly from: number | null;
  readonly to: number;
}

/** Computes the offset changes needed to reset a group to `spec`, in the partitions that `positionsOf` returns. */
export async function planReset(
  cluster: Cluster,
  groupId: string,
  spec: OffsetSpec,
  selections: readonly TopicSelection[] = [],
): Promise<OffsetMove[]> {
  const positions = await positionsOf(cluster, groupId, selections);
  const offsets = await resolveOffsets(cluster, positions, spec);
  return positions.map((each) => ({ ...each, to: offsets.get(partitionName(each))! }));
}

/**
 * The group's offsets in the selected partitions, in order. Rejects with GROUP_ID_NOT_FOUND if there are no topics.
 * @param selections default: the topics in which the group has offsets and `subscribed`, except a queue's retry topic
 */
export async function positionsOf(
  cluster: Cluster,
  groupId: string,
  selections: readonly TopicSelection[],
  subscribed: readonly string[] = [],
): Promise<Omit<OffsetMove, 'to'>[]> {
  const committed = await currentOffsets(cluster, groupId);
  const consumed = new Set([...Array.from(committed.values(), ({ topic }) => topic), ...subscribed]);
  // The retry topic has a copy of a job for each failed attempt, so rewinding it would run the job that many times more.
  consumed.delete(retryTopicOf(groupId));
  const topics = selections.length > 0 ? selections : Array.from(consumed, (topic) => ({ topic }));
  if (topics.length === 0) {
    throw new KafkaError('GROUP_ID_NOT_FOUND', `group ${groupId} has no offsets; specify its topics`);
  }
  const partitions = await selectedPartitions(cluster, topics);
  return partitions.map((each) => ({ ...each, from: committed.get(partitionName(each))?.offset ?? null }));
}

async function currentOffsets(
  cluster: Cluster,
  groupId: string,
): Promise<ReadonlyMap<string, TopicPartition & { readonly offset: number | null }>> {
  if (!(await isShareGroup(cluster, groupId))) return committedOffsets(cluster, groupId, null);
  const stored = await shareOffsets(cluster, groupId);
  const leaders = await deliveriesOf(cluster, groupId, stored);
  return new Map(
    stored.map((each) => {
      const name = partitionName(each);
      return [name, { ...each, offset: startOffsetOf(each.offset, leaders.get(name)) }];
    }),
  );
}

/** Commits the result of `planReset`. Rejects with NON_EMPTY_GROUP if the group has members. */
export async function moveOffsets(cluster: Cluster, groupId: string, moves: readonly OffsetMove[]): Promise<void> {
  try {
    const offsets = moves.map(({ topic, partition, to: offset }) => ({ topic, partition, offset }));
    if (await isShareGroup(cluster, groupId)) await alterShareOffsets(cluster, groupId, offsets);
    else await commitOffsets(cluster, groupId, offsets);
  } catch (failure) {
    // A broker returns these to a client outside the group while the group has members.
    if (!isError(failure, 'UNKNOWN_MEMBER_ID', 'ILLEGAL_GENERATION', 'NON_EMPTY_GROUP')) throw failure;
    throw new KafkaError('NON_EMPTY_GROUP', `group ${groupId} has members; stop its consumers first`);
  }
}
