/**
 * Processes a member's metadata, the topology and the configs: bumps the group epoch, updates the target assignment,
 * and reconciles the member. Follows the order and rules of Kafka's `GroupMetadataManager.streamsGroupHeartbeat`.
 */
import { isDeepStrictEqual } from 'node:util';
import { JOIN_GROUP_MEMBER_EPOCH } from '../../../../../protocol/constants.ts';
import type { GroupState } from '../group-state.ts';
import { isReconciled, type ReportedPartitions } from '../modern/current-assignment.ts';
import { invalidRequest, type Sender } from '../modern/members.ts';
import type { ModernRecord } from '../modern/modern-records.ts';
import { streamsSessions } from './leave.ts';
import type { StreamsClient, StreamsHeartbeat } from './request.ts';
import type { Status } from './status.ts';
import type { CheckedTopology, StreamsGroup, StreamsMember } from './streams-group.ts';
import { type MemberDetails, metadataRecord } from './streams-records.ts';
import { updatedTaskTarget } from './targets.ts';
import { reconcileTasks } from './task-steps.ts';
import { withoutTags } from './topology.ts';

/** The fields of a static member that can affect the assignment. */
const ASSIGNED_BY = ['topologyEpoch', 'rackId', 'clientTags', 'processId'] as const;

export interface Turn {
  readonly sender: Sender<StreamsMember>;
  /** The member's updated details; the same object as before if nothing changed. */
  readonly details: MemberDetails;
  readonly topology: CheckedTopology;
  readonly reported: ReportedPartitions | null;
}

/**
 * The member's new details; the same object if nothing has changed. Null and −1 in the request mean no change.
 * @throws INVALID_REQUEST
 */
export function updatedDetails(old: MemberDetails, request: StreamsHeartbeat, client: StreamsClient): MemberDetails {
  const clientTags = request.clientTags?.map(withoutTags).sort((a, b) => (a.key < b.key ? -1 : 1)) ?? old.clientTags;
  const twice = clientTags.find(({ key }, i) => key === clientTags[i + 1]?.key);
  if (twice !== undefined) throw invalidRequest(`ClientTags contain the key ${twice.key} twice.`);
  const endpoint = request.userEndpoint ?? (request.memberEpoch === JOIN_GROUP_MEMBER_EPOCH ? null : old.userEndpoint);
  const updated: MemberDetails = {
    instanceId: request.instanceId ?? old.instanceId,
    rackId: request.rackId ?? old.rackId,
    clientId: client.clientId,
    clientHost: client.clientHost,
    rebalanceTimeoutMs: request.rebalanceTimeoutMs === -1 ? old.rebalanceTimeoutMs : request.rebalanceTimeoutMs,
    topologyEpoch: request.topology?.epoch ?? old.topologyEpoch,
    processId: request.processId ?? old.processId,
    userEndpoint: endpoint && withoutTags(endpoint),
    clientTags,
  };
  return isDeepStrictEqual(updated, old) ? old : updated;
}

/**
 * Appends a record for each change. Returns the group epoch, the updated member, and the reason for any assignment
 * delay.
 */
export function progress(
  state: GroupState,
  group: StreamsGroup,
  turn: Turn,
  records: ModernRecord[],
): { readonly epoch: number; readonly member: StreamsMember; readonly delay: Status | null } {
  const { groupId, records: make } = group;
  const { sender, details, topology, reported } = turn;
  const { memberId, subscription, current: before } = sender.member;
  if (details !== subscription) records.push(make.subscriptionRecord(groupId, memberId, details));
  const epoch = updatedEpoch(state, group, turn, records);
  const replacedId = sender.replaced?.memberId ?? null;
  const next = { group, member: { ...sender.member, subscription: details }, replacedId };
  const target = updatedTaskTarget(state, next, epoch, topology, records);
  const current = isReconciled(before, target.epoch) ? before : reconcileTasks(next, target, reported);
  const member = { ...next.member, current };
  if (current !== before) {
    records.push(make.currentRecord(groupId, memberId, current));
    streamsSessions.watchRevocation(state, groupId, member);
  }
  return { epoch, member, delay: target.delay };
}

/** Bumps the group epoch if a change to the member, the topics or the configs requires a new assignment. */
function updatedEpoch(state: GroupState, group: StreamsGroup, turn: Turn, records: ModernRecord[]): number {
  const { problem, topology, metadataHash } = turn.topology;
  const old = group.metadata();
  const metadata = {
    ...old,
    metadataHash,
    validatedTopologyEpoch: problem === null ? topology.epoch : -1,
    lastAssignmentConfigs: assignmentConfigs(state, group.groupId),
  };
  if (!needsAssignment(turn.sender.member.subscription, turn.details) && isDeepStrictEqual(metadata, old))
    return old.epoch;
  records.push(metadataRecord(group.groupId, { ...metadata, epoch: old.epoch + 1 }));
  return old.epoch + 1;
}

/** A rejoining static member usually keeps its tasks, even on a different host. */
function needsAssignment(was: MemberDetails, is: MemberDetails): boolean {
  if (was === is) return false;
  return is.instanceId === null || ASSIGNED_BY.some((field) => !isDeepStrictEqual(was[field], is[field]));
}

/** The configs that affect assignments, using Kafka's names and order. */
function assignmentConfigs({ config }: GroupState, groupId: string) {
  const configs = [
    { key: 'num.standby.replicas', value: String(config.groupNumber(groupId, 'streams.num.standby.replicas')) },
  ];
  const tags = config.rackAwareTags(groupId);
  return tags.length === 0 ? configs : [...configs, { key: 'rack.aware.assignment.tags', value: tags.join(',') }];
}
