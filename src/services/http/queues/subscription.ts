import { ErrorCode, KafkaError } from '../../../../protocol/errors.ts';
import { throwIfFailed } from '../../../client/errors.ts';
import type { LocalClient } from '../../../client/local/local-client.ts';
import type { Subscription } from './shared-consumers.ts';

/**
 * Rejects with UNKNOWN_TOPIC_OR_PARTITION or TOPIC_AUTHORIZATION_FAILED up front, since a consumer would just wait for
 * a missing topic.
 * @param named the `topic` query parameter
 */
export async function subscriptionOf(
  client: Pick<LocalClient, 'metadata'>,
  groupId: string,
  named: string | undefined,
): Promise<Subscription> {
  const topics = [...new Set(named?.split(',') ?? [groupId])].sort();
  for (const found of (await client.metadata(topics)).topics) {
    const isMissing = [ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, ErrorCode.INVALID_TOPIC_EXCEPTION].some(
      (code) => code === found.errorCode,
    );
    if (isMissing) {
      const hint = named === undefined ? ": create it, or name the queue's topics with ?topic=" : '';
      throw new KafkaError('UNKNOWN_TOPIC_OR_PARTITION', `there is no topic ${found.name}${hint}`);
    }
    throwIfFailed(found, `topic ${found.name}`);
  }
  return { groupId, topics };
}
