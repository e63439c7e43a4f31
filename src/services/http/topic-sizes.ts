import { EARLIEST_TIMESTAMP, LATEST_TIMESTAMP } from '../../../protocol/constants.ts';
import { partitionName } from '../../../protocol/topic-partition.ts';
import type { Cluster, TopicMetadata } from '../../client/cluster.ts';
import { leadersBytes, sumOf } from '../../client/log-dirs.ts';
import { listOffsetsOnce } from '../../client/offsets.ts';

/**
 * A field is null if it is unknown for any partition, because the partition has no leader or the user is not
 * authorized.
 */
export interface TopicSize {
  /** Latest minus earliest offset. Compacted topics contain fewer messages than this. */
  readonly messages: number | null;
  /** The sum of the latest offsets, which only grows. */
  readonly written: number | null;
  /** The size of the leaders' logs. */
  readonly bytes: number | null;
}

/** Returns the topic sizes in input order. Sends only a few requests per broker, regardless of the number of topics. */
export async function topicSizes(cluster: Cluster, topics: readonly TopicMetadata[]): Promise<TopicSize[]> {
  const places = topics.map(({ name, partitions }) =>
    partitions.map(({ partitionIndex: partition }) => ({ topic: name ?? '', partition })),
  );
  const all = places.flat();
  const [{ found: earliest }, { found: latest }, bytes] = await Promise.all([
    listOffsetsOnce(cluster, all, EARLIEST_TIMESTAMP),
    listOffsetsOnce(cluster, all, LATEST_TIMESTAMP),
    leadersBytes(cluster, all),
  ]);
  return places.map((partitions) => {
    const names = partitions.map(partitionName);
    const total = (values: ReadonlyMap<string, number>) => sumOf(names.map((name) => values.get(name)));
    const [first, written] = [total(earliest), total(latest)];
    return {
      messages: first === null || written === null ? null : written - first,
      written,
      bytes: total(bytes),
    };
  });
}
