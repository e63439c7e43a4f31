/** Tests the consumer group protocol (KIP-848) with raw requests. The expected errors match Apache Kafka's. */
import { expect, it } from 'vitest';
import { ErrorCode } from '../../../protocol/errors.ts';
import * as api from '../../support/apis.ts';
import { startTestBroker } from '../../support/test-broker.ts';

async function clientWithTopic(settings: Readonly<Record<string, string>> = {}) {
  const client = await (await startTestBroker({ 'offsets.topic.num.partitions': '1', ...settings })).connect();
  await client.request(api.createTopics, 7, { topics: [{ name: 'orders', numPartitions: 2, replicationFactor: 1 }] });
  await client.request(api.findCoordinator, 4, { keyType: 0, coordinatorKeys: ['g'] });
  return client;
}

const JOIN = {
  groupId: 'g',
  memberId: '',
  memberEpoch: 0,
  rebalanceTimeoutMs: 60_000,
  subscribedTopicNames: ['orders'],
  topicPartitions: [],
};

it('the broker assigns the member ID in ConsumerGroupHeartbeat v0, but later versions require the client to supply it', async () => {
  const client = await clientWithTopic();
  expect(await client.request(api.consumerGroupHeartbeat, 1, JOIN)).toMatchObject({
    errorCode: ErrorCode.INVALID_REQUEST,
    errorMessage: expect.stringContaining('blank MemberId'),
  });
  const joined = await client.request(api.consumerGroupHeartbeat, 0, JOIN);
  expect(joined).toMatchObject({ errorCode: 0, assignment: { topicPartitions: [{ partitions: [0, 1] }] } });
  expect(joined.memberId).toMatch(/^[\w-]{22}$/);

  const described = await client.request(api.consumerGroupDescribe, 1, { groupIds: ['g', 'none'] });
  const partitions = { topicPartitions: [{ topicName: 'orders', partitions: [0, 1] }] };
  expect(described.groups).toMatchObject([
    {
      groupId: 'g',
      groupState: 'Stable',
      groupEpoch: 2,
      assignorName: 'uniform',
      members: [{ memberId: joined.memberId, memberType: 1, assignment: partitions, targetAssignment: partitions }],
    },
    { groupId: 'none', errorCode: ErrorCode.GROUP_ID_NOT_FOUND },
  ]);
});

it('members must commit offsets with a request version that supports member epochs', async () => {
  const client = await clientWithTopic();
  const { memberId, memberEpoch } = await client.request(api.consumerGroupHeartbeat, 0, JOIN);
  const errorAt = async (version: number, epoch: number) => {
    const topics = [{ name: 'orders', partitions: [{ partitionIndex: 0, committedOffset: 5 }] }];
    const commit = { groupId: 'g', generationIdOrMemberEpoch: epoch, memberId: memberId!, topics };
    return (await client.request(api.offsetCommit, version, commit)).topics[0]?.partitions[0]?.errorCode;
  };
  expect(await errorAt(8, memberEpoch)).toBe(ErrorCode.UNSUPPORTED_VERSION);
  expect(await errorAt(9, memberEpoch - 1)).toBe(ErrorCode.STALE_MEMBER_EPOCH);
  expect(await errorAt(9, memberEpoch)).toBe(0);
  const fetch = async (epoch: number) => {
    const topics = [{ name: 'orders', partitionIndexes: [0] }];
    const groups = [{ groupId: 'g', memberId: memberId!, memberEpoch: epoch, topics }];
    return (await client.request(api.offsetFetch, 9, { groups })).groups[0];
  };
  expect(await fetch(memberEpoch)).toMatchObject({ topics: [{ partitions: [{ committedOffset: 5 }] }] });
  expect(await fetch(memberEpoch + 1)).toMatchObject({ errorCode: ErrorCode.STALE_MEMBER_EPOCH });
});

it('consumer group requests are rejected if the consumer rebalance protocol is disabled', async () => {
  const client = await clientWithTopic({ 'group.coordinator.rebalance.protocols': 'classic' });
  expect(await client.request(api.consumerGroupHeartbeat, 0, JOIN)).toMatchObject({
    errorCode: ErrorCode.UNSUPPORTED_VERSION,
  });
});
