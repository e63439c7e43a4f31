export interface TopicPartition {
  readonly topic: string;
  readonly partition: number;
}

/** The KRaft metadata log. It has one partition, and is not a regular topic. */
export const METADATA_TOPIC = '__cluster_metadata';

/** `orders-0`, as Kafka's `TopicPartition.toString()`. Also the name of the partition's directory on disk. */
export function partitionName({ topic, partition }: TopicPartition): string {
  return `${topic}-${partition}`;
}

/** Partition indexes by topic, as many requests need them. */
export function byTopic(partitions: Iterable<TopicPartition>): [topic: string, indexes: number[]][] {
  const topics = new Map<string, number[]>();
  for (const { topic, partition } of partitions) {
    const indexes = topics.get(topic);
    if (indexes === undefined) topics.set(topic, [partition]);
    else indexes.push(partition);
  }
  return [...topics];
}
