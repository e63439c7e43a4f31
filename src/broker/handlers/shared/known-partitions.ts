import { AclOperation } from '../../../../protocol/acls.ts';
import { ErrorCode, type ErrorName } from '../../../../protocol/errors.ts';
import { mayDoToTopic } from '../access/access.ts';
import type { BrokerContext } from '../context.ts';
import type { RequestContext } from '../request-context.ts';

/** A requested partition that exists and that the client may read. */
export interface KnownPartition<P> {
  readonly topic: string;
  readonly topicId: string;
  /** The partition's entry in the request. */
  readonly requested: P;
}

/**
 * Returns an error or NONE for each requested partition. Unknown and unauthorized partitions fail here; the callback
 * handles the rest and resolves with their results in the same order.
 * @param byId whether topics are identified by ID
 */
export async function respondForPartitions<P extends { readonly partitionIndex: number }>(
  topics: readonly { readonly name: string; readonly topicId?: string; readonly partitions: readonly P[] }[],
  byId: boolean,
  context: RequestContext,
  broker: BrokerContext,
  handle: (known: readonly KnownPartition<P>[]) => Promise<readonly ErrorName[]>,
) {
  const { topicsById, topicsByName } = broker.image();
  const known: KnownPartition<P>[] = [];
  const pending: { errorCode: number }[] = [];
  // Build the response before waiting, because one write can end the waits of many large requests in the same event loop iteration.
  const responses = topics.map(({ name, topicId, partitions }) => {
    const found = byId ? topicsById.get(topicId ?? '') : topicsByName.get(name);
    const rejection = rejectionOf(found?.name ?? name, byId && found === undefined, context, broker);
    const errorCode: number = ErrorCode[rejection ?? 'UNKNOWN_TOPIC_OR_PARTITION'];
    const respond = (requested: P) => {
      const response = { partitionIndex: requested.partitionIndex, errorCode };
      if (rejection === null && found?.partitions.has(requested.partitionIndex)) {
        known.push({ topic: found.name, topicId: found.id, requested });
        pending.push(response);
      }
      return response;
    };
    return { name, topicId, partitions: partitions.map(respond) };
  });
  const errors = await handle(known);
  for (const [at, response] of pending.entries()) response.errorCode = ErrorCode[errors[at]!];
  return responses;
}

function rejectionOf(
  topic: string,
  isUnknownId: boolean,
  context: RequestContext,
  broker: BrokerContext,
): ErrorName | null {
  if (isUnknownId) return 'UNKNOWN_TOPIC_ID';
  return mayDoToTopic(broker, context, AclOperation.READ, topic) ? null : 'TOPIC_AUTHORIZATION_FAILED';
}
