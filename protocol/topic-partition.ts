export interface TopicPartition {
  readonly topic: string;
  readonly partition: number;
}

/** Unlike a name, a topic ID distinguishes a topic from a deleted one of the same name. */
export interface TopicIdPartition {
  readonly topicId: string;
  readonly partition: number;
}

/** The KRaft metadata log. It has one partition, and is not a regular topic. */
export const METADATA_TOPIC = '__cluster_metadata';

/** `orders-0`, as Kafka's `TopicPartition.toString()`. Also the name of the partition's directory on disk. */
export function partitionName({ topic, partition }: TopicPartition): string {
  return `${topic}-${partition}`;
}

export function partitionKey({ topicId, partition }: TopicIdPartition): string {
  return `${topicId}:${partition}`;
}

/** Partition indexes by topic, as many requests need them. */
export function byTopic(partitions: Iterable<TopicPartition>): [topic: string, indexes: number[]][] {
  return grouped(Array.from(partitions, ({ topic, partition }) => [topic, partition]));
}

/** Groups the partition entries of a request or response by topic ID. */
export function byTopicId<T>(entries: Iterable<readonly [topicId: string, entry: T]>) {
  return grouped(entries).map(([topicId, partitions]) => ({ topicId, partitions }));
}

function grouped<T>(entries: Iterable<readonly [string, T]>): [string, T[]][] {
  const topics = new Map<string, T[]>();
  for (const [topic, entry] of entries) {
    const partitions = topics.get(topic);
    if (partitions === undefined) topics.set(topic, [entry]);
    else partitions.push(entry);
  }
  return [...topics];
}
