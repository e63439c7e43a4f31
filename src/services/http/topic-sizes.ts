import { EARLIEST_TIMESTAMP, LATEST_TIMESTAMP } from '../../../protocol/constants.ts';
import { partitionName } from '../../../protocol/topic-partition.ts';
import type { Cluster, TopicMetadata } from '../../client/cluster.ts';
import { leadersBytes, sumOf } from '../../client/log-dirs.ts';
import { listOffsetsOnce } from '../../client/offsets.ts';

/** Each is null if it is unknown for some partition: it has no leader, or the user may not see it. */
export interface TopicSize {
  /** The offsets from the earliest to the latest. Compacted topics have fewer messages. */
  readonly messages: number | null;
  /** The sum of the latest offsets, which only grows. */
  readonly written: number | null;
  /** The size of the leaders' logs. */
  readonly bytes: number | null;
}

/** The sizes of topics, in their order. Sends a few requests to each broker, however many topics there are. */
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
