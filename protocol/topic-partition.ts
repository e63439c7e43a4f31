export interface TopicPartition {
  readonly topic: string;
  readonly partition: number;
}

/**
 * Identifies a partition by its topic ID. Unlike the topic name, the ID distinguishes a topic from an earlier, deleted
 * topic of the same name.
 */
export interface PartitionId {
  readonly topicId: string;
  readonly partition: number;
}

export type TopicIdPartition = TopicPartition & PartitionId;

/** The KRaft metadata log. It has one partition, and is not a regular topic. */
export const METADATA_TOPIC = '__cluster_metadata';

/**
 * Formats a partition as `orders-0`, like Kafka's `TopicPartition.toString()`. This is also its directory name on disk.
 */
export function partitionName({ topic, partition }: TopicPartition): string {
  return `${topic}-${partition}`;
}

export function partitionKey({ topicId, partition }: PartitionId): string {
  return `${topicId}:${partition}`;
}

/** Orders partitions by topic name, and then by index. */
export function comparePartitions(a: TopicPartition, b: TopicPartition): number {
  return a.topic === b.topic ? a.partition - b.partition : a.topic < b.topic ? -1 : 1;
}

/** Groups partition indexes by topic, which is the structure that many requests use. */
export function byTopic(partitions: Iterable<TopicPartition>): [topic: string, indexes: number[]][] {
  return groupByTopic(Array.from(partitions, ({ topic, partition }) => [topic, partition]));
}

/** Groups the partition entries of a request or response by topic ID. */
export function byTopicId<T>(entries: Iterable<readonly [topicId: string, entry: T]>) {
  return groupByTopic(entries).map(([topicId, partitions]) => ({ topicId, partitions }));
}

/** Groups entries by topic name or ID, in order of first appearance. */
export function groupByTopic<T>(entries: Iterable<readonly [string, T]>): [string, T[]][] {
  const topics = new Map<string, T[]>();
  for (const [topic, entry] of entries) {
    const partitions = topics.get(topic);
    if (partitions === undefined) topics.set(topic, [entry]);
    else partitions.push(entry);
  }
  return [...topics];
}
