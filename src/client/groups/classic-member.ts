import { ErrorCode, isRetriable, KafkaError } from '../../../protocol/errors.ts';
import { JOIN_GROUP } from '../../../protocol/schema/11-join-group.ts';
import { HEARTBEAT } from '../../../protocol/schema/12-heartbeat.ts';
import { LEAVE_GROUP, leaveGroupRequest } from '../../../protocol/schema/13-leave-group.ts';
import { SYNC_GROUP } from '../../../protocol/schema/14-sync-group.ts';
import type { TopicPartition } from '../../../protocol/topic-partition.ts';
import { ConnectionError } from '../../common/net/client-socket.ts';
import type { Timer } from '../../common/platform/clock.ts';
import type { Cluster } from '../cluster.ts';
import { errorOf, throwIfFailed, throwIfTopicFailed } from '../errors.ts';
import { type CommitOptions, type Committer, commitOffsets, type OffsetToCommit } from './committed-offsets.ts';
import { readAssignment, writeSubscription } from './consumer-protocol.ts';
import { GroupLeader } from './group-leader.ts';
import {
  type GroupMemberOptions,
  isMembershipLost,
  type MemberProtocol,
  REBALANCE_TIMEOUT_MS,
} from './member-protocol.ts';

const PROTOCOL_TYPE = 'consumer';
/** The Java consumer's default assignor. */
const ASSIGNOR = 'range';
const HEARTBEATS_PER_SESSION = 3;

/**
 * A member of a classic consumer group that uses the range assignor. It sends heartbeats for as long as it belongs to a
 * generation of the group.
 */
export class ClassicMember implements MemberProtocol {
  readonly #cluster: Cluster;
  /**
   * Separate connections for JoinGroup and SyncGroup, because the coordinator delays those responses until the other
   * members are ready.
   */
  readonly #joins: Cluster;
  readonly #options: GroupMemberOptions;
  readonly #leader: GroupLeader;
  #memberId = '';
  #generationId = -1;
  #mustJoin = true;
  /** The topics that this member subscribed to when it joined the current generation. */
  #joinedFor: readonly string[] | undefined;
  #heartbeat: Timer | undefined;
  #failure: unknown;
  #isClosed = false;

  constructor(cluster: Cluster, options: GroupMemberOptions) {
    this.#cluster = cluster;
    this.#joins = cluster.createChild();
    this.#options = options;
    this.#leader = new GroupLeader(cluster);
  }

  get hasId(): boolean {
    return this.#memberId !== '';
  }

  get committer(): Committer {
    return { generationId: this.#generationId, memberId: this.#memberId };
  }

  get failure(): unknown {
    return this.#failure;
  }

  /** Whether the member must rejoin because the group is rebalancing or the topics have changed. */
  async isJoinDue(): Promise<boolean> {
    return this.#mustJoin || (await this.#options.topics()) !== this.#joinedFor || (await this.#leader.isOutdated());
  }

  /** Revokes all partitions (eager rebalancing). */
  beginJoin(): [] {
    this.#mustJoin = true;
    this.#stopHeartbeat();
    return [];
  }

  /** Joins the next generation, retrying as needed. Resolves with the member's assignment. */
  async join(): Promise<TopicPartition[]> {
    for (;;) {
      this.beginJoin();
      try {
        const assigned = await this.#joinAndSync();
        this.#mustJoin = false;
        this.#scheduleHeartbeat();
        return assigned;
      } catch (failure) {
        if (!this.#lostMembership(failure) || this.#isClosed) throw failure;
      }
    }
  }

  async commit(offsets: readonly OffsetToCommit[], options?: CommitOptions): Promise<void> {
    const { groupId } = this.#options;
    if (this.#generationId < 0) {
      throw new KafkaError('ILLEGAL_GENERATION', `cannot commit before the first poll as a member of group ${groupId}`);
    }
    try {
      await commitOffsets(this.#cluster, groupId, offsets, { committer: this.committer, ...options });
    } catch (failure) {
      this.#lostMembership(failure);
      throw failure;
    }
  }

  /** Whether the group has rebalanced without this member, which must then rejoin. */
  #lostMembership(failure: unknown): boolean {
    if (!isMembershipLost(failure)) return false;
    if (failure.error === 'UNKNOWN_MEMBER_ID') this.#memberId = '';
    this.#mustJoin = true;
    return true;
  }

  stop(): void {
    this.#isClosed = true;
    this.#joins.close();
    this.#stopHeartbeat();
  }

  async leave(): Promise<void> {
    if (this.#memberId === '') return;
    const { groupId } = this.#options;
    const coordinator = await this.#cluster.coordinator(groupId);
    const version = coordinator.versionOf(leaveGroupRequest) ?? 0;
    const memberId = this.#memberId;
    this.#memberId = '';
    const body = version < 3 ? { groupId, memberId } : { groupId, members: [{ memberId }] };
    await coordinator.send(LEAVE_GROUP, body);
  }

  async #joinAndSync(): Promise<TopicPartition[]> {
    const { groupId } = this.#options;
    const topics = await this.#options.topics();
    // The coordinator of a classic group does not authorize topics, and the leader assigns none that it cannot see.
    for (const topic of (await this.#joins.retrying(() => this.#joins.metadata(topics))).topics) {
      if (topic.errorCode === ErrorCode.TOPIC_AUTHORIZATION_FAILED) throwIfTopicFailed(topic);
    }

    const joined = await this.#joins.toCoordinator(
      groupId,
      JOIN_GROUP,
      {
        groupId,
        sessionTimeoutMs: this.#sessionTimeoutMs,
        rebalanceTimeoutMs: REBALANCE_TIMEOUT_MS,
        memberId: this.#memberId,
        protocolType: PROTOCOL_TYPE,
        protocols: [{ name: ASSIGNOR, metadata: writeSubscription(topics) }],
      },
      (response) => {
        if (response.memberId !== '') this.#memberId = response.memberId;
        throwIfFailed(response, `joining group ${groupId}`);
      },
      { timeoutMs: REBALANCE_TIMEOUT_MS + 5000 },
    );

    this.#generationId = joined.generationId;
    this.#joinedFor = topics;
    this.#leader.resign();

    const isLeader = joined.leader === this.#memberId && !joined.skipAssignment;
    const synced = await this.#joins.toCoordinator(
      groupId,
      SYNC_GROUP,
      {
        groupId,
        generationId: this.#generationId,
        memberId: this.#memberId,
        protocolType: PROTOCOL_TYPE,
        protocolName: ASSIGNOR,
        assignments: isLeader ? await this.#leader.assign(joined.members) : [],
      },
      (response) => throwIfFailed(response, `group ${groupId}`),
      { timeoutMs: REBALANCE_TIMEOUT_MS + 5000 },
    );
    return readAssignment(synced.assignment);
  }

  get #sessionTimeoutMs(): number {
    return this.#options.sessionTimeoutMs ?? this.#cluster.config.sessionTimeoutMs;
  }

  #scheduleHeartbeat(): void {
    if (this.#isClosed || this.#cluster.isClosed) return;
    const intervalMs = Math.min(
      this.#cluster.config.heartbeatIntervalMs,
      this.#sessionTimeoutMs / HEARTBEATS_PER_SESSION,
    );
    const timer = this.#cluster.ports.clock.after(intervalMs, () => {
      this.#beat(timer).catch((failure: unknown) => {
        if (this.#heartbeat !== timer) return;
        this.#failure = failure;
        this.#options.onJoinDue?.();
      });
    });
    this.#heartbeat = timer;
  }

  #stopHeartbeat(): void {
    this.#heartbeat?.cancel();
    this.#heartbeat = undefined;
  }

  async #beat(timer: Timer): Promise<void> {
    const error = await this.#sendHeartbeat();
    // Ignore the response if it belongs to an earlier generation or arrives after the member was closed.
    if (this.#heartbeat !== timer) return;
    const isLost = error !== null && this.#lostMembership(error);
    // Keep sending heartbeats during a rebalance.
    const shouldContinue = error === null || isRetriable(error.error) || error.error === 'REBALANCE_IN_PROGRESS';
    if (!shouldContinue && !isLost) throw error;
    if (shouldContinue) this.#scheduleHeartbeat();
    if (this.#options.onJoinDue !== undefined && (await this.isJoinDue())) this.#options.onJoinDue();
  }

  /**
   * Sends a heartbeat. Connection failures are ignored, because the next heartbeat or poll will detect whether the
   * broker has recovered.
   */
  async #sendHeartbeat(): Promise<KafkaError | null> {
    const { groupId } = this.#options;
    const body = { groupId, generationId: this.#generationId, memberId: this.#memberId };
    try {
      const response = await (await this.#cluster.coordinator(groupId)).send(HEARTBEAT, body);
      return errorOf(response, `group ${groupId}`);
    } catch (failure) {
      if (failure instanceof KafkaError) return failure;
      if (failure instanceof ConnectionError) return null;
      throw failure;
    }
  }
}
