import type { MetadataImage } from '../../../metadata/image/image.ts';
import type { Assignment } from '../assignors/assignor.ts';

/** An assignment as descriptions of groups show it. Leaves out topics that no longer exist. */
export function withTopicNames({ topicsById }: MetadataImage, assignment: Assignment) {
  return {
    topicPartitions: [...assignment].flatMap(([topicId, partitions]) => {
      const topicName = topicsById.get(topicId)?.name;
      return topicName === undefined ? [] : [{ topicId, topicName, partitions: [...partitions] }];
    }),
  };
}
