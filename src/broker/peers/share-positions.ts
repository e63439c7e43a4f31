/**
 * Reads a share group's progress in each partition, by combining the group's state from the share coordinators with the
 * end offsets from the partition leaders.
 */
import { LATEST_TIMESTAMP } from '../../../protocol/constants.ts';
import { KafkaError, toKafkaError } from '../../../protocol/errors.ts';
import { partitionName } from '../../../protocol/topic-partition.ts';
import { type Persister, type StateSummary, UNINITIALIZED } from '../coordinator/share/persister.ts';
import type { SharePosition, SharePositions } from '../handlers/context.ts';
import type { MetadataImage } from '../metadata/image/image.ts';
import type { BrokerClient } from './broker-client.ts';
import { listOffsetsInto } from './listed-offsets.ts';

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
    const ends = new Map<string, number | KafkaError>();
    const lagging = partitions.filter((_, at) => hasLag(summaries[at]));
    await listOffsetsInto(ends, brokerClient, image(), lagging, LATEST_TIMESTAMP);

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
