/**
 * The interface that every group type implements. Shared code (offsets, retention, deletion and listing) depends only
 * on this interface.
 */
import type { Offset } from '../runtime/timeline.ts';
import type { GroupRecord } from './group-records.ts';
import type { CommittedOffset } from './offsets/offset-store.ts';
import type { CommitRequest, MemberIdentity } from './requests.ts';

/** The group type names that clients see. */
export type GroupType = 'classic' | 'consumer' | 'share' | 'streams';

/** The client that commits offsets. */
export type Committer = MemberIdentity & Pick<CommitRequest, 'generationId' | 'knowsMemberEpochs'>;

/** Throws if the member may not commit or fetch the partition's offset. */
export type PartitionCheck = (topic: string, topicId: string, partition: number) => void;

export interface Group {
  readonly type: GroupType;
  readonly protocolType: string;
  /** The state name that clients see. */
  stateName(at: Offset): string;
  /** Whether the group has no members. Only empty groups can be deleted. */
  isEmpty(): boolean;
  /**
   * Whether the group should be kept when it is empty and its last offset has expired, for example because a member is
   * about to join.
   */
  staysWithoutOffsets(): boolean;
  /**
   * Returns a per-partition check, or null if the committer may commit any offset.
   * @param isTransactional if true, the member ID and generation are optional, because the producer epoch provides
   * fencing
   * @throws UNKNOWN_MEMBER_ID, FENCED_INSTANCE_ID, ILLEGAL_GENERATION, STALE_MEMBER_EPOCH, REBALANCE_IN_PROGRESS
   */
  checkCommit(committer: Committer, isTransactional: boolean): PartitionCheck | null;
  /**
   * Checks that offsets may be deleted. Throws NON_EMPTY_GROUP if the group has members whose subscriptions are
   * unknown.
   */
  checkOffsetDeletion(): void;
  /** Whether any member subscribes to the topic. If so, the topic's offsets do not expire and cannot be deleted. */
  isSubscribedTo(topic: string): boolean;
  /** When the offset's retention period started; null if it has not started. */
  idleSince(offset: CommittedOffset): number | null;
  /** The records that delete the group. A share group or streams group must be empty. */
  tombstones(): readonly GroupRecord[];
}

/**
 * Whether an offset commit comes from outside the group, meaning that it has no member ID, instance ID or generation
 * ID.
 */
export function isAnonymous({ generationId, memberId, groupInstanceId }: Committer): boolean {
  return generationId < 0 && memberId === '' && groupInstanceId === null;
}
