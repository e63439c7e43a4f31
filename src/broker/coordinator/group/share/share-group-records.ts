/** Creates share group records, like Kafka's `GroupCoordinatorRecordHelpers`. */
import type { Assignment } from '../assignors/assignor.ts';
import type { CurrentAssignment, OwnedPartitions } from '../modern/current-assignment.ts';
import type { GroupEpochs } from '../modern/modern-group.ts';
import { commonRecords, type ModernRecord, type ValueOf } from '../modern/modern-records.ts';

/** A member's identity and subscription. */
export type ShareSubscription = ValueOf<'ShareGroupMemberMetadata'>;

export const { assignmentRecord, memberTombstones } = commonRecords('Share');

export function epochRecord(
  groupId: string,
  { epoch, metadataHash }: Pick<GroupEpochs, 'epoch' | 'metadataHash'>,
): ModernRecord {
  return { kind: 'ShareGroupMetadata', key: { groupId }, value: { epoch, metadataHash } };
}

export function subscriptionRecord(groupId: string, memberId: string, value: ShareSubscription): ModernRecord {
  return { kind: 'ShareGroupMemberMetadata', key: { groupId, memberId }, value };
}

export function targetRecord(groupId: string, memberId: string, target: Assignment): ModernRecord {
  const topicPartitions = Array.from(target, ([topicId, partitions]) => ({ topicId, partitions: [...partitions] }));
  return { kind: 'ShareGroupTargetAssignmentMember', key: { groupId, memberId }, value: { topicPartitions } };
}

export function currentRecord(groupId: string, memberId: string, current: CurrentAssignment): ModernRecord {
  const { epoch: memberEpoch, previousEpoch: previousMemberEpoch, state, assigned } = current;
  const value = { memberEpoch, previousMemberEpoch, state, assignedPartitions: toTopicPartitions(assigned) };
  return { kind: 'ShareGroupCurrentMemberAssignment', key: { groupId, memberId }, value };
}

export function groupTombstones(groupId: string): ModernRecord[] {
  const key = { groupId };
  return [
    { kind: 'ShareGroupTargetAssignmentMetadata', key, value: null },
    { kind: 'ShareGroupStatePartitionMetadata', key, value: null },
    { kind: 'ShareGroupMetadata', key, value: null },
  ];
}

/**
 * Converts an assignment to `OwnedPartitions`. The epoch in which each partition was assigned is irrelevant here,
 * because share group members do not commit offsets.
 */
export function toOwned(assignment: Assignment): OwnedPartitions {
  return new Map(Array.from(assignment, ([id, partitions]) => [id, new Map(partitions.map((each) => [each, 0]))]));
}

export function toTopicPartitions(owned: OwnedPartitions): { topicId: string; partitions: number[] }[] {
  return Array.from(owned, ([topicId, epochs]) => ({ topicId, partitions: [...epochs.keys()] }));
}
