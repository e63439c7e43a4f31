import { emptyImage, type MetadataImage, makeImage } from '../../../../src/broker/metadata/image/image.ts';
import { PARTITION, topicId } from './consumer-fixture.ts';

/** Builds a metadata image. `leaders` maps each topic name to the leader of each of its partitions. */
export function imageWith(leaders: Readonly<Record<string, readonly number[]>>): MetadataImage {
  const topics = Object.entries(leaders).map(([name, ids]) => ({
    name,
    id: topicId(name),
    partitions: new Map(ids.map((leader, partition) => [partition, { ...PARTITION, partition, leader }])),
  }));
  return makeImage({
    ...emptyImage('cluster'),
    topicsByName: new Map(topics.map((topic) => [topic.name, topic])),
    topicsById: new Map(topics.map((topic) => [topic.id, topic])),
  });
}
