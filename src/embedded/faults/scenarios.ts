/** Common failures by name. Each consists of ordinary Kafka requests, so clients see what they would see on Kafka. */
import { LATEST_TIMESTAMP, LEAVE_GROUP_MEMBER_EPOCH } from '../../../protocol/constants.ts';
import { ErrorCode, KafkaError } from '../../../protocol/errors.ts';
import { LEAVE_GROUP } from '../../../protocol/schema/13-leave-group.ts';
import { DESCRIBE_TRANSACTIONS } from '../../../protocol/schema/65-describe-transactions.ts';
import { SHARE_GROUP_HEARTBEAT } from '../../../protocol/schema/76-share-group-heartbeat.ts';
import { STREAMS_GROUP_HEARTBEAT } from '../../../protocol/schema/88-streams-group-heartbeat.ts';
import { partitionName } from '../../../protocol/topic-partition.ts';
import type { Cluster } from '../../client/cluster.ts';
import { listOffsets } from '../../client/consume/offsets.ts';
import { throwIfFailed } from '../../client/errors.ts';
import { findGroup, type Group } from '../../client/groups/groups.ts';
import { moveOffsets, planReset, positionsOf } from '../../client/groups/reset-offsets.ts';
import { IdempotentProducer } from '../../client/produce/idempotent-producer.ts';
import type { SharedParts } from '../shared-parts.ts';
import type { Control } from './control.ts';

type Parts = Pick<SharedParts, 'faults' | 'heartbeats'>;

export async function expireMembers(control: Control, parts: Parts, groupId: string): Promise<void> {
  const group = await findGroup(control.cluster, groupId);
  if (group.members.length === 0) throw control.impossible('it has none');
  await removeMembers(control.cluster, group);
  if (control.waits) await whenNoticed(control, parts, group);
}

/** Until a removed member notices, it keeps consuming from its old positions. One that has rejoined has dropped them. */
function whenNoticed(control: Control, { heartbeats }: Parts, removed: Group): Promise<void> {
  const { groupId } = removed;
  return control.until(async () => {
    const current = Map.groupBy((await findGroup(control.cluster, groupId)).members, ({ clientId }) => clientId);
    const awaited = removed.members.filter(({ memberId }) => heartbeats.willRejoin(groupId, memberId));
    for (const [clientId, { length }] of Map.groupBy(awaited, (member) => member.clientId)) {
      if ((current.get(clientId)?.length ?? 0) < length) return `client ${clientId} has not noticed its removal`;
    }
    return undefined;
  });
}

/** Removes the members from their group, as their session timeouts would. */
export async function removeMembers(cluster: Cluster, { groupId, type, members }: Group): Promise<void> {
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
  control: Control,
  parts: Parts,
  groupId: string,
  { topic, partition, offset }: { readonly topic?: string; readonly partition?: number; readonly offset?: number },
): Promise<void> {
  const { cluster } = control;
  // A consumer that commits periodically may have read a topic without having an offset in it yet.
  const assigned = (await findGroup(cluster, groupId)).members.flatMap((member) => member.partitions);
  const subscribed = assigned.map((each) => each.topic);
  const topics = topic === undefined ? await positionsOf(cluster, groupId, [], subscribed) : [{ topic }];
  const partitions = partition === undefined ? undefined : [partition];
  const selections = topics.map((each) => ({ topic: each.topic, partitions }));
  const spec = offset === undefined ? ({ kind: 'earliest' } as const) : ({ kind: 'offset', offset } as const);
  const moves = await planReset(cluster, groupId, spec, selections);

  const ends = await listOffsets(cluster, moves, LATEST_TIMESTAMP);
  if (moves.every((move) => move.to >= ends.get(partitionName(move))!)) {
    const names = [...new Set(moves.map((move) => move.topic))].join(', ');
    throw control.impossible(`there is no record ${offset === undefined ? '' : `from offset ${offset} `}in ${names}`);
  }

  // Only the offsets of an empty group can be reset, so keep its members from rejoining until then.
  const barrier = parts.faults.inject({ group: groupId, barrier: true, optional: true });
  let group: Group;
  try {
    group = await findGroup(cluster, groupId);
    await removeMembers(cluster, group);
    await moveOffsets(cluster, groupId, moves);
  } finally {
    barrier.remove();
  }
  if (control.waits) await whenNoticed(control, parts, group);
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
