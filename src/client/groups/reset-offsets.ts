/** Resets the committed offsets of an empty consumer group, or the start offsets of an empty share group. */
import { KafkaError } from '../../../protocol/errors.ts';
import { partitionName, type TopicPartition } from '../../../protocol/topic-partition.ts';
import type { Cluster } from '../cluster.ts';
import { type OffsetSpec, resolveOffsets } from '../consume/offset-spec.ts';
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
 * @param selections default: all topics for which the group has offsets
 */
export async function planReset(
  cluster: Cluster,
  groupId: string,
  spec: OffsetSpec,
  selections: readonly TopicSelection[] = [],
): Promise<OffsetMove[]> {
  const committed = (await isShareGroup(cluster, groupId))
    ? new Map((await shareOffsets(cluster, groupId)).map((each) => [partitionName(each), each]))
    : await committedOffsets(cluster, groupId, null);
  const topics = new Set((selections.length > 0 ? selections : [...committed.values()]).map(({ topic }) => topic));
  if (topics.size === 0) {
    throw new KafkaError('GROUP_ID_NOT_FOUND', `group ${groupId} has no offsets; specify its topics`);
  }
  const partitions: TopicPartition[] = [];
  for (const topic of [...topics].sort()) {
    const { partitions: all } = await cluster.topic(topic);
    const indexes = all.map(({ partitionIndex }) => partitionIndex).sort((a, b) => a - b);
    const named = selections.filter((each) => each.topic === topic);
    const wanted = new Set(named.length === 0 ? indexes : named.flatMap((each) => each.partitions ?? indexes));
    const unknown = [...wanted].find((partition) => !indexes.includes(partition));
    if (unknown !== undefined) {
      throw new KafkaError(
        'UNKNOWN_TOPIC_OR_PARTITION',
        `${topic} has no partition ${unknown}; its partition count is ${all.length}`,
      );
    }
    for (const partition of indexes) if (wanted.has(partition)) partitions.push({ topic, partition });
  }
  const offsets = await resolveOffsets(cluster, partitions, spec);
  return partitions.map((each) => {
    const name = partitionName(each);
    return { ...each, from: committed.get(name)?.offset ?? null, to: offsets.get(name)! };
  });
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
