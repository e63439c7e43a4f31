/**
 * Handles ConsumerGroupHeartbeat: members join and leave, report their owned partitions, and receive their assignment.
 */
import {
  JOIN_GROUP_MEMBER_EPOCH,
  LEAVE_GROUP_MEMBER_EPOCH,
  LEAVE_GROUP_STATIC_MEMBER_EPOCH,
} from '../../../../../protocol/constants.ts';
import type { KafkaError } from '../../../../../protocol/errors.ts';
import { randomUuid } from '../../../../common/platform/random.ts';
import type { GroupRecord } from '../group-records.ts';
import type { GroupState, GroupWrite } from '../group-state.ts';
import { areSamePartitions, isReconciled, toTopicPartitions } from '../modern/current-assignment.ts';
import { checkMissingTopics, checkSize, senderOf } from '../modern/members.ts';
import type { ModernRecord } from '../modern/modern-records.ts';
import { ConsumerGroup } from './consumer-group.ts';
import { leaveGroup } from './leave.ts';
import { progress } from './progress.ts';
import { checkHeartbeat, type Heartbeat, type HeartbeatClient, type HeartbeatResult } from './request.ts';
import { consumerSessions, endSteps } from './sessions.ts';
import { refreshPatterns, updatedSubscription } from './subscriptions.ts';
import { upgraded } from './upgrade.ts';

/**
 * Handles a ConsumerGroupHeartbeat request.
 * @throws the errors of `checkHeartbeat` and `senderOf`, GROUP_ID_NOT_FOUND or GROUP_MAX_SIZE_REACHED. Also throws
 * `patternError`, if it is set, when the request adds a new regular expression to the group.
 */
export function consumerHeartbeat(
  state: GroupState,
  request: Heartbeat,
  client: HeartbeatClient,
  patternError: KafkaError | null,
): GroupWrite<HeartbeatResult> {
  checkHeartbeat(request, client, state.config.consumerAssignors);
  const isLeaving =
    request.memberEpoch === LEAVE_GROUP_MEMBER_EPOCH || request.memberEpoch === LEAVE_GROUP_STATIC_MEMBER_EPOCH;
  if (isLeaving) return leaveGroup(state, request);
  const memberId = request.memberId === '' ? randomUuid(state.random) : request.memberId;
  return continueMembership(state, { ...request, memberId }, client, patternError);
}

function continueMembership(
  state: GroupState,
  request: Heartbeat,
  client: HeartbeatClient,
  patternError: KafkaError | null,
): GroupWrite<HeartbeatResult> {
  const { groupId, memberId, memberEpoch, topicPartitions: reported } = request;
  const { group, records: ofType, isUpgrade = false } = groupFor(state, request);
  const records: ModernRecord[] = [];
  const sender = senderOf(group, request, reported, records);
  checkSize(group, sender, state.config.groupConsumerMaxSize);
  const { member: before } = sender;
  const subscription = updatedSubscription(before.subscription, request, client);
  if (patternError !== null && !group.overview().patterns.has(request.subscribedTopicRegex ?? '')) throw patternError;
  checkMissingTopics(state.image(), group, sender, subscription);
  state.checkGroupLimit(group.groupId);
  const { epoch, current } = progress(state, group, { sender, subscription, reported, isUpgrade }, records);
  refreshPatterns(state, group, subscription.subscribedTopicRegex, client);
  if (isUpgrade) {
    consumerSessions.restart(state, group);
    // A member may still have these timers from before a downgrade.
    for (const id of group.members.keys()) endSteps(state, groupId, id);
  }
  consumerSessions.start(state, groupId, memberId, subscription);

  const hasSubscription = request.subscribedTopicNames !== null || request.subscribedTopicRegex !== null;
  const isFull = request.rebalanceTimeoutMs !== -1 && hasSubscription && reported !== null;
  const isAcknowledged = group.acknowledge(memberId, reported, current);
  const hasChanged = !areSamePartitions(before.current.assigned, current.assigned);
  const isAssignmentSent = memberEpoch === JOIN_GROUP_MEMBER_EPOCH || isFull || hasChanged || !isAcknowledged;
  const maxIntervalMs = state.config.groupNumber(groupId, 'consumer.heartbeat.interval.ms');
  // While a new target assignment is being computed, an owner keeps the shorter interval, so that it revokes partitions
  // before their next owners ask for them.
  const isStable = isReconciled(current, current.assigned.size > 0 ? current.epoch : epoch);
  return {
    records: [...ofType, ...records],
    response: {
      memberId,
      memberEpoch: current.epoch,
      heartbeatIntervalMs: state.pace.next(isStable ? 'stable' : 'reconciling', maxIntervalMs, hasChanged),
      assignment: isAssignmentSent ? { topicPartitions: toTopicPartitions(current.assigned) } : null,
    },
  };
}

/** Returns the consumer group. The first member to join creates it or converts an existing classic group. */
function groupFor(
  state: GroupState,
  { groupId, memberEpoch }: Heartbeat,
): { readonly group: ConsumerGroup; readonly records: readonly GroupRecord[]; readonly isUpgrade?: boolean } {
  const group = state.group(groupId);
  if (group instanceof ConsumerGroup) return { group, records: [] };
  const isJoining = memberEpoch === JOIN_GROUP_MEMBER_EPOCH;
  if (!isJoining || (group !== undefined && group.type !== 'classic')) throw state.notFound(groupId, 'consumer');
  if (group?.isEmpty() === false) return { ...upgraded(state, groupId), isUpgrade: true };
  return { group: new ConsumerGroup(groupId, state.registry), records: group?.tombstones() ?? [] };
}
