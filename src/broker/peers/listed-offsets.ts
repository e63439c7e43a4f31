import { CONSUMER_REPLICA_ID } from '../../../protocol/constants.ts';
import { errorName, KafkaError } from '../../../protocol/errors.ts';
import { LIST_OFFSETS } from '../../../protocol/schema/02-list-offsets.ts';
import { byTopic, partitionName, type TopicPartition } from '../../../protocol/topic-partition.ts';
import type { MetadataImage } from '../metadata/image/image.ts';
import type { BrokerClient } from './broker-client.ts';

const TIMEOUT_MS = 30_000;

/**
 * Asks the leaders for the earliest or latest offsets, and adds them to `found` by partition name as the responses
 * arrive. Partitions whose leaders do not respond are omitted.
 */
export async function listOffsetsInto(
  found: Map<string, number | KafkaError>,
  brokerClient: Pick<BrokerClient, 'send'>,
  image: MetadataImage,
  partitions: readonly TopicPartition[],
  timestamp: number,
): Promise<void> {
  const requests = Array.from(byLeader(image, partitions), async ([leader, led]) => {
    const topics = byTopic(led).map(([name, indexes]) => ({
      name,
      partitions: [...new Set(indexes)].map((partitionIndex) => ({ partitionIndex, timestamp: BigInt(timestamp) })),
    }));
    const request = { replicaId: CONSUMER_REPLICA_ID, topics, timeoutMs: TIMEOUT_MS };
    for (const topic of (await brokerClient.send(leader, LIST_OFFSETS, request)).topics) {
      for (const { partitionIndex, errorCode, offset } of topic.partitions) {
        const name = partitionName({ topic: topic.name, partition: partitionIndex });
        const error = errorName(errorCode);
        found.set(name, error === 'NONE' ? offset : new KafkaError(error, `failed to list the offsets of ${name}`));
      }
    }
  });
  await Promise.allSettled(requests);
}

/** Groups partitions by the ID of their leader, which is −1 if they have none. */
export function byLeader<T extends TopicPartition>(image: MetadataImage, partitions: readonly T[]): Map<number, T[]> {
  return Map.groupBy(partitions, ({ topic, partition }) => {
    return image.topicsByName.get(topic)?.partitions.get(partition)?.leader ?? -1;
  });
}
