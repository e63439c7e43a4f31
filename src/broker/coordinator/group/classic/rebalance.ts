/** Rebalances a classic group by waiting for the members to join and then for the leader's assignment. */

import assert from 'node:assert';
import type { ErrorName } from '../../../../../protocol/errors.ts';
import { NOTHING } from '../../runtime/decision.ts';
import type { Trigger } from '../rebalance-history.ts';
import type { Generation, JoinResult } from '../requests.ts';
import { type ClassicGroups, type GroupDecision, joinTimer, sessionTimer, syncTimer } from './classic-groups.ts';
import type { ClassicGroup } from './group.ts';
import { groupRecord } from './group-record.ts';
import type { ClassicMember } from './member.ts';

/** How long the initial rebalance waits for members that have their ID, and how often it looks for them. */
const PENDING_WAIT_MS = 100;
const PENDING_INTERVAL_MS = 10;

/** Starts the timers of a group that was restored from its record, and a rebalance if the record calls for one. */
export function resume(groups: ClassicGroups, group: ClassicGroup): void {
  const members = group.members();
  for (const member of members) restartSession(groups, group, member);

  // Starting a rebalance produces no records to write, because no member has rejoined yet.
  if (group.leaderId === null && members.length > 0) {
    group.leaderId = members[0]!.memberId;
    prepareRebalance(groups, group, { cause: 'coordinator' }, 'the group was downgraded from consumer to classic');
  } else if (group.size > groups.config.groupMaxSize) {
    prepareRebalance(groups, group, { cause: 'config-changed' }, `${group.size} members exceed group.max.size`);
  }
}

// Session timers

export function restartSession(
  groups: ClassicGroups,
  group: ClassicGroup,
  { memberId, sessionTimeoutMs }: ClassicMember,
  timeoutMs = sessionTimeoutMs,
): void {
  const { groupId } = group;
  const isHeld = groups.grace?.(groupId, timeoutMs, () => [memberId]);
  groups.timers.scheduleUnless(isHeld, sessionTimer(groupId, memberId), timeoutMs, () =>
    expireSession(groups, groupId, memberId),
  );
}

/** Starts the session timer for a newly issued member ID. The member must join before it expires. */
export function startPendingSession(
  groups: ClassicGroups,
  { groupId }: ClassicGroup,
  memberId: string,
  timeoutMs: number,
): void {
  groups.timers.schedule(sessionTimer(groupId, memberId), timeoutMs, () => expireSession(groups, groupId, memberId));
}

function expireSession(groups: ClassicGroups, groupId: string, memberId: string): GroupDecision {
  const group = groups.get(groupId);
  if (group === undefined) return NOTHING;
  if (group.pendingJoin.has(memberId)) return removePending(groups, group, memberId);
  const member = group.member(memberId);
  if (member === undefined || member.isAwaitingResponse) return NOTHING;
  groups.logger.info({ groupId, memberId }, 'removing member from group: session timeout expired');
  removeMember(groups, group, member);
  if (group.isIn('STABLE', 'COMPLETING_REBALANCE')) {
    return rebalanceOrCompleteJoin(
      groups,
      group,
      { cause: 'session-expired', member },
      `the session of ${memberId} expired`,
    );
  }
  return group.isIn('PREPARING_REBALANCE') && group.hasAllJoined ? completeJoin(groups, group) : NOTHING;
}

export function removePending(groups: ClassicGroups, group: ClassicGroup, memberId: string): GroupDecision {
  groups.timers.cancel(sessionTimer(group.groupId, memberId));
  group.remove(memberId);
  return group.isIn('PREPARING_REBALANCE') && group.hasAllJoined ? completeJoin(groups, group) : NOTHING;
}

/** Removes a member. Its pending JoinGroup, if any, fails with an error that makes it rejoin as a new member. */
export function removeMember(groups: ClassicGroups, group: ClassicGroup, member: ClassicMember): void {
  groups.timers.cancel(sessionTimer(group.groupId, member.memberId));
  member.respondToJoin({ error: 'UNKNOWN_MEMBER_ID', memberId: '' });
  member.respondToSync({ error: 'UNKNOWN_MEMBER_ID' });
  group.remove(member.memberId);
}

// Preparing a rebalance

export function rebalanceOrCompleteJoin(
  groups: ClassicGroups,
  group: ClassicGroup,
  trigger: Trigger,
  reason: string,
): GroupDecision {
  return group.canRebalance ? prepareRebalance(groups, group, trigger, reason) : completeJoinIfAllJoined(groups, group);
}

export function prepareRebalance(
  groups: ClassicGroups,
  group: ClassicGroup,
  trigger: Trigger,
  reason: string,
): GroupDecision {
  const { groupId } = group;
  if (group.isIn('COMPLETING_REBALANCE')) failSyncs(groups, group, 'REBALANCE_IN_PROGRESS');
  group.pendingSync.clear();
  groups.timers.cancel(syncTimer(groupId));

  const isFirst = group.isIn('EMPTY');
  group.transition('PREPARING_REBALANCE', groups.clock.now());
  groups.logger.info({ groupId, generationId: group.generationId, reason }, 'preparing to rebalance group');
  groups.rebalances.add(groupId, trigger);
  if (isFirst) {
    const { groupInitialRebalanceDelayMs: delayMs } = groups.config;
    scheduleFirstJoin(groups, group, delayMs, Math.max(group.rebalanceTimeoutMs - delayMs, 0));
    return NOTHING;
  }
  if (group.hasAllJoined) return completeJoin(groups, group);
  scheduleJoin(groups, group);
  return NOTHING;
}

export function completeJoinIfAllJoined(groups: ClassicGroups, group: ClassicGroup): GroupDecision {
  // The group's initial rebalance waits until the whole initial delay has elapsed, even if all known members have
  // already joined.
  const isDue = group.isIn('PREPARING_REBALANCE') && group.previousState !== 'EMPTY' && group.hasAllJoined;
  return isDue ? completeJoin(groups, group) : NOTHING;
}

function scheduleJoin(groups: ClassicGroups, { groupId, rebalanceTimeoutMs }: ClassicGroup): void {
  const late = () =>
    groups
      .get(groupId)
      ?.members()
      .filter(({ awaitingJoin }) => awaitingJoin === null) ?? [];
  const isHeld = groups.grace?.(groupId, rebalanceTimeoutMs, () => late().map(({ memberId }) => memberId));
  groups.timers.scheduleUnless(isHeld, joinTimer(groupId), rebalanceTimeoutMs, () => {
    const group = groups.get(groupId);
    return group === undefined ? NOTHING : completeJoin(groups, group);
  });
}

/** Extends the initial rebalance delay as long as new members keep joining, up to the rebalance timeout. */
function scheduleFirstJoin(
  groups: ClassicGroups,
  { groupId }: ClassicGroup,
  delayMs: number,
  remainingMs: number,
): void {
  groups.timers.schedule(joinTimer(groupId), delayMs, () => {
    const group = groups.get(groupId);
    if (group === undefined) return NOTHING;
    if (!group.newMemberAdded || remainingMs === 0) return completeFirstJoin(groups, group, PENDING_WAIT_MS);
    group.newMemberAdded = false;
    const nextMs = Math.min(groups.config.groupInitialRebalanceDelayMs, remainingMs);
    scheduleFirstJoin(groups, group, nextMs, Math.max(remainingMs - delayMs, 0));
    return NOTHING;
  });
}

/**
 * A member that has just got its ID rejoins within a round trip. If the generation began without it, the other members
 * would learn of the next rebalance only from a heartbeat, seconds later.
 */
function completeFirstJoin(groups: ClassicGroups, group: ClassicGroup, remainingMs: number): GroupDecision {
  if (group.pendingJoin.size === 0 || remainingMs <= 0) return completeJoin(groups, group);
  const { groupId } = group;
  groups.timers.schedule(joinTimer(groupId), PENDING_INTERVAL_MS, () => {
    const current = groups.get(groupId);
    return current === undefined ? NOTHING : completeFirstJoin(groups, current, remainingMs - PENDING_INTERVAL_MS);
  });
  return NOTHING;
}

// Completing the join phase

function completeJoin(groups: ClassicGroups, group: ClassicGroup): GroupDecision {
  const { groupId } = group;
  groups.timers.cancel(joinTimer(groupId));
  if (!group.isIn('PREPARING_REBALANCE')) return NOTHING;

  const late = group.members().filter((member) => member.awaitingJoin === null && member.groupInstanceId === null);
  for (const member of late) removeMember(groups, group, member);
  if (late.length > 0) {
    groups.logger.info({ groupId, memberIds: late.map(({ memberId }) => memberId) }, 'members did not rejoin in time');
  }

  if (!group.electJoinedLeader() && group.size > 0) {
    // Static members that have not rejoined stay in the group until their sessions expire.
    groups.logger.warn({ groupId }, 'no member has rejoined; extending the rebalance timeout');
    scheduleJoin(groups, group);
    return NOTHING;
  }
  group.startGeneration(groups.clock.now());
  groups.formerEpochs.delete(groupId);
  if (group.isIn('EMPTY')) return becomeEmpty(groups, group);
  announceGeneration(groups, group);
  return NOTHING;
}

function becomeEmpty(groups: ClassicGroups, group: ClassicGroup): GroupDecision {
  const { groupId } = group;
  return {
    records: [groupRecord(group, new Map())],
    response: undefined,
    onCompleted: (error) => {
      // A failed write is harmless: after a crash, the previous generation's members are reloaded and then expire.
      if (error !== null) groups.logger.warn({ groupId, err: error }, 'failed to write metadata for empty group');
    },
  };
}

function announceGeneration(groups: ClassicGroups, group: ClassicGroup): void {
  const { groupId, generationId } = group;
  assert(group.member(group.leaderId ?? '')?.awaitingJoin, 'a generation starts without a leader that has joined');
  groups.logger.info({ groupId, generationId, members: group.size }, 'all members have joined');
  for (const member of group.members()) {
    member.respondToJoin(joinedResult(group, member.memberId));
    restartSession(groups, group, member);
    member.isNew = false;
    group.pendingSync.add(member.memberId);
  }
  const isHeld = groups.grace?.(groupId, group.rebalanceTimeoutMs, () => group.pendingSync);
  groups.timers.scheduleUnless(isHeld, syncTimer(groupId), group.rebalanceTimeoutMs, () =>
    expireSync(groups, groupId, generationId),
  );
}

/** Builds the JoinGroup response for a member. The leader's response also includes the metadata of all members. */
export function generationFor(group: ClassicGroup, memberId: string): Generation {
  const { protocolName } = group;
  const members = group.isLeader(memberId) ? group.members() : [];
  return {
    generationId: group.generationId,
    protocolType: group.protocolType,
    protocolName,
    leader: group.leaderId ?? '',
    members: members.map((member) => ({
      memberId: member.memberId,
      groupInstanceId: member.groupInstanceId,
      metadata: member.metadata(protocolName ?? ''),
    })),
  };
}

export function joinedResult(group: ClassicGroup, memberId: string): JoinResult {
  return { error: 'NONE', memberId, generation: generationFor(group, memberId) };
}

function expireSync(groups: ClassicGroups, groupId: string, generationId: number): GroupDecision {
  const group = groups.get(groupId);
  if (group === undefined || group.generationId !== generationId) return NOTHING;
  if (!group.isIn('COMPLETING_REBALANCE', 'STABLE') || group.pendingSync.size === 0) return NOTHING;
  const memberIds = [...group.pendingSync];
  const trigger: Trigger = { cause: 'rebalance-timeout', member: group.member(memberIds[0]!) };
  for (const memberId of memberIds) {
    const member = group.member(memberId);
    if (member !== undefined) removeMember(groups, group, member);
  }
  return prepareRebalance(groups, group, trigger, `no SyncGroup received from ${memberIds.join(', ')}`);
}

// Sync phase

/** Abandons the assignment for this generation and fails all pending SyncGroup requests with `error`. */
export function failSyncs(groups: ClassicGroups, group: ClassicGroup, error: ErrorName): void {
  for (const member of group.members()) {
    const wasWaiting = member.respondToSync({ error });
    if (wasWaiting) restartSession(groups, group, member);
  }
}
