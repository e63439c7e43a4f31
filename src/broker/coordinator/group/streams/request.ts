/** StreamsGroupHeartbeat types and request validation. */

import { JOIN_GROUP_MEMBER_EPOCH } from '../../../../../protocol/constants.ts';
import { MAX_REPEATED_ID_LENGTH } from '../../../../../protocol/request-limits.ts';
import type {
  streamsGroupHeartbeatRequest,
  streamsGroupHeartbeatResponse,
} from '../../../../../protocol/schema/88-streams-group-heartbeat.ts';
import type { Decoded, Encodable } from '../../../../../protocol/schema/table.ts';
import { abridged } from '../../../../common/text/wording.ts';
import { checkNotEmpty, checkRequestedEpoch, invalidJoin, invalidRequest } from '../modern/members.ts';
import { type ConfiguredTopology, MAX_TASKS } from './configured-topology.ts';
import type { Status } from './status.ts';
import type { MemberOffsets, TaskOffsets } from './streams-group.ts';
import { ROLES } from './tasks.ts';
import { checkTopology, type InternalTopic } from './topology.ts';

export type StreamsHeartbeat = Decoded<typeof streamsGroupHeartbeatRequest>;

export interface StreamsClient {
  readonly clientId: string;
  /** The client address in Kafka's format, such as "/127.0.0.1". */
  readonly clientHost: string;
  /** Whether the client supports the MISSING_CLIENT_TAGS status (version 1 and later). */
  readonly knowsMissingTags: boolean;
}

export type StreamsResponse = Omit<Encodable<typeof streamsGroupHeartbeatResponse>, 'status'> & {
  readonly memberEpoch: number;
  /** How long the member should wait before sending its next heartbeat. It is 0 if the member has left the group. */
  readonly heartbeatIntervalMs: number;
  readonly status: readonly Status[];
};

export interface StreamsOutcome {
  readonly response: StreamsResponse;
  /** The missing internal topics, which the caller should create on the client's behalf. */
  readonly missingTopics: readonly InternalTopic[];
  /** The upper limit for the heartbeat interval, which is the group's `streams.heartbeat.interval.ms`. */
  readonly longestIntervalMs: number;
}

/**
 * Validates the fields of a StreamsGroupHeartbeat request.
 * @throws INVALID_REQUEST, STREAMS_INVALID_TOPOLOGY
 */
export function checkHeartbeat(request: StreamsHeartbeat): void {
  const { groupId, memberId, memberEpoch, instanceId, rackId, topology } = request;
  if (topology?.subtopologies.some(({ sourceTopicRegex }) => sourceTopicRegex.length > 0)) {
    throw invalidRequest(
      'the topology subscribes to a pattern, which streams groups cannot resolve; list the topics by name, or set group.protocol=classic',
    );
  }
  checkNotEmpty('MemberId', memberId);
  checkNotEmpty('GroupId', groupId);
  checkNotEmpty('InstanceId', instanceId);
  checkNotEmpty('RackId', rackId);
  if ((request.processId?.length ?? 0) > MAX_REPEATED_ID_LENGTH) {
    throw invalidRequest(
      `the heartbeat has a ProcessId of ${request.processId?.length} characters; the limit is ${MAX_REPEATED_ID_LENGTH}`,
    );
  }
  checkRequestedEpoch(request, request.rebalanceTimeoutMs);
  if (memberEpoch === JOIN_GROUP_MEMBER_EPOCH) checkJoining(request);
  if (ROLES.some((role) => (request[role] === null) !== (request.activeTasks === null))) {
    throw invalidRequest(
      'the heartbeat has only some of ActiveTasks, StandbyTasks and WarmupTasks; send all three or none',
    );
  }
  if (memberEpoch !== JOIN_GROUP_MEMBER_EPOCH && topology !== null) {
    throw invalidRequest(
      `the heartbeat has a Topology and member epoch ${memberEpoch}; send the topology only with epoch 0`,
    );
  }
}

function checkJoining(request: StreamsHeartbeat): void {
  for (const role of ROLES) {
    if (request[role]?.length === 0) continue;
    throw invalidJoin(`an empty list in ${role[0]!.toUpperCase()}${role.slice(1)}`);
  }
  if (request.topology === null) throw invalidJoin('a Topology');
  checkTopology(request.topology);
}

/** @throws INVALID_REQUEST if the member reports tasks that are not in the topology */
export function checkReportedTasks(request: StreamsHeartbeat, { problem, subtopologies }: ConfiguredTopology): void {
  if (problem !== null) return;
  for (const { subtopologyId, partitions } of ROLES.flatMap((role) => request[role] ?? [])) {
    const numTasks = subtopologies.get(subtopologyId)?.numTasks;
    if (numTasks === undefined) {
      throw invalidRequest(
        `the heartbeat reports tasks of an unknown subtopology ${abridged(subtopologyId)}; report only assigned tasks`,
      );
    }
    const invalid = partitions.find((partition) => partition < 0 || partition >= numTasks);
    if (invalid === undefined) continue;
    throw invalidRequest(
      `the heartbeat reports task ${abridged(subtopologyId)}_${invalid}, but that subtopology has tasks 0 to ${numTasks - 1}; report only assigned tasks`,
    );
  }
}

/**
 * Counts the task offsets in a heartbeat. They are held only in memory, so the record size limit does not restrict
 * their number.
 * @throws INVALID_REQUEST if there are too many offsets
 */
export function countOffsets({ taskOffsets, taskEndOffsets }: StreamsHeartbeat): number {
  const offsets = taskOffsets?.length ?? 0;
  const endOffsets = taskEndOffsets?.length ?? 0;
  if (Math.max(offsets, endOffsets) > MAX_TASKS) {
    throw invalidRequest(`Task offsets contain more than ${MAX_TASKS} entries.`);
  }
  return offsets + endOffsets;
}

/**
 * Returns the member's task offsets after the heartbeat. Null request fields keep their previous values.
 * @throws INVALID_REQUEST
 */
export function updatedOffsets(old: MemberOffsets | undefined, request: StreamsHeartbeat): MemberOffsets | undefined {
  const { taskOffsets, taskEndOffsets } = request;
  if (taskOffsets === null && taskEndOffsets === null) return old;
  return { offsets: byTask(taskOffsets, old?.offsets), endOffsets: byTask(taskEndOffsets, old?.endOffsets) };
}

function byTask(reported: StreamsHeartbeat['taskOffsets'], old: TaskOffsets | undefined): TaskOffsets {
  if (reported === null) return old ?? new Map();
  const offsets = new Map<string, Map<number, number>>();
  for (const { subtopologyId, partition, offset } of reported) {
    const ofSubtopology = offsets.get(subtopologyId) ?? new Map<number, number>();
    if (ofSubtopology.has(partition)) {
      throw invalidRequest(
        `the heartbeat has two offsets for task ${abridged(subtopologyId)}_${partition}; send one per task`,
      );
    }
    offsets.set(subtopologyId, ofSubtopology.set(partition, offset));
  }
  return offsets;
}
