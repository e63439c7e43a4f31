/**
 * Reads a share group's progress in each partition, by combining the group's state from the share coordinators with the
 * end offsets from the partition leaders.
 */
import { CONSUMER_REPLICA_ID, LATEST_TIMESTAMP } from '../../../protocol/constants.ts';
import { errorName, KafkaError, toKafkaError } from '../../../protocol/errors.ts';
import { LIST_OFFSETS } from '../../../protocol/schema/02-list-offsets.ts';
import { byTopic, partitionName, type TopicPartition } from '../../../protocol/topic-partition.ts';
import { type Persister, type StateSummary, UNINITIALIZED } from '../coordinator/share/persister.ts';
import type { SharePosition, SharePositions } from '../handlers/context.ts';
import type { MetadataImage } from '../metadata/image/image.ts';
import type { BrokerClient } from './broker-client.ts';

const TIMEOUT_MS = 30_000;

const NO_POSITION: SharePosition = { startOffset: UNINITIALIZED, leaderEpoch: 0, lag: UNINITIALIZED };

export function sharePositions(
  persister: Persister,
  brokerClient: BrokerClient,
  image: () => MetadataImage,
): SharePositions {
  return async (groupId, partitions) => {
    const { topicsByName } = image();
    const summaries = await Promise.all(
      partitions.map(({ topic, partition }) => {
        const found = topicsByName.get(topic);
        // As in Kafka, an unknown partition is not an error; the group simply has no position in it.
        if (groupId === '' || !found?.partitions.has(partition)) return null;
        return persister.readSummary({ groupId, topicId: found.id, partition }).catch(toKafkaError);
      }),
    );

    // Read the end offsets after the share state, so that they are never older than that state.
    const ends = await endOffsets(
      brokerClient,
      image(),
      partitions.filter((_, at) => hasLag(summaries[at])),
    );

    return summaries.map((summary, at) => {
      if (summary === null) return NO_POSITION;
      if (summary instanceof KafkaError) return summary;
      const { startOffset, leaderEpoch, deliveryCompleteCount } = summary;
      if (!hasLag(summary)) return { startOffset, leaderEpoch, lag: UNINITIALIZED };

      const name = partitionName(partitions[at]!);
      const end = ends.get(name) ?? new KafkaError('LEADER_NOT_AVAILABLE', `the leader of ${name} cannot be reached`);
      return end instanceof KafkaError
        ? end
        : { startOffset, leaderEpoch, lag: end - startOffset - deliveryCompleteCount };
    });
  };
}

function hasLag(summary: StateSummary | KafkaError | null | undefined): boolean {
  if (!summary || summary instanceof KafkaError) return false;
  return summary.startOffset !== UNINITIALIZED && summary.deliveryCompleteCount !== UNINITIALIZED;
}

/**
 * Returns the high watermark of each partition, keyed by partition name. Partitions whose leaders do not respond are
 * omitted.
 */
async function endOffsets(
  brokerClient: BrokerClient,
  { topicsByName }: MetadataImage,
  partitions: readonly TopicPartition[],
): Promise<Map<string, number | KafkaError>> {
  const byLeader = new Map<number, Map<string, TopicPartition>>();
  for (const each of partitions) {
    const leader = topicsByName.get(each.topic)?.partitions.get(each.partition)?.leader ?? -1;
    byLeader.set(leader, (byLeader.get(leader) ?? new Map()).set(partitionName(each), each));
  }
  const ends = new Map<string, number | KafkaError>();
  const requests = Array.from(byLeader, async ([leader, led]) => {
    const topics = byTopic(led.values()).map(([name, indexes]) => ({
      name,
      partitions: indexes.map((partitionIndex) => ({ partitionIndex, timestamp: BigInt(LATEST_TIMESTAMP) })),
    }));
    const request = { replicaId: CONSUMER_REPLICA_ID, topics, timeoutMs: TIMEOUT_MS };
    for (const topic of (await brokerClient.send(leader, LIST_OFFSETS, request)).topics) {
      for (const { partitionIndex, errorCode, offset } of topic.partitions) {
        const name = partitionName({ topic: topic.name, partition: partitionIndex });
        const error = errorName(errorCode);
        ends.set(name, error === 'NONE' ? offset : new KafkaError(error, `failed to fetch the end offset of ${name}`));
      }
    }
  });
  await Promise.allSettled(requests);
  return ends;
}
