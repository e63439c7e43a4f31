/** Reads and alters the start offsets of share groups. */
import { KafkaError } from '../../../protocol/errors.ts';
import {
  DESCRIBE_SHARE_GROUP_OFFSETS,
  type describeShareGroupOffsetsResponse,
} from '../../../protocol/schema/90-describe-share-group-offsets.ts';
import { ALTER_SHARE_GROUP_OFFSETS } from '../../../protocol/schema/91-alter-share-group-offsets.ts';
import type { Decoded } from '../../../protocol/schema/table.ts';
import {
  comparePartitions,
  groupByTopic,
  partitionName,
  type TopicPartition,
} from '../../../protocol/topic-partition.ts';
import type { Cluster } from '../cluster.ts';
import type { BrokerLink } from '../connection/connection-pool.ts';
import { throwIfFailed } from '../errors.ts';
import { describeGroups } from '../groups/descriptions.ts';

export interface ShareOffset extends TopicPartition {
  /** The start offset: all messages below it have been completed. Null if the group has not read the partition yet. */
  readonly offset: number | null;
  /** The number of messages not yet completed, including in-flight messages. Null if unknown. */
  readonly lag: number | null;
}

/** Consecutive records with the same delivery state, as in `__share_group_state`. Both offsets are inclusive. */
export interface RecordStates {
  readonly firstOffset: number;
  readonly lastOffset: number;
  readonly deliveryState: number;
  readonly deliveryCount: number;
}

/** Whether a share group with this ID exists. */
export async function isShareGroup(cluster: Cluster, groupId: string): Promise<boolean> {
  // Only classic groups can have an empty ID; the APIs for other group types reject it.
  if (groupId === '') return false;
  return cluster.retrying(async () => {
    const [found] = await describeGroups(await cluster.coordinator(groupId), 'share', [groupId]);
    // An authorization error for a subscribed topic still proves that the share group exists.
    if (found instanceof KafkaError && found.error !== 'TOPIC_AUTHORIZATION_FAILED') throw found;
    return found !== undefined;
  });
}

/**
 * A share group's offsets, sorted by topic and partition.
 * @param required the topics in which a partition's error is retried and then thrown, instead of giving a null offset
 * @param isSelected the other partitions are dropped before any work is done for them
 */
export function shareOffsets(
  cluster: Cluster,
  groupId: string,
  required?: ReadonlySet<string>,
  isSelected: (partition: TopicPartition) => boolean = () => true,
): Promise<ShareOffset[]> {
  return cluster.retrying(async () => {
    const coordinator = await cluster.coordinator(groupId);
    const { groups } = await coordinator.send(DESCRIBE_SHARE_GROUP_OFFSETS, { groups: [{ groupId, topics: null }] });
    throwIfFailed(groups[0]!, `group ${groupId}`);
    const topics = groups[0]!.topics.map((each) => ({
      ...each,
      partitions: each.partitions.filter(({ partitionIndex }) =>
        isSelected({ topic: each.topicName, partition: partitionIndex }),
      ),
    }));
    for (const { topicName: topic, partitions } of topics) {
      for (const each of required?.has(topic) ? partitions : []) {
        throwIfFailed(each, `group ${groupId} in ${partitionName({ topic, partition: each.partitionIndex })}`);
      }
    }
    return offsetsIn({ ...groups[0]!, topics });
  });
}

/** The topics in which a share group has offsets. */
export async function consumedTopics(cluster: Cluster, groupId: string): Promise<string[]> {
  return [...new Set((await shareOffsets(cluster, groupId)).map(({ topic }) => topic))];
}

/**
 * Like `shareOffsets`, but for several groups that have the same coordinator. Groups for which the coordinator returns
 * an error are omitted.
 */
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
  return found.sort(comparePartitions);
}

/**
 * Sets start offsets and replaces the delivery state with `states`, which Apache Kafka ignores. Rejects with
 * NON_EMPTY_GROUP if the group has members.
 */
export async function alterShareOffsets(
  cluster: Cluster,
  groupId: string,
  offsets: readonly (TopicPartition & { readonly offset: number; readonly states?: readonly RecordStates[] })[],
): Promise<void> {
  const topics = groupByTopic(offsets.map((each) => [each.topic, each] as const)).map(([topicName, ofTopic]) => ({
    topicName,
    partitions: ofTopic.map(({ partition, offset, states = [] }) => ({
      partitionIndex: partition,
      startOffset: offset,
      states: [...states],
    })),
  }));
  await cluster.toCoordinator(groupId, ALTER_SHARE_GROUP_OFFSETS, { groupId, topics }, (response) => {
    throwIfFailed(response, `group ${groupId}`);
    for (const { topicName, partitions } of response.responses) {
      for (const each of partitions) {
        throwIfFailed(each, partitionName({ topic: topicName, partition: each.partitionIndex }));
      }
    }
  });
}
