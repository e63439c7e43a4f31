/** Tests streams groups (KIP-1071) with raw requests. The expected errors and messages match Apache Kafka's. */
import { expect, it } from 'vitest';
import { AclOperation, CLUSTER_NAME, ResourceType } from '../../../protocol/acls.ts';
import { ConfigResourceType } from '../../../protocol/constants.ts';
import { ErrorCode } from '../../../protocol/errors.ts';
import {
  shareGroupHeartbeatRequest,
  shareGroupHeartbeatResponse,
} from '../../../protocol/schema/76-share-group-heartbeat.ts';
import * as api from '../../support/apis.ts';
import { eventually } from '../../support/eventually.ts';
import { startTestBroker } from '../../support/test-broker.ts';

const LITERAL = 3;
const PREFIXED = 4;
const DENY = 2;
const ALLOW = 3;
const WITH_ACLS = {
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'allow.everyone.if.no.acl.found': 'true',
};

/** Starts a broker, and returns helpers for a member that reads `orders` and keeps its state in `store`. */
async function start(settings: Readonly<Record<string, string>> = {}, replicationFactor = 0) {
  const client = await (await startTestBroker({ 'offsets.topic.num.partitions': '1', ...settings })).connect();
  await client.request(api.createTopics, 7, { topics: [{ name: 'orders', numPartitions: 2, replicationFactor: 1 }] });
  await client.request(api.findCoordinator, 4, { keyType: 0, coordinatorKeys: ['g'] });
  const store = { name: 'store', replicationFactor, topicConfigs: [{ key: 'cleanup.policy', value: 'compact' }] };
  const topology = { subtopologies: [{ subtopologyId: '0', sourceTopics: ['orders'], stateChangelogTopics: [store] }] };
  const first = { rebalanceTimeoutMs: 60_000, topology, activeTasks: [], standbyTasks: [], warmupTasks: [] };
  const join = (version = 1, sent = topology) =>
    client.request(api.streamsGroupHeartbeat, version, { groupId: 'g', memberId: 'a', ...first, topology: sent });
  /** Denies one operation on a resource, and allows all others. */
  const deny = (operation: number, resourceType: number, resourceName: string) => {
    const acl = { resourceType, resourceName, resourcePatternType: LITERAL, principal: 'User:ANONYMOUS', host: '*' };
    const creations = [
      { ...acl, operation: AclOperation.ALL, permissionType: ALLOW },
      { ...acl, operation, permissionType: DENY },
    ];
    return client.request(api.createAcls, 3, { creations });
  };
  const describe = async () => (await client.request(api.streamsGroupDescribe, 1, { groupIds: ['g'] })).groups[0];
  return { client, join, deny, describe };
}

it("the broker creates a streams group's internal topics and assigns tasks, even if the client has CREATE permission only on those topics and not on the cluster", async () => {
  const { client, join, deny, describe } = await start(WITH_ACLS);
  await deny(AclOperation.CREATE, ResourceType.CLUSTER, CLUSTER_NAME);
  expect(await join()).toMatchObject({
    activeTasks: [],
    status: [{ statusCode: 3, statusDetail: expect.stringMatching(/internal topics.*: store$/) }],
  });
  await eventually(async () =>
    expect(await join(0)).toMatchObject({ activeTasks: [{ partitions: [0, 1] }], status: [] }),
  );
  expect(await describe()).toMatchObject({
    groupState: 'Stable',
    topology: { subtopologies: [{ stateChangelogTopics: [{ name: 'store', partitions: 2 }] }] },
  });
  const resources = [
    { resourceType: ConfigResourceType.TOPIC, resourceName: 'store', configurationKeys: ['cleanup.policy'] },
  ];
  const { results } = await client.request(api.describeConfigs, 4, { resources });
  expect(results[0]?.configs).toMatchObject([{ value: 'compact' }]);
});

it('a heartbeat that is too large to store is rejected with INVALID_REQUEST', async () => {
  const { client, join } = await start();
  await eventually(async () => expect(await join()).toMatchObject({ errorCode: 0 }));
  const names = Array.from({ length: 1200 }, (_, i) => `${i}`.padEnd(1000, 'x'));
  const member = { memberId: 'b', rebalanceTimeoutMs: 60_000 };
  const refused = { errorCode: ErrorCode.INVALID_REQUEST, errorMessage: expect.stringContaining('max.message.bytes') };
  const streams = {
    groupId: 's',
    ...member,
    activeTasks: [],
    standbyTasks: [],
    warmupTasks: [],
    topology: { subtopologies: [{ subtopologyId: '0', sourceTopics: ['orders'] }] },
    clientTags: names.map((key) => ({ key, value: '' })),
  };
  expect(await client.request(api.streamsGroupHeartbeat, 1, streams)).toMatchObject(refused);
  const consumer = { groupId: 'c', ...member, subscribedTopicNames: names, topicPartitions: [] };
  expect(await client.request(api.consumerGroupHeartbeat, 1, consumer)).toMatchObject(refused);
  const share = { groupId: 'q', memberId: 'b', subscribedTopicNames: names };
  expect(await client.request([shareGroupHeartbeatRequest, shareGroupHeartbeatResponse], 1, share)).toMatchObject(
    refused,
  );
});

it('members receive a status that explains why an internal topic cannot be created', async () => {
  const { join } = await start({}, 3);
  const statusDetail = expect.stringMatching(/internal topics.*: store; .*failed for store \(.*replica/i);
  await eventually(async () =>
    expect(await join()).toMatchObject({ status: [{ statusDetail }], heartbeatIntervalMs: 5000 }),
  );
});

it('clients need permissions for the group and for all its topics', async () => {
  const { join, deny, describe } = await start(WITH_ACLS);
  await deny(AclOperation.CREATE, ResourceType.CLUSTER, CLUSTER_NAME);
  await deny(AclOperation.CREATE, ResourceType.TOPIC, 'store');
  const statusDetail = expect.stringMatching(/internal topics.*: store; .*ACL .* CREATE on store$/);
  expect(await join()).toMatchObject({ status: [{ statusCode: 3, statusDetail }] });
  await deny(AclOperation.DESCRIBE, ResourceType.TOPIC, 'store');
  expect(await join()).toMatchObject({ errorCode: ErrorCode.TOPIC_AUTHORIZATION_FAILED });
  expect(await describe()).toMatchObject({
    errorCode: ErrorCode.TOPIC_AUTHORIZATION_FAILED,
    topology: null,
    members: [],
  });
  await deny(AclOperation.ALL, ResourceType.GROUP, 'g');
  expect(await join()).toMatchObject({ errorCode: ErrorCode.GROUP_AUTHORIZATION_FAILED });
  expect(await describe()).toMatchObject({ errorCode: ErrorCode.GROUP_AUTHORIZATION_FAILED });
});

it('error and status messages that list many topics are short enough to fit in the response', async () => {
  const { client, join, deny } = await start(WITH_ACLS);
  await deny(AclOperation.CREATE, ResourceType.CLUSTER, CLUSTER_NAME);
  const acl = { resourceType: ResourceType.TOPIC, resourceName: 's', resourcePatternType: PREFIXED, host: '*' };
  const creations = [{ ...acl, principal: 'User:ANONYMOUS', operation: AclOperation.DESCRIBE, permissionType: ALLOW }];
  await client.request(api.createAcls, 3, { creations });
  const withStores = (prefix: string) => {
    const names = Array.from({ length: 200 }, (_, i) => `${prefix.repeat(200)}${i}`);
    const stateChangelogTopics = names.map((name) => ({ name, replicationFactor: 0, topicConfigs: [] }));
    return { subtopologies: [{ subtopologyId: '0', sourceTopics: ['orders'], stateChangelogTopics }] };
  };
  expect(await join(1, withStores('s'))).toMatchObject({
    status: [{ statusDetail: expect.stringContaining('CREATE on sss') }],
  });
  expect(await join(1, withStores('€'))).toMatchObject({ errorCode: ErrorCode.STREAMS_INVALID_TOPOLOGY });
});

it('group configs override broker configs', async () => {
  const { client, join } = await start({ 'group.streams.rack.aware.assignment.tags': 'zone' });
  const missingTags = async (version = 1) => (await join(version)).status?.find(({ statusCode }) => statusCode === 6);
  expect((await missingTags())?.statusDetail).toContain('client.tag.zone');
  expect(await missingTags(0)).toBeUndefined();
  const configs = [
    { name: 'streams.rack.aware.assignment.tags', value: 'row, shelf' },
    { name: 'streams.task.offset.interval.ms', value: '20000' },
  ];
  const resources = [{ resourceType: ConfigResourceType.GROUP, resourceName: 'g', configs }];
  await client.request(api.incrementalAlterConfigs, 1, { resources });
  expect((await missingTags())?.statusDetail).toContain('client.tag.row, client.tag.shelf');
  expect(await join()).toMatchObject({ taskOffsetIntervalMs: 20_000, acceptableRecoveryLag: 10_000 });
});

it('streams group requests are rejected if the streams rebalance protocol is disabled', async () => {
  const { join, describe } = await start({ 'group.coordinator.rebalance.protocols': 'classic,consumer' });
  expect(await join()).toMatchObject({ errorCode: ErrorCode.UNSUPPORTED_VERSION });
  expect(await describe()).toMatchObject({ errorCode: ErrorCode.UNSUPPORTED_VERSION });
});
