/** ConsumerGroupHeartbeat: the request with its client, and the checks that need no group. */

import { KafkaError } from '../../../../../protocol/errors.ts';
import type { consumerGroupHeartbeatRequest } from '../../../../../protocol/schema/68-consumer-group-heartbeat.ts';
import type { Decoded } from '../../../../../protocol/schema/table.ts';
import type { PatternMatcher } from '../../../../common/patterns/pattern-matcher.ts';
import { AWAY_EPOCH, JOINING_EPOCH, LEAVING_EPOCH, type ReportedPartitions } from '../modern/current-assignment.ts';
import { checkNotEmpty, invalidRequest } from '../modern/members.ts';

export type Heartbeat = Decoded<typeof consumerGroupHeartbeatRequest>;

export interface HeartbeatResult {
  readonly memberId: string;
  readonly memberEpoch: number;
  /** 0 for members that have left. */
  readonly heartbeatIntervalMs: number;
  /** All partitions of the member; null if the member has acknowledged them. */
  readonly assignment: { readonly topicPartitions: ReportedPartitions } | null;
}

export interface HeartbeatClient {
  readonly clientId: string;
  /** In Kafka's form: "/127.0.0.1". */
  readonly clientHost: string;
  /** Whether the client creates its member id (from version 1 on). */
  readonly createsMemberId: boolean;
  mayDescribe(topic: string): boolean;
  readonly match: PatternMatcher;
}

/** @throws INVALID_REQUEST, UNSUPPORTED_ASSIGNOR */
export function checkHeartbeat(
  request: Heartbeat,
  { createsMemberId }: HeartbeatClient,
  assignors: readonly string[],
): void {
  const { groupId, memberId, memberEpoch, instanceId, rackId, serverAssignor } = request;
  const needsMemberId = createsMemberId || memberEpoch > JOINING_EPOCH || memberEpoch === LEAVING_EPOCH;
  if (needsMemberId) checkNotEmpty('MemberId', memberId);
  checkNotEmpty('GroupId', groupId);
  checkNotEmpty('InstanceId', instanceId);
  checkNotEmpty('RackId', rackId);
  if (memberEpoch === JOINING_EPOCH) checkJoining(request);
  else if (memberEpoch === AWAY_EPOCH && instanceId === null) throw invalidRequest("InstanceId can't be null.");
  else if (memberEpoch < AWAY_EPOCH) throw invalidRequest('MemberEpoch is invalid.');
  if (serverAssignor === null || assignors.includes(serverAssignor)) return;
  const message = `ServerAssignor ${serverAssignor} is not supported. Supported assignors: ${assignors.join(', ')}.`;
  throw new KafkaError('UNSUPPORTED_ASSIGNOR', message);
}

function checkJoining(request: Heartbeat): void {
  if (request.rebalanceTimeoutMs === -1) throw invalidRequest('RebalanceTimeoutMs must be provided in first request.');
  if (request.topicPartitions?.length !== 0) throw invalidRequest('TopicPartitions must be empty when (re-)joining.');
  if (request.subscribedTopicNames === null && request.subscribedTopicRegex === null) {
    throw invalidRequest('Either SubscribedTopicNames or SubscribedTopicRegex must be non-null when (re-)joining.');
  }
}
