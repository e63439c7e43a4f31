/**
 * Implements `rebalance()`. A visitor joins the group, stays until the members have revoked partitions, and leaves. It
 * stays no longer, because each further round costs the members a heartbeat interval.
 */
import { JOIN_GROUP_MEMBER_EPOCH, LEAVE_GROUP_MEMBER_EPOCH } from '../../../protocol/constants.ts';
import { ErrorCode } from '../../../protocol/errors.ts';
import { JOIN_GROUP } from '../../../protocol/schema/11-join-group.ts';
import { HEARTBEAT } from '../../../protocol/schema/12-heartbeat.ts';
import { LEAVE_GROUP } from '../../../protocol/schema/13-leave-group.ts';
import { SYNC_GROUP } from '../../../protocol/schema/14-sync-group.ts';
import { DESCRIBE_GROUPS } from '../../../protocol/schema/15-describe-groups.ts';
import { CONSUMER_GROUP_HEARTBEAT } from '../../../protocol/schema/68-consumer-group-heartbeat.ts';
import type { Decoded } from '../../../protocol/schema/table.ts';
import { partitionName, type TopicPartition } from '../../../protocol/topic-partition.ts';
import { throwIfFailed } from '../../client/errors.ts';
import { readableAssignment, readableSubscription, writeSubscription } from '../../client/groups/consumer-protocol.ts';
import type { Member } from '../../client/groups/descriptions.ts';
import { findGroup, type Group } from '../../client/groups/groups.ts';
import { randomUuid } from '../../common/platform/random.ts';
import { count } from '../../common/text/wording.ts';
import { KAFKAJS_ASSIGNORS } from '../connected-consumers.ts';
import type { Control } from './control.ts';
import { removeMembers } from './scenarios.ts';

/** The visitor's session and rebalance timeout. Within Kafka's default limits. */
const VISITOR_TIMEOUT_MS = 30_000;
/** The visitor's requests wait for the members, so only the control's own timeout limits them. */
const REQUEST_TIMEOUT_MS = 3_600_000;
/** With these assignors, a member revokes all its partitions before it rejoins. */
const EAGER_ASSIGNORS = ['range', 'roundrobin', 'sticky', ...KAFKAJS_ASSIGNORS];
const POLLING_ADVICE = 'A consumer takes part only while it is polled, and outside its handler';

export async function rebalance(control: Control, groupId: string): Promise<void> {
  const before = await whenAssigned(control, groupId);
  if (before.type === 'classic') {
    await visitClassicGroup(control, before);
  } else if (before.type === 'consumer') {
    await visitConsumerGroup(control, before);
  } else {
    // A streams member needs the application's topology, and a share group revokes nothing when a member joins.
    await removeMembers(control.cluster, before);
    control.markBegun();
  }
  await whenReturned(control, before);
}

async function whenAssigned(control: Control, groupId: string): Promise<Group> {
  let group!: Group;
  await control.until(async () => {
    group = await findGroup(control.cluster, groupId);
    if (group.state !== 'Stable') return `it is still ${group.state}`;
    // The members of other applications, such as Kafka Connect, have no topics.
    const isWaiting = topicsOf(group).length > 0 && ownedIn(group.members).size === 0;
    return isWaiting ? 'its members have no partitions' : undefined;
  });
  return group;
}

/** Waits until the group is stable again, and every partition has an owner. */
async function whenReturned(control: Control, before: Group): Promise<void> {
  const wasEmptied = before.type !== 'classic' && before.type !== 'consumer';
  await control.until(async () => {
    const { state, members } = await findGroup(control.cluster, before.groupId);
    if (state === 'Empty' && !wasEmptied) throw control.interrupted('all its members have left');
    if (state !== 'Stable') return `it is still ${state}. ${POLLING_ADVICE}`;
    if (wasEmptied && members.length < before.members.length) return 'not all its members have rejoined';
    const [missing] = ownedIn(before.members).difference(ownedIn(members));
    return missing === undefined ? undefined : `no member has taken ${missing} back`;
  });
}

async function describeClassic({ cluster }: Control, groupId: string) {
  const { groups } = await cluster.toCoordinator(groupId, DESCRIBE_GROUPS, { groups: [groupId] }, (response) =>
    throwIfFailed(response.groups[0]!, `DescribeGroups for group ${groupId}`),
  );
  return groups[0]!;
}

async function visitClassicGroup(control: Control, before: Group): Promise<void> {
  const { cluster, signal } = control;
  const { groupId, assignor } = before;
  const { groupState, protocolType, members } = await describeClassic(control, groupId);
  // The group has begun to rebalance by itself, and describes no subscriptions meanwhile.
  if (groupState !== 'Stable') return visitClassicGroup(control, await whenAssigned(control, groupId));

  const isEager = EAGER_ASSIGNORS.includes(assignor) || topicsOf(before).length === 0;
  const { memberMetadata } = members[0]!;
  const protocols = [{ name: assignor, metadata: isEager ? memberMetadata : newSubscription(before, memberMetadata) }];
  const request = { groupId, sessionTimeoutMs: VISITOR_TIMEOUT_MS, rebalanceTimeoutMs: 0, protocolType, protocols };
  // A waiting JoinGroup holds back the responses behind it, so it needs a connection of its own.
  const link = await cluster.createChild().coordinator(groupId);
  const first = await link.send(JOIN_GROUP, request);
  if (first.errorCode !== ErrorCode.MEMBER_ID_REQUIRED) throwIfFailed(first, `JoinGroup for group ${groupId}`);

  const { memberId } = first;
  const join = () => link.send(JOIN_GROUP, { ...request, memberId }, { signal, timeoutMs: REQUEST_TIMEOUT_MS });
  try {
    let joining = join();
    let hasResponse = false;
    const onResponse = (): void => {
      hasResponse = true;
    };
    joining.then(onResponse, onResponse);
    await control.until(async () => {
      const isListed = (await describeClassic(control, groupId)).members.some((each) => each.memberId === memberId);
      return isListed || hasResponse ? undefined : 'the extra member has not joined';
    });
    if (hasResponse) throwIfFailed(await joining, `JoinGroup for group ${groupId}`);
    control.markBegun();
    // The rebalance continues without the visitor.
    if (isEager) return;

    control.obstacle = `its members have not rejoined. ${POLLING_ADVICE}`;
    while (!(await awaitRevocation(control, before, await joining))) joining = join();
  } finally {
    await cluster.toCoordinator(groupId, LEAVE_GROUP, { groupId, members: [{ memberId }] }, () => {});
  }
}

/** The subscription of a member that owns nothing. Other assignors than Kafka's may need their user data. */
function newSubscription(group: Group, ofMember: Buffer): Buffer {
  const userData = group.assignor === 'cooperative-sticky' ? null : readableSubscription(ofMember)?.userData;
  return writeSubscription(topicsOf(group), userData);
}

/**
 * Follows one generation of a cooperative group (KIP-429). In the first, the leader only withholds partitions. Their
 * owners revoke them and then rejoin, which proves that they have. Returns false if the generation has proved nothing.
 */
async function awaitRevocation(
  control: Control,
  before: Group,
  joined: Decoded<(typeof JOIN_GROUP)[1]>,
): Promise<boolean> {
  const { cluster, signal } = control;
  const { groupId } = before;
  const { memberId, generationId, protocolType, protocolName } = joined;
  const isCurrent = (response: { readonly errorCode: number }): boolean => {
    if (response.errorCode === ErrorCode.REBALANCE_IN_PROGRESS) return false;
    throwIfFailed(response, `the extra member of group ${groupId}`);
    return true;
  };
  throwIfFailed(joined, `JoinGroup for group ${groupId}`);
  if (joined.leader === memberId) throw control.interrupted('its leader has left');

  const identity = { groupId, memberId, generationId };
  const link = await cluster.coordinator(groupId);
  const synced = await link.send(
    SYNC_GROUP,
    { ...identity, protocolType, protocolName },
    { signal, timeoutMs: REQUEST_TIMEOUT_MS },
  );
  if (!isCurrent(synced)) return false;
  const owned = ownedIn(before.members);
  if (!namesOf(readableAssignment(synced.assignment)).isDisjointFrom(owned)) return true;

  const { groupState, members } = await describeClassic(control, groupId);
  if (groupState !== 'Stable') return false;
  const claimed = members.flatMap(({ memberMetadata }) => readableSubscription(memberMetadata)?.ownedPartitions ?? []);
  // The members are eager after all.
  if (claimed.every(({ partitions }) => partitions.length === 0)) return true;
  const assigned = namesOf(members.flatMap(({ memberAssignment }) => readableAssignment(memberAssignment)));
  if (owned.isSubsetOf(assigned)) throw nothingMoves(control, before);

  const obstacle = `its members have not revoked their partitions. ${POLLING_ADVICE}`;
  await control.until(async () => (isCurrent(await link.send(HEARTBEAT, identity)) ? obstacle : undefined));
  return true;
}

/** The coordinator gives the visitor a partition only after its owner has reported that it has revoked it (KIP-848). */
async function visitConsumerGroup(control: Control, before: Group): Promise<void> {
  const { cluster } = control;
  const { groupId } = before;
  // The range assignor gives a topic's only partition to the member whose ID sorts first.
  const memberId = `#${randomUuid(cluster.ports.random)}`;
  let memberEpoch = JOIN_GROUP_MEMBER_EPOCH;
  const heartbeat = async (fields: object = {}): Promise<void> => {
    const request = { groupId, memberId, memberEpoch, ...fields };
    ({ memberEpoch } = await cluster.toCoordinator(groupId, CONSUMER_GROUP_HEARTBEAT, request, (response) =>
      throwIfFailed(response, `ConsumerGroupHeartbeat for group ${groupId}`),
    ));
  };

  const subscribedTopicNames = topicsOf(before);
  await heartbeat({ subscribedTopicNames, rebalanceTimeoutMs: VISITOR_TIMEOUT_MS, topicPartitions: [] });
  control.markBegun();
  try {
    await control.until(async () => {
      await heartbeat();
      const { state, members } = await findGroup(cluster, groupId);
      const visitor = members.filter((member) => member.memberId === memberId);
      if (!ownedIn(visitor).isDisjointFrom(ownedIn(before.members))) return undefined;
      if (state === 'Stable') throw nothingMoves(control, before);
      return `its members have not revoked their partitions. ${POLLING_ADVICE}`;
    });
  } finally {
    const leave = { groupId, memberId, memberEpoch: LEAVE_GROUP_MEMBER_EPOCH };
    await cluster.toCoordinator(groupId, CONSUMER_GROUP_HEARTBEAT, leave, () => {});
  }
}

function nothingMoves(control: Control, { assignor, members }: Group): Error {
  const shape = `${count(ownedIn(members).size, 'partition')} for ${count(members.length, 'member')}`;
  return control.impossible(
    `the assignor ${assignor} moves no partition to another member, as the group has ${shape}. ` +
      'Give it more partitions than members, or expire its members instead',
  );
}

function topicsOf({ members }: Group): string[] {
  return [
    ...new Set(members.flatMap(({ topics, partitions }) => [...topics, ...partitions.map(({ topic }) => topic)])),
  ];
}

function ownedIn(members: readonly Member[]): Set<string> {
  return namesOf(members.flatMap(({ partitions }) => partitions));
}

function namesOf(partitions: readonly TopicPartition[]): Set<string> {
  return new Set(partitions.map(partitionName));
}
