/** Counts and cancels scheduled messages (ADR 0098). */
import { ErrorCode } from '../../../protocol/errors.ts';
import { CANCEL_HEADER, SCHEDULED_COUNT_TIMESTAMP } from '../../../protocol/samsa/scheduling.ts';
import { partitionName, type TopicPartition } from '../../../protocol/topic-partition.ts';
import type { Cluster } from '../cluster.ts';
import { listOffsets, listOffsetsOnce } from '../consume/offsets.ts';
import { throwIfFailed } from '../errors.ts';
import type { Message } from '../messages.ts';
import type { ProduceOutcome } from '../produce/delivery.ts';

/** Parses a delayed message's ID (see `scheduleId`) into its parts. Throws a `TypeError` if the ID is invalid. */
function parseScheduleId(id: unknown): { topic: string; partition: number; number: string } {
  const [, topic, partition, number] =
    (typeof id === 'string' && /^([\w.-]{1,249}):(\d{1,9}):(\d{1,15})$/.exec(id)) || [];
  if (topic !== undefined && number !== undefined) return { topic, partition: Number(partition), number };
  throw new TypeError(`expected the ID of a delayed message, such as emails:0:17, not ${id}`);
}

/**
 * Cancels a delayed message. Resolves with true if the message will never be delivered, or with false if it was already
 * delivered or cancelled.
 * @param send sends the cancellation; if it retries, it must be idempotent, so that it reports the original outcome
 */
export async function cancelScheduled(
  cluster: Pick<Cluster, 'metadata' | 'retrying'>,
  id: string,
  send: (topic: string, messages: readonly Message[]) => Promise<readonly ProduceOutcome[]>,
): Promise<boolean> {
  const { topic, partition, number } = parseScheduleId(id);
  // Check that the topic exists first, because sending the cancellation would auto-create it.
  const found = (await cluster.retrying(() => cluster.metadata([topic]))).topics[0]!;
  if (found.errorCode !== ErrorCode.UNKNOWN_TOPIC_OR_PARTITION) throwIfFailed(found, `topic ${topic}`);
  if (partition >= found.partitions.length) return false;
  const [outcome] = await send(topic, [{ partition, headers: { [CANCEL_HEADER]: number } }]);
  if (outcome!.error !== null) throw outcome!.error;
  return outcome!.offset > 0;
}

/** Whether the partition's leader is a Samsa broker rather than an Apache Kafka broker. */
export function isLedBySamsa(cluster: Cluster, partition: TopicPartition): Promise<boolean> {
  const counts = listOffsets(cluster, [partition], SCHEDULED_COUNT_TIMESTAMP, undefined, 'UNSUPPORTED_VERSION');
  return counts.then(({ size }) => size > 0);
}

/**
 * Returns the number of messages that are scheduled for these topics. It does not count topics that are missing or
 * hidden by ACLs, or partitions whose leader is an Apache Kafka broker.
 */
export async function scheduledCount(cluster: Cluster, topics: readonly string[]): Promise<number> {
  const counts = new Map<string, number>();
  // Each attempt lists the partitions again, because a topic may have been deleted since the last one.
  await cluster.retrying(async () => {
    const left = (await cluster.metadata(topics)).topics
      .filter(({ errorCode }) => errorCode === ErrorCode.NONE)
      .flatMap(({ name, partitions }) =>
        partitions.map(({ partitionIndex }) => ({ topic: name ?? '', partition: partitionIndex })),
      )
      .filter((each) => !counts.has(partitionName(each)));
    const { found, failure } = await listOffsetsOnce(
      cluster,
      left,
      SCHEDULED_COUNT_TIMESTAMP,
      undefined,
      'UNSUPPORTED_VERSION',
    );
    for (const [name, count] of found) counts.set(name, count);
    if (failure !== undefined) throw failure;
  });
  return [...counts.values()].reduce((sum, count) => sum + Math.max(count, 0), 0);
}
