import { KafkaError } from '../../../../protocol/errors.ts';
import type { LocalClient } from '../../../client/local/local-client.ts';
import { formatMember } from '../group-member-name.ts';
import { groupOffsets } from '../group-offsets.ts';
import type { FromSchema } from '../open-api/from-schema.ts';
import { groupId, isolation, partitionList, startOffset, valueFormat } from '../open-api/schemas.ts';
import { startingOffsets, TopicReader } from '../topic-reader.ts';
import { type ConsumerOptions, WebSocketConsumer } from './consumer.ts';
import { GroupMembership } from './group-membership.ts';

/** The query parameters of a consumer. */
export const consumerQuery = {
  type: 'object',
  properties: {
    offset: { ...startOffset, default: 'latest' },
    partition: partitionList,
    group: groupId,
    ack: { type: 'boolean' },
    format: valueFormat,
    isolation,
  },
  additionalProperties: false,
} as const;
export type ConsumerQuery = FromSchema<typeof consumerQuery>;

/** The session timeout for classic groups: the Java consumer's default, clamped to the broker's limits. */
const SESSION_TIMEOUT_MS = 45_000;

const RESETS = ['earliest', 'latest'];

/**
 * Serves a consumer as a group member. The group assigns its partitions and stores its acknowledged offsets. Resolves
 * once it has left the group. Rejects with INVALID_REQUEST if the query is incompatible with a group, with
 * UNKNOWN_TOPIC_OR_PARTITION, or if the group rejects the member.
 */
export async function serveMember(
  topic: string,
  query: ConsumerQuery,
  client: LocalClient,
  options: Pick<ConsumerOptions, 'socket' | 'wire' | 'context' | 'signal'>,
): Promise<void> {
  rejectInvalidGroupOptions(query);
  await client.topicMetadata(topic, { allowAutoTopicCreation: false });
  const { group, offset, isolation } = query;
  const { socket, wire, signal } = options;
  const { clock, config } = options.context;
  const left = new AbortController();
  const leave = (): void => left.abort();
  signal.addEventListener('abort', leave, { once: true });
  if (signal.aborted) leave();
  /** The last known committed offsets of this member's partitions. */
  const kept = new Map<number, number>();
  const read = (offsets: ReadonlyMap<number, number>): void =>
    consumer.assign(new TopicReader({ client, clock, topic, offsets, isolation }));
  const cluster = client.cluster.apart({ clock });
  const membership = new GroupMembership({
    cluster,
    topic,
    groupId: group!,
    sessionTimeoutMs: Math.min(
      Math.max(SESSION_TIMEOUT_MS, config.groupMinSessionTimeoutMs),
      config.groupMaxSessionTimeoutMs,
    ),
    signal: left.signal,
    async onAssigned(added, committed) {
      const resets = await startingOffsets(client, topic, offset, added, isolation);
      const starts = await groupOffsets(client, topic, committed, resets);
      for (const [partition, start] of starts) kept.set(partition, start);
      if (starts.size > 0) read(new Map([...consumer.delivered, ...starts]));
      void consumer.send(wire.assigned(consumer.position(), formatMember(membership.committer)));
    },
    onRevoking(partitions) {
      const lost = new Set(partitions);
      const offsets = new Map([...consumer.position()].filter(([partition]) => lost.has(partition)));
      read(new Map([...consumer.delivered].filter(([partition]) => !lost.has(partition))));
      return offsets;
    },
    onRevoked(offsets, isCommitted) {
      const committed = isCommitted ? offsets : new Map([...kept].filter(([partition]) => offsets.has(partition)));
      void consumer.send(wire.revoked(committed));
    },
  });
  const consumer = new WebSocketConsumer({
    ...options,
    acknowledges: true,
    async keep(acknowledged) {
      const isCommitted = await membership.commit(acknowledged);
      if (isCommitted) for (const [partition, next] of acknowledged) kept.set(partition, next);
      return isCommitted;
    },
  });
  socket.resume();
  const serving = consumer.serve().finally(leave);
  try {
    await membership.run();
  } catch (failure) {
    consumer.end(failure);
  }
  await serving;
  cluster.close();
}

function rejectInvalidGroupOptions({ offset, partition, ack }: ConsumerQuery): void {
  const wrong = [
    ...(partition === undefined ? [] : ['partition']),
    ...(ack === false ? ['ack=false'] : []),
    ...(!RESETS.includes(offset) ? ['offset'] : []),
  ];
  if (wrong.length === 0) return;
  throw new KafkaError(
    'INVALID_REQUEST',
    `${wrong[0]} cannot be used with group: the group assigns partitions and stores offsets; offset must be earliest or latest`,
  );
}
