/** Creates consumer group records, like Kafka's `GroupCoordinatorRecordHelpers`. */
import { type CurrentAssignment, fromStored, type OwnedPartitions } from '../modern/current-assignment.ts';
import { type ModernRecord, partitionRecords, type ValueOf } from '../modern/modern-records.ts';

/** A member's identity and subscription. */
export type Subscription = ValueOf<'ConsumerGroupMemberMetadata'>;
/** The topics that match a regular expression. */
export type ResolvedPattern = ValueOf<'ConsumerGroupRegularExpression'>;

export const { assignmentRecord, epochRecord, memberTombstones, targetRecord } = partitionRecords('Consumer');
export const consumerRecords = { subscriptionRecord, targetRecord, currentRecord, assignmentRecord, memberTombstones };

export function subscriptionRecord(groupId: string, memberId: string, value: Subscription): ModernRecord {
  return { kind: 'ConsumerGroupMemberMetadata', key: { groupId, memberId }, value };
}

export function currentRecord(groupId: string, memberId: string, current: CurrentAssignment): ModernRecord {
  const value = {
    memberEpoch: current.epoch,
    previousMemberEpoch: current.previousEpoch,
    state: current.state,
    assignedPartitions: toStored(current.assigned),
    partitionsPendingRevocation: toStored(current.revoking),
  };
  return { kind: 'ConsumerGroupCurrentMemberAssignment', key: { groupId, memberId }, value };
}

export function patternRecord(groupId: string, regularExpression: string, value: ResolvedPattern | null): ModernRecord {
  return { kind: 'ConsumerGroupRegularExpression', key: { groupId, regularExpression }, value };
}

/**
 * Returns a tombstone for the ConsumerGroupPartitionMetadata record, in which Kafka versions before 4.1 stored the
 * group's topics.
 */
export function oldTopicsTombstone(groupId: string): ModernRecord {
  return { kind: 'ConsumerGroupPartitionMetadata', key: { groupId }, value: null };
}

export function groupTombstones(groupId: string, patterns: Iterable<string>): ModernRecord[] {
  return [
    { kind: 'ConsumerGroupTargetAssignmentMetadata', key: { groupId }, value: null },
    ...Array.from(patterns, (pattern) => patternRecord(groupId, pattern, null)),
    oldTopicsTombstone(groupId),
    { kind: 'ConsumerGroupMetadata', key: { groupId }, value: null },
  ];
}

export function fromCurrentRecord(value: ValueOf<'ConsumerGroupCurrentMemberAssignment'>): CurrentAssignment {
  const owned = (stored: typeof value.assignedPartitions) =>
    fromStored(
      stored.map((each) => [each.topicId, each]),
      value.memberEpoch,
    );
  return {
    epoch: value.memberEpoch,
    previousEpoch: value.previousMemberEpoch,
    state: value.state,
    assigned: owned(value.assignedPartitions),
    revoking: owned(value.partitionsPendingRevocation),
  };
}

function toStored(partitions: OwnedPartitions) {
  return Array.from(partitions, ([topicId, epochs]) => ({
    topicId,
    partitions: [...epochs.keys()],
    assignmentEpochs: [...epochs.values()],
  }));
}
