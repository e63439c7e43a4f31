/**
 * Request and result types of the group coordinator. They are independent of protocol versions: the handlers translate
 * them to and from wire messages.
 */
import type { ErrorName } from '../../../../protocol/errors.ts';
import type { TopicIdPartition, TopicPartition } from '../../../../protocol/topic-partition.ts';
import type { TransactionalProducer } from '../runtime/partition-writer.ts';

/** The member that sends a request. */
export interface MemberIdentity {
  readonly groupId: string;
  /**
   * The member ID. It is empty for a member that has not been given an ID yet, and for a consumer that uses manual
   * assignment.
   */
  readonly memberId: string;
  /** The `group.instance.id` of a static member, or null for a dynamic member. */
  readonly groupInstanceId: string | null;
}

/** An assignment protocol that a member supports. Members list them in order of preference. */
export interface MemberProtocol {
  readonly name: string;
  readonly metadata: Buffer;
}

export interface JoinRequest extends MemberIdentity {
  readonly clientId: string;
  /** The client address in Kafka's format, such as "/127.0.0.1". */
  readonly clientHost: string;
  readonly protocolType: string;
  /**
   * The protocols that the member supports. The group keeps references to their buffers, so the buffers must remain
   * valid after the request completes.
   */
  readonly protocols: readonly MemberProtocol[];
  readonly sessionTimeoutMs: number;
  readonly rebalanceTimeoutMs: number;
  readonly reason: string;
  /**
   * Whether the client first obtains a member ID and then rejoins with it. Otherwise every retry would leave an
   * orphaned member (KIP-394).
   */
  readonly requiresKnownMemberId: boolean;
  /** Whether the client, if it is the group leader, supports being told to skip computing the assignment (KIP-814). */
  readonly maySkipAssignment: boolean;
}

/** The description of a group generation that one member receives in its JoinGroup response. */
export interface Generation {
  readonly generationId: number;
  readonly protocolType: string | null;
  readonly protocolName: string | null;
  /** The leader's member ID. */
  readonly leader: string;
  readonly skipAssignment?: boolean;
  /** The full member list, sent to the leader so that it can assign partitions. Empty for followers. */
  readonly members: readonly {
    readonly memberId: string;
    readonly groupInstanceId: string | null;
    readonly metadata: Buffer;
  }[];
}

export interface JoinResult {
  readonly error: ErrorName;
  readonly memberId: string;
  /** The generation that the member joined. It is absent if the join failed. */
  readonly generation?: Generation;
}

export interface SyncRequest extends MemberIdentity {
  readonly generationId: number;
  readonly protocolType: string | null;
  readonly protocolName: string | null;
  /** The leader's assignments by member ID. The group retains these buffers, as with `JoinRequest.protocols`. */
  readonly assignments: ReadonlyMap<string, Buffer>;
}

export interface SyncResult {
  readonly error: ErrorName;
  readonly protocolType?: string | null;
  readonly protocolName?: string | null;
  readonly assignment?: Buffer;
}

export interface HeartbeatRequest extends MemberIdentity {
  readonly generationId: number;
}

/** A member that is leaving. An administrator may identify a static member by its instance ID alone. */
export interface LeavingMember {
  readonly memberId: string;
  readonly groupInstanceId: string | null;
  readonly reason: string | null;
}

export interface OffsetToCommit extends TopicIdPartition {
  readonly offset: number;
  /** The leader epoch that the consumer saw at this position, or −1 if it sent none. */
  readonly leaderEpoch: number;
  /** Whether the position is checked for the losses since `leaderEpoch`, rather than only for those after the commit. */
  readonly validatesEpoch?: boolean;
  readonly metadata: string;
}

export interface CommitRequest extends MemberIdentity {
  /** The generation ID or member epoch. Negative for a consumer that uses manual assignment. */
  readonly generationId: number;
  /** Whether the version of the client's OffsetCommit request supports member epochs. */
  readonly knowsMemberEpochs: boolean;
  /** How long to retain the offsets; null if the broker's retention period applies. */
  readonly retentionMs: number | null;
  /** Whether a mirror has copied the offsets from its source. */
  readonly isCopy?: boolean;
  readonly offsets: readonly OffsetToCommit[];
}

/**
 * A request to commit offsets as part of a producer's transaction. Old clients include neither a member ID nor a
 * generation ID.
 */
export interface TransactionalCommitRequest extends MemberIdentity, TransactionalProducer {
  /** The generation ID or member epoch. It is negative for a consumer that uses manual assignment. */
  readonly generationId: number;
  readonly offsets: readonly OffsetToCommit[];
}

/** The client that fetches offsets. Only consumer group members identify themselves. */
export interface GroupReader {
  readonly memberId: string | null;
  /** The member epoch, or −1 if the client is not a group member. */
  readonly memberEpoch: number;
}

/**
 * The group's committed offset for one partition. `offset` is −1 if the group has not committed an offset for that
 * partition.
 */
export interface FetchedOffset extends TopicPartition {
  readonly error: ErrorName;
  readonly offset: number;
  readonly leaderEpoch: number;
  readonly metadata: string;
  /** See `CommittedOffset.seenEpoch`. */
  readonly seenEpoch: number;
}

export interface ListedGroup {
  readonly groupId: string;
  readonly protocolType: string;
  readonly groupState: string;
  readonly groupType: string;
}
