import { KafkaError } from '../../../../protocol/errors.ts';
import type { Position } from '../../../client/consume/fetch.ts';
import { GroupMember, type RebalanceListener } from '../../../client/groups/group-member.ts';
import type { LocalClient } from '../../../client/local/local-client.ts';
import type { FromSchema } from '../../records/json/from-schema.ts';
import { formatMember } from '../consume/group-member-name.ts';
import { startOf } from '../consume/open-reader.ts';
import {
  closedObject,
  groupId,
  isolation,
  offsetTopicId,
  partitionList,
  startOffset,
  valueFormat,
} from '../open-api/schemas.ts';
import { WebSocketConsumer } from './consumer.ts';
import { offsetsFrame } from './frames.ts';
import type { Receiver } from './receiver.ts';

export const consumerQuery = closedObject([], {
  offset: { ...startOffset, default: 'latest' },
  topicId: offsetTopicId,
  partition: partitionList,
  group: groupId,
  ack: { type: 'boolean' },
  format: valueFormat,
  isolation,
});
export type ConsumerQuery = FromSchema<typeof consumerQuery>;

/** The session timeout for classic groups: the Java consumer's default, clamped to the broker's limits. */
const SESSION_TIMEOUT_MS = 45_000;

const RESETS = ['earliest', 'latest'];

/**
 * Serves a WebSocket consumer as a member of a group, which assigns its partitions and stores its acknowledged offsets.
 * Resolves once the consumer has left the group. Rejects if the query is incompatible with a group (INVALID_REQUEST),
 * the topic is missing (UNKNOWN_TOPIC_OR_PARTITION), or the group rejects the member.
 */
export async function serveMember(
  topic: string,
  query: ConsumerQuery,
  client: LocalClient,
  options: Receiver,
): Promise<void> {
  rejectInvalidGroupOptions(query);
  const { topicId } = await client.topicMetadata(topic, { allowAutoTopicCreation: false });

  const { group, offset, isolation } = query;
  const { socket, signal } = options;
  const { clock, config } = options.context;

  const left = new AbortController();
  const leave = (): void => left.abort();
  signal.addEventListener('abort', leave, { once: true });
  if (signal.aborted) leave();

  /** The last known committed offsets of this member's partitions. */
  const kept = new Map<number, number>();
  const read = (offsets: ReadonlyMap<number, number>): void => {
    const reader = client.reader({ isolation, clock });
    reader.follow({ topic, topicId, offsets });
    consumer.assign(reader);
  };
  const positionsOf = (offsets: ReadonlyMap<number, number>): Position[] =>
    [...offsets].map(([partition, next]) => ({ topic, partition, offset: next }));

  const cluster = client.cluster.createChild({ clock });
  const topics = [topic];
  const member = new GroupMember(cluster, {
    groupId: group!,
    topics: async () => topics,
    sessionTimeoutMs: Math.min(
      Math.max(SESSION_TIMEOUT_MS, config.groupMinSessionTimeoutMs),
      config.groupMaxSessionTimeoutMs,
    ),
  });

  const listener: RebalanceListener = {
    async revoke(isKept) {
      const lost = new Map([...consumer.position()].filter(([partition]) => !isKept({ topic, partition })));
      if (lost.size > 0) {
        read(new Map([...consumer.delivered].filter(([partition]) => !lost.has(partition))));
        const isCommitted = await member.tryCommit(positionsOf(lost));
        const committed = isCommitted ? lost : new Map([...kept].filter(([partition]) => lost.has(partition)));
        void consumer.send(offsetsFrame('revoked', committed));
      }
      return positionsOf(consumer.delivered);
    },
    async assign(added) {
      const offsets = new Map(
        added.filter((each) => each.topic === topic).map((each) => [each.partition, each.offset]),
      );
      const start = { kind: 'committed', offsets, otherwise: startOf(offset) } as const;
      const partitions = [...offsets.keys()];
      const starts = (await client.reader({ isolation }).open(topic, start, { partitions, topicId })).offsets;
      for (const [partition, next] of starts) kept.set(partition, next);
      if (starts.size > 0) read(new Map([...consumer.delivered, ...starts]));
      void consumer.send(offsetsFrame('assigned', consumer.position(), { member: formatMember(member.committer) }));
    },
  };

  const consumer = new WebSocketConsumer({
    ...options,
    acknowledges: true,
    async keep(acknowledged) {
      const isCommitted = await member.tryCommit(positionsOf(acknowledged));
      if (isCommitted) for (const [partition, next] of acknowledged) kept.set(partition, next);
      return isCommitted;
    },
  });

  socket.resume();
  const serving = consumer.serve().finally(leave);
  try {
    await member.run(listener, left.signal);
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
