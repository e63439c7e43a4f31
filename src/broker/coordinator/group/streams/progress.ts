/**
 * Applies changes to a member's metadata, the topology and the configs. Bumps the group epoch, updates the target
 * assignment, and reconciles the member, following the same steps and rules as Kafka's
 * `GroupMetadataManager.streamsGroupHeartbeat`.
 */

import { isDeepStrictEqual } from 'node:util';
import { JOIN_GROUP_MEMBER_EPOCH } from '../../../../../protocol/constants.ts';
import type { Assignment } from '../assignors/assignor.ts';
import type { GroupState } from '../group-state.ts';
import {
  type CurrentAssignment,
  isReconciled,
  MemberState,
  type OwnedPartitions,
  type ReconciledMember,
  type ReportedPartitions,
  reconcile,
  towardsTarget,
} from '../modern/current-assignment.ts';
import { invalidRequest, type Sender } from '../modern/members.ts';
import type { ModernRecord } from '../modern/modern-records.ts';
import type { NextGroup, Target } from '../modern/targets.ts';
import { triggeredBy } from '../modern/triggers.ts';
import type { Trigger } from '../rebalance-history.ts';
import { streamsSessions } from './leave.ts';
import type { StreamsClient, StreamsHeartbeat } from './request.ts';
import type { Status } from './status.ts';
import type { CheckedTopology, StreamsGroup, StreamsMember } from './streams-group.ts';
import { type MemberDetails, metadataRecord } from './streams-records.ts';
import { updatedTaskTarget } from './targets.ts';
import { ROLES, type Role, roleOf, subtopologyOf, taskKey } from './tasks.ts';
import { withoutTags } from './topology.ts';

/**
 * The member fields that can affect the assignment. When a static member rejoins, a new assignment is needed only if
 * one of these has changed.
 */
const ASSIGNED_BY = ['topologyEpoch', 'rackId', 'clientTags', 'processId'] as const;

export interface MemberUpdate {
  readonly sender: Sender<StreamsMember>;
  /** The member's updated details; the same object as before if nothing changed. */
  readonly details: MemberDetails;
  readonly topology: CheckedTopology;
  readonly reported: ReportedPartitions | null;
}

/**
 * Returns the member's updated details, or the same object if nothing changed. Request fields that are null or −1 keep
 * their previous values, except that a member that joins without a rack or an endpoint has none.
 * @throws INVALID_REQUEST
 */
export function updatedDetails(old: MemberDetails, request: StreamsHeartbeat, client: StreamsClient): MemberDetails {
  const clientTags = request.clientTags?.map(withoutTags).sort((a, b) => (a.key < b.key ? -1 : 1)) ?? old.clientTags;
  const twice = clientTags.find(({ key }, i) => key === clientTags[i + 1]?.key);
  if (twice !== undefined) throw invalidRequest(`ClientTags contain the key ${twice.key} twice.`);
  const isJoining = request.memberEpoch === JOIN_GROUP_MEMBER_EPOCH;
  const endpoint = request.userEndpoint ?? (isJoining ? null : old.userEndpoint);
  const updated: MemberDetails = {
    instanceId: request.instanceId ?? old.instanceId,
    rackId: request.rackId ?? (isJoining ? null : old.rackId),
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
 * Applies a heartbeat to the group, appending a record for each resulting change. Returns the group epoch, the updated
 * member, and the reason for any assignment delay.
 */
export function progress(
  state: GroupState,
  group: StreamsGroup,
  update: MemberUpdate,
  records: ModernRecord[],
): { readonly epoch: number; readonly member: StreamsMember; readonly delay: Status | null } {
  const { groupId, records: make } = group;
  const { sender, details, topology, reported } = update;
  const { memberId, subscription, current: before } = sender.member;
  if (details !== subscription) records.push(make.subscriptionRecord(groupId, memberId, details));
  const epoch = updatedEpoch(state, group, update, records);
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
function updatedEpoch(state: GroupState, group: StreamsGroup, update: MemberUpdate, records: ModernRecord[]): number {
  const { problem, topology, metadataHash } = update.topology;
  const old = group.metadata();
  const metadata = {
    ...old,
    metadataHash,
    validatedTopologyEpoch: problem === null ? topology.epoch : -1,
    lastAssignmentConfigs: assignmentConfigs(state, group.groupId),
  };
  if (!needsAssignment(update.sender.member.subscription, update.details) && isDeepStrictEqual(metadata, old)) {
    return old.epoch;
  }
  records.push(metadataRecord(group.groupId, { ...metadata, epoch: old.epoch + 1 }));
  state.rebalances.add(group.groupId, triggerOf(group, update));
  return old.epoch + 1;
}

/** Why a member's heartbeat bumps the group epoch. */
function triggerOf(group: StreamsGroup, { sender, details, topology }: MemberUpdate): Trigger {
  const { memberId, subscription: was } = sender.member;
  if (needsAssignment(was, details)) {
    const isKnown = group.members.has(memberId) || sender.replaced !== null;
    return triggeredBy({ memberId, subscription: details }, isKnown ? 'rejoined' : 'joined');
  }

  const { metadataHash, validatedTopologyEpoch } = group.metadata();
  const wasReady = validatedTopologyEpoch >= 0;
  const hasSameTopics = metadataHash === topology.metadataHash && wasReady === (topology.problem === null);
  return { cause: hasSameTopics ? 'config-changed' : 'topics-changed' };
}

/**
 * Whether a change to a member's details requires a new assignment. A static member that rejoins usually keeps its
 * tasks, even if it has moved to a different host.
 */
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

// Reconciles a member's tasks. Works like consumer reconciliation (`modern/current-assignment.ts`), with two extra
// rules: a process owns each task at most once, and a task that only changes role is not revoked, so that the member
// keeps its state stores open. Kafka's `CurrentAssignmentBuilder` for streams groups.

const ALL_SUBTOPOLOGIES = { has: (): boolean => true };

/**
 * The member's next assignment; the same object if nothing changes.
 * @throws FENCED_MEMBER_EPOCH if the member's state is unknown
 */
function reconcileTasks(
  next: NextGroup<StreamsMember, StreamsGroup>,
  target: Target,
  reported: ReportedPartitions | null,
): CurrentAssignment {
  const member: ReconciledMember = {
    current: next.member.current,
    target: target.assignment,
    targetEpoch: target.epoch,
    topicIds: ALL_SUBTOPOLOGIES,
    hasSubscriptionChanged: false,
    reported,
    isFree: (key, partition) => isFree(next, key, partition),
  };
  return reconcile(member, step);
}

/**
 * Whether the member may take the task. No other member of its process may own the task in any role, and an active task
 * must not be owned by any other member.
 */
function isFree({ group, member, replacedId }: NextGroup<StreamsMember, StreamsGroup>, key: string, partition: number) {
  const { owners } = group.roster();
  return ROLES.every((role) => {
    const ownerId = owners.get(group.ownerKey(member, withRole(key, role)))?.get(partition);
    if (ownerId === undefined || ownerId === member.memberId || ownerId === replacedId) return true;
    const isElsewhere = group.member(ownerId).subscription.processId !== member.subscription.processId;
    return isElsewhere && roleOf(key) !== 'activeTasks';
  });
}

function step(member: ReconciledMember): CurrentAssignment {
  const { current } = member;
  // As in Kafka, the member epoch is incremented after each round of task revocations.
  const epoch = current.state === MemberState.UNREVOKED_PARTITIONS ? current.epoch + 1 : current.epoch;
  const next = towardsTarget({
    ...member,
    current: { ...current, epoch, assigned: withDemoted(member) },
    target: withPromoted(member),
  });
  return { ...next, previousEpoch: current.epoch, assigned: withoutOwnCopies(next.assigned) };
}

/**
 * Returns the member's tasks with demotions applied. If the target assignment makes a task that the member already owns
 * a standby or warm-up task, the role changes immediately.
 */
function withDemoted({ current: { assigned }, target, targetEpoch, isFree }: ReconciledMember): OwnedPartitions {
  const tasks = new Map(Array.from(assigned, ([key, epochs]) => [key, new Map(epochs)]));
  for (const [key, partitions] of target) {
    if (roleOf(key) === 'activeTasks') continue;
    const otherCopy = withRole(key, roleOf(key) === 'standbyTasks' ? 'warmupTasks' : 'standbyTasks');
    const active = assigned.get(withRole(key, 'activeTasks'));
    const copies = assigned.get(otherCopy);
    for (const partition of partitions) {
      if (assigned.get(key)?.has(partition) || !(active?.has(partition) || copies?.has(partition))) continue;
      if (!isFree(key, partition)) continue;
      tasks.set(key, (tasks.get(key) ?? new Map<number, number>()).set(partition, targetEpoch));
      tasks.get(otherCopy)?.delete(partition);
    }
  }
  return tasks;
}

/**
 * Returns the target assignment, plus any standby and warm-up tasks that the member should keep until they can be
 * promoted to active tasks.
 */
function withPromoted({ current: { assigned }, target }: ReconciledMember): Assignment {
  const tasks = new Map(target);
  for (const [key, epochs] of assigned) {
    if (roleOf(key) === 'activeTasks') continue;
    const promoted = target.get(withRole(key, 'activeTasks'))?.filter((partition) => epochs.has(partition)) ?? [];
    if (promoted.length > 0) tasks.set(key, [...(target.get(key) ?? []), ...promoted]);
  }
  return tasks;
}

/** Removes standby and warm-up tasks that duplicate one of the member's own active tasks. */
function withoutOwnCopies(assigned: OwnedPartitions): OwnedPartitions {
  const tasks = new Map<string, ReadonlyMap<number, number>>();
  for (const [key, epochs] of assigned) {
    const active = roleOf(key) === 'activeTasks' ? undefined : assigned.get(withRole(key, 'activeTasks'));
    const kept = [...epochs].filter(([partition]) => !active?.has(partition));
    if (kept.length > 0) tasks.set(key, new Map(kept));
  }
  return tasks;
}

function withRole(key: string, role: Role): string {
  return taskKey(role, subtopologyOf(key));
}
