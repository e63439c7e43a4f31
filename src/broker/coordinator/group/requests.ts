/**
 * Requests and answers of the group coordinator. They do not depend on protocol versions: the handlers translate them
 * to and from the protocol's messages.
 */
import type { ErrorName } from '../../../../protocol/errors.ts';
import type { TopicIdPartition, TopicPartition } from '../../../../protocol/topic-partition.ts';
import type { TransactionalProducer } from '../runtime/partition-writer.ts';

/** The member that sends a request. */
export interface MemberIdentity {
  readonly groupId: string;
  /** Empty for a member without an id, and for a consumer outside of any group. */
  readonly memberId: string;
  /** Null for dynamic members. */
  readonly groupInstanceId: string | null;
}

/** An assignment protocol that a member supports. They are in order of preference. */
export interface MemberProtocol {
  readonly name: string;
  readonly metadata: Buffer;
}

export interface JoinRequest extends MemberIdentity {
  readonly clientId: string;
  /** In Kafka's form: "/127.0.0.1". */
  readonly clientHost: string;
  readonly protocolType: string;
  /** The group keeps these buffers. They must stay valid after the request. */
  readonly protocols: readonly MemberProtocol[];
  readonly sessionTimeoutMs: number;
  readonly rebalanceTimeoutMs: number;
  readonly reason: string;
  /**
   * Whether the client first gets an id and then joins again with it. Otherwise every retry would leave a member behind
   * (KIP-394).
   */
  readonly joinsAgainWithId: boolean;
  /** Whether the client understands an answer that makes it the leader but asks for no assignment (KIP-814). */
  readonly maySkipAssignment: boolean;
}

/** A generation of the group, as one member sees it. */
export interface Generation {
  readonly generationId: number;
  readonly protocolType: string | null;
  readonly protocolName: string | null;
  /** The leader's member id. */
  readonly leader: string;
  readonly skipAssignment?: boolean;
  /** All members for the leader, which assigns partitions to them. Empty for the others. */
  readonly members: readonly {
    readonly memberId: string;
    readonly groupInstanceId: string | null;
    readonly metadata: Buffer;
  }[];
}

export interface JoinResult {
  readonly error: ErrorName;
  readonly memberId: string;
  /** Present if the member has joined. */
  readonly generation?: Generation;
}

export interface SyncRequest extends MemberIdentity {
  readonly generationId: number;
  /** Null if the client did not send one. */
  readonly protocolType: string | null;
  readonly protocolName: string | null;
  /** Sent by the leader, by member id. The group keeps these buffers, as with `JoinRequest.protocols`. */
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

/** A member that leaves. An administrator may name a static member by its instance id alone. */
export interface Leaver {
  readonly memberId: string;
  readonly groupInstanceId: string | null;
  readonly reason: string | null;
}

export interface OffsetToCommit extends TopicIdPartition {
  readonly offset: number;
  /** −1 if the client sent none. */
  readonly leaderEpoch: number;
  readonly metadata: string;
}

export interface CommitRequest extends MemberIdentity {
  /** The generation or the member's epoch. Negative for a consumer that assigns partitions to itself. */
  readonly generationId: number;
  /** Whether the client's version of OffsetCommit has member epochs. */
  readonly knowsMemberEpochs: boolean;
  /** Null if the broker's retention applies. */
  readonly retentionMs: number | null;
  readonly offsets: readonly OffsetToCommit[];
}

/** Offsets that a producer commits in its transaction. Old clients send no member and no generation. */
export interface TransactionalCommitRequest extends MemberIdentity, TransactionalProducer {
  /** Negative for a consumer that assigns partitions to itself. */
  readonly generationId: number;
  readonly offsets: readonly OffsetToCommit[];
}

/** The client that fetches offsets. Only members of consumer groups name themselves. */
export interface GroupReader {
  readonly memberId: string | null;
  /** −1 if there is none. */
  readonly memberEpoch: number;
}

export interface TopicPartitionOfGroup {
  readonly topic: string;
  /** All zeros if the client sent the topic's name. */
  readonly topicId: string;
  readonly partition: number;
}

/** The group's offset in a partition, or −1 if it has committed none. */
export interface FetchedOffset extends TopicPartition {
  readonly error: ErrorName;
  readonly offset: number;
  readonly leaderEpoch: number;
  readonly metadata: string;
}

export interface ListedGroup {
  readonly groupId: string;
  readonly protocolType: string;
  readonly groupState: string;
  readonly groupType: string;
}

export interface DescribedGroup {
  readonly groupId: string;
  readonly groupState: string;
  readonly protocolType: string;
  readonly protocolName: string;
  readonly members: readonly {
    readonly memberId: string;
    readonly groupInstanceId: string | null;
    readonly clientId: string;
    readonly clientHost: string;
    /** Empty while the group is not stable. The same holds for the assignment. */
    readonly metadata: Buffer;
    readonly assignment: Buffer;
  }[];
}
