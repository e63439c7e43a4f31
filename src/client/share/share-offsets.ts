/** The start offsets of share groups, which have requests of their own. */
import { KafkaError } from '../../../protocol/errors.ts';
import {
  DESCRIBE_SHARE_GROUP_OFFSETS,
  type describeShareGroupOffsetsResponse,
} from '../../../protocol/schema/90-describe-share-group-offsets.ts';
import { ALTER_SHARE_GROUP_OFFSETS } from '../../../protocol/schema/91-alter-share-group-offsets.ts';
import type { Decoded } from '../../../protocol/schema/table.ts';
import { partitionName, type TopicPartition } from '../../../protocol/topic-partition.ts';
import type { Cluster } from '../cluster.ts';
import type { BrokerLink } from '../connection-pool.ts';
import { throwIfFailed } from '../errors.ts';
import { describeGroups } from '../groups/descriptions.ts';

export interface ShareOffset extends TopicPartition {
  /** All messages below it are done. Null until the group has read the partition. */
  readonly offset: number | null;
  /** The messages that are not done, including those in flight. Null if unknown. */
  readonly lag: number | null;
}

/** False if there is no such group, or it has another type. */
export async function isShareGroup(cluster: Cluster, groupId: string): Promise<boolean> {
  // Only classic groups can have the empty id, and the other types refuse it.
  if (groupId === '') return false;
  return cluster.retrying(async () => {
    const [found] = await describeGroups(await cluster.coordinator(groupId), 'share', [groupId]);
    // Other members of the group may read topics that this user does not see.
    if (found instanceof KafkaError && found.error !== 'TOPIC_AUTHORIZATION_FAILED') throw found;
    return found !== undefined;
  });
}

/** The partitions of a share group, by topic and partition. */
export function shareOffsets(cluster: Cluster, groupId: string): Promise<ShareOffset[]> {
  return cluster.retrying(async () => {
    const coordinator = await cluster.coordinator(groupId);
    const { groups } = await coordinator.send(DESCRIBE_SHARE_GROUP_OFFSETS, { groups: [{ groupId, topics: null }] });
    throwIfFailed(groups[0]!, `group ${groupId}`);
    return offsetsIn(groups[0]!);
  });
}

/** As `shareOffsets`, for groups of one coordinator. Leaves out groups with errors. */
export async function shareOffsetsOfGroups(
  coordinator: BrokerLink,
  groupIds: readonly string[],
): Promise<Map<string, ShareOffset[]>> {
  if (groupIds.length === 0) return new Map();
  const body = { groups: groupIds.map((groupId) => ({ groupId, topics: null })) };
  const { groups } = await coordinator.send(DESCRIBE_SHARE_GROUP_OFFSETS, body);
  return new Map(groups.filter(({ errorCode }) => errorCode === 0).map((group) => [group.groupId, offsetsIn(group)]));
}

function offsetsIn({ topics }: Decoded<typeof describeShareGroupOffsetsResponse>['groups'][number]): ShareOffset[] {
  const found = topics.flatMap(({ topicName: topic, partitions }) =>
    partitions.map(({ partitionIndex: partition, startOffset, lag, errorCode }) => ({
      topic,
      partition,
      offset: errorCode === 0 && startOffset >= 0 ? startOffset : null,
      lag: errorCode === 0 && lag >= 0 ? lag : null,
    })),
  );
  return found.sort((a, b) => (a.topic === b.topic ? a.partition - b.partition : a.topic < b.topic ? -1 : 1));
}

/** Sets start offsets, and forgets what was delivered. Rejects with NON_EMPTY_GROUP while the group has members. */
export async function alterShareOffsets(
  cluster: Cluster,
  groupId: string,
  offsets: readonly (TopicPartition & { readonly offset: number })[],
): Promise<void> {
  const topics = [...new Set(offsets.map(({ topic }) => topic))].map((topicName) => ({
    topicName,
    partitions: offsets
      .filter(({ topic }) => topic === topicName)
      .map(({ partition, offset }) => ({ partitionIndex: partition, startOffset: offset })),
  }));
  await cluster.toCoordinator(groupId, ALTER_SHARE_GROUP_OFFSETS, { groupId, topics }, (response) => {
    throwIfFailed(response, `group ${groupId}`);
    for (const { topicName, partitions } of response.responses) {
      for (const each of partitions)
        throwIfFailed(each, partitionName({ topic: topicName, partition: each.partitionIndex }));
    }
  });
}
