/** Removes members from a consumer group when they leave or time out. */

import { LEAVE_GROUP_STATIC_MEMBER_EPOCH } from '../../../../../protocol/constants.ts';
import { type ErrorName, toKafkaError } from '../../../../../protocol/errors.ts';
import type { RebalanceCause } from '../../../../../protocol/samsa/rebalances.ts';
import type { GroupState, GroupWrite } from '../group-state.ts';
import { knownMember, staticLeaveRecord, staticMember } from '../modern/members.ts';
import type { ModernRecord } from '../modern/modern-records.ts';
import { triggeredBy } from '../modern/triggers.ts';
import type { LeavingMember } from '../requests.ts';
import type { ConsumerGroup, ConsumerMember } from './consumer-group.ts';
import { assignmentRecord, epochRecord, memberTombstones, patternRecord } from './consumer-records.ts';
import { downgradeSoon } from './downgrade.ts';
import type { Heartbeat, HeartbeatResult } from './request.ts';
import { metadataHashOf } from './subscriptions.ts';

/** @throws GROUP_ID_NOT_FOUND, UNKNOWN_MEMBER_ID, FENCED_INSTANCE_ID */
export function leaveGroup(state: GroupState, request: Heartbeat): GroupWrite<HeartbeatResult> {
  const { groupId, memberId, memberEpoch } = request;
  const group = state.existing('consumer', groupId);
  const member = knownMember(group, request);
  const records =
    memberEpoch === LEAVE_GROUP_STATIC_MEMBER_EPOCH
      ? [staticLeaveRecord(group, member)]
      : removeMembers(state, group, [member], 'left');
  return { records, response: { memberId, memberEpoch, heartbeatIntervalMs: 0, assignment: null } };
}

/**
 * Handles LeaveGroup, which administrators also use to remove consumer group members. Returns an error code (or NONE)
 * per member.
 */
export function removeLeavers(
  state: GroupState,
  group: ConsumerGroup,
  leavers: readonly LeavingMember[],
): GroupWrite<ErrorName[]> {
  const found = new Set<ConsumerMember>();
  const response = leavers.map((leaver): ErrorName => {
    try {
      found.add(memberOf(group, leaver));
      return 'NONE';
    } catch (failure) {
      return toKafkaError(failure).error;
    }
  });
  return { records: found.size === 0 ? [] : removeMembers(state, group, [...found], 'left'), response };
}

/** Returns the member that is leaving. An admin client may identify a static member by its instance ID alone. */
function memberOf(group: ConsumerGroup, { memberId, groupInstanceId }: LeavingMember): ConsumerMember {
  if (groupInstanceId === null) return group.member(memberId);
  const id = memberId === '' ? group.instance(groupInstanceId)?.memberId : memberId;
  return staticMember(group, groupInstanceId, id ?? '');
}

/**
 * Returns the records that remove the members and bump the group epoch, so that their partitions are reassigned to the
 * remaining members.
 */
export function removeMembers(
  state: GroupState,
  group: ConsumerGroup,
  members: readonly ConsumerMember[],
  cause: RebalanceCause,
): ModernRecord[] {
  const { groupId } = group;
  const left = new Map(group.members.entries());
  const records: ModernRecord[] = [];
  for (const { memberId } of members) {
    left.delete(memberId);
    records.push(...memberTombstones(groupId, memberId));
  }
  const used = new Set(Array.from(left.values(), ({ subscription }) => subscription.subscribedTopicRegex));
  for (const pattern of group.patterns.keys()) {
    if (!used.has(pattern)) records.push(patternRecord(groupId, pattern, null));
  }
  const { epoch } = group.epochs();
  const metadataHash = metadataHashOf(state, group.patterns, left.values());
  records.push(epochRecord(groupId, { epoch: epoch + 1, metadataHash }));
  state.rebalances.add(groupId, triggeredBy(members[0]!, cause));
  const isClassic = [...left.values()].every(({ subscription }) => subscription.classicMemberMetadata !== null);
  if (left.size > 0 && isClassic) downgradeSoon(state, groupId);
  // If the group is now empty, reset the time of its last assignment, so that the next member to join gets an
  // assignment immediately.
  if (left.size === 0) records.push(assignmentRecord(groupId, epoch + 1, 0));
  return records;
}
