import type { MetadataImage } from '../../../metadata/image/image.ts';
import type { Assignment } from '../assignors/assignor.ts';

/** Adds topic names to an assignment for describe responses. Omits topics that no longer exist. */
export function withTopicNames({ topicsById }: MetadataImage, assignment: Assignment) {
  return {
    topicPartitions: [...assignment].flatMap(([topicId, partitions]) => {
      const topicName = topicsById.get(topicId)?.name;
      return topicName === undefined ? [] : [{ topicId, topicName, partitions: [...partitions] }];
    }),
  };
}
