/** `/v3/clusters/{id}/consumer-groups`: groups, their members and their lag. */

import { KafkaError } from '../../../../../protocol/errors.ts';
import { partitionName, type TopicPartition } from '../../../../../protocol/topic-partition.ts';
import type { Member } from '../../../../client/groups/descriptions.ts';
import { findGroup, type Group, type Lag, lagsOf, listGroupsForDisplay } from '../../../../client/groups/groups.ts';
import { progressOf } from '../../../../client/groups/progress.ts';
import { totalLag } from '../../../../client/groups/total-lag.ts';
import { RestError } from '../rest-error.ts';
import type { AddRoute, Resource, Scope } from './scope.ts';

const GROUPS = '/consumer-groups';

export function groupRoutes(route: AddRoute): void {
  route('GET', GROUPS, async (scope) => {
    const { cluster } = scope.client;
    const data = [];
    for (const { groupId, type } of await listGroupsForDisplay(cluster)) {
      // Skip other group types, because the REST Proxy API can represent only classic and consumer groups.
      if (type !== 'classic' && type !== 'consumer') continue;
      data.push(groupResource(scope, await findGroup(cluster, groupId)));
    }
    return scope.list('KafkaConsumerGroup', ['consumer-groups'], data);
  });

  route('GET', `${GROUPS}/:group`, async (scope) => groupResource(scope, await groupIn(scope)));

  route('GET', `${GROUPS}/:group/consumers`, async (scope) => {
    const { groupId, members } = await groupIn(scope);
    const data = members.map((member) => consumerResource(scope, groupId, member));
    return scope.list('KafkaConsumer', ['consumer-groups', groupId, 'consumers'], data);
  });

  route('GET', `${GROUPS}/:group/consumers/:consumer`, async (scope) => {
    const { groupId, members } = await groupIn(scope);
    return consumerResource(scope, groupId, memberNamed(members, scope.params.consumer));
  });

  route('GET', `${GROUPS}/:group/consumers/:consumer/assignments`, async (scope) => {
    const { groupId, members } = await groupIn(scope);
    const { memberId, partitions } = memberNamed(members, scope.params.consumer);
    const data = partitions.map((each) => assignmentResource(scope, groupId, memberId, each));
    const path = ['consumer-groups', groupId, 'consumers', memberId, 'assignments'];
    return scope.list('KafkaConsumerAssignment', path, data);
  });

  route('GET', `${GROUPS}/:group/lags`, async (scope) => {
    const { group } = scope.params;
    const data = (await lagsIn(scope)).map((lag) => lagResource(scope, group, lag));
    return scope.list('KafkaConsumerLag', ['consumer-groups', group, 'lags'], data);
  });

  route('GET', `${GROUPS}/:group/lags/:topic/partitions/:partition`, async (scope) => {
    const { group, topic, partition } = scope.params;
    const lags = await lagsIn(scope);
    const found = lags.find((lag) => lag.topic === topic && String(lag.partition) === partition);
    if (found === undefined) throw new RestError(404, `Consumer group ${group} has no lag for ${topic}-${partition}.`);
    return lagResource(scope, group, found);
  });

  route('GET', `${GROUPS}/:group/lag-summary`, async (scope) => {
    const { group } = scope.params;
    const lags = (await lagsIn(scope)).map(known);
    const [most] = lags.toSorted((a, b) => b.lag - a.lag);
    if (most === undefined) throw new RestError(404, `Consumer group ${group} has no offsets.`);

    const { topic, partition, lag, member } = most;
    return scope.resource('KafkaConsumerLagSummary', ['consumer-groups', group, 'lag-summary'], {
      consumer_group_id: group,
      max_lag_consumer_id: member?.memberId ?? '',
      max_lag_instance_id: member?.instanceId ?? null,
      max_lag_client_id: member?.clientId ?? '',
      max_lag_topic_name: topic,
      max_lag_partition_id: partition,
      max_lag: lag,
      total_lag: totalLag(lags) ?? 0,
      max_lag_consumer: scope.related('consumer-groups', group, 'consumers', member?.memberId ?? ''),
      max_lag_partition: scope.related('topics', topic, 'partitions', partition),
    });
  });
}

/**
 * Returns the lag entry if its lag is known, and throws otherwise. Confluent's API cannot represent an unknown lag, and
 * reporting 0 would imply that the group has caught up.
 */
function known({ end, lag, ...rest }: Lag): Lag & { readonly end: number; readonly lag: number } {
  if (end !== null && lag !== null) return { ...rest, end, lag };
  const why = end === null ? 'it has no leader' : 'the position of the group is unknown';
  throw new KafkaError('LEADER_NOT_AVAILABLE', `the lag of ${partitionName(rest)} is unknown: ${why}`);
}

function groupIn({ client, params }: Scope): Promise<Group> {
  return findGroup(client.cluster, params.group);
}

async function lagsIn(scope: Scope): Promise<Lag[]> {
  const { cluster } = scope.client;
  const group = await groupIn(scope);
  if (group.type === 'share') return lagsOf(cluster, group);
  // As in Kafka's tools, a partition is omitted if the group has no known position there.
  const { partitions } = await progressOf(cluster, group);
  return partitions.filter(({ offset, end, lag }) => offset !== null || end === null || lag !== null);
}

/**
 * Converts a group state to the REST Proxy's format. For example, `PreparingRebalance` becomes `PREPARING_REBALANCE`.
 */
function stateName(state: string): string {
  return state.replaceAll(/(?<=[a-z])([A-Z])/g, '_$1').toUpperCase();
}

function groupResource(scope: Scope, { groupId, type, state, coordinator, assignor, members }: Group): Resource {
  const path = ['consumer-groups', groupId];
  return scope.resource('KafkaConsumerGroup', path, {
    consumer_group_id: groupId,
    is_simple: type === 'classic' && members.length === 0 && assignor === '',
    partition_assignor: assignor,
    state: stateName(state),
    type: type.toUpperCase(),
    coordinator: scope.related('brokers', coordinator),
    consumers: scope.related(...path, 'consumers'),
    lag_summary: scope.related(...path, 'lag-summary'),
  });
}

function consumerResource(scope: Scope, groupId: string, { memberId, instanceId, clientId }: Member): Resource {
  const path = ['consumer-groups', groupId, 'consumers', memberId];
  return scope.resource('KafkaConsumer', path, {
    consumer_group_id: groupId,
    consumer_id: memberId,
    instance_id: instanceId,
    client_id: clientId,
    assignments: scope.related(...path, 'assignments'),
  });
}

function memberNamed(members: readonly Member[], consumer: string): Member {
  const found = members.find(({ memberId }) => memberId === consumer);
  if (found === undefined) throw new RestError(404, `the group has no member ${consumer}`);
  return found;
}

function assignmentResource(scope: Scope, groupId: string, memberId: string, { topic, partition }: TopicPartition) {
  const group = ['consumer-groups', groupId];
  const at = [topic, 'partitions', partition];
  return scope.resource('KafkaConsumerAssignment', [...group, 'consumers', memberId, 'assignments', ...at], {
    consumer_group_id: groupId,
    consumer_id: memberId,
    topic_name: topic,
    partition_id: partition,
    partition: scope.related('topics', ...at),
    lag: scope.related(...group, 'lags', ...at),
  });
}

function lagResource(scope: Scope, groupId: string, position: Lag): Resource {
  const { topic, partition, offset, end, lag, member } = known(position);
  return scope.resource('KafkaConsumerLag', ['consumer-groups', groupId, 'lags', topic, 'partitions', partition], {
    consumer_group_id: groupId,
    topic_name: topic,
    partition_id: partition,
    consumer_id: member?.memberId ?? '',
    instance_id: member?.instanceId ?? null,
    client_id: member?.clientId ?? '',
    current_offset: offset ?? end - lag,
    log_end_offset: end,
    lag,
  });
}
