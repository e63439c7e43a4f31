/** Resets the committed offsets of an empty consumer group, or the start offsets of an empty share group. */
import { KafkaError } from '../../../protocol/errors.ts';
import { OFFSET_DELETE } from '../../../protocol/schema/47-offset-delete.ts';
import { DELETE_SHARE_GROUP_OFFSETS } from '../../../protocol/schema/92-delete-share-group-offsets.ts';
import { byTopic, partitionName, type TopicPartition } from '../../../protocol/topic-partition.ts';
import type { Cluster } from '../cluster.ts';
import { type OffsetSpec, resolveOffsets } from '../consume/offset-spec.ts';
import { errorOf, throwIfFailed } from '../errors.ts';
import { deliveriesOf, startOffsetOf } from '../share/deliveries.ts';
import { retryTopicOf } from '../share/retry-topic.ts';
import { alterShareOffsets, isShareGroup, shareOffsets } from '../share/share-offsets.ts';
import { commitOffsets, committedOffsets } from './committed-offsets.ts';

export interface OffsetMove extends TopicPartition {
  /** The offset before the reset, or null if the group has no committed offset for the partition. */
  readonly from: number | null;
  readonly to: number;
}

export interface TopicSelection {
  readonly topic: string;
  /** Default: all partitions. */
  readonly partitions?: readonly number[] | undefined;
}

/** Parses Kafka's `orders` or `orders:0,2`. Returns undefined if the text is neither. */
export function parseTopicSelection(text: string): TopicSelection | undefined {
  const [, topic, list] = /^([^:]+)(?::(\d+(?:,\d+)*))?$/.exec(text) ?? [];
  return topic === undefined ? undefined : { topic, partitions: list?.split(',').map(Number) };
}

/**
 * The errors that a broker returns when a client outside the group tries to commit offsets while the group has members.
 */
const OCCUPIED: ReadonlySet<string> = new Set(['UNKNOWN_MEMBER_ID', 'ILLEGAL_GENERATION', 'NON_EMPTY_GROUP']);

/**
 * Computes the offset changes needed to reset a group to `spec`, ordered by topic and partition. Rejects with
 * GROUP_ID_NOT_FOUND if there are no topics to reset.
 * @param selections default: all topics for which the group has offsets, except the retry topic of a queue
 */
export async function planReset(
  cluster: Cluster,
  groupId: string,
  spec: OffsetSpec,
  selections: readonly TopicSelection[] = [],
): Promise<OffsetMove[]> {
  const committed = await currentOffsets(cluster, groupId);
  // The retry topic has a copy of a job for each failed attempt, so rewinding it would run the job that many times more.
  const consumed = byTopic(committed.values()).filter(([topic]) => topic !== retryTopicOf(groupId));
  const topics = selections.length > 0 ? selections : consumed.map(([topic]) => ({ topic }));
  if (topics.length === 0) {
    throw new KafkaError('GROUP_ID_NOT_FOUND', `group ${groupId} has no offsets; specify its topics`);
  }
  const partitions = await selectedPartitions(cluster, topics);
  const offsets = await resolveOffsets(cluster, partitions, spec);
  return partitions.map((each) => {
    const name = partitionName(each);
    return { ...each, from: committed.get(name)?.offset ?? null, to: offsets.get(name)! };
  });
}

/** Like `planReset`, but for given offsets. Rejects with OFFSET_OUT_OF_RANGE if one is beyond the end of its partition. */
export async function planExactReset(
  cluster: Cluster,
  groupId: string,
  targets: readonly Omit<OffsetMove, 'from'>[],
): Promise<OffsetMove[]> {
  const wanted = new Map(targets.map((each) => [partitionName(each), each.to]));
  const selections = byTopic(targets).map(([topic, partitions]) => ({ topic, partitions }));
  return (await planReset(cluster, groupId, { kind: 'latest' }, selections)).map((move) => {
    const to = wanted.get(partitionName(move))!;
    if (to <= move.to) return { ...move, to };
    throw new KafkaError('OFFSET_OUT_OF_RANGE', `${partitionName(move)} ends at offset ${move.to}, before ${to}`);
  });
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

/** Lists the selected partitions in order. Rejects with UNKNOWN_TOPIC_OR_PARTITION if one does not exist. */
export async function selectedPartitions(cluster: Cluster, selections: readonly TopicSelection[]) {
  const partitions: TopicPartition[] = [];
  for (const topic of [...new Set(selections.map((each) => each.topic))].sort()) {
    const { partitions: all } = await cluster.topic(topic);
    const indexes = all.map(({ partitionIndex }) => partitionIndex).sort((a, b) => a - b);
    const named = selections.filter((each) => each.topic === topic);
    const wanted = new Set(named.flatMap((each) => each.partitions ?? indexes));
    const unknown = [...wanted].find((partition) => !indexes.includes(partition));
    if (unknown !== undefined) {
      throw new KafkaError(
        'UNKNOWN_TOPIC_OR_PARTITION',
        `${topic} has no partition ${unknown}; its partition count is ${all.length}`,
      );
    }
    for (const partition of indexes) if (wanted.has(partition)) partitions.push({ topic, partition });
  }
  return partitions;
}

/** Commits the result of `planReset`. Rejects with NON_EMPTY_GROUP if the group has members. */
export async function moveOffsets(cluster: Cluster, groupId: string, moves: readonly OffsetMove[]): Promise<void> {
  try {
    const offsets = moves.map(({ topic, partition, to: offset }) => ({ topic, partition, offset }));
    if (await isShareGroup(cluster, groupId)) await alterShareOffsets(cluster, groupId, offsets);
    else await commitOffsets(cluster, groupId, offsets);
  } catch (failure) {
    if (!(failure instanceof KafkaError && OCCUPIED.has(failure.error))) throw failure;
    throw new KafkaError('NON_EMPTY_GROUP', `group ${groupId} has members; stop its consumers first`);
  }
}

/** Deletes offsets, and returns each partition's outcome. A consumer group may be consuming other topics. */
export async function deleteOffsets(cluster: Cluster, groupId: string, partitions: readonly TopicPartition[]) {
  if (await isShareGroup(cluster, groupId)) return deleteShareOffsets(cluster, groupId, partitions);

  const topics = byTopic(partitions).map(([name, indexes]) => ({
    name,
    partitions: indexes.map((partitionIndex) => ({ partitionIndex })),
  }));
  const response = await cluster.toCoordinator(groupId, OFFSET_DELETE, { groupId, topics }, (result) =>
    throwIfFailed(result, `deleting offsets of group ${groupId}`),
  );
  return response.topics.flatMap(({ name: topic, partitions: results }) =>
    results.map((each) => ({ topic, partition: each.partitionIndex, error: errorOf(each, `topic ${topic}`) })),
  );
}

/** Rejects with NON_EMPTY_GROUP if the group has members. */
async function deleteShareOffsets(cluster: Cluster, groupId: string, partitions: readonly TopicPartition[]) {
  const selected = byTopic(partitions);
  for (const [topic, indexes] of selected) {
    if (indexes.length === (await cluster.topic(topic)).partitions.length) continue;
    const fix = `specify ${topic} without partitions`;
    throw new KafkaError('INVALID_REQUEST', `a share group's offsets can be deleted only for a whole topic: ${fix}`);
  }

  const body = { groupId, topics: selected.map(([topicName]) => ({ topicName })) };
  const { responses } = await cluster.toCoordinator(groupId, DELETE_SHARE_GROUP_OFFSETS, body, (result) =>
    throwIfFailed(result, `deleting offsets of group ${groupId}`),
  );
  return responses.flatMap((response) =>
    partitions
      .filter(({ topic }) => topic === response.topicName)
      .map(({ topic, partition }) => ({ topic, partition, error: errorOf(response, `topic ${topic}`) })),
  );
}
