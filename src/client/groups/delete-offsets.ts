import { KafkaError } from '../../../protocol/errors.ts';
import { OFFSET_DELETE } from '../../../protocol/schema/47-offset-delete.ts';
import { DELETE_SHARE_GROUP_OFFSETS } from '../../../protocol/schema/92-delete-share-group-offsets.ts';
import { byTopic, type TopicPartition } from '../../../protocol/topic-partition.ts';
import type { Cluster } from '../cluster.ts';
import { errorOf, throwIfFailed } from '../errors.ts';
import { isShareGroup } from '../share/share-offsets.ts';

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
