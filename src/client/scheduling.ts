/** Counts and cancels scheduled messages (ADR 0098). */
import { ErrorCode, KafkaError } from '../../protocol/errors.ts';
import { SCHEDULED_COUNT_TIMESTAMP } from '../../protocol/scheduling.ts';
import type { Cluster } from './cluster.ts';
import { listOffsets } from './offsets.ts';

/**
 * The number of messages that are scheduled for these topics. Topics that are missing or hidden by ACLs, and partitions
 * that Apache Kafka leads, count as 0.
 */
export async function scheduledCount(cluster: Cluster, topics: readonly string[]): Promise<number> {
  const metadata = await cluster.retrying(() => cluster.metadata(topics));
  const partitions = metadata.topics
    .filter(({ errorCode }) => errorCode === ErrorCode.NONE)
    .flatMap(({ name, partitions }) =>
      partitions.map(({ partitionIndex, leaderId }) => ({ topic: name ?? '', partition: partitionIndex, leaderId })),
    );
  const counts = await Promise.all(
    [...new Set(partitions.map(({ leaderId }) => leaderId))].map((leader) =>
      listOffsets(
        cluster,
        partitions.filter(({ leaderId }) => leaderId === leader),
        SCHEDULED_COUNT_TIMESTAMP,
      ).then(
        (found) => [...found.values()],
        (failure: unknown) => {
          if (failure instanceof KafkaError && failure.error === 'UNSUPPORTED_VERSION') return [];
          throw failure;
        },
      ),
    ),
  );
  return counts.flat().reduce((sum, count) => sum + Math.max(count, 0), 0);
}
