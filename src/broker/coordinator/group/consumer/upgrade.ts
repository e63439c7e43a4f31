/** Upgrades a classic group to a consumer group when the first consumer protocol member joins (KIP-848). */

import { KafkaError } from '../../../../../protocol/errors.ts';
import { DecodeError } from '../../../../../protocol/wire/decode-error.ts';
import { getOrInsert } from '../../../../common/collections/get-or-insert.ts';
import { abridged } from '../../../../common/text/wording.ts';
import type { MetadataImage } from '../../../metadata/image/image.ts';
import type { ClassicGroup } from '../classic/group.ts';
import type { ClassicMember } from '../classic/member.ts';
import { STANDARD_ASSIGNORS } from '../classic/protocols.ts';
import type { GroupRecord } from '../group-records.ts';
import type { GroupState } from '../group-state.ts';
import { MemberState, type OwnedPartitions, partitionsOf } from '../modern/current-assignment.ts';
import { MAX_MISSING_TOPICS } from '../modern/members.ts';
import type { ModernRecord } from '../modern/modern-records.ts';
import { classicSubscription, decodeAssignment, type NamedPartitions } from './classic-protocol.ts';
import { ConsumerGroup, NEW_SUBSCRIPTION } from './consumer-group.ts';
import {
  assignmentRecord,
  currentRecord,
  epochRecord,
  type Subscription,
  subscriptionRecord,
  targetRecord,
} from './consumer-records.ts';
import { metadataHashOf } from './subscriptions.ts';

/** The most member metadata that an upgrade decodes, because it blocks the event loop meanwhile. */
const MAX_UPGRADED_BYTES = 8 * 1024 * 1024;

const NO_PARTITIONS = { assignedPartitions: [], userData: null };

interface DecodedMember {
  readonly memberId: string;
  readonly subscription: Subscription;
  /** The member's last assignment. */
  readonly assigned: NamedPartitions;
  /** The partitions that the member owned when it last joined. */
  readonly reported: NamedPartitions;
}

/**
 * Converts a classic group to a consumer group. Returns the new group and the records that persist the conversion.
 * Members that are waiting for a rebalance to complete are told to rejoin. The caller must start the session timers,
 * and bump the group epoch, because the last assignment may be outdated or incomplete.
 * @throws GROUP_ID_NOT_FOUND if the group cannot be upgraded
 */
export function upgraded(
  state: GroupState,
  groupId: string,
): { readonly group: ConsumerGroup; readonly records: readonly GroupRecord[] } {
  const classic = state.classic.get(groupId)!;
  checkUpgradable(state, classic);
  const records = recordsOfMembers(state, classic);
  const group = new ConsumerGroup(groupId, state.registry);
  for (const record of records) group.replay(record);
  const metadataHash = metadataHashOf(state, group.patterns, group.members.values());
  const epoch = epochRecord(groupId, { epoch: classic.generationId, metadataHash });
  group.replay(epoch);

  classic.failPendingRequests('REBALANCE_IN_PROGRESS');
  state.logger.info({ groupId, members: classic.size }, 'group switches to the consumer protocol');
  return { group, records: [...state.group(groupId)!.tombstones(), ...records, epoch] };
}

function checkUpgradable({ config }: GroupState, { groupId, usesConsumerProtocol, size }: ClassicGroup): void {
  const { consumerMigrationPolicy: policy, groupConsumerMaxSize } = config;
  if (policy !== 'bidirectional' && policy !== 'upgrade') {
    throw upgradeError(
      groupId,
      `group.consumer.migration.policy is ${policy}; set it to upgrade, or stop the classic members first`,
    );
  }
  if (!usesConsumerProtocol) throw upgradeError(groupId, 'its members are not consumers; use another group ID');
  if (size > groupConsumerMaxSize) {
    throw upgradeError(
      groupId,
      `it has ${size} members, and group.consumer.max.size is ${groupConsumerMaxSize}; raise that limit`,
    );
  }
}

/**
 * Each member's last assignment becomes both its current and its target assignment.
 *
 * A cooperative member may own more than that. Suppose that it joined with partitions 0 and 1, and that the leader
 * assigned it only partition 0. It reads partition 1 until it has handled that assignment, and says so by rejoining.
 * Until then, partition 1 counts as being revoked, so that no other member gets it.
 */
function recordsOfMembers(state: GroupState, classic: ClassicGroup): ModernRecord[] {
  const { groupId, generationId } = classic;
  const members = decodeMembers(state.image(), classic);
  // Members that have not rejoined since a downgrade still use their epochs from before it.
  const epochOf = (memberId: string) => state.classic.formerEpochs.get(groupId)?.get(memberId) ?? generationId;

  const claim = partitionClaims(state.image());
  const assignments = members.map(({ memberId, assigned }) => claim(assigned, epochOf(memberId)));
  const records = members.flatMap(({ memberId, subscription, reported }, i) => {
    const epoch = epochOf(memberId);
    const assigned = assignments[i]!;
    const revoking = claim(reported, epoch);
    const memberState = revoking.size === 0 ? MemberState.STABLE : MemberState.UNREVOKED_PARTITIONS;
    return [
      subscriptionRecord(groupId, memberId, subscription),
      targetRecord(groupId, memberId, partitionsOf(assigned)),
      currentRecord(groupId, memberId, { epoch, previousEpoch: epoch, state: memberState, assigned, revoking }),
    ];
  });
  return [...records, assignmentRecord(groupId, generationId, 0)];
}

/**
 * Returns a function that grants each existing partition to its first claimant. A client's assignor can give a
 * partition to several members, and a recreated topic can have fewer partitions than were assigned.
 */
function partitionClaims({ topicsByName }: MetadataImage): (named: NamedPartitions, epoch: number) => OwnedPartitions {
  const claimed = new Map<string, Set<number>>();
  return (named, epoch) => {
    const granted = new Map<string, Map<number, number>>();
    for (const { topic: name, partitions } of named) {
      const topic = topicsByName.get(name);
      if (topic === undefined) continue;
      const taken = getOrInsert(claimed, topic.id, () => new Set());
      for (const partition of partitions) {
        if (!topic.partitions.has(partition) || taken.has(partition)) continue;
        taken.add(partition);
        getOrInsert(granted, topic.id, () => new Map()).set(partition, epoch);
      }
    }
    return granted;
  };
}

function decodeMembers({ topicsByName }: MetadataImage, classic: ClassicGroup): DecodedMember[] {
  const { groupId } = classic;
  let bytes = 0;
  let missing = 0;
  return classic.members().map((member) => {
    for (const { metadata } of member.protocols) bytes += metadata.length;
    if (bytes > MAX_UPGRADED_BYTES) throw upgradeError(groupId, 'the metadata of its members is too large');

    const decoded = decodeMember(classic, member);
    missing += decoded.subscription.subscribedTopicNames.filter((name) => !topicsByName.has(name)).length;
    if (missing > MAX_MISSING_TOPICS) throw upgradeError(groupId, 'it subscribes to too many topics that do not exist');
    return decoded;
  });
}

function decodeMember({ groupId, protocolName }: ClassicGroup, member: ClassicMember): DecodedMember {
  const { memberId, assignment } = member;
  // A consumer group takes a member's first protocol for the one in use. A member that joined during the current
  // rebalance may not list the elected one.
  const protocols = member.protocols.toSorted(
    (a, b) => Number(b.name === protocolName) - Number(a.name === protocolName),
  );

  try {
    const { subscription, reported } = classicSubscription({ ...member, protocols }, NEW_SUBSCRIPTION);
    const { assignedPartitions, userData } = assignment.length > 0 ? decodeAssignment(assignment) : NO_PARTITIONS;
    // A consumer group cannot provide user data. With a standard assignor, librdkafka's leader adds some that nobody reads.
    if (userData?.length && !STANDARD_ASSIGNORS.has(protocolName)) {
      throw upgradeError(groupId, 'it has a custom assignor; stop the classic members first');
    }

    return { memberId, subscription, assigned: assignedPartitions, reported };
  } catch (failure) {
    if (!(failure instanceof DecodeError)) throw failure;
    throw upgradeError(
      groupId,
      `the subscription or assignment of member ${abridged(memberId)} cannot be decoded; stop the classic members first`,
    );
  }
}

function upgradeError(groupId: string, reason: string): KafkaError {
  const message = `classic group ${abridged(groupId)} cannot accept a member with group.protocol=consumer: ${reason}`;
  return new KafkaError('GROUP_ID_NOT_FOUND', message);
}
