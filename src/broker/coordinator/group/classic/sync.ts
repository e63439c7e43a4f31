/**
 * Handles SyncGroup requests. The leader uses this request to submit the group's assignments, and each member uses it
 * to fetch its own assignment.
 */

import { type ErrorName, type KafkaError, toKafkaError } from '../../../../../protocol/errors.ts';
import { NOTHING } from '../../runtime/decision.ts';
import { toCoordinatorError } from '../../runtime/errors.ts';
import type { SyncRequest, SyncResult } from '../requests.ts';
import { type ClassicGroups, type GroupDecision, syncTimer } from './classic-groups.ts';
import type { ClassicGroup } from './group.ts';
import { groupRecord } from './group-record.ts';
import { type ClassicMember, EMPTY_ASSIGNMENT, type Reply } from './member.ts';
import { failSyncs, prepareRebalance, restartSession } from './rebalance.ts';

export function syncGroup(groups: ClassicGroups, request: SyncRequest, reply: Reply<SyncResult>): GroupDecision {
  const group = groups.get(request.groupId);
  if (group === undefined || group.isIn('EMPTY')) return reject(reply, 'UNKNOWN_MEMBER_ID');
  let member: ClassicMember;
  try {
    member = group.checkMember(request.memberId, request.groupInstanceId);
  } catch (failure) {
    return reject(reply, toKafkaError(failure).error);
  }
  if (request.generationId === groups.formerEpochs.get(group.groupId)?.get(member.memberId)) {
    return reject(reply, 'REBALANCE_IN_PROGRESS');
  }
  if (request.generationId !== group.generationId) return reject(reply, 'ILLEGAL_GENERATION');
  if (disagrees(request.protocolType, group.protocolType) || disagrees(request.protocolName, group.protocolName)) {
    return reject(reply, 'INCONSISTENT_GROUP_PROTOCOL');
  }
  switch (group.state) {
    case 'PREPARING_REBALANCE':
      return reject(reply, 'REBALANCE_IN_PROGRESS');
    case 'COMPLETING_REBALANCE':
      return awaitAssignment(groups, group, member, request, reply);
    case 'STABLE':
      noteSynced(groups, group, member);
      reply(assignedResult(group, member));
      return NOTHING;
    default:
      return reject(reply, 'COORDINATOR_NOT_AVAILABLE');
  }
}

function disagrees(requested: string | null, agreed: string | null): boolean {
  return requested !== null && agreed !== null && requested !== agreed;
}

function noteSynced({ timers }: ClassicGroups, group: ClassicGroup, { memberId }: ClassicMember): void {
  group.pendingSync.delete(memberId);
  if (group.pendingSync.size === 0) timers.cancel(syncTimer(group.groupId));
}

function awaitAssignment(
  groups: ClassicGroups,
  group: ClassicGroup,
  member: ClassicMember,
  request: SyncRequest,
  reply: Reply<SyncResult>,
): GroupDecision {
  // Fail the member's earlier SyncGroup, which probably came from a connection that has since closed.
  member.respondToSync({ error: 'REBALANCE_IN_PROGRESS' });
  member.awaitingSync = reply;
  noteSynced(groups, group, member);
  if (!group.isLeader(member.memberId)) return NOTHING;

  const assignments = new Map(
    group.members().map(({ memberId }) => [memberId, request.assignments.get(memberId) ?? EMPTY_ASSIGNMENT]),
  );
  const { generationId } = request;
  return {
    records: [groupRecord(group, assignments)],
    response: undefined,
    onCompleted: (error) => {
      // Do nothing if another rebalance started while the assignment was being written.
      if (!group.isIn('COMPLETING_REBALANCE') || group.generationId !== generationId) return;
      if (error === null) assign(groups, group, assignments);
      else fail(groups, group, error);
    },
  };
}

function assign(groups: ClassicGroups, group: ClassicGroup, assignments: ReadonlyMap<string, Buffer>): void {
  group.transition('STABLE', groups.clock.now());
  for (const member of group.members()) {
    member.assignment = assignments.get(member.memberId) ?? EMPTY_ASSIGNMENT;
    const wasWaiting = member.respondToSync(assignedResult(group, member));
    // Restart the session timer, because it may already have fired while the member was waiting for this response.
    if (wasWaiting) restartSession(groups, group, member);
  }
}

function fail(groups: ClassicGroups, group: ClassicGroup, error: KafkaError): void {
  const name = toCoordinatorError(error);
  failSyncs(groups, group, name);
  // The result of this call can be ignored. Starting the rebalance produces no records to write, because no member has
  // rejoined yet.
  prepareRebalance(groups, group, { cause: 'coordinator' }, `the assignment could not be written: ${name}`);
}

function assignedResult(group: ClassicGroup, { assignment }: ClassicMember): SyncResult {
  return { error: 'NONE', protocolType: group.protocolType, protocolName: group.protocolName, assignment };
}

function reject(reply: Reply<SyncResult>, error: ErrorName): GroupDecision {
  reply({ error });
  return NOTHING;
}
