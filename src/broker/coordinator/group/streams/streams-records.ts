/** Creates and reads streams group records, like Kafka's `StreamsCoordinatorRecordHelpers`. */
import type { Assignment } from '../assignors/assignor.ts';
import { type CurrentAssignment, fromStored, type OwnedPartitions } from '../modern/current-assignment.ts';
import { commonRecords, type ModernRecord, type ValueOf } from '../modern/modern-records.ts';
import { byRole, keyed, listed, listedOwned, type Role, taskKey } from './tasks.ts';
import type { Topology } from './topology.ts';

/** A member's identity, host and endpoint. */
export type MemberDetails = ValueOf<'StreamsGroupMemberMetadata'>;
/** The group epoch, together with the topics, topology and configs that were in effect for that epoch. */
export type StreamsMetadata = ValueOf<'StreamsGroupMetadata'>;

type StoredCurrent = ValueOf<'StreamsGroupCurrentMemberAssignment'>;
type StoredTasks = StoredCurrent['activeTasks'];

/**
 * Streams group members have the same states as consumer group members, but the stored state codes start at 1 instead
 * of 0.
 */
const FIRST_STATE = 1;

export const streamsRecords = { subscriptionRecord, targetRecord, currentRecord, ...commonRecords('Streams') };

export function metadataRecord(groupId: string, value: StreamsMetadata): ModernRecord {
  return { kind: 'StreamsGroupMetadata', key: { groupId }, value };
}

export function topologyRecord(groupId: string, value: Topology): ModernRecord {
  return { kind: 'StreamsGroupTopology', key: { groupId }, value };
}

function subscriptionRecord(groupId: string, memberId: string, value: MemberDetails): ModernRecord {
  return { kind: 'StreamsGroupMemberMetadata', key: { groupId, memberId }, value };
}

function targetRecord(groupId: string, memberId: string, target: Assignment): ModernRecord {
  return { kind: 'StreamsGroupTargetAssignmentMember', key: { groupId, memberId }, value: listed(target) };
}

function currentRecord(groupId: string, memberId: string, current: CurrentAssignment): ModernRecord {
  const revoking = toStored(current.revoking);
  const value = {
    memberEpoch: current.epoch,
    previousMemberEpoch: current.previousEpoch,
    state: current.state + FIRST_STATE,
    ...toStored(current.assigned),
    activeTasksPendingRevocation: revoking.activeTasks,
    standbyTasksPendingRevocation: revoking.standbyTasks,
    warmupTasksPendingRevocation: revoking.warmupTasks,
  };
  return { kind: 'StreamsGroupCurrentMemberAssignment', key: { groupId, memberId }, value };
}

export function groupTombstones(groupId: string): ModernRecord[] {
  const key = { groupId };
  return [
    { kind: 'StreamsGroupTargetAssignmentMetadata', key, value: null },
    { kind: 'StreamsGroupMetadata', key, value: null },
    { kind: 'StreamsGroupTopology', key, value: null },
  ];
}

export function fromTargetRecord(value: ValueOf<'StreamsGroupTargetAssignmentMember'>): Assignment {
  return new Map(keyed(value).map(([key, { partitions }]) => [key, partitions.toSorted((a, b) => a - b)]));
}

export function fromCurrentRecord(value: StoredCurrent): CurrentAssignment {
  return {
    epoch: value.memberEpoch,
    previousEpoch: value.previousMemberEpoch,
    state: value.state - FIRST_STATE,
    assigned: fromStored(keyed(value), value.memberEpoch),
    revoking: fromStored(keyed(byRole((role) => value[`${role}PendingRevocation`])), value.memberEpoch),
  };
}

/**
 * Converts tasks to their stored form. Assignment epochs are stored only for active tasks, because only active tasks
 * commit offsets.
 */
function toStored(tasks: OwnedPartitions): Record<Role, StoredTasks> {
  const lists = listedOwned(tasks);
  return byRole((role) =>
    lists[role].map(({ subtopologyId, partitions }) => {
      const epochs = tasks.get(taskKey(role, subtopologyId))!;
      const assignmentEpochs = role === 'activeTasks' ? partitions.map((partition) => epochs.get(partition)!) : [];
      return { subtopologyId, partitions, assignmentEpochs };
    }),
  );
}
