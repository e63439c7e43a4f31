import { AclOperation } from '../../../../protocol/acls.ts';
import { ErrorCode, type ErrorName } from '../../../../protocol/errors.ts';
import { mayDoToTopic } from '../access/access.ts';
import type { BrokerContext } from '../context.ts';
import type { RequestContext } from '../request-context.ts';

/** A partition from a request that exists and that the client may read. */
export interface KnownPartition<P> {
  readonly topic: string;
  readonly topicId: string;
  /** The partition's entry in the request. */
  readonly asked: P;
}

/**
 * Returns an error or NONE for each partition of a request. Partitions that do not exist or may not be read get their
 * error here. `ask` handles the others and resolves with their results in the same order.
 * @param byId whether topics are named by id
 */
export async function respondForPartitions<P extends { readonly partitionIndex: number }>(
  topics: readonly { readonly name: string; readonly topicId?: string; readonly partitions: readonly P[] }[],
  byId: boolean,
  context: RequestContext,
  broker: BrokerContext,
  ask: (known: readonly KnownPartition<P>[]) => Promise<readonly ErrorName[]>,
) {
  const { topicsById, topicsByName } = broker.image();
  const known: KnownPartition<P>[] = [];
  const refusals = topics.map(({ name, topicId = '', partitions }) => {
    const found = byId ? topicsById.get(topicId) : topicsByName.get(name);
    const refusal = refusalOf(found?.name ?? name, byId && found === undefined, context, broker);
    return partitions.map((asked): ErrorName | null => {
      if (refusal !== null) return refusal;
      if (!found?.partitions.has(asked.partitionIndex)) return 'UNKNOWN_TOPIC_OR_PARTITION';
      known.push({ topic: found.name, topicId: found.id, asked });
      return null;
    });
  });
  const responses = (await ask(known)).values();
  return topics.map(({ name, topicId, partitions }, t) => ({
    name,
    topicId,
    partitions: partitions.map(({ partitionIndex }, p) => ({
      partitionIndex,
      errorCode: ErrorCode[refusals[t]![p] ?? responses.next().value!],
    })),
  }));
}

function refusalOf(
  topic: string,
  isUnknownId: boolean,
  context: RequestContext,
  broker: BrokerContext,
): ErrorName | null {
  if (isUnknownId) return 'UNKNOWN_TOPIC_ID';
  return mayDoToTopic(broker, context, AclOperation.READ, topic) ? null : 'TOPIC_AUTHORIZATION_FAILED';
}
