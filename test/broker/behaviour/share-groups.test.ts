/**
 * Protocol-level tests of share groups (KIP-932): permissions, `share.version` and metrics. Expected errors match
 * Apache Kafka.
 */
import { expect, it } from 'vitest';
import { AclOperation, AclPermission, PatternType, ResourceType } from '../../../protocol/acls.ts';
import { ErrorCode } from '../../../protocol/errors.ts';
import { buildBatch } from '../../../protocol/records/builder.ts';
import * as schema from '../../../protocol/schema/index.ts';
import * as api from '../../support/apis.ts';
import { startTestBroker } from '../../support/test-broker.ts';

const heartbeat = schema.SHARE_GROUP_HEARTBEAT;
const describeGroups = schema.SHARE_GROUP_DESCRIBE;
const describeOffsets = schema.DESCRIBE_SHARE_GROUP_OFFSETS;
const alterOffsets = schema.ALTER_SHARE_GROUP_OFFSETS;
const deleteOffsets = schema.DELETE_SHARE_GROUP_OFFSETS;
const readState = schema.READ_SHARE_GROUP_STATE;

const { NONE, GROUP_AUTHORIZATION_FAILED, TOPIC_AUTHORIZATION_FAILED, CLUSTER_AUTHORIZATION_FAILED } = ErrorCode;
const SMALL = { 'offsets.topic.num.partitions': '1', 'share.coordinator.state.topic.num.partitions': '1' };
const STANDARD = { ...SMALL, 'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer' };

const topics = ['jobs', 'secret'].map((topicName) => ({
  topicName,
  partitions: [{ partitionIndex: 0, startOffset: 1 }],
}));
const join = (groupId: string, ...names: string[]) => ({
  groupId,
  memberId: 'm',
  memberEpoch: 0,
  subscribedTopicNames: names,
});
const codes = (entries: readonly { readonly errorCode: number }[]) => entries.map(({ errorCode }) => errorCode);

/** Starts a broker on which the share group `mine` has reached offset 1 in two topics. */
async function prepared(settings: Record<string, string>) {
  const samsa = await startTestBroker(settings);
  const client = await samsa.connect();
  const created = topics.map(({ topicName: name }) => ({ name, numPartitions: 1, replicationFactor: 1 }));
  const { topicId } = (await client.request(api.createTopics, 7, { topics: created })).topics[0]!;
  await client.request(api.findCoordinator, 4, { coordinatorKeys: ['mine'] });
  await client.request(alterOffsets, 0, { groupId: 'mine', topics });
  return { samsa, client, topicId };
}

it('a client can access only the groups and topics it is authorized for, and cannot call the share coordinator directly', async () => {
  const { samsa, client: admin, topicId } = await prepared({ ...STANDARD, 'super.users': 'User:ANONYMOUS' });
  const allowed = {
    principal: 'User:ANONYMOUS',
    host: '*',
    permissionType: AclPermission.ALLOW,
    resourcePatternType: PatternType.LITERAL,
  };
  const creations = [
    { ...allowed, resourceType: ResourceType.GROUP, resourceName: 'mine', operation: AclOperation.ALL },
    { ...allowed, resourceType: ResourceType.GROUP, resourceName: 'read', operation: AclOperation.READ },
    { ...allowed, resourceType: ResourceType.TOPIC, resourceName: 'jobs', operation: AclOperation.READ },
  ];
  await admin.request(api.createAcls, 3, { creations });
  await admin.request(heartbeat, 1, join('read', 'secret'));
  const assigned = async () => (await admin.request(heartbeat, 1, join('read', 'secret'))).assignment?.topicPartitions;
  await expect.poll(assigned, { interval: 5 }).toHaveLength(1);
  const client = await (await samsa.restart(STANDARD)).connect();

  const beats = [join('theirs', 'jobs'), join('read', 'jobs', 'secret')].map((body) =>
    client.request(heartbeat, 1, body),
  );
  expect(codes(await Promise.all(beats))).toEqual([GROUP_AUTHORIZATION_FAILED, TOPIC_AUTHORIZATION_FAILED]);
  const described = await client.request(describeGroups, 1, { groupIds: ['theirs', 'read', 'mine'] });
  expect(codes(described.groups)).toEqual([GROUP_AUTHORIZATION_FAILED, TOPIC_AUTHORIZATION_FAILED, NONE]);

  const named = [{ topicName: 'secret', partitions: [0] }];
  const groups = [
    { groupId: 'theirs', topics: null },
    { groupId: 'mine', topics: null },
    { groupId: 'mine', topics: named },
  ];
  expect((await client.request(describeOffsets, 1, { groups })).groups).toMatchObject([
    { errorCode: GROUP_AUTHORIZATION_FAILED, topics: [] },
    { topics: [{ topicName: 'jobs', partitions: [{ startOffset: 1 }] }] },
    { topics: [{ partitions: [{ errorCode: TOPIC_AUTHORIZATION_FAILED, startOffset: -1 }] }] },
  ]);

  const altered = await client.request(alterOffsets, 0, { groupId: 'mine', topics });
  expect(codes(altered.responses.flatMap(({ partitions }) => partitions))).toEqual([NONE, TOPIC_AUTHORIZATION_FAILED]);
  const deleted = await client.request(deleteOffsets, 0, { groupId: 'mine', topics });
  expect(codes(deleted.responses)).toEqual([NONE, TOPIC_AUTHORIZATION_FAILED]);
  const foreign = [
    client.request(alterOffsets, 0, { groupId: 'theirs', topics }),
    client.request(deleteOffsets, 0, { groupId: 'read', topics }),
  ];
  expect(codes(await Promise.all(foreign))).toEqual([GROUP_AUTHORIZATION_FAILED, GROUP_AUTHORIZATION_FAILED]);

  const found = await client.request(api.findCoordinator, 6, { keyType: 2, coordinatorKeys: [`mine:${topicId}:0`] });
  const read = await client.request(readState, 0, {
    groupId: 'mine',
    topics: [{ topicId, partitions: [{ partition: 0 }] }],
  });
  expect(codes([...found.coordinators, ...read.results[0]!.partitions])).toEqual([
    CLUSTER_AUTHORIZATION_FAILED,
    CLUSTER_AUTHORIZATION_FAILED,
  ]);
});

it('share group lag is reported in responses and metrics until share groups are disabled with the share.version feature', async () => {
  const { samsa, client } = await prepared(SMALL);
  const records = buildBatch([1, 2, 3, 4].map((timestamp) => ({ timestamp, key: null, value: null })));
  await client.request(api.produce, 9, {
    acks: -1,
    topicData: [{ name: 'jobs', partitionData: [{ index: 0, records }] }],
  });
  const groups = [{ groupId: 'mine', topics: [{ topicName: 'jobs', partitions: [0] }] }];
  expect((await client.request(describeOffsets, 1, { groups })).groups[0]?.topics[0]?.partitions).toMatchObject([
    { startOffset: 1, lag: 3 },
  ]);
  const lags = (await samsa.broker.metrics()).find(({ name }) => name === 'kafka_sharegroup_lag');
  expect([...lags!.samples]).toContainEqual({ labels: { sharegroup: 'mine', topic: 'jobs', partition: 0 }, value: 3 });

  await client.request(api.updateFeatures, 1, {
    featureUpdates: [{ feature: 'share.version', maxVersionLevel: 0, upgradeType: 2 }],
  });
  const responses = [
    await client.request(heartbeat, 1, join('mine', 'jobs')),
    ...(await client.request(describeGroups, 1, { groupIds: ['mine'] })).groups,
    ...(await client.request(describeOffsets, 1, { groups })).groups,
    await client.request(alterOffsets, 0, { groupId: 'mine', topics }),
    await client.request(deleteOffsets, 0, { groupId: 'mine', topics }),
  ];
  expect(codes(responses)).toEqual(Array(5).fill(ErrorCode.UNSUPPORTED_VERSION));
});

it('the response to a request with thousands of partitions lists them in request order', async () => {
  const { client } = await prepared(SMALL);
  const indexes = Array.from({ length: 2500 }, (_, at) => at % 2);
  const partitions = indexes.map((partitionIndex) => ({ partitionIndex, startOffset: 0 }));
  const altered = await client.request(alterOffsets, 0, {
    groupId: 'mine',
    topics: [{ topicName: 'jobs', partitions }],
  });
  expect(codes(altered.responses[0]!.partitions)).toEqual(
    indexes.map((index) => (index === 0 ? NONE : ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)),
  );
  const groups = [{ groupId: 'mine', topics: [{ topicName: 'jobs', partitions: indexes }] }];
  const described = (await client.request(describeOffsets, 1, { groups })).groups[0]!.topics[0]!.partitions;
  expect(described.map(({ startOffset }) => startOffset)).toEqual(indexes.map((index) => (index === 0 ? 0 : -1)));
});
