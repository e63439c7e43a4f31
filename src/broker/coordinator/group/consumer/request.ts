/**
 * Defines the ConsumerGroupHeartbeat request and result types, and the validation that does not depend on group state.
 */

import { JOIN_GROUP_MEMBER_EPOCH, LEAVE_GROUP_MEMBER_EPOCH } from '../../../../../protocol/constants.ts';
import { KafkaError } from '../../../../../protocol/errors.ts';
import type { consumerGroupHeartbeatRequest } from '../../../../../protocol/schema/68-consumer-group-heartbeat.ts';
import type { Decoded } from '../../../../../protocol/schema/table.ts';
import type { PatternMatcher } from '../../../../common/patterns/pattern-matcher.ts';
import { abridged } from '../../../../common/text/wording.ts';
import type { ReportedPartitions } from '../modern/current-assignment.ts';
import { checkNotEmpty, checkRequestedEpoch, invalidJoin } from '../modern/members.ts';

export type Heartbeat = Decoded<typeof consumerGroupHeartbeatRequest>;

export interface HeartbeatResult {
  readonly memberId: string;
  readonly memberEpoch: number;
  /** How long the member should wait before sending its next heartbeat. It is 0 if the member has left the group. */
  readonly heartbeatIntervalMs: number;
  /** The member's full assignment; null if the member has already acknowledged it. */
  readonly assignment: { readonly topicPartitions: ReportedPartitions } | null;
}

export interface HeartbeatClient {
  readonly clientId: string;
  /** The client address in Kafka's format, such as "/127.0.0.1". */
  readonly clientHost: string;
  /** Whether the client generates its own member ID (version 1 and later). */
  readonly createsMemberId: boolean;
  mayDescribe(topic: string): boolean;
  readonly match: PatternMatcher;
}

/**
 * Validates the fields of a ConsumerGroupHeartbeat request.
 * @throws INVALID_REQUEST, UNSUPPORTED_ASSIGNOR
 */
export function checkHeartbeat(
  request: Heartbeat,
  { createsMemberId }: HeartbeatClient,
  assignors: readonly string[],
): void {
  const { groupId, memberId, memberEpoch, instanceId, rackId, serverAssignor } = request;
  const needsMemberId =
    createsMemberId || memberEpoch > JOIN_GROUP_MEMBER_EPOCH || memberEpoch === LEAVE_GROUP_MEMBER_EPOCH;
  if (needsMemberId) checkNotEmpty('MemberId', memberId);
  checkNotEmpty('GroupId', groupId);
  checkNotEmpty('InstanceId', instanceId);
  checkNotEmpty('RackId', rackId);
  checkRequestedEpoch(request, request.rebalanceTimeoutMs);
  if (memberEpoch === JOIN_GROUP_MEMBER_EPOCH) checkJoining(request);
  if (serverAssignor === null || assignors.includes(serverAssignor)) return;
  const message = `this broker has no assignor named ${abridged(serverAssignor)}; set group.remote.assignor to one of ${assignors.join(', ')}`;
  throw new KafkaError('UNSUPPORTED_ASSIGNOR', message);
}

function checkJoining(request: Heartbeat): void {
  if (request.topicPartitions?.length !== 0) throw invalidJoin('an empty list in TopicPartitions');
  if (request.subscribedTopicNames === null && request.subscribedTopicRegex === null) {
    throw invalidJoin('a subscription, in SubscribedTopicNames or SubscribedTopicRegex');
  }
}
