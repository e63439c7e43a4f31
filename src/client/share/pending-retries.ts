/**
 * Lists the failed jobs that a queue has copied for its retry topic (ADR 0098). The partition leaders do not report
 * them, because the originals are complete and the copies have not failed.
 */

import { retryOriginOf } from '../../../protocol/samsa/retry-origin.ts';
import { DESCRIBE_DELAYED_MESSAGES } from '../../../protocol/samsa/schema/describe-delayed-messages.ts';
import { partitionName, type TopicPartition } from '../../../protocol/topic-partition.ts';
import type { Cluster } from '../cluster.ts';
import { readPart } from '../consume/scan.ts';
import { fromBrokers } from '../samsa/reports.ts';
import { sendIfSupported } from '../samsa/send.ts';
import { type Deliveries, deliveriesOf, unknown } from './deliveries.ts';
import type { QueueCounts } from './job-counts.ts';
import { retryTopicOf } from './retry-topic.ts';

const TIMEOUT_MS = 2000;
const READ_LIMITS = { isolation: 'read_committed', maxMessages: 200, maxBytes: 1024 ** 2 } as const;

export interface RetryingMessage extends TopicPartition {
  readonly offset: number;
  readonly deliveryCount: number;
  readonly state: 'waiting' | 'delayed' | 'inFlight';
  /** Milliseconds until the delay ends or the lock expires. */
  readonly dueMs: number | null;
}

/**
 * Lists the first of the jobs, each at the position of its original. Omits those that the user may not read.
 * @param partitions the counts of the queue's partitions
 * @param deliveries what their leaders have reported, by partition name
 */
export async function pendingRetries(
  cluster: Cluster,
  queue: string,
  partitions: readonly (TopicPartition & QueueCounts)[],
  deliveries: ReadonlyMap<string, Deliveries>,
): Promise<RetryingMessage[]> {
  const retryTopic = retryTopicOf(queue);
  const counted = partitions.find(({ topic }) => topic === retryTopic);
  const leader = counted && deliveries.get(partitionName(counted));
  const due = leader && counted.retrying ? await dueRetries(cluster, queue, counted, leader).catch(unknown) : null;
  return [...(due ?? []), ...(await scheduledRetries(cluster, retryTopic))];
}

async function scheduledRetries(cluster: Cluster, retryTopic: string): Promise<RetryingMessage[]> {
  const responses = await fromBrokers(cluster, { timeoutMs: TIMEOUT_MS }, (id) =>
    sendIfSupported(cluster, id, DESCRIBE_DELAYED_MESSAGES, { topics: [], retryTopic }),
  );
  return responses
    .flatMap(({ report }) => report?.retries ?? [])
    .map(({ deliveries: deliveryCount, ...retry }) => ({ ...retry, deliveryCount, state: 'delayed' }));
}

async function dueRetries(cluster: Cluster, queue: string, counted: TopicPartition & QueueCounts, known: Deliveries) {
  const place = { topic: counted.topic, partition: counted.partition };
  // While no copy is being worked on, their states add nothing.
  const isIdle = known.holders.length + known.delayed + known.retrying === 0;
  const asked = isIdle ? undefined : await deliveriesOf(cluster, queue, [place], { asksStates: true });
  const leader = asked === undefined ? known : asked.get(partitionName(place));
  if (leader === undefined) return [];

  let read = await readPart(cluster, { ...place, offset: Math.max(0, leader.startOffset) }, READ_LIMITS);
  // The read may have begun below the log start offset, or at a transaction marker.
  if (read.messages.length === 0) read = await readPart(cluster, { ...place, offset: read.nextOffset }, READ_LIMITS);

  // A copy that has a state is either complete, or has failed again and is reported by the leader.
  const hasState = (offset: number): boolean =>
    leader.states.some(({ firstOffset, lastOffset }) => firstOffset <= offset && offset <= lastOffset);
  const origins = read.messages.flatMap((each) => (hasState(each.offset) ? [] : (retryOriginOf(each.headers) ?? [])));

  // Workers receive the copies in order, so those in flight come first.
  const inFlight = (counted.inFlight ?? 0) - leader.mostDelivered.filter(({ isAcquired }) => isAcquired).length;
  return origins.map(({ topic, partition, offset, deliveries }, at): RetryingMessage => {
    const position = { topic, partition, offset, dueMs: null };
    return at < inFlight
      ? { ...position, deliveryCount: deliveries + 1, state: 'inFlight' }
      : { ...position, deliveryCount: deliveries, state: 'waiting' };
  });
}
