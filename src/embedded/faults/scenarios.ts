/** Common failures by name. Each consists of ordinary Kafka requests, so clients see what they would see on Kafka. */
import { JOIN_GROUP_MEMBER_EPOCH, LEAVE_GROUP_MEMBER_EPOCH } from '../../../protocol/constants.ts';
import { ErrorCode, KafkaError } from '../../../protocol/errors.ts';
import { JOIN_GROUP } from '../../../protocol/schema/11-join-group.ts';
import { LEAVE_GROUP } from '../../../protocol/schema/13-leave-group.ts';
import { DESCRIBE_GROUPS } from '../../../protocol/schema/15-describe-groups.ts';
import { DESCRIBE_TRANSACTIONS } from '../../../protocol/schema/65-describe-transactions.ts';
import { CONSUMER_GROUP_HEARTBEAT } from '../../../protocol/schema/68-consumer-group-heartbeat.ts';
import { SHARE_GROUP_HEARTBEAT } from '../../../protocol/schema/76-share-group-heartbeat.ts';
import { STREAMS_GROUP_HEARTBEAT } from '../../../protocol/schema/88-streams-group-heartbeat.ts';
import type { Cluster } from '../../client/cluster.ts';
import { throwIfFailed } from '../../client/errors.ts';
import { findGroup, type Group } from '../../client/groups/groups.ts';
import { moveOffsets, planReset } from '../../client/groups/reset-offsets.ts';
import { IdempotentProducer } from '../../client/produce/idempotent-producer.ts';
import { sleep } from '../../common/async/sleep.ts';
import { randomUuid } from '../../common/platform/random.ts';
import type { FaultInjector } from './active-fault.ts';

const POLL_MS = 50;
/** The session and rebalance timeout of the member that forces a rebalance. Within Kafka's default limits. */
const VISITOR_TIMEOUT_MS = 30_000;

/** Removes all members from a group, as their session timeouts would. */
export async function expireMembers(cluster: Cluster, groupId: string): Promise<void> {
  const { type, members } = await findGroup(cluster, groupId);
  const check = (response: { readonly errorCode: number }): void => {
    // A member may have left in the meantime.
    if (response.errorCode !== ErrorCode.UNKNOWN_MEMBER_ID) throwIfFailed(response, `group ${groupId}`);
  };
  if (members.length === 0) return;
  if (type === 'classic' || type === 'consumer') {
    const leavers = members.map(({ memberId, instanceId }) => ({ memberId, groupInstanceId: instanceId }));
    await cluster.toCoordinator(groupId, LEAVE_GROUP, { groupId, members: leavers }, check);
    return;
  }
  for (const { memberId } of members) {
    const leave = { groupId, memberId, memberEpoch: LEAVE_GROUP_MEMBER_EPOCH };
    if (type === 'share') await cluster.toCoordinator(groupId, SHARE_GROUP_HEARTBEAT, leave, check);
    else await cluster.toCoordinator(groupId, STREAMS_GROUP_HEARTBEAT, leave, check);
  }
}

export async function redeliver(
  cluster: Cluster,
  faults: FaultInjector,
  groupId: string,
  { topic, partition, offset }: { readonly topic?: string; readonly partition?: number; readonly offset?: number },
): Promise<void> {
  await findGroup(cluster, groupId);
  const spec = offset === undefined ? ({ kind: 'earliest' } as const) : ({ kind: 'offset', offset } as const);
  const topics = topic === undefined ? await planReset(cluster, groupId, spec) : [{ topic }];
  const partitions = partition === undefined ? undefined : [partition];
  const selections = topics.map((each) => ({ topic: each.topic, partitions }));
  const moves = await planReset(cluster, groupId, spec, selections);
  // Only the offsets of an empty group can be reset, so keep its members from rejoining until then.
  const barrier = faults.inject({ group: groupId, barrier: true, optional: true });
  try {
    await expireMembers(cluster, groupId);
    await moveOffsets(cluster, groupId, moves);
  } finally {
    barrier.remove();
  }
}

/** Waits until the group is stable, and then has another member join and leave it. */
export async function rebalance(cluster: Cluster, groupId: string, timeoutMs: number): Promise<void> {
  const { clock } = cluster.ports;
  const deadlineMs = clock.monotonic() + timeoutMs;
  const whenStable = async (meanwhile = async (): Promise<void> => {}): Promise<Group> => {
    for (;;) {
      const group = await findGroup(cluster, groupId);
      if (group.state === 'Stable') return group;
      if (clock.monotonic() >= deadlineMs) {
        const message = `cannot rebalance group ${groupId}: it is still ${group.state} after ${timeoutMs} ms`;
        throw new KafkaError('REQUEST_TIMED_OUT', message);
      }
      await sleep(clock, POLL_MS);
      await meanwhile();
    }
  };
  const group = await whenStable();
  if (group.type === 'classic') await visitClassicGroup(cluster, groupId);
  else if (group.type === 'consumer') await visitConsumerGroup(cluster, group, whenStable);
  // A streams member needs the application's topology, and a share group revokes nothing when a member joins.
  else await expireMembers(cluster, groupId);
}

/** The join starts a rebalance, which continues after the visitor has left, so it is never assigned a partition. */
async function visitClassicGroup(cluster: Cluster, groupId: string): Promise<void> {
  const link = await cluster.coordinator(groupId);
  const [described] = (await link.send(DESCRIBE_GROUPS, { groups: [groupId] })).groups;
  const [member] = described?.members ?? [];
  // The group has begun to rebalance by itself.
  if (described?.groupState !== 'Stable' || member === undefined) return;
  const protocols = [{ name: described.protocolData, metadata: member.memberMetadata }];
  const { protocolType } = described;
  const join = { groupId, sessionTimeoutMs: VISITOR_TIMEOUT_MS, rebalanceTimeoutMs: 0, protocolType, protocols };
  const first = await link.send(JOIN_GROUP, join);
  if (first.errorCode !== ErrorCode.MEMBER_ID_REQUIRED) throwIfFailed(first, `JoinGroup for group ${groupId}`);
  const { memberId } = first;
  await Promise.all([
    link.send(JOIN_GROUP, { ...join, memberId }),
    link.send(LEAVE_GROUP, { groupId, members: [{ memberId }] }),
  ]);
}

/** The visitor stays until the members have revoked its share of the partitions. Otherwise they would notice nothing. */
async function visitConsumerGroup(
  cluster: Cluster,
  { groupId, members }: Group,
  whenStable: (meanwhile: () => Promise<void>) => Promise<unknown>,
): Promise<void> {
  const memberId = randomUuid(cluster.ports.random);
  let memberEpoch = JOIN_GROUP_MEMBER_EPOCH;
  const heartbeat = async (fields: object = {}): Promise<void> => {
    const request = { groupId, memberId, memberEpoch, ...fields };
    ({ memberEpoch } = await cluster.toCoordinator(groupId, CONSUMER_GROUP_HEARTBEAT, request, (response) =>
      throwIfFailed(response, `ConsumerGroupHeartbeat for group ${groupId}`),
    ));
  };
  const topics = members.flatMap((member) => [...member.topics, ...member.partitions.map(({ topic }) => topic)]);
  const subscribedTopicNames = [...new Set(topics)];
  await heartbeat({ subscribedTopicNames, rebalanceTimeoutMs: VISITOR_TIMEOUT_MS, topicPartitions: [] });
  try {
    await whenStable(heartbeat);
  } finally {
    await heartbeat({ memberEpoch: LEAVE_GROUP_MEMBER_EPOCH });
  }
}

/** Takes over a transactional ID, like Kafka's `Admin.fenceProducers`. */
export async function fenceProducer(cluster: Cluster, transactionalId: string): Promise<void> {
  // Check first, because InitProducerId would create a misspelled ID and fence nobody.
  await cluster.toCoordinator(
    transactionalId,
    DESCRIBE_TRANSACTIONS,
    { transactionalIds: [transactionalId] },
    ({ transactionStates: [state] }) => {
      if (state?.errorCode === ErrorCode.TRANSACTIONAL_ID_NOT_FOUND) {
        throw new KafkaError('TRANSACTIONAL_ID_NOT_FOUND', `no producer has the transactional ID ${transactionalId}`);
      }
      throwIfFailed(state!, `DescribeTransactions for ${transactionalId}`);
    },
    { kind: 'transaction' },
  );
  await IdempotentProducer.initTransactional(cluster, transactionalId);
}
