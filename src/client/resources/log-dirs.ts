import { DESCRIBE_LOG_DIRS, type describeLogDirsResponse } from '../../../protocol/schema/35-describe-log-dirs.ts';
import type { Decoded } from '../../../protocol/schema/table.ts';
import { byTopic, partitionName, type TopicPartition } from '../../../protocol/topic-partition.ts';
import type { Cluster } from '../cluster.ts';
import type { BrokerLink } from '../connection/connection-pool.ts';
import { groupByLeader } from '../consume/offsets.ts';
import { requestError, throwIfFailed } from '../errors.ts';

export type LogDir = Decoded<typeof describeLogDirsResponse>['results'][number];

/** A broker's log directories, with the sizes of the given replicas (null for all). */
export async function describeLogDirs(
  broker: BrokerLink,
  partitions: readonly TopicPartition[] | null = null,
): Promise<LogDir[]> {
  const topics = partitions && byTopic(partitions).map(([topic, indexes]) => ({ topic, partitions: indexes }));
  const response = await broker.send(DESCRIBE_LOG_DIRS, { topics });
  throwIfFailed(response, 'the log directories');
  return response.results;
}

/**
 * The default amount of disk space that Samsa keeps in reserve, so that a broker can recover when its disk fills up.
 * The reserve is capped at 5% of the disk.
 */
const RESERVE_BYTES = 32 * 1024 * 1024;
/** A broker with a full disk accepts writes again once free space reaches this multiple of the reserve. */
const ENOUGH_RESERVES = 1.5;

/** Whether a log directory is so low on space that a Samsa broker rejects writes to it, or soon will. */
export function isNearlyFull({ usableBytes, totalBytes }: Pick<LogDir, 'usableBytes' | 'totalBytes'>): boolean {
  return (
    totalBytes > 0 && usableBytes >= 0 && usableBytes <= ENOUGH_RESERVES * Math.min(RESERVE_BYTES, totalBytes / 20)
  );
}

/**
 * Returns the on-disk size of each partition's leader replica. A partition is omitted if its leader does not report a
 * size.
 */
export async function leadersBytes(
  cluster: Cluster,
  partitions: readonly TopicPartition[],
): Promise<Map<string, number>> {
  const sizes = new Map<string, number>();
  const { byLeader } = await groupByLeader(cluster, partitions);
  const ask = async (leader: number, led: readonly TopicPartition[]): Promise<void> => {
    const dirs = await describeLogDirs(await cluster.broker(leader), led);
    for (const [name, bytes] of sizesIn(dirs)) sizes.set(name, bytes);
  };
  // Ignore failed requests to brokers. `requestError` rethrows any other kind of error.
  await Promise.all(
    [...byLeader].map(([leader, led]) => ask(leader, led).catch((failure) => void requestError(failure))),
  );
  return sizes;
}

/** Returns the sum of the values, or null if any of them is unknown. */
export function sumOf(values: readonly (number | null | undefined)[]): number | null {
  return values.every((value) => typeof value === 'number') ? values.reduce((sum, value) => sum + value, 0) : null;
}

/** Like `sumOf`, but null for an empty list, so that a group without partitions does not report a lag of 0. */
export function totalOf(values: readonly (number | null)[]): number | null {
  return values.length === 0 ? null : sumOf(values);
}

/** Replica sizes, keyed by `topic-partition`. */
export function sizesIn(dirs: readonly LogDir[]): Map<string, number> {
  const sizes = new Map<string, number>();
  for (const { name: topic, partitions } of dirs.flatMap(({ topics }) => topics)) {
    for (const { partitionIndex: partition, partitionSize, isFutureKey } of partitions) {
      if (!isFutureKey) sizes.set(partitionName({ topic, partition }), partitionSize);
    }
  }
  return sizes;
}
