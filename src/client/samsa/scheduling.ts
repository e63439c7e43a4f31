/** Counts and cancels scheduled messages (ADR 0098). */

import { ErrorCode } from '../../../protocol/errors.ts';
import { CANCEL_HEADER } from '../../../protocol/samsa/scheduling.ts';
import { DESCRIBE_DELAYED_MESSAGES } from '../../../protocol/samsa/schema/describe-delayed-messages.ts';
import { byTopic, partitionName, type TopicPartition } from '../../../protocol/topic-partition.ts';
import { codedError } from '../../common/text/coded-errors.ts';
import type { Cluster } from '../cluster.ts';
import { groupByLeader, worstOf } from '../consume/offsets.ts';
import { errorOf, throwIfFailed } from '../errors.ts';
import type { Message } from '../messages.ts';
import type { ProduceOutcome } from '../produce/delivery.ts';
import { sendIfSupported } from './send.ts';

/** Parses a delayed message's ID (see `scheduleId`) into its parts. Throws a `TypeError` if the ID is invalid. */
function parseScheduleId(id: unknown): { topic: string; partition: number; number: string } {
  const [, topic, partition, number] =
    (typeof id === 'string' && /^([\w.-]{1,249}):(\d{1,9}):(\d{1,15})$/.exec(id)) || [];
  if (topic !== undefined && number !== undefined) return { topic, partition: Number(partition), number };
  throw codedError('INVALID_ARGUMENT', `expected the ID of a delayed message, such as emails:0:17, not ${id}`);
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
  return cluster.retrying(async () => {
    const { found, failure } = await scheduledCountsOnce(cluster, [partition]);
    if (failure !== undefined) throw failure;
    return found.size > 0;
  });
}

/**
 * Counts the scheduled messages of partitions, keyed by `topic-partition`, without retries. Omits the partitions that an
 * Apache Kafka broker leads. If any count fails, `failure` is one of the errors, preferably a non-retriable one.
 */
export async function scheduledCountsOnce(
  cluster: Cluster,
  partitions: readonly TopicPartition[],
): Promise<{ readonly found: ReadonlyMap<string, number>; readonly failure: unknown }> {
  const { byLeader, leaderless } = await groupByLeader(cluster, partitions);
  const found = new Map<string, number>();
  const failures: unknown[] = [...leaderless.values()];
  const ask = async (leader: number, led: readonly TopicPartition[]): Promise<void> => {
    const topics = byTopic(led).map(([name, partitionIndexes]) => ({ name, partitionIndexes }));
    const response = await sendIfSupported(cluster, leader, DESCRIBE_DELAYED_MESSAGES, { topics });
    // Keep only one partition for each error code, because capturing a stack trace is slow.
    const failed = new Map<number, string>();
    for (const { name: topic, partitions: counts } of response?.topics ?? []) {
      for (const { partitionIndex: partition, errorCode, count } of counts) {
        const name = partitionName({ topic, partition });
        if (errorCode === ErrorCode.NONE) found.set(name, count);
        else failed.set(errorCode, name);
      }
    }
    for (const [errorCode, name] of failed) {
      failures.push(errorOf({ errorCode }, `DescribeDelayedMessages for ${name}`));
    }
  };
  await Promise.all([...byLeader].map(([leader, led]) => ask(leader, led).catch((reason) => failures.push(reason))));
  // A partition without a count may have a new leader, even if Apache Kafka led it before.
  for (const each of partitions) if (!found.has(partitionName(each))) cluster.forgetLeader(each.topic, each.partition);
  return { found, failure: worstOf(failures) };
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
    const { found, failure } = await scheduledCountsOnce(cluster, left);
    for (const [name, count] of found) counts.set(name, count);
    if (failure !== undefined) throw failure;
  });
  return [...counts.values()].reduce((sum, count) => sum + Math.max(count, 0), 0);
}
