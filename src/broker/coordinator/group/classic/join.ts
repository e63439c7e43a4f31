/** JoinGroup: adds members to a group and starts rebalances. */

import { type ErrorName, toKafkaError } from '../../../../../protocol/errors.ts';
import type { Random } from '../../../../common/platform/random.ts';
import { NOTHING } from '../../runtime/decision.ts';
import { toCoordinatorError } from '../../runtime/errors.ts';
import { type ClassicGroups, type GroupDecision, sessionTimer } from './classic-groups.ts';
import type { ClassicGroup } from './group.ts';
import { groupRecord } from './group-record.ts';
import { ClassicMember, type Join } from './member.ts';
import {
  completeJoinIfAllJoined,
  generationFor,
  joinedResult,
  prepareRebalance,
  rebalanceOrCompleteJoin,
  restartSession,
  startPendingSession,
} from './rebalance.ts';
import { triggerOfRejoin } from './rejoin-trigger.ts';
import { needsNewAssignment, respondAfterWrite, withStoredId } from './static-members.ts';

/** The member ID sent by a client that has not been assigned one yet. */
const NO_MEMBER_ID = '';

/** How long a new member, which does not know its ID yet, may wait for a rebalance to complete. */
const NEW_MEMBER_TIMEOUT_MS = 5 * 60 * 1000;

export function joinGroup(groups: ClassicGroups, join: Join): GroupDecision {
  const { groupId, memberId } = join;
  const group = groups.get(groupId);
  if (group === undefined && memberId !== NO_MEMBER_ID) return reject(join, 'UNKNOWN_MEMBER_ID', memberId);
  if (group !== undefined) {
    groups.keep(group);
    return joinExistingGroup(groups, group, join);
  }

  const created = groups.create(groupId);
  const emptyRecord = groupRecord(created, new Map());
  joinExistingGroup(groups, created, join);
  return {
    records: [emptyRecord],
    response: undefined,
    onCompleted: (error) => {
      if (error !== null) reject(join, toCoordinatorError(error), NO_MEMBER_ID);
    },
  };
}

function joinExistingGroup(groups: ClassicGroups, group: ClassicGroup, join: Join): GroupDecision {
  const { memberId, protocolType } = join;
  if (!hasCapacityFor(groups, group, memberId)) {
    groups.timers.cancel(sessionTimer(group.groupId, memberId));
    group.remove(memberId);
    reject(join, 'GROUP_MAX_SIZE_REACHED', NO_MEMBER_ID);
    return completeJoinIfAllJoined(groups, group);
  }
  if (!group.accepts(protocolType, join.protocols)) return joinWithOtherProtocols(groups, group, join);
  return admit(groups, group, join);
}

function admit(groups: ClassicGroups, group: ClassicGroup, join: Join): GroupDecision {
  return join.memberId === NO_MEMBER_ID ? joinAsNew(groups, group, join) : joinAsKnown(groups, group, join);
}

/**
 * Handles a member that has no protocol in common with the group. That is fatal for it, so it must be certain, and only
 * one protocol of each restored member is known. If they are the obstacle, the member retries until they have rejoined.
 */
function joinWithOtherProtocols(groups: ClassicGroups, group: ClassicGroup, join: Join): GroupDecision {
  const { memberId, groupInstanceId, protocolType, protocols } = join;
  const fits = (members: readonly ClassicMember[]): boolean =>
    protocols.some(({ name }) => members.every((member) => member.supports(name)));
  const members = group.members();
  const known = members.filter(({ isRestored }) => !isRestored);
  if (protocolType !== group.protocolType || known.length === members.length || !fits(known)) {
    return reject(join, 'INCONSISTENT_GROUP_PROTOCOL', memberId);
  }

  const ownId = groupInstanceId === null ? memberId : group.staticMemberId(groupInstanceId);
  if (fits(members.filter((member) => member.memberId !== ownId))) return admit(groups, group, join);
  reject(join, 'COORDINATOR_LOAD_IN_PROGRESS', memberId);
  return rebalanceOrCompleteJoin(
    groups,
    group,
    { cause: 'coordinator' },
    'the protocols of the restored members are unknown',
  );
}

/**
 * Enforces `group.max.size`. During a rebalance, only members that have rejoined count, so if the limit was lowered,
 * the last ones to rejoin are rejected.
 */
function hasCapacityFor({ config }: ClassicGroups, group: ClassicGroup, memberId: string): boolean {
  const member = group.member(memberId);
  switch (group.state) {
    case 'EMPTY':
    case 'DEAD':
      return true;
    case 'PREPARING_REBALANCE':
      // The size is checked first, because counting visits every member.
      return (
        group.size < config.groupMaxSize || member?.awaitingJoin != null || group.numAwaitingJoin < config.groupMaxSize
      );
    case 'COMPLETING_REBALANCE':
    case 'STABLE':
      return member !== undefined || group.size < config.groupMaxSize;
  }
}

// Joining without a member ID

function joinAsNew(groups: ClassicGroups, group: ClassicGroup, join: Join): GroupDecision {
  const { groupInstanceId, sessionTimeoutMs } = join;
  const memberId = `${groupInstanceId ?? join.clientId}-${uuid(groups.random)}`;
  if (groupInstanceId !== null) {
    const current = group.staticMemberId(groupInstanceId);
    if (current !== undefined) return joinAsKnownInstance(groups, group, join, current, memberId);
    return withStoredId(groups, join, memberId, (held) => addMember(groups, group, held, memberId));
  }
  if (!join.requiresKnownMemberId) return addMember(groups, group, join, memberId);
  group.pendingJoin.add(memberId);
  startPendingSession(groups, group, memberId, sessionTimeoutMs);
  return reject(join, 'MEMBER_ID_REQUIRED', memberId);
}

/** A random UUID in Java's string format. */
function uuid(random: Random): string {
  const bytes = random.bytes(16);
  bytes[6] = (bytes[6]! & 0x0f) | 0x40;
  bytes[8] = (bytes[8]! & 0x3f) | 0x80;
  return bytes.toString('hex').replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-');
}

function addMember(groups: ClassicGroups, group: ClassicGroup, join: Join, memberId: string): GroupDecision {
  const member = new ClassicMember({ ...join, memberId });
  member.isNew = true;
  member.update(join);
  if (group.isIn('PREPARING_REBALANCE') && group.previousState === 'EMPTY') group.newMemberAdded = true;
  group.add(member);
  restartSession(groups, group, member, NEW_MEMBER_TIMEOUT_MS);
  return rebalanceOrCompleteJoin(
    groups,
    group,
    { cause: 'joined', member },
    `${memberId} joined; client reason: ${join.reason}`,
  );
}

// Joining with an existing member ID

function joinAsKnown(groups: ClassicGroups, group: ClassicGroup, join: Join): GroupDecision {
  const { memberId, groupInstanceId } = join;
  if (group.pendingJoin.has(memberId)) {
    // Only dynamic members can have a pending member ID.
    if (groupInstanceId !== null) return reject(join, 'UNKNOWN_MEMBER_ID', memberId);
    return addMember(groups, group, join, memberId);
  }

  let member: ClassicMember;
  try {
    member = group.checkMember(memberId, groupInstanceId);
  } catch (failure) {
    return reject(join, toKafkaError(failure).error, memberId);
  }

  switch (group.state) {
    case 'PREPARING_REBALANCE':
      return rejoin(groups, group, member, join);
    case 'COMPLETING_REBALANCE':
      // A member that rejoins with unchanged protocols has probably missed its JoinGroup response, so send the response
      // again.
      if (member.offersSame(join.protocols)) return respondWithGeneration(group, join);
      return rejoin(groups, group, member, join);
    case 'STABLE':
      // When the leader rejoins, always trigger a rebalance, because the leader may want to compute a new assignment
      // even if its metadata is unchanged.
      if (!group.isLeader(memberId) && member.offersSame(join.protocols)) return respondWithGeneration(group, join);
      return rejoin(groups, group, member, join);
    default:
      return reject(join, 'UNKNOWN_MEMBER_ID', memberId);
  }
}

function rejoin(groups: ClassicGroups, group: ClassicGroup, member: ClassicMember, join: Join): GroupDecision {
  if (!group.canRebalance) {
    group.update(member, join);
    return completeJoinIfAllJoined(groups, group);
  }

  const trigger = triggerOfRejoin(groups.image(), group, member, join);
  group.update(member, join);
  return prepareRebalance(groups, group, trigger, `${member.memberId} rejoined; client reason: ${join.reason}`);
}

function respondWithGeneration(group: ClassicGroup, join: Join): GroupDecision {
  join.reply(joinedResult(group, join.memberId));
  return NOTHING;
}

function reject({ reply }: Join, error: ErrorName, memberId: string): GroupDecision {
  reply({ error, memberId });
  return NOTHING;
}

/**
 * Handles a static member that joins without its member ID, for example after a restart (KIP-345).
 * Replaces the member `oldMemberId`, which is fenced from now on.
 */
function joinAsKnownInstance(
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
  const member = new ClassicMember({ ...old, memberId: newMemberId, protocols: join.protocols });
  group.replaceStatic(oldMemberId, member);
  groups.timers.cancel(sessionTimer(group.groupId, oldMemberId));
  const enter = (request: Join): void => {
    group.update(member, request);
    restartSession(groups, group, member);
  };

  const isSettled = group.isIn('STABLE') && group.electProtocol() === group.protocolName;
  if (isSettled && !needsNewAssignment(groups.image(), group, old, member)) {
    return respondAfterWrite(join, (held) => {
      enter(held);
      return keepGeneration(groups, group, held, { old, member, leaderBefore });
    });
  }
  // A rebalance that is completing starts again, because the leader may be assigning partitions to the old member ID.
  return withStoredId(groups, join, newMemberId, (held) => {
    enter(held);
    return rebalanceOrCompleteJoin(
      groups,
      group,
      { cause: 'rejoined', member },
      `instance ${old.groupInstanceId} rejoined as ${newMemberId}`,
    );
  });
}

interface Replacement {
  readonly old: ClassicMember;
  readonly member: ClassicMember;
  readonly leaderBefore: string | null;
}

/** Replaces a static member without a rebalance. The only change written to the log is the new member ID. */
function keepGeneration(
  groups: ClassicGroups,
  group: ClassicGroup,
  join: Join,
  { old, member, leaderBefore }: Replacement,
): GroupDecision {
  const { groupId, generationId } = group;
  const assignments = new Map(group.members().map(({ memberId, assignment }) => [memberId, assignment]));

  return {
    records: [groupRecord(group, assignments)],
    response: undefined,
    onCompleted: (error) => {
      // If a rebalance has started meanwhile, the member is part of it.
      if (!group.isIn('STABLE') || group.generationId !== generationId) return;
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
        return;
      }

      const generation = generationFor(group, member.memberId);
      member.respondToJoin({
        error: 'NONE',
        memberId: member.memberId,
        generation: join.maySkipAssignment
          ? { ...generation, skipAssignment: group.isLeader(member.memberId) }
          : // Do not tell the member that it is the leader, because it would then compute a new assignment.
            { ...generation, leader: leaderBefore ?? '', members: [] },
      });
    },
  };
}
