/** Creates share group records, like Kafka's `GroupCoordinatorRecordHelpers`. */
import type { Assignment } from '../assignors/assignor.ts';
import { type CurrentAssignment, type OwnedPartitions, toTopicPartitions } from '../modern/current-assignment.ts';
import { type ModernRecord, partitionRecords, type ValueOf } from '../modern/modern-records.ts';

/** A member's identity and subscription. */
export type ShareSubscription = ValueOf<'ShareGroupMemberMetadata'>;

export const { assignmentRecord, epochRecord, memberTombstones, targetRecord } = partitionRecords('Share');

export function subscriptionRecord(groupId: string, memberId: string, value: ShareSubscription): ModernRecord {
  return { kind: 'ShareGroupMemberMetadata', key: { groupId, memberId }, value };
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
