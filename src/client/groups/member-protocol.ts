import { KafkaError } from '../../../protocol/errors.ts';
import type { TopicPartition } from '../../../protocol/topic-partition.ts';
import type { CommitOptions, Committer, OffsetToCommit } from './committed-offsets.ts';

/** The Java consumer's `max.poll.interval.ms`: how long a group waits for a member to revoke partitions. */
export const REBALANCE_TIMEOUT_MS = 300_000;

export interface GroupMemberOptions {
  readonly groupId: string;
  /** The member's current subscription. Must return the same array instance as long as it is unchanged. */
  readonly topics: () => Promise<readonly string[]>;
  /** The session timeout for the classic protocol; with KIP-848 the broker sets it. Default: `session.timeout.ms`. */
  readonly sessionTimeoutMs?: number;
  /**
   * Called after a heartbeat if the member must rejoin the group, or if it has encountered a fatal error (see
   * `MemberProtocol.failure`).
   */
  readonly onJoinDue?: () => void;
}

/**
 * The interface shared by members of the classic and consumer group protocols. When `isJoinDue` returns true, the
 * caller must call `beginJoin`, then stop consuming the revoked partitions and commit their offsets, and finally call
 * `join`.
 */
export interface MemberProtocol {
  /** Whether the coordinator has registered the member. */
  readonly hasId: boolean;
  /** The member's identity in its current generation or epoch. */
  readonly committer: Committer;
  /** The fatal error that stopped the heartbeats, if any. */
  readonly failure: unknown;
  /** Whether the member's assignment must change. */
  isJoinDue(): Promise<boolean>;
  /**
   * Returns the partitions that the member retains during the rebalance. `isJoinDue` stays true until `join` succeeds.
   */
  beginJoin(): readonly TopicPartition[];
  /**
   * Gives up the partitions that `beginJoin` did not retain, and rejoins the group. Resolves with the new assignment.
   */
  join(): Promise<readonly TopicPartition[]>;
  /**
   * Commits offsets. If the commit fails with an error for which `isMembershipLost` returns true, the member must
   * rejoin the group.
   */
  commit(offsets: readonly OffsetToCommit[], options?: CommitOptions): Promise<void>;
  /** Cancels any pending join and stops heartbeats. `leave` and `commit` still work. */
  stop(): void;
  /** Leaves the group, so that other members need not wait for the session timeout. Call it after `stop`. */
  leave(): Promise<void>;
}

const LOST: ReadonlySet<string> = new Set([
  'UNKNOWN_MEMBER_ID',
  'ILLEGAL_GENERATION',
  'REBALANCE_IN_PROGRESS',
  'MEMBER_ID_REQUIRED',
  'FENCED_MEMBER_EPOCH',
  'STALE_MEMBER_EPOCH',
  'GROUP_ID_NOT_FOUND',
]);

/** Whether the group has rebalanced without the member, which must then rejoin. */
export function isMembershipLost(failure: unknown): failure is KafkaError {
  return failure instanceof KafkaError && LOST.has(failure.error);
}
