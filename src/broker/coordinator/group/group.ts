/**
 * The interface of groups. A group type is a folder that implements it. What all groups have in common works with this
 * interface alone: offsets, retention, deletion and lists.
 */
import type { Offset } from '../runtime/timeline.ts';
import type { GroupRecord } from './group-records.ts';
import type { CommittedOffset } from './offsets/offset-store.ts';
import type { MemberIdentity } from './requests.ts';

/** The names that clients see. */
export type GroupType = 'classic' | 'consumer' | 'share' | 'streams';

/** The client that commits offsets. */
export interface Committer extends MemberIdentity {
  /** The generation or the member's epoch. Negative for a consumer that assigns partitions to itself. */
  readonly generationId: number;
  /** Whether the client's version of OffsetCommit has member epochs. */
  readonly knowsMemberEpochs: boolean;
}

/** Throws if the member may not use the offset of a partition. */
export type PartitionCheck = (topic: string, topicId: string, partition: number) => void;

export interface Group {
  readonly type: GroupType;
  readonly protocolType: string;
  /** The state's name, as clients see it. */
  stateName(at: Offset): string;
  /** An empty group can be deleted. */
  isEmpty(): boolean;
  /** Whether an empty group is not removed with its last offset, for instance because a member is about to join. */
  staysWithoutOffsets(): boolean;
  /**
   * Returns null if the committer may commit all offsets.
   * @param isTransactional the client may have sent neither member nor generation, because its producer fences others
   * @throws UNKNOWN_MEMBER_ID, FENCED_INSTANCE_ID, ILLEGAL_GENERATION, STALE_MEMBER_EPOCH, REBALANCE_IN_PROGRESS
   */
  checkCommit(committer: Committer, isTransactional: boolean): PartitionCheck | null;
  /** Throws NON_EMPTY_GROUP if it is unknown which topics the members use. */
  checkOffsetDeletion(): void;
  /** Whether members use the topic. Its offsets can neither be deleted nor expire. */
  isSubscribedTo(topic: string): boolean;
  /** When the retention of an offset began; null if it has not begun. */
  idleSince(offset: CommittedOffset): number | null;
  /** The records that delete the group. */
  tombstones(): readonly GroupRecord[];
}

/** Whether a committer names neither a member nor a generation. */
export function isAnonymous({ generationId, memberId, groupInstanceId }: Committer): boolean {
  return generationId < 0 && memberId === '' && groupInstanceId === null;
}
