import { KafkaError } from '../../../protocol/errors.ts';
import type { TopicMetadata } from '../../client/cluster.ts';
import type { LocalClient } from '../../client/local/local-client.ts';
import { exponentialBackoff, retry } from '../../common/async/retry.ts';

const KNOWN_WITHIN_MS = 5_000;

/**
 * Describes a topic that was just created. An Apache Kafka controller responds before the brokers know it. Returns null
 * if it does not appear, or if the user may not see it, since Create does not imply Describe.
 */
export async function describeCreated(client: LocalClient, name: string): Promise<TopicMetadata | null> {
  const { clock } = client.cluster.ports;
  const endMs = clock.monotonic() + KNOWN_WITHIN_MS;
  const describe = () =>
    client.topicMetadata(name, { allowAutoTopicCreation: false }).catch((failure: unknown) => {
      if (failure instanceof KafkaError && failure.error === 'TOPIC_AUTHORIZATION_FAILED') return null;
      if (isMissing(failure) && clock.monotonic() >= endMs) return null;
      throw failure;
    });
  return retry(clock, describe, (failure, retries) => {
    if (!isMissing(failure)) throw failure;
    return exponentialBackoff(10, 500, retries);
  });
}

function isMissing(failure: unknown): boolean {
  return failure instanceof KafkaError && failure.error === 'UNKNOWN_TOPIC_OR_PARTITION';
}
