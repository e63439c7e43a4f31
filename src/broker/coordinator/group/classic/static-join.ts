/** Handles a static member that joins without its member ID, for example after a restart (KIP-345). */
import { toCoordinatorError } from '../../runtime/errors.ts';
import { type ClassicGroups, type GroupDecision, sessionTimer } from './classic-groups.ts';
import type { ClassicGroup } from './group.ts';
import { groupRecord } from './group-record.ts';
import { ClassicMember, type Join } from './member.ts';
import {
  completeJoinIfAllJoined,
  generationFor,
  prepareRebalance,
  rebalanceOrCompleteJoin,
  restartSession,
} from './rebalance.ts';

/** Replaces the member `oldMemberId`, which is fenced from now on. */
export function joinAsKnownInstance(
  groups: ClassicGroups,
  group: ClassicGroup,
  join: Join,
  oldMemberId: string,
  newMemberId: string,
): GroupDecision {
  const leaderBefore = group.leaderId;
  const old = group.member(oldMemberId)!;
  old.respondToJoin({ error: 'FENCED_INSTANCE_ID', memberId: oldMemberId });
  old.respondToSync({ error: 'FENCED_INSTANCE_ID' });
  const member = new ClassicMember({ ...old, memberId: newMemberId });
  group.replaceStatic(oldMemberId, member);
  groups.timers.cancel(sessionTimer(group.groupId, oldMemberId));
  member.update(join, groups.ledger);
  restartSession(groups, group, member);

  if (group.isIn('COMPLETING_REBALANCE')) {
    // The leader may already be assigning partitions to the old member ID.
    return prepareRebalance(groups, group, `instance ${old.groupInstanceId} rejoined as ${newMemberId}`);
  }
  if (!group.isIn('STABLE')) return completeJoinIfAllJoined(groups, group);
  if (group.electProtocol() !== group.protocolName) {
    return rebalanceOrCompleteJoin(groups, group, `instance ${old.groupInstanceId} rejoined with different protocols`);
  }
  return keepGeneration(groups, group, join, { old, member, leaderBefore });
}

interface Replacement {
  readonly old: ClassicMember;
  readonly member: ClassicMember;
  readonly leaderBefore: string | null;
}

/** Nothing changes for other members, so there is no rebalance. Only the new member ID is persisted. */
function keepGeneration(
  groups: ClassicGroups,
  group: ClassicGroup,
  join: Join,
  { old, member, leaderBefore }: Replacement,
): GroupDecision {
  const assignments = new Map(group.members().map(({ memberId, assignment }) => [memberId, assignment]));
  return {
    records: [groupRecord(group, assignments)],
    response: undefined,
    onCompleted: (error) => {
      const { groupId } = group;
      if (error !== null) {
        groups.logger.warn(
          { groupId, err: error },
          'failed to persist static member replacement; keeping the old member',
        );
        member.awaitingJoin = null;
        if (group.member(member.memberId) === member) {
          group.replaceStatic(member.memberId, old);
          restartSession(groups, group, old);
        }
        join.reply({ error: toCoordinatorError(error), memberId: '' });
        return;
      }
      const generation = generationFor(group, member.memberId);
      member.respondToJoin({
        error: 'NONE',
        memberId: member.memberId,
        generation: join.maySkipAssignment
          ? { ...generation, skipAssignment: group.isLeader(member.memberId) }
          : // Hide the member's leadership, or it would compute a new assignment.
            { ...generation, leader: leaderBefore ?? '', members: [] },
      });
    },
  };
}
