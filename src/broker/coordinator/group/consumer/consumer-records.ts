/** Creates consumer group records, like Kafka's `GroupCoordinatorRecordHelpers`. */
import type { Assignment } from '../assignors/assignor.ts';
import type { CurrentAssignment, OwnedPartitions } from '../modern/current-assignment.ts';
import type { GroupEpochs } from '../modern/modern-group.ts';
import { commonRecords, type ModernRecord, type ValueOf } from '../modern/modern-records.ts';

/** A member's identity and subscription. */
export type Subscription = ValueOf<'ConsumerGroupMemberMetadata'>;
/** The topics that match a regular expression. */
export type ResolvedPattern = ValueOf<'ConsumerGroupRegularExpression'>;

type StoredPartitions = ValueOf<'ConsumerGroupCurrentMemberAssignment'>['assignedPartitions'];

export const { assignmentRecord, memberTombstones } = commonRecords('Consumer');
export const consumerRecords = { subscriptionRecord, targetRecord, currentRecord, assignmentRecord, memberTombstones };

export function epochRecord(
  groupId: string,
  { epoch, metadataHash }: Pick<GroupEpochs, 'epoch' | 'metadataHash'>,
): ModernRecord {
  return { kind: 'ConsumerGroupMetadata', key: { groupId }, value: { epoch, metadataHash } };
}

export function subscriptionRecord(groupId: string, memberId: string, value: Subscription): ModernRecord {
  return { kind: 'ConsumerGroupMemberMetadata', key: { groupId, memberId }, value };
}

export function targetRecord(groupId: string, memberId: string, target: Assignment): ModernRecord {
  const topicPartitions = Array.from(target, ([topicId, partitions]) => ({ topicId, partitions: [...partitions] }));
  return { kind: 'ConsumerGroupTargetAssignmentMember', key: { groupId, memberId }, value: { topicPartitions } };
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
  return {
    epoch: value.memberEpoch,
    previousEpoch: value.previousMemberEpoch,
    state: value.state,
    assigned: fromStored(value.assignedPartitions, value.memberEpoch),
    revoking: fromStored(value.partitionsPendingRevocation, value.memberEpoch),
  };
}

function toStored(partitions: OwnedPartitions) {
  return Array.from(partitions, ([topicId, epochs]) => ({
    topicId,
    partitions: [...epochs.keys()],
    assignmentEpochs: [...epochs.values()],
  }));
}

/**
 * Converts stored partitions to their in-memory form. Kafka versions before 4.3 did not store the epoch in which each
 * partition was assigned, so it defaults to the member epoch.
 */
function fromStored(stored: StoredPartitions, memberEpoch: number): OwnedPartitions {
  const unknown = Math.max(memberEpoch, 0);
  return new Map(
    stored.map(({ topicId, partitions, assignmentEpochs }) => [
      topicId,
      new Map(partitions.map((partition, i) => [partition, assignmentEpochs?.[i] ?? unknown])),
    ]),
  );
}
