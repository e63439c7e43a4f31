import type { TopicPartition } from '../../../protocol/topic-partition.ts';
import type { Cluster } from '../cluster.ts';
import { MissingPartitionError } from '../consume/start.ts';

export interface TopicSelection {
  readonly topic: string;
  /** Default: all partitions. */
  readonly partitions?: readonly number[] | undefined;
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
    if (unknown !== undefined) throw new MissingPartitionError(topic, unknown, all.length);
    for (const partition of indexes) if (wanted.has(partition)) partitions.push({ topic, partition });
  }
  return partitions;
}
