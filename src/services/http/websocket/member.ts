import { KafkaError } from '../../../../protocol/errors.ts';
import type { Cluster } from '../../../client/cluster.ts';
import { type Committer, committedOffsets } from '../../../client/groups/committed-offsets.ts';
import { GroupMember } from '../../../client/groups/group-member.ts';
import { isMembershipLost } from '../../../client/groups/member-protocol.ts';
import type { LocalClient } from '../../../client/local/local-client.ts';
import { Mutex } from '../../../common/async/mutex.ts';
import type { FromSchema } from '../../records/json/from-schema.ts';
import { formatMember } from '../consume/group-member-name.ts';
import { groupOffsets } from '../consume/open-reader.ts';
import { startingOffsets, TopicReader } from '../consume/topic-reader.ts';
import { closedObject, groupId, isolation, partitionList, startOffset, valueFormat } from '../open-api/schemas.ts';
import { type ConsumerOptions, WebSocketConsumer } from './consumer.ts';
import { offsetsFrame } from './frames.ts';

export const consumerQuery = closedObject([], {
  offset: { ...startOffset, default: 'latest' },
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
  options: Pick<ConsumerOptions, 'executor' | 'socket' | 'connection' | 'format' | 'context' | 'memory' | 'signal'>,
): Promise<void> {
  rejectInvalidGroupOptions(query);
  await client.topicMetadata(topic, { allowAutoTopicCreation: false });

  const { group, offset, isolation } = query;
  const { socket, signal } = options;
  const { clock, config } = options.context;

  const left = new AbortController();
  const leave = (): void => left.abort();
  signal.addEventListener('abort', leave, { once: true });
  if (signal.aborted) leave();

  /** The last known committed offsets of this member's partitions. */
  const kept = new Map<number, number>();
  const read = (offsets: ReadonlyMap<number, number>): void =>
    consumer.assign(new TopicReader({ client, clock, topic, offsets, isolation }));

  const cluster = client.cluster.createChild({ clock });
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
      void consumer.send(offsetsFrame('assigned', consumer.position(), formatMember(membership.committer)));
    },
    onRevoking(partitions) {
      const lost = new Set(partitions);
      const offsets = new Map([...consumer.position()].filter(([partition]) => lost.has(partition)));
      read(new Map([...consumer.delivered].filter(([partition]) => !lost.has(partition))));
      return offsets;
    },
    onRevoked(offsets, isCommitted) {
      const committed = isCommitted ? offsets : new Map([...kept].filter(([partition]) => offsets.has(partition)));
      void consumer.send(offsetsFrame('revoked', committed));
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

interface GroupMembershipOptions {
  readonly cluster: Cluster;
  readonly groupId: string;
  readonly topic: string;
  /** The session timeout. A classic group removes the member if it sends no heartbeat for this long. */
  readonly sessionTimeoutMs: number;
  /** Abort this signal to leave the group. */
  readonly signal: AbortSignal;
  /** Called after each rebalance with the newly assigned partitions and their committed offsets. */
  readonly onAssigned: (added: readonly number[], committed: ReadonlyMap<number, number>) => Promise<void>;
  /** Called before partitions are revoked. Returns the offsets to commit for them. */
  readonly onRevoking: (partitions: readonly number[]) => ReadonlyMap<number, number>;
  /**
   * Called after partitions are revoked. `isCommitted` is false if their offsets could not be committed because the
   * group had already rebalanced.
   */
  readonly onRevoked: (offsets: ReadonlyMap<number, number>, isCommitted: boolean) => void;
}

/** A consumer group member subscribed to one topic, with callbacks for assignment changes. */
export class GroupMembership {
  readonly #options: GroupMembershipOptions;
  readonly #member: GroupMember;
  readonly #commits = new Mutex();
  /** Wakes the membership loop while it is waiting for the next rebalance. */
  #wake = (): void => {};

  constructor(options: GroupMembershipOptions) {
    this.#options = options;
    const topics = [options.topic];
    this.#member = new GroupMember(options.cluster, {
      groupId: options.groupId,
      topics: async () => topics,
      sessionTimeoutMs: options.sessionTimeoutMs,
      onJoinDue: () => this.#wake(),
    });
  }

  /** Identifies this member, in its current generation or epoch, when offsets are committed. */
  get committer(): Committer {
    return this.#member.committer;
  }

  /** Stays in the group until the signal is aborted, then leaves. Rejects if it cannot join or remain in the group. */
  async run(): Promise<void> {
    const { signal } = this.#options;
    const stop = (): void => {
      this.#member.stop();
      this.#wake();
    };
    signal.addEventListener('abort', stop, { once: true });
    try {
      let owned: readonly number[] = [];
      while (!signal.aborted) {
        owned = await this.#rebalance(owned);
        await this.#untilJoinIsDue();
      }
    } catch (failure) {
      if (!signal.aborted) throw failure;
    } finally {
      signal.removeEventListener('abort', stop);
      this.#member.stop();
      // If leaving fails, the member is removed when its session times out.
      await this.#member.leave().catch(() => {});
    }
  }

  /** Gives up the partitions that this member must release, and rejoins the group. Resolves with the new assignment. */
  async #rebalance(owned: readonly number[]): Promise<number[]> {
    const { cluster, groupId, topic, signal, onAssigned, onRevoking, onRevoked } = this.#options;
    const kept = new Set(this.#member.beginJoin().map(({ partition }) => partition));
    const lost = owned.filter((partition) => !kept.has(partition));
    if (lost.length > 0) {
      const offsets = onRevoking(lost);
      onRevoked(offsets, await this.commit(offsets));
    }
    const assigned = (await this.#member.join()).filter((each) => each.topic === topic);
    signal.throwIfAborted();
    const added = assigned.filter(({ partition }) => !kept.has(partition));
    const committed = [...(await committedOffsets(cluster, groupId, added)).values()];
    await onAssigned(
      added.map(({ partition }) => partition),
      new Map(committed.map(({ partition, offset }) => [partition, offset])),
    );
    return assigned.map(({ partition }) => partition);
  }

  /**
   * Commits offsets for this member's partitions. Returns false if the group has rebalanced without this member; the
   * next owner then resumes from the previous commit. Rejects on any other error.
   */
  async commit(offsets: ReadonlyMap<number, number>): Promise<boolean> {
    if (offsets.size === 0) return true;
    const { topic } = this.#options;
    const positions = [...offsets].map(([partition, offset]) => ({ topic, partition, offset }));
    // Commits run one at a time, so that a retried commit cannot overwrite a later one. Deleted topics are skipped,
    // because retrying them would delay broker shutdown.
    const committed = this.#commits.run(() => this.#member.commit(positions, { ignoresDeleted: true }));
    try {
      await committed;
      return true;
    } catch (failure) {
      if (isMembershipLost(failure)) return false;
      throw failure;
    }
  }

  /** Waits until the member must rejoin or the signal is aborted. Rejects if the member cannot stay in the group. */
  async #untilJoinIsDue(): Promise<void> {
    for (;;) {
      const woken = new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
      if (this.#member.failure !== undefined) throw this.#member.failure;
      if (this.#options.signal.aborted || (await this.#member.isJoinDue())) return;
      await woken;
    }
  }
}
