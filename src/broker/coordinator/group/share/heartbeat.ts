/** Handles ShareGroupHeartbeat: members join, leave and receive their assignment. Follows Kafka's order and rules. */

import { isDeepStrictEqual } from 'node:util';
import { JOIN_GROUP_MEMBER_EPOCH, LEAVE_GROUP_MEMBER_EPOCH } from '../../../../../protocol/constants.ts';
import type { shareGroupHeartbeatRequest } from '../../../../../protocol/schema/76-share-group-heartbeat.ts';
import type { Decoded } from '../../../../../protocol/schema/table.ts';
import { textKey } from '../../../../common/collections/safe-keys.ts';
import type { MetadataImage } from '../../../metadata/image/image.ts';
import { checkShareGroupId } from '../../share/coordinator-key.ts';
import type { Assignment, MemberSpec } from '../assignors/assignor.ts';
import { type ShareGroupSpec, simpleAssignor } from '../assignors/simple.ts';
import type { HeartbeatClient, HeartbeatResult } from '../consumer/request.ts';
import type { GroupState, GroupWrite } from '../group-state.ts';
import { areSamePartitions, type CurrentAssignment, toTopicPartitions } from '../modern/current-assignment.ts';
import {
  checkMissingTopics,
  checkNotEmpty,
  checkSize,
  idsOfTopics,
  invalidEpoch,
  invalidJoin,
  senderOf,
} from '../modern/members.ts';
import type { ModernRecord } from '../modern/modern-records.ts';
import { Sessions } from '../modern/sessions.ts';
import { type NextGroup, nextMembers, type Target, type TargetAssigner, updatedTarget } from '../modern/targets.ts';
import { type ShareGroup, type ShareMember, topicNamesOf } from './share-group.ts';
import {
  assignmentRecord,
  currentRecord,
  epochRecord,
  memberTombstones,
  subscriptionRecord,
  toOwned,
} from './share-group-records.ts';
import { existingOrNewShareGroup, lacksState } from './state-changes.ts';

export type ShareHeartbeat = Decoded<typeof shareGroupHeartbeatRequest>;
export type ShareClient = Pick<HeartbeatClient, 'clientId' | 'clientHost'>;

export interface HeartbeatOutcome {
  readonly response: HeartbeatResult;
  /** Whether any partitions of the member's topics need their share state initialized before they can be assigned. */
  readonly needsState: boolean;
}

export const shareSessions = new Sessions<ShareMember, ShareGroup>({
  find: (state, groupId) => state.find('share', groupId),
  timeoutMs: ({ config }, groupId) => config.groupNumber(groupId, 'share.session.timeout.ms'),
  remove: removeMembers,
});

/**
 * Validates the fields of a ShareGroupHeartbeat request.
 * @throws INVALID_REQUEST
 */
export function checkShareHeartbeat({
  memberId,
  groupId,
  rackId,
  memberEpoch,
  subscribedTopicNames,
}: ShareHeartbeat): void {
  checkNotEmpty('MemberId', memberId);
  checkNotEmpty('GroupId', groupId);
  checkShareGroupId(groupId);
  checkNotEmpty('RackId', rackId);
  if (memberEpoch < LEAVE_GROUP_MEMBER_EPOCH) throw invalidEpoch(memberEpoch, LEAVE_GROUP_MEMBER_EPOCH);
  if (memberEpoch === JOIN_GROUP_MEMBER_EPOCH && !subscribedTopicNames?.length) {
    throw invalidJoin('at least one topic in SubscribedTopicNames');
  }
}

/** @throws GROUP_ID_NOT_FOUND, GROUP_MAX_SIZE_REACHED, UNKNOWN_MEMBER_ID, FENCED_MEMBER_EPOCH */
export function shareHeartbeat(
  state: GroupState,
  request: ShareHeartbeat,
  client: ShareClient,
): GroupWrite<HeartbeatOutcome> {
  const { groupId, memberId, memberEpoch } = request;
  const group =
    memberEpoch === JOIN_GROUP_MEMBER_EPOCH
      ? existingOrNewShareGroup(state, groupId)
      : state.existing('share', groupId);
  if (memberEpoch === LEAVE_GROUP_MEMBER_EPOCH) {
    const response = { memberId, memberEpoch, heartbeatIntervalMs: 0, assignment: null };
    return {
      records: removeMembers(state, group, [group.member(memberId)]),
      response: { response, needsState: false },
    };
  }
  const records: ModernRecord[] = [];
  // Share group members do not report their partitions, so a member's previous epoch is always accepted.
  const sender = senderOf(group, { memberId, memberEpoch, instanceId: null }, [], records);
  checkSize(group, sender, state.config.groupShareMaxSize);
  const { member: before } = sender;
  const member = { ...before, subscription: updatedSubscription(before, request, client) };
  const { subscription } = member;
  checkMissingTopics(state.image(), group, sender, subscription);
  state.checkGroupLimit(group.groupId);
  if (subscription !== before.subscription) records.push(subscriptionRecord(groupId, memberId, subscription));
  const hasNewTopics = !isDeepStrictEqual(subscription.subscribedTopicNames, before.subscription.subscribedTopicNames);
  const next = { group, member, replacedId: null };
  const epoch = updatedEpoch(state, next, hasNewTopics, records);
  const target = updatedTarget(state, next, epoch, shareAssigning(state, group), records);
  const current = before.current.epoch === epoch ? before.current : atTarget(state, member, target);
  const hasOtherPartitions = !areSamePartitions(before.current.assigned, current.assigned);
  if (hasOtherPartitions || current.epoch !== before.current.epoch) {
    records.push(currentRecord(groupId, memberId, current));
  }
  shareSessions.start(state, groupId, memberId, subscription);

  const needsState = lacksState(state, group, subscription.subscribedTopicNames);
  const maxIntervalMs = state.config.groupNumber(groupId, 'share.heartbeat.interval.ms');
  // Only this member's own epoch matters here, because share group members never have to wait for each other to release
  // partitions.
  const isAtTarget = current.epoch === epoch;
  const heartbeatIntervalMs = state.pace.next(isAtTarget && !needsState ? 'stable' : 'initializing', maxIntervalMs);
  // A member acknowledges an assignment by sending that assignment's epoch in a heartbeat. The assignment is final once
  // its epoch equals the group epoch. The acknowledgement also covers later epochs, until the partitions change.
  if (hasOtherPartitions) group.setAcknowledged(memberId, null);
  else if (isAtTarget && memberEpoch === current.epoch) group.setAcknowledged(memberId, current.assigned);
  const isAcknowledged = memberEpoch === before.current.epoch && group.acknowledge(memberId, null, current);
  // After an error, a client resends all request fields, including its topic names. It then needs the full assignment
  // again.
  const isAssignmentSent = !isAcknowledged || request.subscribedTopicNames !== null;
  const assignment = isAssignmentSent ? { topicPartitions: toTopicPartitions(current.assigned) } : null;
  const response = { memberId, memberEpoch: current.epoch, heartbeatIntervalMs, assignment };
  return { records, response: { response, needsState } };
}

/**
 * Returns the member's updated subscription, or the same object if nothing changed. A null request field means that the
 * field is unchanged.
 */
function updatedSubscription(
  { subscription: old }: ShareMember,
  { rackId, subscribedTopicNames: names }: ShareHeartbeat,
  { clientId, clientHost }: ShareClient,
): ShareMember['subscription'] {
  const subscribedTopicNames = names === null ? old.subscribedTopicNames : [...new Set(names)].sort();
  const updated = { rackId: rackId ?? old.rackId, clientId, clientHost, subscribedTopicNames };
  return isDeepStrictEqual(updated, old) ? old : updated;
}

/** Bumps the group epoch if subscriptions, topics or initialized partitions have changed. */
function updatedEpoch(
  state: GroupState,
  next: NextGroup<ShareMember, ShareGroup>,
  hasNewTopics: boolean,
  records: ModernRecord[],
): number {
  const { group } = next;
  const { epoch, assignmentEpoch, metadataHash: oldHash } = group.epochs();
  if (!hasNewTopics && group.checkedTopicsVersion === state.topicsVersion) return epoch;
  group.checkedTopicsVersion = state.topicsVersion;
  const names = topicNamesOf(nextMembers(next).values());
  const metadataHash = state.metadataHash(names);
  const isNeeded =
    hasNewTopics ||
    metadataHash !== oldHash ||
    (assignmentEpoch >= epoch && areTargetsOutdated(group, idsOfTopics(state.image(), names)));
  if (!isNeeded) return epoch;
  records.push(epochRecord(group.groupId, { epoch: epoch + 1, metadataHash }));
  return epoch + 1;
}

/**
 * Moves the member to its target assignment. Topics that have since been deleted, or that the member no longer
 * subscribes to, are omitted.
 */
function atTarget(state: GroupState, { current, subscription }: ShareMember, target: Target): CurrentAssignment {
  const topicIds = idsOfTopics(state.image(), subscription.subscribedTopicNames);
  const assigned = toOwned(new Map([...target.assignment].filter(([topicId]) => topicIds.has(topicId))));
  if (target.epoch === current.epoch) return { ...current, assigned };
  return { ...current, epoch: target.epoch, previousEpoch: current.epoch, assigned };
}

function removeMembers(state: GroupState, group: ShareGroup, members: readonly ShareMember[]): ModernRecord[] {
  const { groupId } = group;
  const left = [...group.members.values()].filter((member) => !members.includes(member));
  const epoch = group.epochs().epoch + 1;
  return [
    ...members.flatMap(({ memberId }) => memberTombstones(groupId, memberId)),
    epochRecord(groupId, { epoch, metadataHash: state.metadataHash(topicNamesOf(left)) }),
    // If the group is now empty, reset the time of its last assignment, so that the next member to join gets an
    // assignment immediately.
    ...(left.length === 0 ? [assignmentRecord(groupId, epoch, 0)] : []),
  ];
}

function shareAssigning(state: GroupState, group: ShareGroup): TargetAssigner<ShareMember, ShareGroupSpec> {
  return {
    plan(members) {
      const spec = specOf(state.image(), group, members);
      let size = members.size;
      for (const partitions of spec.partitions.values()) size += partitions.length;
      return { assignor: simpleAssignor, spec, size };
    },
  };
}

function specOf(image: MetadataImage, group: ShareGroup, members: ReadonlyMap<string, ShareMember>): ShareGroupSpec {
  /** Cache the sets of topic IDs, so that members with the same subscription can share a single set. */
  const topicIdsByNames = new Map<string, ReadonlySet<string>>();
  const specs = new Map<string, MemberSpec>();
  for (const [memberId, { subscription }] of members) {
    const key = textKey(JSON.stringify(subscription.subscribedTopicNames));
    const topicIds = topicIdsByNames.get(key) ?? idsOfTopics(image, subscription.subscribedTopicNames);
    topicIdsByNames.set(key, topicIds);
    specs.set(memberId, { instanceId: null, topicIds, assignment: group.target(memberId) });
  }
  const partitions = group.statePartitions.get().initialized;
  return { members: specs, isHomogeneous: topicIdsByNames.size <= 1, partitions };
}

/** Whether the assigned partitions of these topics differ from the initialized partitions. */
function areTargetsOutdated(group: ShareGroup, topicIds: ReadonlySet<string>): boolean {
  const { initialized } = group.statePartitions.get();
  const targets: Assignment[] = [...group.targets.values()];
  return [...topicIds].some((topicId) => {
    const assigned = new Set(targets.flatMap((target) => target.get(topicId) ?? []));
    const partitions = initialized.get(topicId) ?? [];
    return assigned.size !== partitions.length || !partitions.every((partition) => assigned.has(partition));
  });
}
