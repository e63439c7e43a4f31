/**
 * Online protocol migration (KIP-848). A classic group is upgraded when the first consumer protocol member joins, and
 * downgraded when the last one leaves.
 */

import { KafkaError } from '../../../../../protocol/errors.ts';
import { DecodeError } from '../../../../../protocol/wire/decode-error.ts';
import { abridged } from '../../../../common/text/wording.ts';
import { ClassicGroup } from '../classic/group.ts';
import { groupRecord } from '../classic/group-record.ts';
import { ClassicMember, EMPTY_ASSIGNMENT } from '../classic/member.ts';
import { CONSUMER_PROTOCOL_TYPE } from '../classic/protocols.ts';
import { prepareRebalance, restartSession } from '../classic/rebalance.ts';
import type { GroupRecord } from '../group-records.ts';
import type { GroupState, GroupWrite } from '../group-state.ts';
import { MemberState } from '../modern/current-assignment.ts';
import { MAX_MISSING_TOPICS } from '../modern/members.ts';
import type { ModernRecord } from '../modern/modern-records.ts';
import { decodeAssignment, decodeSubscription, encodeAssignment, toTopicIds } from './classic-protocol.ts';
import { ConsumerGroup } from './consumer-group.ts';
import {
  assignmentRecord,
  currentRecord,
  epochRecord,
  type Subscription,
  subscriptionRecord,
  targetRecord,
} from './consumer-records.ts';
import { metadataHashOf } from './subscriptions.ts';

const NOTHING: GroupWrite<void> = { records: [], response: undefined };
/** How long to wait before retrying a downgrade whose records could not be written to the log. */
const RETRY_MS = 500;
/** The most member metadata that an upgrade decodes, because it blocks the event loop meanwhile. */
const MAX_UPGRADED_BYTES = 8 * 1024 * 1024;

/**
 * Converts a classic group to a consumer group. Returns the new group and the records that persist the conversion.
 * Members that are waiting for a rebalance to complete are told to rejoin. The caller must start the session timers.
 * @throws GROUP_ID_NOT_FOUND if the group cannot be upgraded
 */
export function upgraded(
  state: GroupState,
  groupId: string,
): { readonly group: ConsumerGroup; readonly records: readonly GroupRecord[] } {
  const classic = state.classic.get(groupId)!;
  const { consumerMigrationPolicy: policy, consumerMaxSize } = state.config;
  if (policy !== 'bidirectional' && policy !== 'upgrade') {
    throw upgradeError(
      groupId,
      `group.consumer.migration.policy is ${policy}; set it to upgrade, or stop the classic members first`,
    );
  }
  if (!classic.usesConsumerProtocol) {
    throw upgradeError(groupId, 'its members are not consumers; use another group ID');
  }
  if (classic.size > consumerMaxSize) {
    throw upgradeError(
      groupId,
      `it has ${classic.size} members, and group.consumer.max.size is ${consumerMaxSize}; raise that limit`,
    );
  }
  const records = recordsOfMembers(state, classic);
  const group = new ConsumerGroup(groupId, state.registry);
  for (const record of records) group.replay(record);
  const metadataHash = metadataHashOf(state, group.patterns, group.members.values());
  const epoch = epochRecord(groupId, { epoch: classic.generationId, metadataHash });
  group.replay(epoch);

  for (const member of classic.members()) {
    member.respondToJoin({ error: 'REBALANCE_IN_PROGRESS', memberId: member.memberId });
    member.respondToSync({ error: 'REBALANCE_IN_PROGRESS' });
  }
  state.logger.info({ groupId, members: classic.size }, 'group switches to the consumer protocol');
  return { group, records: [...state.group(groupId)!.tombstones(), ...records, epoch] };
}

/** Each member's last assignment becomes both its current and its target assignment. */
function recordsOfMembers(state: GroupState, classic: ClassicGroup): ModernRecord[] {
  const { groupId, generationId: epoch, protocolName } = classic;
  const { topicsByName } = state.image();

  let bytes = 0;
  let missing = 0;
  const members = classic.members().map((member): ModernRecord[] => {
    const { memberId, protocols, sessionTimeoutMs } = member;
    for (const { metadata } of protocols) bytes += metadata.length;
    if (bytes > MAX_UPGRADED_BYTES) throw upgradeError(groupId, 'the metadata of its members is too large');

    try {
      const { topics, rackId } = decodeSubscription(member.metadata(protocolName ?? protocols[0]!.name));
      const names = [...new Set(topics)];
      missing += topics.length - names.filter((name) => topicsByName.has(name)).length;
      if (missing > MAX_MISSING_TOPICS) {
        throw upgradeError(groupId, 'it subscribes to too many topics that do not exist');
      }

      const hasAssignment = member.assignment.length > 0;
      const { assignedPartitions, userData } = hasAssignment ? decodeAssignment(member.assignment) : NO_PARTITIONS;
      if (userData !== null && userData.length > 0) throw upgradeError(groupId, 'it has a custom assignor');
      const owned = toTopicIds(state.image(), assignedPartitions);

      const subscription: Subscription = {
        instanceId: member.groupInstanceId,
        rackId: rackId || null,
        clientId: member.clientId,
        clientHost: member.clientHost,
        subscribedTopicNames: names.sort(),
        subscribedTopicRegex: '',
        rebalanceTimeoutMs: member.rebalanceTimeoutMs,
        serverAssignor: null,
        classicMemberMetadata: {
          sessionTimeoutMs,
          supportedProtocols: protocols.map(({ name, metadata }) => ({ name, metadata })),
        },
      };

      const target = new Map(owned.map(({ topicId, partitions }) => [topicId, partitions]));
      const assigned = new Map(
        owned.map(({ topicId, partitions }) => [topicId, new Map(partitions.map((partition) => [partition, epoch]))]),
      );
      const current = { epoch, previousEpoch: epoch, state: MemberState.STABLE, assigned, revoking: new Map() };

      return [
        subscriptionRecord(groupId, memberId, subscription),
        targetRecord(groupId, memberId, target),
        currentRecord(groupId, memberId, current),
      ];
    } catch (failure) {
      if (failure instanceof DecodeError) {
        throw upgradeError(
          groupId,
          `the subscription or assignment of member ${abridged(memberId)} cannot be decoded; stop the classic members first`,
        );
      }
      throw failure;
    }
  });

  return [...members.flat(), assignmentRecord(groupId, epoch, 0)];
}

const NO_PARTITIONS = { assignedPartitions: [], userData: null };

function upgradeError(groupId: string, reason: string): KafkaError {
  const message = `classic group ${abridged(groupId)} cannot accept a member with group.protocol=consumer: ${reason}`;
  return new KafkaError('GROUP_ID_NOT_FOUND', message);
}

/**
 * If only classic members remain, schedules the group's downgrade to a classic group. The downgrade runs after the
 * current operation.
 */
export function downgradeSoon(state: GroupState, groupId: string): void {
  state.timers.schedule(`downgrade-${groupId}`, 0, () => downgrade(state, groupId), RETRY_MS);
}

function downgrade(state: GroupState, groupId: string): GroupWrite<void> {
  const group = state.consumerGroup(groupId);
  const { consumerMigrationPolicy: policy, maxSize } = state.config;
  if (group === undefined || group.isEmpty() || (policy !== 'bidirectional' && policy !== 'downgrade')) return NOTHING;

  const members: ClassicMember[] = [];
  for (const { memberId, subscription } of group.members.values()) {
    const { classicMemberMetadata, instanceId, clientId, clientHost, rebalanceTimeoutMs } = subscription;
    if (classicMemberMetadata === null) return NOTHING;
    const { sessionTimeoutMs, supportedProtocols: protocols } = classicMemberMetadata;
    const identity = { memberId, groupInstanceId: instanceId, clientId, clientHost };
    const protocolType = CONSUMER_PROTOCOL_TYPE;
    members.push(new ClassicMember({ ...identity, protocolType, protocols, sessionTimeoutMs, rebalanceTimeoutMs }));
  }
  if (members.length > maxSize) return NOTHING;

  const classic = new ClassicGroup({
    groupId,
    state: 'STABLE',
    generationId: group.epochs().epoch,
    protocolType: CONSUMER_PROTOCOL_TYPE,
    protocolName: null,
    leaderId: members[0]!.memberId,
    stateTimestampMs: state.clock.now(),
    members,
  });
  const protocolName = classic.electProtocol() ?? '';
  classic.protocolName = protocolName;

  const assignments = members.map((member): [string, Buffer] => {
    const metadata = member.metadata(protocolName);
    const target = group.target(member.memberId);
    return [
      member.memberId,
      metadata.length === 0 ? EMPTY_ASSIGNMENT : encodeAssignment(state.image(), target, metadata),
    ];
  });

  const epochs = Array.from(group.members.values(), ({ memberId, current }) => [memberId, current.epoch] as const);
  state.classic.formerEpochs.set(groupId, new Map(epochs));

  state.logger.info({ groupId, members: members.length }, 'group switches back to the classic protocol');
  return {
    records: [...group.tombstones(), groupRecord(classic, new Map(assignments))],
    response: undefined,
    onCompleted: (error) => {
      if (error !== null) state.classic.formerEpochs.delete(groupId);
      const live = error === null ? state.classic.get(groupId) : undefined;
      if (live === undefined) return;

      for (const member of live.members()) restartSession(state.classic, live, member);
      // The result of this call can be ignored. Starting the rebalance produces no records to write, because no member
      // has rejoined yet.
      if (live.canRebalance) prepareRebalance(state.classic, live, 'the group was downgraded from consumer to classic');
    },
  };
}
