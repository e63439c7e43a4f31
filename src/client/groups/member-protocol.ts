import { KafkaError } from '../../../protocol/errors.ts';
import type { TopicPartition } from '../../../protocol/topic-partition.ts';
import type { CommitOptions, Committer, OffsetToCommit } from './committed-offsets.ts';

/** `max.poll.interval.ms` of the Java consumer: how long a group waits for a member to give up partitions. */
export const REBALANCE_TIMEOUT_MS = 300_000;

export interface GroupMemberOptions {
  readonly groupId: string;
  /** The topics that the member wants now. The same list object as before if they have not changed. */
  readonly topics: () => Promise<readonly string[]>;
  /** For the classic protocol; in the new one the broker decides. Default: `session.timeout.ms`. */
  readonly sessionTimeoutMs?: number;
  /** Called after a heartbeat when the member has to join again, or cannot stay in the group (`failure`). */
  readonly onJoinDue?: () => void;
}

/**
 * A member of a group, in one of the two protocols. When `isJoinDue`, the caller calls `beginJoin`, commits and stops
 * reading the partitions that the member does not keep, and then calls `join`.
 */
export interface MemberProtocol {
  /** Whether the group knows the member. */
  readonly hasId: boolean;
  /** The member's identity in its current generation or epoch. */
  readonly committer: Committer;
  /** Why heartbeats have ended for good, if they have. */
  readonly failure: unknown;
  /** Whether the member's partitions must change. */
  isJoinDue(): Promise<boolean>;
  /** Returns the partitions that the member keeps without interruption. A join is due until `join` has succeeded. */
  beginJoin(): readonly TopicPartition[];
  /** Gives up all other partitions. Resolves with those that the member has now. */
  join(): Promise<readonly TopicPartition[]>;
  /** Rejects with the first error. After those of `isMembershipLost`, a join is due. */
  commit(offsets: readonly OffsetToCommit[], options?: CommitOptions): Promise<void>;
  /** Ends a pending join and the heartbeats. `leave` and `commit` still work. */
  stop(): void;
  /** Leaves the group, so that the others need not wait for the end of the session. Call it after `stop`. */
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

/** Whether the group has gone on without the member, so that it must join again. */
export function isMembershipLost(failure: unknown): failure is KafkaError {
  return failure instanceof KafkaError && LOST.has(failure.error);
}
