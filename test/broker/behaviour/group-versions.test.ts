/** Tests older versions of the consumer group APIs. The expected values match Apache Kafka's. */
import { expect, it } from 'vitest';
import { ErrorCode } from '../../../protocol/errors.ts';
import * as api from '../../support/apis.ts';
import { startTestBroker, WITH_CONTROLLER } from '../../support/test-broker.ts';
import { NEVER_MS } from '../../support/timeouts.ts';

const UNKNOWN_ID = 'bWlzc2luZ21pc3NpbmdtaQ';

async function clientWithGroup() {
  const client = await (await startTestBroker({ 'offsets.topic.num.partitions': '1' })).connect();
  await client.request(api.createTopics, 7, { topics: [{ name: 'orders', numPartitions: 1, replicationFactor: 1 }] });
  await client.request(api.findCoordinator, 4, { keyType: 0, coordinatorKeys: ['g'] });
  return client;
}

function commitOf(name: string, generationId = -1) {
  const partitions = [{ partitionIndex: 0, committedOffset: 5 }];
  return { groupId: 'g', generationIdOrMemberEpoch: generationId, memberId: '', topics: [{ name, partitions }] };
}

it("before version 3, LeaveGroup returns the member's error as the top-level error", async () => {
  const client = await clientWithGroup();
  const request = { groupId: 'g', memberId: 'unknown' };
  expect(await client.request(api.leaveGroup, 2, request)).toMatchObject({ errorCode: ErrorCode.UNKNOWN_MEMBER_ID });
  const later = await client.request(api.leaveGroup, 3, { groupId: 'g', members: [{ memberId: 'unknown' }] });
  expect(later).toMatchObject({ errorCode: 0, members: [{ errorCode: ErrorCode.UNKNOWN_MEMBER_ID }] });
});

it('before version 7, JoinGroup returns an empty string if there is no protocol name', async () => {
  const client = await clientWithGroup();
  const request = { groupId: 'g', memberId: 'unknown', sessionTimeoutMs: NEVER_MS, protocolType: 'consumer' };
  const protocols = [{ name: 'range', metadata: Buffer.alloc(0) }];
  expect((await client.request(api.joinGroup, 6, { ...request, protocols })).protocolName).toBe('');
  expect((await client.request(api.joinGroup, 7, { ...request, protocols })).protocolName).toBeNull();
});

it('OffsetCommit for an unknown group returns ILLEGAL_GENERATION before version 9', async () => {
  const client = await clientWithGroup();
  const errorAt = async (version: number) =>
    (await client.request(api.offsetCommit, version, commitOf('orders', 1))).topics[0]?.partitions[0]?.errorCode;
  expect(await errorAt(8)).toBe(ErrorCode.ILLEGAL_GENERATION);
  expect(await errorAt(9)).toBe(ErrorCode.GROUP_ID_NOT_FOUND);
});

it('OffsetFetch reports a group-level error in the appropriate field for each version', async () => {
  // The offsets topic cannot be created, so there is no coordinator.
  const client = await (
    await startTestBroker({ ...WITH_CONTROLLER, 'offsets.topic.replication.factor': '3' })
  ).connect();
  const request = { groupId: 'g', topics: [{ name: 'orders', partitionIndexes: [4] }] };
  const partition = { partitionIndex: 4, committedOffset: -1, metadata: '', errorCode: ErrorCode.NOT_COORDINATOR };
  expect((await client.request(api.offsetFetch, 1, request)).topics).toMatchObject([{ partitions: [partition] }]);
  expect(await client.request(api.offsetFetch, 2, request)).toMatchObject({
    topics: [],
    errorCode: ErrorCode.NOT_COORDINATOR,
  });
  const groups = [{ groupId: 'g', topics: null }];
  expect((await client.request(api.offsetFetch, 8, { groups })).groups).toMatchObject([
    { groupId: 'g', errorCode: ErrorCode.NOT_COORDINATOR },
  ]);
});

it('OffsetCommit and OffsetFetch identify topics by ID in version 10 and later', async () => {
  const client = await clientWithGroup();
  const described = await client.request(api.metadata, 12, { topics: [{ name: 'orders' }] });
  const topicId = described.topics[0]!.topicId;
  const partitions = [{ partitionIndex: 0, committedOffset: 5 }];
  const commit = { groupId: 'g', generationIdOrMemberEpoch: -1, memberId: '' };
  const topics = [
    { topicId: UNKNOWN_ID, partitions },
    { topicId, partitions },
  ];
  const committed = await client.request(api.offsetCommit, 10, { ...commit, topics });
  expect(committed.topics.map(({ partitions }) => partitions[0]?.errorCode)).toEqual([ErrorCode.UNKNOWN_TOPIC_ID, 0]);

  const named = [UNKNOWN_ID, topicId].map((id) => ({ topicId: id, partitionIndexes: [0] }));
  for (const wanted of [named, null]) {
    const { groups } = await client.request(api.offsetFetch, 10, { groups: [{ groupId: 'g', topics: wanted }] });
    const ofOrders = groups[0]?.topics.find((topic) => topic.topicId === topicId);
    expect(ofOrders?.partitions).toMatchObject([{ committedOffset: 5, errorCode: 0 }]);
    const unknown = groups[0]?.topics.find((topic) => topic.topicId === UNKNOWN_ID);
    expect(unknown?.partitions[0]?.errorCode).toBe(wanted === null ? undefined : ErrorCode.UNKNOWN_TOPIC_ID);
  }
});

it('OffsetCommit rejects unknown topics and partitions individually', async () => {
  const client = await clientWithGroup();
  const partitions = [0, 7].map((partitionIndex) => ({ partitionIndex, committedOffset: 5 }));
  const topics = ['gone', 'orders'].map((name) => ({ name, partitions }));
  const response = await client.request(api.offsetCommit, 9, { ...commitOf('orders'), topics });
  const { UNKNOWN_TOPIC_OR_PARTITION } = ErrorCode;
  expect(response.topics.map((topic) => topic.partitions.map(({ errorCode }) => errorCode))).toEqual([
    [UNKNOWN_TOPIC_OR_PARTITION, UNKNOWN_TOPIC_OR_PARTITION],
    [0, UNKNOWN_TOPIC_OR_PARTITION],
  ]);
});

it('DeleteGroups version 3 and later returns an error message that explains why a group cannot be deleted', async () => {
  const client = await clientWithGroup();
  await client.request(api.offsetCommit, 9, commitOf('orders'));
  const remove = async (version: number, groupId: string) =>
    (await client.request(api.deleteGroups, version, { groupsNames: [groupId] })).results;
  const refused = { groupId: 'none', errorCode: ErrorCode.GROUP_ID_NOT_FOUND };
  expect(await remove(2, 'none')).toEqual([{ ...refused, errorMessage: null }]);
  expect(await remove(3, 'none')).toEqual([{ ...refused, errorMessage: 'group none not found' }]);
  expect(await remove(3, 'g')).toEqual([{ groupId: 'g', errorCode: ErrorCode.NONE, errorMessage: null }]);
});
