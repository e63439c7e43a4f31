/** Tests `samsa.coordinator.max.state.bytes`, which limits each kind of coordinator state (ADR 0078). */

import { expect, it } from 'vitest';
import { ErrorCode } from '../../../protocol/errors.ts';
import { listGroupsRequest, listGroupsResponse } from '../../../protocol/schema/16-list-groups.ts';
import {
  shareGroupHeartbeatRequest,
  shareGroupHeartbeatResponse,
} from '../../../protocol/schema/76-share-group-heartbeat.ts';
import {
  alterShareGroupOffsetsRequest,
  alterShareGroupOffsetsResponse,
} from '../../../protocol/schema/91-alter-share-group-offsets.ts';
import * as api from '../../support/apis.ts';
import type { RawClient } from '../../support/raw-client.ts';
import { startTestBroker } from '../../support/test-broker.ts';

const shareGroupHeartbeat = [shareGroupHeartbeatRequest, shareGroupHeartbeatResponse] as const;
const alterShareGroupOffsets = [alterShareGroupOffsetsRequest, alterShareGroupOffsetsResponse] as const;
const listGroups = [listGroupsRequest, listGroupsResponse] as const;

const KEY = 'samsa.coordinator.max.state.bytes';
/** The documented limits for 20,480 bytes: 2 KiB per group, and 512 bytes per offset and per transactional ID. */
const MAX_GROUPS = 10;
const MAX_OFFSETS = 40;
const MAX_IDS = 40;
const SETTINGS = {
  'share.coordinator.state.topic.num.partitions': '1',
  'offsets.topic.num.partitions': '3',
  'transaction.state.log.num.partitions': '3',
  [KEY]: '20480',
};
const { NONE } = ErrorCode;

async function start() {
  const samsa = await startTestBroker(SETTINGS);
  const client = await samsa.connect();
  const topics = [{ name: 'orders', numPartitions: 10, replicationFactor: 1 }];
  await client.request(api.createTopics, 7, { topics });
  for (const keyType of [0, 1]) await client.request(api.findCoordinator, 4, { keyType, coordinatorKeys: ['g'] });
  return { broker: samsa.broker, client };
}

/** Stores one more item, such as a group, under the given ID. Returns the error code. */
type Add = (client: RawClient, id: string) => Promise<number>;

/** Keeps adding items until the broker rejects one. */
async function fill(client: RawClient, add: Add): Promise<{ count: number; errorCode: number }> {
  for (let count = 0; ; count++) {
    const errorCode = await add(client, `fill-${count}`);
    if (errorCode !== NONE || count === 100) return { count, errorCode };
  }
}

async function commitAll(client: RawClient, groupId: string, indexes = [0], committedMetadata = ''): Promise<number[]> {
  const partitions = indexes.map((partitionIndex) => ({ partitionIndex, committedOffset: 1, committedMetadata }));
  const request = { groupId, generationIdOrMemberEpoch: -1, topics: [{ name: 'orders', partitions }] };
  const { topics } = await client.request(api.offsetCommit, 9, request);
  return topics[0]!.partitions.map(({ errorCode }) => errorCode);
}

const commit: Add = async (client, groupId) => (await commitAll(client, groupId))[0]!;

function join(client: RawClient, version: number, groupId: string, memberId = '', metadata = Buffer.alloc(1)) {
  const timeouts = { sessionTimeoutMs: 600_000, rebalanceTimeoutMs: 600_000 };
  const protocols = [{ name: 'range', metadata }];
  return client.request(api.joinGroup, version, { groupId, memberId, protocolType: 'test', protocols, ...timeouts });
}

function joinConsumer(client: RawClient, groupId: string, subscribedTopicNames = ['orders']) {
  const request = { groupId, memberId: 'a', rebalanceTimeoutMs: 600_000, subscribedTopicNames, topicPartitions: [] };
  return client.request(api.consumerGroupHeartbeat, 1, request);
}

function joinStreams(client: RawClient, groupId: string) {
  const topology = { subtopologies: [{ subtopologyId: '0', sourceTopics: ['orders'] }] };
  const first = { rebalanceTimeoutMs: 600_000, topology, activeTasks: [], standbyTasks: [], warmupTasks: [] };
  return client.request(api.streamsGroupHeartbeat, 1, { groupId, memberId: 'a', ...first });
}

function initProducer(client: RawClient, transactionalId: string) {
  const request = { transactionalId, transactionTimeoutMs: 600_000, producerId: -1, producerEpoch: -1 };
  return client.request(api.initProducerId, 4, request);
}

const addId: Add = async (client, id) => (await initProducer(client, id)).errorCode;

it('transactional IDs that fill their limit lock out nothing else, and the limit can be raised at once', async () => {
  const { broker, client } = await start();
  const filled = await fill(client, addId);
  expect((await joinConsumer(client, 'unrelated')).errorCode).toBe(NONE);
  expect(await commit(client, 'other')).toBe(NONE);
  expect(await addId(client, 'fill-0')).toBe(NONE);
  expect(filled).toEqual({ count: MAX_IDS, errorCode: ErrorCode.POLICY_VIOLATION });
  expect(broker.problems()).toEqual([expect.stringContaining('40 of at most 40 transactional IDs')]);
  const used = (await broker.metrics()).find(({ name }) => name === 'samsa_limit_used')!;
  expect([...used.samples]).toContainEqual({ labels: { limit: 'transactional-ids' }, value: MAX_IDS });

  const configs = [{ name: KEY, configOperation: 0, value: '1000000' }];
  await client.request(api.incrementalAlterConfigs, 1, { resources: [{ resourceType: 4, resourceName: '', configs }] });
  expect(await addId(client, 'one more')).toBe(NONE);
  expect(broker.problems()).toEqual([]);
});

it.each<[string, Add]>([
  ['groups that only commit', commit],
  ['classic groups', async (client, id) => (await join(client, 3, id)).errorCode],
  ['consumer groups', async (client, id) => (await joinConsumer(client, id)).errorCode],
  ['streams groups', async (client, id) => (await joinStreams(client, id)).errorCode],
  [
    'share groups',
    async (client, groupId) => {
      const request = { groupId, memberId: 'a', subscribedTopicNames: ['missing'] };
      return (await client.request(shareGroupHeartbeat, 1, request)).errorCode;
    },
  ],
  [
    'share groups that only have offsets',
    async (client, groupId) => {
      const topics = [{ topicName: 'orders', partitions: [{ partitionIndex: 0, startOffset: 0 }] }];
      return (await client.request(alterShareGroupOffsets, 0, { groupId, topics })).errorCode;
    },
  ],
])('new %s are refused at the limit, while existing groups and transactions work', async (_kind, add) => {
  const { client } = await start();
  await commit(client, 'existing');
  expect(await fill(client, add)).toEqual({ count: MAX_GROUPS - 1, errorCode: ErrorCode.GROUP_MAX_SIZE_REACHED });
  expect(await commitAll(client, 'existing', [1])).toEqual([NONE]);
  expect((await joinConsumer(client, 'existing')).errorCode).toBe(NONE);
  expect(await addId(client, 'new')).toBe(NONE);
  expect((await client.request(listGroups, 4, {})).groups).toHaveLength(MAX_GROUPS);
});

it('at the limit of offsets, known ones can be committed, and deleting a group makes space for new ones', async () => {
  const { client } = await start();
  const all = Array.from({ length: 10 }, (_, partition) => partition);
  const filled = await fill(client, async (_, groupId) => Math.max(...(await commitAll(client, groupId, all))));
  expect(filled).toEqual({ count: MAX_OFFSETS / 10, errorCode: ErrorCode.INVALID_COMMIT_OFFSET_SIZE });
  expect(await commitAll(client, 'fill-0', [3], 'metadata')).toEqual([NONE]);
  await client.request(api.deleteGroups, 2, { groupsNames: ['fill-0'] });
  expect(await commit(client, 'new')).toBe(NONE);
});

it('far more task offsets than a streams group has tasks are ignored, and the heartbeat succeeds', async () => {
  const { client } = await start();
  const retained = async (groupId: string, length: number) => {
    const { memberEpoch } = await joinStreams(client, groupId);
    const taskOffsets = Array.from({ length }, (_, i) => ({ subtopologyId: `${i}`, partition: 0, offset: 1 }));
    const beat = { groupId, memberId: 'a', memberEpoch, taskOffsets };
    expect((await client.request(api.streamsGroupHeartbeat, 1, beat)).errorCode).toBe(NONE);
    const { groups } = await client.request(api.streamsGroupDescribe, 1, { groupIds: [groupId] });
    return groups[0]!.members[0]!.taskOffsets.length;
  };
  expect([await retained('first', 800), await retained('second', 5000)]).toEqual([800, 0]);
});
