import { JOIN_GROUP_MEMBER_EPOCH, LEAVE_GROUP_MEMBER_EPOCH } from '../../../protocol/constants.ts';
import { KafkaError } from '../../../protocol/errors.ts';
import {
  CONSUMER_GROUP_HEARTBEAT,
  consumerGroupHeartbeatRequest,
} from '../../../protocol/schema/68-consumer-group-heartbeat.ts';
import { byTopic, partitionName, type TopicPartition } from '../../../protocol/topic-partition.ts';
import { Mutex } from '../../common/async/mutex.ts';
import { exponentialBackoff } from '../../common/async/retry.ts';
import type { Timer } from '../../common/platform/clock.ts';
import { randomUuid } from '../../common/platform/random.ts';
import { type Cluster, isTransientFailure } from '../cluster.ts';
import type { BrokerLink } from '../connection/connection-pool.ts';
import { throwIfFailed } from '../errors.ts';
import { type CommitOptions, type Committer, commitOffsets, type OffsetToCommit } from './committed-offsets.ts';
import {
  type GroupMemberOptions,
  isMembershipLost,
  type MemberProtocol,
  REBALANCE_TIMEOUT_MS,
} from './member-protocol.ts';

/** The initial backoff before retrying a heartbeat that did not reach the coordinator. Doubles with each failure. */
const RETRY_MS = 200;

/**
 * A set of partitions, keyed by topic ID and partition index. Topic names are not used as keys, because a topic that is
 * deleted and recreated keeps its name but has different partitions.
 */
type Partitions = ReadonlyMap<string, TopicPartition & { readonly topicId: string }>;

const NONE: Partitions = new Map();

/** A member of a consumer group (KIP-848). It receives its assignment in heartbeat responses. */
export class ConsumerMember implements MemberProtocol {
  readonly #cluster: Cluster;
  /** A separate client for heartbeats, with its own connections, so that heartbeats do not queue behind fetches. */
  readonly #heartbeats: Cluster;
  readonly #options: GroupMemberOptions;
  readonly #memberId: string;
  #epoch = JOIN_GROUP_MEMBER_EPOCH;
  /** The coordinator's latest assignment. */
  #assigned = NONE;
  /**
   * The partitions that the caller is consuming. Each entry remains the same object until its partition is revoked, so
   * a revocation can be detected by comparing references.
   */
  #owned = NONE;
  /** The partitions that the caller continues to own during a call to `join`. Undefined when no join is in progress. */
  #kept: Partitions | undefined;
  #coordinator: BrokerLink | undefined;
  #intervalMs = 0;
  #failedBeats = 0;
  #timer: Timer | undefined;
  /** Ensures that only one heartbeat is in flight at a time. */
  readonly #beating = new Mutex();
  #failure: unknown;
  /**
   * Whether a heartbeat has been sent. If so, the coordinator may have registered this member even though no response
   * has arrived.
   */
  #hasSent = false;
  #isStopped = false;

  constructor(cluster: Cluster, options: GroupMemberOptions) {
    this.#cluster = cluster;
    this.#heartbeats = cluster.createChild();
    this.#options = options;
    this.#memberId = randomUuid(cluster.ports.random);
  }

  /** Whether the coordinator has registered the member. The member ID itself is generated locally and always set. */
  get hasId(): boolean {
    return this.#epoch !== JOIN_GROUP_MEMBER_EPOCH;
  }

  get committer(): Committer {
    return { generationId: this.#epoch, memberId: this.#memberId };
  }

  get failure(): unknown {
    return this.#failure;
  }

  async isJoinDue(): Promise<boolean> {
    const isSame = this.#owned.size === this.#assigned.size && this.#staying().size === this.#owned.size;
    return !this.hasId || this.#kept !== undefined || !isSame;
  }

  beginJoin(): TopicPartition[] {
    this.#kept = this.#staying();
    return listOf(this.#kept);
  }

  #staying(): Partitions {
    return new Map([...this.#owned].filter(([key]) => this.#assigned.has(key)));
  }

  /** If partitions were revoked, acknowledges that with an immediate heartbeat, without waiting for the response. */
  async join(): Promise<TopicPartition[]> {
    const kept = this.#kept ?? NONE;
    const hasRevoked = kept.size < this.#owned.size;
    this.#owned = kept;

    // A member that was fenced after `beginJoin` must revoke its remaining partitions before it can rejoin.
    if (!this.hasId && kept.size === 0) {
      await this.#heartbeats.retrying(async () => (this.#isStopped ? undefined : this.#beat()));
      this.#schedule(this.#intervalMs);
    } else if (hasRevoked && !this.#isStopped) void this.#keepAlive();

    // `kept` comes last so that its entries keep their identity, which `commit` uses to detect revocations.
    this.#owned = new Map([...this.#assigned, ...kept]);
    this.#kept = undefined;
    return listOf(this.#owned);
  }

  async commit(offsets: readonly OffsetToCommit[], options?: CommitOptions): Promise<void> {
    const { groupId } = this.#options;
    const names = new Set(offsets.map(partitionName));
    const held = [...this.#owned].filter(([, each]) => names.has(partitionName(each)));
    for (;;) {
      if (!this.hasId) throw new KafkaError('UNKNOWN_MEMBER_ID', `the consumer is not a member of group ${groupId}`);
      const { committer } = this;
      try {
        return await commitOffsets(this.#cluster, groupId, offsets, { committer, ...options });
      } catch (failure) {
        if (!isMembershipLost(failure)) throw failure;
        // Apache Kafka versions without KIP-1251 accept commits only with the latest member epoch, so send a heartbeat
        // to obtain that epoch.
        const isStale = failure.error === 'STALE_MEMBER_EPOCH';
        if (isStale && this.#epoch === committer.generationId) await this.#keepAlive();

        const isSameEpoch = this.#epoch === committer.generationId;
        if (!isStale && isSameEpoch) this.#lose();

        // Do not retry if one of the partitions has been revoked. The broker would accept the retry because of its new
        // member epoch, and it would overwrite the offset that the partition's new owner has committed.
        const hasRevoked = held.some(([key, each]) => this.#owned.get(key) !== each);
        if (!isStale || isSameEpoch || hasRevoked) throw failure;
      }
    }
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
  }

  async leave(): Promise<void> {
    const { groupId } = this.#options;
    const hasSent = this.#hasSent;
    this.#hasSent = false;
    try {
      if (!hasSent) return;
      // Send the leave request on the heartbeat connection, so that it cannot reach the coordinator before an earlier
      // join request.
      const coordinator = await this.#heartbeats.coordinator(groupId);
      await coordinator.send(CONSUMER_GROUP_HEARTBEAT, {
        groupId,
        memberId: this.#memberId,
        memberEpoch: LEAVE_GROUP_MEMBER_EPOCH,
      });
    } finally {
      this.#heartbeats.close();
    }
  }

  #schedule(delayMs: number): void {
    this.#timer?.cancel();
    if (this.#isStopped || !this.hasId || this.#cluster.isClosed) return;
    this.#timer = this.#cluster.ports.clock.after(delayMs, () => void this.#keepAlive());
  }

  /** Sends a periodic heartbeat and schedules the next one. It never joins the group and never rejects. */
  async #keepAlive(): Promise<void> {
    try {
      await this.#beat({ mayJoin: false });
      this.#failedBeats = 0;
      this.#schedule(this.#intervalMs);
    } catch (failure) {
      const { retryBackoffMaxMs } = this.#cluster.config;
      if (isTransientFailure(failure)) {
        this.#schedule(exponentialBackoff(RETRY_MS, retryBackoffMaxMs, this.#failedBeats++));
      } else if (!isMembershipLost(failure)) {
        this.#failure = failure;
      }
    }
    if (this.#failure !== undefined || (await this.isJoinDue())) this.#options.onJoinDue?.();
  }

  /** Handles being removed from the group. The member rejoins once the caller has stopped consuming. */
  #lose(): void {
    this.#epoch = JOIN_GROUP_MEMBER_EPOCH;
    this.#assigned = NONE;
    this.#timer?.cancel();
    this.#options.onJoinDue?.();
  }

  /** Sends a heartbeat after any in-flight heartbeat completes. */
  #beat({ mayJoin } = { mayJoin: true }): Promise<void> {
    return this.#beating.run(async () => {
      try {
        if (mayJoin || this.hasId) await this.#exchange();
      } catch (failure) {
        this.#coordinator = undefined;
        if (this.hasId && isMembershipLost(failure)) this.#lose();
        throw failure;
      }
    });
  }

  /**
   * Sends one heartbeat and applies the response. Every heartbeat includes all fields, so every response includes the
   * full assignment, and a lost response does no harm.
   */
  async #exchange(): Promise<void> {
    const { groupId } = this.#options;
    const memberEpoch = this.#epoch;
    const topics = await this.#options.topics();
    this.#coordinator ??= await this.#heartbeats.coordinator(groupId);
    if (memberEpoch !== this.#epoch || (this.#isStopped && !this.hasId)) return;

    // Require version 1 or later, because version 0 was only a preview in Apache Kafka 3.7.
    if ((this.#coordinator.versionOf(consumerGroupHeartbeatRequest) ?? 0) < 1) {
      throw new KafkaError(
        'UNSUPPORTED_VERSION',
        `the coordinator of group ${groupId} supports only the classic protocol`,
      );
    }

    // Report assigned partitions as owned, because the caller may start consuming them while this request is in flight.
    const claimed = new Map([...this.#owned, ...this.#assigned]);
    const ids = Array.from(claimed.values(), ({ topicId, partition }) => ({ topic: topicId, partition }));
    this.#hasSent = true;
    const response = await this.#coordinator.send(CONSUMER_GROUP_HEARTBEAT, {
      groupId,
      memberId: this.#memberId,
      memberEpoch,
      rebalanceTimeoutMs: REBALANCE_TIMEOUT_MS,
      subscribedTopicNames: [...topics],
      topicPartitions: byTopic(ids).map(([topicId, partitions]) => ({ topicId, partitions })),
    });
    throwIfFailed(response, `group ${groupId}`);

    const assigned = await this.#withNames(response.assignment?.topicPartitions, topics);
    // Ignore the response if the epoch has changed in the meantime, which happens when a concurrent commit finds that
    // the member was fenced.
    if (memberEpoch !== this.#epoch) return;
    this.#epoch = response.memberEpoch;
    this.#intervalMs = response.heartbeatIntervalMs;
    this.#assigned = assigned;
  }

  /**
   * Resolves an assignment's topic IDs to names. Omits topics whose names are not known yet; the next heartbeat
   * response includes them again.
   */
  async #withNames(
    assignment: readonly { readonly topicId: string; readonly partitions: readonly number[] }[] | undefined,
    topics: readonly string[],
  ): Promise<Partitions> {
    if (assignment === undefined) return this.#assigned;
    const names = new Map(Array.from(this.#assigned.values(), ({ topicId, topic }) => [topicId, topic]));
    if (assignment.some(({ topicId }) => !names.has(topicId))) {
      const metadata = await this.#heartbeats.metadata(topics);
      for (const { topicId, name } of metadata.topics) if (name !== null) names.set(topicId, name);
    }
    return new Map(
      assignment.flatMap(({ topicId, partitions }) => {
        const topic = names.get(topicId);
        if (topic === undefined) return [];
        return partitions.map((partition) => [`${topicId}:${partition}`, { topicId, topic, partition }] as const);
      }),
    );
  }
}

function listOf(partitions: Partitions): TopicPartition[] {
  return Array.from(partitions.values(), ({ topic, partition }) => ({ topic, partition }));
}
