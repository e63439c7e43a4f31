/** Finds or creates the member that sent a heartbeat and checks its epoch, following Kafka's rules. */

import assert from 'node:assert';
import { JOIN_GROUP_MEMBER_EPOCH, LEAVE_GROUP_STATIC_MEMBER_EPOCH } from '../../../../../protocol/constants.ts';
import { KafkaError } from '../../../../../protocol/errors.ts';
import { abridged } from '../../../../common/text/wording.ts';
import type { MetadataImage } from '../../../metadata/image/image.ts';
import type { OwnedPartitions, ReportedPartitions } from './current-assignment.ts';
import type { ModernGroup } from './modern-group.ts';
import type { ModernRecord } from './modern-records.ts';
import type { ModernMember } from './roster.ts';

/** The heartbeat fields that identify the sender. */
export interface SenderIdentity {
  readonly memberId: string;
  readonly memberEpoch: number;
  readonly instanceId: string | null;
}

export interface Sender<M extends ModernMember> {
  readonly member: M;
  /** The existing static member that the sender of the heartbeat replaces, or null if there is none. */
  readonly replaced: M | null;
}

/**
 * Resolves the member that sent a heartbeat. If it replaces a static member, appends the necessary records.
 * @throws UNKNOWN_MEMBER_ID, FENCED_MEMBER_EPOCH, UNRELEASED_INSTANCE_ID, FENCED_INSTANCE_ID, INVALID_REQUEST
 */
export function senderOf<M extends ModernMember>(
  group: ModernGroup<M>,
  identity: SenderIdentity,
  reported: ReportedPartitions | null,
  records: ModernRecord[],
): Sender<M> {
  const { memberId, memberEpoch, instanceId } = identity;
  if (memberEpoch !== JOIN_GROUP_MEMBER_EPOCH) {
    const member = knownMember(group, identity);
    checkEpoch(group, member, memberEpoch, reported);
    return { member, replaced: null };
  }
  const known = group.members.get(memberId);
  if (known !== undefined && instanceId !== null && instanceId !== known.subscription.instanceId) {
    throw invalidRequest(
      `member ${abridged(memberId)} did not join with group.instance.id ${abridged(instanceId)}, and cannot change to it; join with a new member ID`,
    );
  }
  const existing = instanceId === null ? undefined : group.instance(instanceId);
  // Allow a static member to retry its join if the first response was lost. Apache Kafka 4.4.0 rejects such a retry with an
  // error that the client treats as fatal.
  if (existing === undefined || existing.memberId === memberId) {
    return { member: known ?? group.newMember(memberId), replaced: null };
  }
  if (!group.usesClassicProtocol(existing) && existing.current.epoch !== LEAVE_GROUP_STATIC_MEMBER_EPOCH) {
    const message = `group.instance.id ${abridged(String(instanceId))} is in use by member ${abridged(existing.memberId)}; give each instance its own ID, or wait until that member leaves or its session expires`;
    throw new KafkaError('UNRELEASED_INSTANCE_ID', message);
  }
  return replaceStatic(group, existing, memberId, records);
}

/** @throws UNKNOWN_MEMBER_ID, FENCED_INSTANCE_ID */
export function knownMember<M extends ModernMember>(
  group: ModernGroup<M>,
  { memberId, instanceId }: SenderIdentity,
): M {
  return instanceId === null ? group.member(memberId) : staticMember(group, instanceId, memberId);
}

/**
 * Replaces a static member that has rejoined with a new member ID. The replacement inherits the old member's
 * subscription and partitions.
 */
export function replaceStatic<M extends ModernMember>(
  group: ModernGroup<M>,
  replaced: M,
  memberId: string,
  records: ModernRecord[],
): Sender<M> {
  const { groupId, records: make } = group;
  assert(!group.members.has(memberId), 'a static member is replaced by an existing member');
  const member = { ...replaced, memberId, current: { ...replaced.current, epoch: 0, previousEpoch: 0 } };
  records.push(
    ...make.memberTombstones(groupId, replaced.memberId),
    make.subscriptionRecord(groupId, memberId, member.subscription),
    make.targetRecord(groupId, memberId, group.target(replaced.memberId)),
    make.currentRecord(groupId, memberId, member.current),
  );
  return { member, replaced };
}

/**
 * Returns the record that marks a static member as having left temporarily. The member keeps its partitions until its
 * session expires.
 */
export function staticLeaveRecord<M extends ModernMember>(
  group: ModernGroup<M>,
  { memberId, current }: M,
): ModernRecord {
  const assigned = Array.from(current.assigned, ([id, epochs]): [string, ReadonlyMap<number, number>] => [
    id,
    new Map(Array.from(epochs.keys(), (partition) => [partition, 0])),
  ]);
  const away = { ...current, epoch: LEAVE_GROUP_STATIC_MEMBER_EPOCH, assigned: new Map(assigned), revoking: new Map() };
  return group.records.currentRecord(group.groupId, memberId, away);
}

/**
 * Enforces the group size limit. Members that are already in the group are never rejected.
 * @throws GROUP_MAX_SIZE_REACHED
 */
export function checkSize<M extends ModernMember>(group: ModernGroup<M>, sender: Sender<M>, maxSize: number): void {
  const { memberId } = sender.replaced ?? sender.member;
  if (group.members.has(memberId) || group.roster().numMembers < maxSize) return;
  const message = `group ${abridged(group.groupId)} is full: group.${group.type}.max.size allows ${maxSize} members; stop a member, or raise the limit`;
  throw new KafkaError('GROUP_MAX_SIZE_REACHED', message);
}

/** Every change to a group visits all subscribed topics, and a client can name any number that do not exist. */
export const MAX_MISSING_TOPICS = 50_000;

/**
 * Limits how many nonexistent topics the subscriptions of a group name. Members that share one list count once.
 * @throws GROUP_MAX_SIZE_REACHED
 */
export function checkMissingTopics<
  M extends ModernMember & { subscription: { subscribedTopicNames: readonly string[] } },
>(
  { topicsByName }: MetadataImage,
  group: ModernGroup<M>,
  { member, replaced }: Sender<M>,
  { subscribedTopicNames: names }: M['subscription'],
): void {
  if (names === member.subscription.subscribedTopicNames) return;
  const missingIn = (list: readonly string[]) => list.reduce((sum, name) => sum + (topicsByName.has(name) ? 0 : 1), 0);
  let missing = missingIn(names);
  if (missing === 0) return;
  const lists = new Set<readonly string[]>();
  for (const { memberId, subscription } of group.members.values()) {
    if (memberId !== member.memberId && memberId !== replaced?.memberId) lists.add(subscription.subscribedTopicNames);
  }
  for (const list of lists) missing += missingIn(list);
  if (missing <= MAX_MISSING_TOPICS) return;
  const message = `the members of a group can subscribe to at most ${MAX_MISSING_TOPICS} topics that do not exist`;
  throw new KafkaError('GROUP_MAX_SIZE_REACHED', message);
}

/** @throws UNKNOWN_MEMBER_ID, FENCED_INSTANCE_ID */
export function staticMember<M extends ModernMember>(group: ModernGroup<M>, instanceId: string, memberId: string): M {
  const member = group.instance(instanceId);
  if (member === undefined) {
    const message = `group ${abridged(group.groupId)} has no member with group.instance.id ${abridged(instanceId)}; join the group again`;
    throw new KafkaError('UNKNOWN_MEMBER_ID', message);
  }
  if (member.memberId === memberId) return member;
  const message = `group.instance.id ${abridged(instanceId)} now belongs to member ${abridged(member.memberId)}, not ${abridged(memberId)}; check that no two instances share this ID`;
  throw new KafkaError('FENCED_INSTANCE_ID', message);
}

/**
 * Checks the member's epoch. The previous epoch is also accepted, in case a response was lost, if the member reports
 * only partitions that are assigned to it.
 */
function checkEpoch(
  { groupId }: Pick<ModernGroup<ModernMember>, 'groupId'>,
  { memberId, current }: ModernMember,
  epoch: number,
  reported: ReportedPartitions | null,
): void {
  if (epoch === current.epoch) return;
  const isPrevious = epoch === current.previousEpoch && epoch < current.epoch;
  if (isPrevious && isAssigned(current.assigned, reported)) return;
  throw new KafkaError(
    'FENCED_MEMBER_EPOCH',
    `member ${abridged(memberId)} of group ${abridged(groupId)} sent epoch ${epoch}, but is in epoch ${current.epoch}; release the assignment and join again with epoch 0`,
  );
}

function isAssigned(assigned: OwnedPartitions, reported: ReportedPartitions | null): boolean {
  return (
    reported?.every(({ topicId, partitions }) =>
      partitions.every((partition) => assigned.get(topicId)?.has(partition)),
    ) ?? false
  );
}

/** @throws INVALID_REQUEST if the heartbeat field is blank */
export function checkNotEmpty(name: string, value: string | null): void {
  if (value?.trim() === '') {
    throw invalidRequest(`the heartbeat has a blank ${name}; send a value with at least one visible character`);
  }
}

/** The error for a joining member's heartbeat that lacks something. */
export function invalidJoin(needed: string): KafkaError {
  return invalidRequest(`a heartbeat that joins a group (member epoch 0) needs ${needed}`);
}

export function invalidEpoch(epoch: number, lowest: number): KafkaError {
  return invalidRequest(
    `the heartbeat has member epoch ${epoch}, but the lowest is ${lowest}; send 0 to join or -1 to leave`,
  );
}

/**
 * Checks the epoch of a heartbeat to a group type that can have static members.
 * @throws INVALID_REQUEST
 */
export function checkRequestedEpoch({ memberEpoch, instanceId }: SenderIdentity, rebalanceTimeoutMs: number): void {
  if (memberEpoch < LEAVE_GROUP_STATIC_MEMBER_EPOCH) throw invalidEpoch(memberEpoch, LEAVE_GROUP_STATIC_MEMBER_EPOCH);
  if (memberEpoch === JOIN_GROUP_MEMBER_EPOCH && rebalanceTimeoutMs === -1) {
    throw invalidJoin('a RebalanceTimeoutMs other than -1');
  }
  if (memberEpoch !== LEAVE_GROUP_STATIC_MEMBER_EPOCH || instanceId !== null) return;
  throw invalidRequest(
    'only a static member can leave with member epoch -2; send its InstanceId, or leave with epoch -1',
  );
}

export function invalidRequest(message: string): KafkaError {
  return new KafkaError('INVALID_REQUEST', message);
}

/** Skips topics that do not exist. */
export function idsOfTopics({ topicsByName }: MetadataImage, names: Iterable<string>): Set<string> {
  const topicIds = new Set<string>();
  for (const name of names) {
    const topic = topicsByName.get(name);
    if (topic !== undefined) topicIds.add(topic.id);
  }
  return topicIds;
}
