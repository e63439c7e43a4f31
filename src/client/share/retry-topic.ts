/** Manages a queue's retry topic, which holds the messages that are to be redelivered to that queue only (ADR 0098). */

import { AclOperation } from '../../../protocol/acls.ts';
import { ConfigResourceType } from '../../../protocol/constants.ts';
import { ErrorCode } from '../../../protocol/errors.ts';
import { RETRY_HEADER_KEYS, retryOriginOf } from '../../../protocol/samsa/retry-origin.ts';
import {
  isScheduleHeader,
  RETRY_ID_HEADER,
  RETRY_TOPIC_PREFIX,
  retryTopicOf,
} from '../../../protocol/samsa/scheduling.ts';
import { METADATA } from '../../../protocol/schema/03-metadata.ts';
import type { Cluster } from '../cluster.ts';
import { ignoring, isError } from '../errors.ts';
import type { ConsumedMessage, Message } from '../messages.ts';
import { describeConfigs } from '../resources/configs.ts';
import { deleteTopics, ensureTopic, existingTopic } from '../resources/topics.ts';
import { FIT_KEYS, fitExistingTopic, jobRetention } from './job-retention.ts';
import { alterShareOffsets, shareOffsets } from './share-offsets.ts';

export { retryTopicOf };

/**
 * Creates the retry topic, or checks the one that exists. Resolves once the topic appears in the brokers' metadata.
 * @param sources the topics that the retried messages come from
 */
export async function ensureRetryTopic(cluster: Cluster, queue: string, sources: readonly string[]): Promise<void> {
  const name = retryTopicOf(queue);
  if ((await cluster.retrying(() => existingTopic(cluster, name))) === undefined) {
    const configs = await cluster.retrying(() => jobRetention(cluster, name, sources));
    return ensureTopic(cluster, { name, numPartitions: 1, configs });
  }

  await cluster.retrying(async () => {
    const resource = { type: ConfigResourceType.TOPIC, name };
    const configs = await describeConfigs(cluster, resource, { keys: FIT_KEYS }).catch(
      ignoring('TOPIC_AUTHORIZATION_FAILED'),
    );
    await fitExistingTopic(cluster, { name, role: 'the retry topic' }, configs ?? [], sources);
  });
}

/** Whether the user has the Read permission for the retry topic, which need not exist. */
export async function mayReadRetryTopic(cluster: Cluster, queue: string): Promise<boolean> {
  const topics = [{ name: retryTopicOf(queue) }];
  const body = { topics, allowAutoTopicCreation: false, includeTopicAuthorizedOperations: true };
  const { errorCode, topicAuthorizedOperations } = (await (await cluster.any()).send(METADATA, body)).topics[0]!;
  if (errorCode === ErrorCode.TOPIC_AUTHORIZATION_FAILED) return false;
  return topicAuthorizedOperations < 0 || (topicAuthorizedOperations & (1 << AclOperation.READ)) !== 0;
}

/**
 * Makes the queue read its retry topic from the start. Apache Kafka would otherwise apply `share.auto.offset.reset`,
 * and skip the first retries. Resolves with false if that is not possible, because the queue has workers.
 */
export async function storeRetryStartOffset(cluster: Cluster, queue: string): Promise<boolean> {
  const topic = retryTopicOf(queue);
  const offsets = await shareOffsets(cluster, queue).catch(ignoring('GROUP_ID_NOT_FOUND'));
  if (offsets?.some((each) => each.topic === topic && each.offset !== null)) return true;
  try {
    await alterShareOffsets(cluster, queue, [{ topic, partition: 0, offset: 0 }]);
    return true;
  } catch (failure) {
    if (isError(failure, 'NON_EMPTY_GROUP')) return false;
    throw failure;
  }
}

/**
 * Deletes the retry topic, and with it the scheduled retries. Returns whether it did, which it does not if the topic
 * is missing or access is denied.
 */
export async function deleteRetryTopic(cluster: Cluster, queue: string): Promise<boolean> {
  const name = retryTopicOf(queue);
  if ((await cluster.metadata([name])).topics[0]!.errorCode !== ErrorCode.NONE) return false;
  const link = await cluster.any();
  const [result] = await deleteTopics((api, maxVersion, body) => link.send(api, body, { maxVersion }), [name]);
  return result?.errorCode === ErrorCode.NONE;
}

/**
 * Builds the copy of a message that is written to the retry topic.
 * @param deliveries the number of deliveries so far; 0 resets the attempt count
 */
export function toRetry(message: ConsumedMessage, deliveries: number): Message {
  const { topic, partition, offset, timestamp, key, value, headers } = message;
  const origin = [topic, partition, offset, timestamp, deliveries];
  const added = RETRY_HEADER_KEYS.map((key, at) => ({ key, value: String(origin[at]) }));
  return { key, value, headers: [...headers.filter((header) => !isScheduleHeader(header)), ...added] };
}

/**
 * Restores the original message from its copy in a retry topic. Any other message is returned unchanged, with a
 * delivery count of 0.
 */
export function fromRetry(message: ConsumedMessage): { message: ConsumedMessage; deliveries: number } {
  const origin = message.topic.startsWith(RETRY_TOPIC_PREFIX) ? retryOriginOf(message.headers) : undefined;
  if (origin === undefined) return { message, deliveries: 0 };
  const { topic, partition, offset, timestamp, deliveries } = origin;
  const headers = message.headers.slice(0, -RETRY_HEADER_KEYS.length).filter(({ key }) => key !== RETRY_ID_HEADER);
  return { message: { ...message, topic, partition, offset, timestamp, headers }, deliveries };
}
