/**
 * Supports classic protocol members in a consumer group during online migration. The member epoch serves as the
 * generation ID. The broker computes these members' assignments. For each reconciliation step, it returns an error to a
 * member's heartbeat to make that member rejoin.
 */

import { KafkaError } from '../../../../../protocol/errors.ts';
import { DecodeError } from '../../../../../protocol/wire/decode-error.ts';
import { randomUuid } from '../../../../common/platform/random.ts';
import { abridged } from '../../../../common/text/wording.ts';
import { NOTHING } from '../../runtime/decision.ts';
import type { Join, Reply } from '../classic/member.ts';
import { CONSUMER_PROTOCOL_TYPE } from '../classic/protocols.ts';
import type { GroupState, GroupWrite } from '../group-state.ts';
import { MemberState, partitionsOf } from '../modern/current-assignment.ts';
import { checkMissingTopics, checkSize, replaceStatic, type Sender, staticMember } from '../modern/members.ts';
import type { ModernRecord } from '../modern/modern-records.ts';
import type { HeartbeatRequest, MemberIdentity, SyncRequest, SyncResult } from '../requests.ts';
import { classicSubscription, encodeAssignment, toTopicIds } from './classic-protocol.ts';
import type { ConsumerGroup, ConsumerMember } from './consumer-group.ts';
import type { Subscription } from './consumer-records.ts';
import { downgradeSoon } from './downgrade.ts';
import { progress } from './progress.ts';
import { consumerSessions, endSteps, startStep } from './sessions.ts';
import { hasNewTopicMetadata } from './subscriptions.ts';

/**
 * Handles a JoinGroup request from a classic protocol member of a consumer group.
 * @throws the errors of `checkProtocols`, GROUP_MAX_SIZE_REACHED, UNKNOWN_MEMBER_ID, FENCED_INSTANCE_ID
 */
export function joinConsumerGroup(state: GroupState, group: ConsumerGroup, join: Join): GroupWrite<void> {
  const { groupId, groupInstanceId, protocols, reply } = join;
  checkProtocols(state, group, join);

  const isNew = join.memberId === '';
  const memberId = isNew ? randomUuid(state.random) : join.memberId;
  if (isNew && groupInstanceId === null && join.requiresKnownMemberId) {
    reply({ error: 'MEMBER_ID_REQUIRED', memberId });
    return NOTHING;
  }

  const records: ModernRecord[] = [];
  const sender = senderOf(group, memberId, groupInstanceId, isNew, records);
  checkSize(group, sender, state.config.groupConsumerMaxSize);
  const { subscription, reported } = describe(state, sender.member.subscription, join);
  checkMissingTopics(state.image(), group, sender, subscription);

  const { current } = progress(state, group, { sender, subscription, reported }, records);
  // Start the session now, because the member stays in the group if the write times out and is committed later.
  consumerSessions.start(state, groupId, memberId, subscription);
  if (sender.replaced !== null) downgradeSoon(state, groupId);
  return {
    records,
    response: undefined,
    onCompleted: (error) => {
      if (error !== null) return;

      endSteps(state, groupId, memberId);
      startStep(state, groupId, memberId, 'SyncGroup', subscription);

      const { name: protocolName } = protocols[0]!;
      const generation = { generationId: current.epoch, protocolType: CONSUMER_PROTOCOL_TYPE, protocolName };
      reply({ error: 'NONE', memberId, generation: { ...generation, leader: '', members: [] } });
    },
  };
}

/**
 * The classic members must have a protocol in common, which the group needs when it is downgraded.
 * @throws INCONSISTENT_GROUP_PROTOCOL, COORDINATOR_LOAD_IN_PROGRESS
 */
function checkProtocols(state: GroupState, group: ConsumerGroup, join: Join): void {
  const { groupId, memberId, groupInstanceId, protocolType, protocols } = join;
  const fits = (members: readonly ConsumerMember[]): boolean =>
    protocols.some(({ name }) => members.every((member) => supports(member, name)));

  if (state.config.consumerMigrationPolicy !== 'disabled' && protocolType === CONSUMER_PROTOCOL_TYPE) {
    const ownId = (groupInstanceId === null ? undefined : group.instance(groupInstanceId)?.memberId) ?? memberId;
    const others = [...group.members.values()].filter((member) => member.memberId !== ownId);
    if (fits(others)) return;
    // Members that have not rejoined since the upgrade may have been restored with only one of their protocols.
    if (fits(others.filter(({ current }) => current.epoch >= group.epochs().epoch))) {
      throw new KafkaError('COORDINATOR_LOAD_IN_PROGRESS', `Group ${groupId} is waiting for its members to rejoin.`);
    }
  }
  throw inconsistent(`The member's protocols are incompatible with group ${groupId}.`);
}

function supports({ subscription }: ConsumerMember, protocolName: string): boolean {
  return subscription.classicMemberMetadata?.supportedProtocols.some(({ name }) => name === protocolName) ?? true;
}

function senderOf(
  group: ConsumerGroup,
  memberId: string,
  instanceId: string | null,
  isNew: boolean,
  records: ModernRecord[],
): Sender<ConsumerMember> {
  const replaced = instanceId === null ? undefined : group.instance(instanceId);
  if (instanceId !== null && !isNew) return { member: staticMember(group, instanceId, memberId), replaced: null };
  if (replaced !== undefined) return replaceStatic(group, replaced, memberId, records);
  return { member: group.members.get(memberId) ?? group.newMember(memberId), replaced: null };
}

function describe(state: GroupState, old: Subscription, join: Join) {
  try {
    const { subscription, reported } = classicSubscription(join, old);
    return { subscription, reported: toTopicIds(state.image(), reported) };
  } catch (failure) {
    if (failure instanceof DecodeError) throw inconsistent('The subscription cannot be decoded.');
    throw failure;
  }
}

/**
 * Handles a SyncGroup request from a classic protocol member of a consumer group.
 * @throws the errors of `classicMember`, INCONSISTENT_GROUP_PROTOCOL, REBALANCE_IN_PROGRESS
 */
export function syncConsumerGroup(
  state: GroupState,
  group: ConsumerGroup,
  request: SyncRequest,
  reply: Reply<SyncResult>,
): GroupWrite<void> {
  const { groupId } = group;
  const { memberId, current, subscription } = classicMember(group, request);
  const { name, metadata } = subscription.classicMemberMetadata!.supportedProtocols[0]!;
  const { protocolType, protocolName } = request;
  const hasOtherName = (protocolName ?? name) !== name;
  // If the group was downgraded and upgraded since the member joined, another of its protocols may have been stored.
  if (hasOtherName && current.epoch < group.epochs().epoch) {
    throw rejoinRequired(state, groupId, memberId, subscription);
  }
  if ((protocolType ?? CONSUMER_PROTOCOL_TYPE) !== CONSUMER_PROTOCOL_TYPE || hasOtherName) {
    throw inconsistent(
      `member ${abridged(memberId)} joined with protocol ${abridged(name)}; sync with the same protocol name and type`,
    );
  }
  if (group.epochs().assignmentEpoch > current.epoch && current.state !== MemberState.UNREVOKED_PARTITIONS) {
    throw rejoinRequired(state, groupId, memberId, subscription);
  }
  const assignment = encodeAssignment(state.image(), partitionsOf(current.assigned), metadata);
  endSteps(state, groupId, memberId);
  consumerSessions.start(state, groupId, memberId, subscription);
  return {
    ...NOTHING,
    onCompleted: (error) => {
      if (error === null) reply({ error: 'NONE', protocolType, protocolName, assignment });
    },
  };
}

/**
 * Handles a Heartbeat request from a classic protocol member of a consumer group.
 * @throws the errors of `classicMember`, REBALANCE_IN_PROGRESS
 */
export function heartbeatToConsumerGroup(
  state: GroupState,
  group: ConsumerGroup,
  request: HeartbeatRequest,
): GroupWrite<void> {
  const member = classicMember(group, request);
  const { memberId, current, subscription } = member;
  consumerSessions.start(state, group.groupId, memberId, subscription);
  const hasNextStep =
    // Force a rejoin even if the new assignment is not ready. When all members use the classic protocol, the assignment
    // is computed only when a JoinGroup request arrives.
    current.epoch < group.epochs().epoch ||
    // These members have no leader that watches the topics. The JoinGroup request bumps the group epoch.
    hasNewTopicMetadata(state, group) ||
    current.state === MemberState.UNREVOKED_PARTITIONS ||
    (current.state === MemberState.UNRELEASED_PARTITIONS && !isWaiting(group, member));
  if (hasNextStep) throw rejoinRequired(state, group.groupId, memberId, subscription);
  // An earlier heartbeat may have asked the member to rejoin, for a reason that has gone, in a response that was lost.
  endSteps(state, group.groupId, memberId, ['JoinGroup']);
  return NOTHING;
}

/** Whether other members still own partitions in this member's target assignment. */
function isWaiting(group: ConsumerGroup, { memberId, current }: ConsumerMember): boolean {
  const { owners } = group.roster();
  return [...group.target(memberId)].some(([topicId, partitions]) =>
    partitions.some(
      (partition) => !current.assigned.get(topicId)?.has(partition) && owners.get(topicId)?.has(partition),
    ),
  );
}

function rejoinRequired(state: GroupState, groupId: string, memberId: string, subscription: Subscription): KafkaError {
  startStep(state, groupId, memberId, 'JoinGroup', subscription);
  return new KafkaError('REBALANCE_IN_PROGRESS', `Member ${memberId} must rejoin group ${groupId}.`);
}

/**
 * Returns the classic protocol member that sent a request, after checking its identity and generation.
 * @throws UNKNOWN_MEMBER_ID, FENCED_INSTANCE_ID, ILLEGAL_GENERATION
 */
function classicMember(
  group: ConsumerGroup,
  { memberId, groupInstanceId, generationId }: MemberIdentity & { readonly generationId: number },
): ConsumerMember {
  const member = groupInstanceId === null ? group.member(memberId) : staticMember(group, groupInstanceId, memberId);
  if (member.subscription.classicMemberMetadata === null) {
    throw new KafkaError(
      'UNKNOWN_MEMBER_ID',
      `member ${abridged(memberId)} joined with group.protocol=consumer, so it must send ConsumerGroupHeartbeat requests`,
    );
  }
  if (generationId === member.current.epoch) return member;
  const message = `Member ${memberId} is in epoch ${member.current.epoch}, not ${generationId}.`;
  throw new KafkaError('ILLEGAL_GENERATION', message);
}

function inconsistent(message: string): KafkaError {
  return new KafkaError('INCONSISTENT_GROUP_PROTOCOL', message);
}
