/** JoinGroup: adds members to a group and starts rebalances. */

import { type ErrorName, toKafkaError } from '../../../../../protocol/errors.ts';
import { heapBytes } from '../../../../common/collections/heap-bytes.ts';
import type { Random } from '../../../../common/platform/random.ts';
import { toCoordinatorError } from '../../runtime/errors.ts';
import { TIMER_BYTES } from '../../runtime/shard-timers.ts';
import { GROUP_BYTES } from '../group-records.ts';
import { type ClassicGroups, type GroupDecision, NOTHING } from './classic-groups.ts';
import type { ClassicGroup } from './group.ts';
import { emptyGroupRecord } from './group-record.ts';
import { ClassicMember, type Join } from './member.ts';
import { joinedResult, rebalanceOrCompleteJoin, restartSession, startPendingSession } from './rebalance.ts';
import { joinAsKnownInstance } from './static-join.ts';

/** Sent by members without an id. */
const NO_MEMBER_ID = '';

/** How long a new member, which does not know its id yet, may wait in a rebalance. */
const NEW_MEMBER_TIMEOUT_MS = 5 * 60 * 1000;

/** A known member needs no budget for protocols of up to this size, nor for as much in the rest of its request. */
const REJOIN_BYTES = 2000;

export function joinGroup(groups: ClassicGroups, join: Join): GroupDecision {
  const { groupId, memberId } = join;
  const group = groups.get(groupId);
  if (group === undefined && memberId !== NO_MEMBER_ID) return refuse(join, 'UNKNOWN_MEMBER_ID', memberId);
  if (!isWithinBudget(groups, group, join)) return refuse(join, 'GROUP_MAX_SIZE_REACHED', memberId);
  if (group !== undefined) {
    groups.keep(group);
    return joinExistingGroup(groups, group, join);
  }

  const createdMs = groups.clock.now();
  const created = groups.create(groupId);
  joinExistingGroup(groups, created, join);
  return {
    records: [emptyGroupRecord(groupId, createdMs)],
    response: undefined,
    onCompleted: (error) => {
      if (error !== null) refuse(join, toCoordinatorError(error), NO_MEMBER_ID);
    },
  };
}

/** A member that rejoins pays only for what it adds. */
function isWithinBudget({ ledger }: ClassicGroups, group: ClassicGroup | undefined, join: Join): boolean {
  const { memberId, groupInstanceId } = join;
  const member = group?.member(groupInstanceId === null ? memberId : (group.staticMemberId(groupInstanceId) ?? ''));
  const bytes = heapBytes(join);
  if (member === undefined) return ledger.admits(bytes + TIMER_BYTES + (group?.size ? 0 : GROUP_BYTES), 'new');
  // The allowance is not added to the previous size, or a member could grow by it with every request.
  const protocolBytes = heapBytes(join.protocols);
  const addedBytes = protocolBytes - Math.max(heapBytes(member.protocols), REJOIN_BYTES);
  return ledger.admits(addedBytes + Math.max(0, bytes - protocolBytes - REJOIN_BYTES), 'growth');
}

function joinExistingGroup(groups: ClassicGroups, group: ClassicGroup, join: Join): GroupDecision {
  const { memberId, protocolType } = join;
  if (!hasRoomFor(groups, group, memberId)) {
    group.remove(memberId);
    return refuse(join, 'GROUP_MAX_SIZE_REACHED', NO_MEMBER_ID);
  }
  if (!group.accepts(protocolType, join.protocols)) return refuse(join, 'INCONSISTENT_GROUP_PROTOCOL', memberId);
  return memberId === NO_MEMBER_ID ? joinAsNew(groups, group, join) : joinAsKnown(groups, group, join);
}

/**
 * During a rebalance only members that have rejoined count. If the limit was lowered, the slowest members are refused.
 */
function hasRoomFor({ config }: ClassicGroups, group: ClassicGroup, memberId: string): boolean {
  const member = group.member(memberId);
  switch (group.state) {
    case 'EMPTY':
    case 'DEAD':
      return true;
    case 'PREPARING_REBALANCE':
      return member?.awaitingJoin != null || group.numAwaitingJoin < config.maxSize;
    case 'COMPLETING_REBALANCE':
    case 'STABLE':
      return member !== undefined || group.size < config.maxSize;
  }
}

// Members without an id

function joinAsNew(groups: ClassicGroups, group: ClassicGroup, join: Join): GroupDecision {
  const { groupInstanceId, sessionTimeoutMs } = join;
  const memberId = `${groupInstanceId ?? join.clientId}-${uuid(groups.random)}`;
  if (groupInstanceId !== null) {
    const current = group.staticMemberId(groupInstanceId);
    if (current !== undefined) return joinAsKnownInstance(groups, group, join, current, memberId);
    return addMember(groups, group, join, memberId);
  }
  if (!join.joinsAgainWithId) return addMember(groups, group, join, memberId);
  group.pendingJoin.add(memberId);
  startPendingSession(groups, group, memberId, sessionTimeoutMs);
  return refuse(join, 'MEMBER_ID_REQUIRED', memberId);
}

/** A random uuid in the format of Java. */
function uuid(random: Random): string {
  const bytes = random.bytes(16);
  bytes[6] = (bytes[6]! & 0x0f) | 0x40;
  bytes[8] = (bytes[8]! & 0x3f) | 0x80;
  return bytes.toString('hex').replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-');
}

function addMember(groups: ClassicGroups, group: ClassicGroup, join: Join, memberId: string): GroupDecision {
  const member = new ClassicMember({ ...join, memberId });
  member.isNew = true;
  member.update(join, groups.ledger);
  if (group.isIn('PREPARING_REBALANCE') && group.previousState === 'EMPTY') group.newMemberAdded = true;
  group.add(member);
  restartSession(groups, group, member, NEW_MEMBER_TIMEOUT_MS);
  return rebalanceOrCompleteJoin(groups, group, `${memberId} joins; client reason: ${join.reason}`);
}

// Members with an id

function joinAsKnown(groups: ClassicGroups, group: ClassicGroup, join: Join): GroupDecision {
  const { memberId, groupInstanceId } = join;
  if (group.pendingJoin.has(memberId)) {
    // Only dynamic members get ids from the broker.
    if (groupInstanceId !== null) return refuse(join, 'UNKNOWN_MEMBER_ID', memberId);
    return addMember(groups, group, join, memberId);
  }
  let member: ClassicMember;
  try {
    member = group.checkMember(memberId, groupInstanceId);
  } catch (failure) {
    return refuse(join, toKafkaError(failure).error, memberId);
  }
  switch (group.state) {
    case 'PREPARING_REBALANCE':
      return rejoin(groups, group, member, join);
    case 'COMPLETING_REBALANCE':
      // The member has missed the answer, so it is sent again.
      if (member.offersSame(join.protocols)) return respondWithGeneration(group, join);
      return rejoin(groups, group, member, join);
    case 'STABLE':
      // A leader that rejoins may have new data to assign by, which its metadata does not show.
      if (!group.isLeader(memberId) && member.offersSame(join.protocols)) return respondWithGeneration(group, join);
      return rejoin(groups, group, member, join);
    default:
      return refuse(join, 'UNKNOWN_MEMBER_ID', memberId);
  }
}

function rejoin(groups: ClassicGroups, group: ClassicGroup, member: ClassicMember, join: Join): GroupDecision {
  member.update(join, groups.ledger);
  return rebalanceOrCompleteJoin(groups, group, `${member.memberId} rejoins; client reason: ${join.reason}`);
}

function respondWithGeneration(group: ClassicGroup, join: Join): GroupDecision {
  join.reply(joinedResult(group, join.memberId));
  return NOTHING;
}

function refuse({ reply }: Join, error: ErrorName, memberId: string): GroupDecision {
  reply({ error, memberId });
  return NOTHING;
}
