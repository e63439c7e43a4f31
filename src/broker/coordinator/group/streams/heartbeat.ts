/**
 * Handles StreamsGroupHeartbeat: members join and leave, report their tasks, and receive their assignment and the group
 * status.
 */

import { isDeepStrictEqual } from 'node:util';
import {
  JOIN_GROUP_MEMBER_EPOCH,
  LEAVE_GROUP_MEMBER_EPOCH,
  LEAVE_GROUP_STATIC_MEMBER_EPOCH,
} from '../../../../../protocol/constants.ts';
import { abridged } from '../../../../common/text/wording.ts';
import type { GroupRecord } from '../group-records.ts';
import type { GroupState, GroupWrite } from '../group-state.ts';
import { areSamePartitions, type CurrentAssignment, MemberState } from '../modern/current-assignment.ts';
import type { MemberPhase } from '../modern/heartbeat-pace.ts';
import { checkSize, senderOf } from '../modern/members.ts';
import type { ModernRecord } from '../modern/modern-records.ts';
import { nextMembers } from '../modern/targets.ts';
import { checkedTopology, topologyOf } from './check-topology.ts';
import { leaveGroup, streamsSessions } from './leave.ts';
import { type MemberUpdate, progress, updatedDetails } from './progress.ts';
import {
  checkHeartbeat,
  checkReportedTasks,
  countOffsets,
  type StreamsClient,
  type StreamsHeartbeat,
  type StreamsOutcome,
  updatedOffsets,
} from './request.ts';
import { isStatus, type Status, status } from './status.ts';
import { StreamsGroup, type StreamsMember } from './streams-group.ts';
import { listedOwned, reportedTasks } from './tasks.ts';

/** How many task offsets a member may report beyond the tasks of its topology, for example from an earlier version. */
const MAX_STALE_OFFSETS = 2000;

/**
 * @throws the errors of `checkHeartbeat` and `senderOf`, GROUP_ID_NOT_FOUND, GROUP_MAX_SIZE_REACHED
 */
export function streamsHeartbeat(
  state: GroupState,
  request: StreamsHeartbeat,
  client: StreamsClient,
): GroupWrite<StreamsOutcome> {
  checkHeartbeat(request);
  const { groupId, memberId, memberEpoch } = request;
  if (memberEpoch === LEAVE_GROUP_MEMBER_EPOCH || memberEpoch === LEAVE_GROUP_STATIC_MEMBER_EPOCH) {
    return leaveGroup(state, request);
  }
  const { group, records: ofType } = groupFor(state, request);
  const records: ModernRecord[] = [];
  const update = readHeartbeat(state, group, request, client, records);
  const { epoch, member, delay } = progress(state, group, update, records);
  streamsSessions.start(state, groupId, memberId, member.subscription);
  if (request.shutdownApplication) group.shutdownRequestedBy ??= memberId;

  const { config } = state;
  const { problem, missingTopics } = update.topology;
  const longestIntervalMs = config.groupNumber(groupId, 'streams.heartbeat.interval.ms');
  const phase = problem === null ? phaseOf(member.current, epoch, delay) : 'initializing';
  // If source topics are missing, Kafka Streams waits only two heartbeat intervals before it shuts down, so the
  // interval must not be shortened in that case (ADR 0047).
  const needsAdministrator = problem !== null && !isStatus(problem, 'MISSING_INTERNAL_TOPICS');
  const hasNewTasks = !areSamePartitions(update.sender.member.current.assigned, member.current.assigned);
  const isAcknowledged = group.acknowledge(memberId, update.reported, member.current);
  // Unlike Kafka, resend the assignment whenever a member reports its tasks, because it may have missed a response (ADR
  // 0047).
  const areTasksSent = hasNewTasks || update.reported !== null || !isAcknowledged;
  const response = {
    memberId,
    memberEpoch: member.current.epoch,
    heartbeatIntervalMs: needsAdministrator ? longestIntervalMs : roundInterval(state, phase, longestIntervalMs),
    taskOffsetIntervalMs: config.groupNumber(groupId, 'streams.task.offset.interval.ms'),
    acceptableRecoveryLag: config.groupNumber(groupId, 'streams.acceptable.recovery.lag'),
    status: statusesOf(state, group, update, delay, client),
    ...(areTasksSent ? listedOwned(member.current.assigned) : null),
    ...endpointsFor(state, group, update, { member, hasNewTasks }, request.endpointInformationEpoch),
  };
  return { records: [...ofType, ...records], response: { response, missingTopics, longestIntervalMs } };
}

function phaseOf(current: CurrentAssignment, epoch: number, delay: Status | null): MemberPhase {
  if (current.state !== MemberState.STABLE) return 'reconciling';
  return current.epoch === epoch || delay !== null ? 'stable' : 'initializing';
}

/**
 * Returns the heartbeat interval, rounded down to one of a few values, because Kafka Streams logs a message every time
 * the interval changes.
 */
function roundInterval({ pace }: GroupState, phase: MemberPhase, maxIntervalMs: number): number {
  const intervalMs = pace.next(phase, maxIntervalMs);
  const stepMs = phase === 'initializing' ? 100 : 500;
  return intervalMs === maxIntervalMs ? maxIntervalMs : intervalMs - (intervalMs % stepMs);
}

/** Returns the streams group. The first member to join creates it or converts an empty classic group. */
function groupFor(
  state: GroupState,
  { groupId, memberEpoch }: StreamsHeartbeat,
): { readonly group: StreamsGroup; readonly records: readonly GroupRecord[] } {
  const group = state.group(groupId);
  if (group instanceof StreamsGroup) return { group, records: [] };
  const isFree = group === undefined || (group.type === 'classic' && group.isEmpty());
  if (isFree && memberEpoch === JOIN_GROUP_MEMBER_EPOCH) {
    return { group: new StreamsGroup(groupId, state.registry), records: group?.tombstones() ?? [] };
  }
  throw state.notFound(groupId, 'streams');
}

/** Validates the heartbeat against the group and stores its task offsets. */
function readHeartbeat(
  state: GroupState,
  group: StreamsGroup,
  request: StreamsHeartbeat,
  client: StreamsClient,
  records: ModernRecord[],
): MemberUpdate {
  const reported = reportedTasks(request);
  const sender = senderOf(group, request, reported, records);
  checkSize(group, sender, state.config.groupStreamsMaxSize);
  const details = updatedDetails(sender.member.subscription, request, client);
  state.checkGroupLimit(group.groupId);
  const topology = checkedTopology(state, group, topologyOf(group, request.topology, records));
  checkReportedTasks(request, topology);
  keepTaskOffsets(group, request, topology);
  return { sender, details, topology, reported };
}

/** Task offsets are only hints for the assignor, so an implausible number of them is ignored instead of kept in memory. */
function keepTaskOffsets(
  group: StreamsGroup,
  request: StreamsHeartbeat,
  { subtopologies }: MemberUpdate['topology'],
): void {
  const count = countOffsets(request);
  if (count > MAX_STALE_OFFSETS) {
    const numTasks = [...subtopologies.values()].reduce((sum, each) => sum + each.numTasks, 0);
    if (count > 2 * numTasks + MAX_STALE_OFFSETS) return;
  }
  const offsets = updatedOffsets(group.taskOffsets.get(request.memberId), request);
  if (offsets !== undefined) group.taskOffsets.set(request.memberId, offsets);
}

function statusesOf(
  { config }: GroupState,
  { groupId, shutdownRequestedBy }: StreamsGroup,
  { details: { topologyEpoch, clientTags }, topology: { topology, problem } }: MemberUpdate,
  delay: Status | null,
  { knowsMissingTags }: StreamsClient,
): Status[] {
  const statuses: Status[] = [];
  if (topologyEpoch < topology.epoch) {
    const detail = `this instance runs topology epoch ${topologyEpoch}, but the group is on ${topology.epoch}; deploy the current version of the application`;
    statuses.push(status('STALE_TOPOLOGY', detail));
  }
  if (delay !== null) statuses.push(delay);
  if (problem !== null) statuses.push(problem);
  if (shutdownRequestedBy !== null) {
    const detail = `member ${abridged(shutdownRequestedBy)} asked all instances to shut down; see its log for the failure`;
    statuses.push(status('SHUTDOWN_APPLICATION', detail));
  }
  const missing = config.rackAwareTags(groupId).filter((tag) => !clientTags.some(({ key }) => key === tag));
  if (knowsMissingTags && missing.length > 0) {
    const detail = `standby tasks are placed by tags that this instance lacks; set ${missing.map((tag) => `client.tag.${tag}`).join(', ')}`;
    statuses.push(status('MISSING_CLIENT_TAGS', detail));
  }
  return statuses;
}

/**
 * Returns the endpoints of all members for a heartbeat response. They are omitted if the requesting member already has
 * the current list.
 */
function endpointsFor(
  state: GroupState,
  group: StreamsGroup,
  { sender, topology: { endpoints } }: MemberUpdate,
  { member, hasNewTasks }: { readonly member: StreamsMember; readonly hasNewTasks: boolean },
  knownEpoch: number,
) {
  const { userEndpoint } = member.subscription;
  const isMoved = !isDeepStrictEqual(sender.member.subscription.userEndpoint, userEndpoint);
  if (isMoved || (hasNewTasks && userEndpoint !== null)) group.endpointsEpoch++;
  // Report epoch 0 for a group that this heartbeat creates. Replaying the heartbeat's records builds a new group
  // object, whose endpoints epoch starts at 0.
  const endpointInformationEpoch = state.find('streams', group.groupId) === group ? group.endpointsEpoch : 0;
  if (group.endpointsEpoch === knownEpoch) return { endpointInformationEpoch };
  const members = nextMembers({ group, member, replacedId: sender.replaced?.memberId ?? null }).values();
  return { endpointInformationEpoch, partitionsByUserEndpoint: endpoints.of(members) };
}
