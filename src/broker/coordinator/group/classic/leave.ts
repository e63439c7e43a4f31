import { type ErrorName, toKafkaError } from '../../../../../protocol/errors.ts';
import { NOTHING } from '../../runtime/decision.ts';
import type { LeavingMember } from '../requests.ts';
import { type ClassicGroups, type GroupDecision, sessionTimer } from './classic-groups.ts';
import type { ClassicGroup } from './group.ts';
import type { ClassicMember } from './member.ts';
import { completeJoinIfAllJoined, prepareRebalance, removeMember } from './rebalance.ts';

/** Handles a LeaveGroup request. Returns an error code (or NONE) for each leaving member. */
export function leaveGroup(
  groups: ClassicGroups,
  groupId: string,
  leavers: readonly LeavingMember[],
): GroupDecision<ErrorName[]> {
  const group = groups.get(groupId);
  if (group === undefined) return { records: [], response: leavers.map(() => 'UNKNOWN_MEMBER_ID') };
  const members = leavers.map((leaver) => group.member(memberIdOf(group, leaver)));
  const response = leavers.map((leaver) => leave(groups, group, leaver));
  const left = members.filter((_, at) => response[at] === 'NONE');
  return { ...(left.length === 0 ? NOTHING : afterLeaving(groups, group, left)), response };
}

function leave(groups: ClassicGroups, group: ClassicGroup, leaver: LeavingMember): ErrorName {
  const { groupId } = group;
  if (group.pendingJoin.has(leaver.memberId)) {
    groups.timers.cancel(sessionTimer(groupId, leaver.memberId));
    group.remove(leaver.memberId);
    return 'NONE';
  }
  try {
    const memberId = memberIdOf(group, leaver);
    const member = group.checkMember(memberId, leaver.groupInstanceId);
    removeMember(groups, group, member);
    groups.logger.info({ groupId, memberId, reason: leaver.reason ?? 'not provided' }, 'member left the group');
    return 'NONE';
  } catch (failure) {
    return toKafkaError(failure).error;
  }
}

/**
 * Returns the member ID of a leaving member. An admin client may identify a static member by its instance ID alone, in
 * which case the member ID is looked up.
 */
function memberIdOf(group: ClassicGroup, { memberId, groupInstanceId }: LeavingMember): string {
  if (memberId !== '' || groupInstanceId === null) return memberId;
  return group.staticMemberId(groupInstanceId) ?? memberId;
}

/** @param left has undefined for a member that had only been given its ID */
function afterLeaving(
  groups: ClassicGroups,
  group: ClassicGroup,
  left: readonly (ClassicMember | undefined)[],
): GroupDecision {
  if (!group.isIn('STABLE', 'COMPLETING_REBALANCE')) return completeJoinIfAllJoined(groups, group);
  return prepareRebalance(groups, group, { cause: 'left', member: left[0] }, `${left.length} members left`);
}
