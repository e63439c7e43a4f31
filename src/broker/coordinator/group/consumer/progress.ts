/**
 * Processes a member's subscription and owned partitions: bumps the group epoch, updates the target assignment, and
 * reconciles the member. Follows the order and rules of Kafka's `GroupMetadataManager.consumerGroupHeartbeat`.
 */

import { isDeepStrictEqual } from 'node:util';
import type { GroupState } from '../group-state.ts';
import {
  type CurrentAssignment,
  isReconciled,
  type ReportedPartitions,
  reconcile,
} from '../modern/current-assignment.ts';
import type { Sender } from '../modern/members.ts';
import type { ModernRecord } from '../modern/modern-records.ts';
import { type NextGroup, nextMembers, type Target, updatedTarget } from '../modern/targets.ts';
import { triggeredBy } from '../modern/triggers.ts';
import type { Trigger } from '../rebalance-history.ts';
import { type ConsumerGroup, type ConsumerMember, NEW_SUBSCRIPTION } from './consumer-group.ts';
import {
  currentRecord,
  epochRecord,
  oldTopicsTombstone,
  type Subscription,
  subscriptionRecord,
} from './consumer-records.ts';
import { consumerSessions } from './sessions.ts';
import { changePattern, metadataHashOf, topicIdsOf } from './subscriptions.ts';
import { consumerAssigning, preferredAssignor } from './targets.ts';

type Next = NextGroup<ConsumerMember, ConsumerGroup>;

export interface MemberUpdate {
  readonly sender: Sender<ConsumerMember>;
  /** The member's updated subscription; the same object as before if nothing changed. */
  readonly subscription: Subscription;
  readonly reported: ReportedPartitions | null;
  /** Whether this update has converted a classic group, which then needs a new assignment. */
  readonly isUpgrade?: boolean;
}

/**
 * Applies a heartbeat to the group, appending a record for each resulting change. Returns the group epoch and the
 * member's current assignment.
 */
export function progress(
  state: GroupState,
  group: ConsumerGroup,
  { sender: { member: before, replaced }, subscription, reported, isUpgrade = false }: MemberUpdate,
  records: ModernRecord[],
): { readonly epoch: number; readonly current: CurrentAssignment } {
  const { groupId } = group;
  const { memberId } = before;
  if (subscription !== before.subscription) records.push(subscriptionRecord(groupId, memberId, subscription));
  const next: Next = { group, member: { ...before, subscription }, replacedId: replaced?.memberId ?? null };
  const hasNewNames = !isDeepStrictEqual(before.subscription.subscribedTopicNames, subscription.subscribedTopicNames);
  const hasNewPattern = (before.subscription.subscribedTopicRegex ?? '') !== (subscription.subscribedTopicRegex ?? '');
  const epoch = updatedEpoch(state, next, before, hasNewNames || isUpgrade, records);
  if (epoch > group.epochs().epoch) {
    state.rebalances.add(groupId, triggerOf(before, next.member, hasNewNames || hasNewPattern));
  }
  const target = updatedTarget(state, next, epoch, consumerAssigning(state, next), records);
  return { epoch, current: updatedAssignment(state, next, target, hasNewNames || hasNewPattern, reported, records) };
}

/** Why a member's heartbeat has bumped the group epoch. */
function triggerOf({ subscription: was }: ConsumerMember, member: ConsumerMember, hasNewTopics: boolean): Trigger {
  if (was === NEW_SUBSCRIPTION) return triggeredBy(member, 'joined');
  if (hasNewTopics) return triggeredBy(member, 'subscription-changed');

  const is = member.subscription;
  const hasNewProtocol = (was.classicMemberMetadata === null) !== (is.classicMemberMetadata === null);
  if (hasNewProtocol || was.serverAssignor !== is.serverAssignor) return triggeredBy(member, 'rejoined');
  return { cause: 'topics-changed' };
}

/** Bumps the group epoch if a change to the member or the topics requires a new assignment. */
function updatedEpoch(
  state: GroupState,
  next: Next,
  { subscription: was }: ConsumerMember,
  needsAssignment: boolean,
  records: ModernRecord[],
): number {
  const { group, member } = next;
  const { subscription: is } = member;
  const { epoch, metadataHash: oldHash } = group.epochs();
  const hasOtherTopics = changePattern(group, was.subscribedTopicRegex, is.subscribedTopicRegex, records);
  const hasNewAssignor =
    was.serverAssignor !== is.serverAssignor &&
    preferredAssignor(state, group.members.values()) !== preferredAssignor(state, nextMembers(next).values());
  const isNeeded = needsAssignment || hasOtherTopics || hasNewAssignor;
  const isChecked = group.checkedTopicsVersion === state.topicsVersion;
  if (!isNeeded && isChecked) return epoch;

  // A new member usually subscribes only to topics that the group already uses. In that case, skip rehashing all
  // subscribed topics, which is slow in large groups.
  const { topics } = group.overview();
  const isSame = isChecked && was === NEW_SUBSCRIPTION && is.subscribedTopicNames.every((name) => topics.has(name));
  const metadataHash = isSame ? oldHash : metadataHashOf(state, group.patterns, nextMembers(next).values());
  group.checkedTopicsVersion = state.topicsVersion;
  if (group.hasOldTopicsRecord) records.push(oldTopicsTombstone(group.groupId));
  if (!isNeeded && metadataHash === oldHash) return epoch;
  records.push(epochRecord(group.groupId, { epoch: epoch + 1, metadataHash }));
  return epoch + 1;
}

/** Advances the member's current assignment by one reconciliation step towards its target assignment. */
function updatedAssignment(
  state: GroupState,
  { group, member: { memberId, subscription, current: before } }: Next,
  target: Target,
  hasSubscriptionChanged: boolean,
  reported: ReportedPartitions | null,
  records: ModernRecord[],
): CurrentAssignment {
  if (!hasSubscriptionChanged && isReconciled(before, target.epoch)) return before;
  const { groupId } = group;
  const { owners } = group.roster();
  const current = reconcile({
    current: before,
    target: target.assignment,
    targetEpoch: target.epoch,
    topicIds: topicIdsOf(state.image(), group.patterns, subscription),
    hasSubscriptionChanged,
    reported,
    isFree: (topicId, partition) => !owners.get(topicId)?.has(partition),
  });
  if (current === before) return current;
  records.push(currentRecord(groupId, memberId, current));
  consumerSessions.watchRevocation(state, groupId, { memberId, subscription, current });
  return current;
}
