/** ACLs apply to system topics as they do in Apache Kafka. */
import { expect, onTestFinished, test } from 'vitest';
import { AclOperation, AclPermission, PatternType, ResourceType } from '../../../protocol/acls.ts';
import { ConfigResourceType } from '../../../protocol/constants.ts';
import { ErrorCode } from '../../../protocol/errors.ts';
import { buildBatch } from '../../../protocol/records/builder.ts';
import { CREATE_PARTITIONS } from '../../../protocol/schema/37-create-partitions.ts';
import { startBroker } from '../../../src/index.ts';
import * as api from '../../support/apis.ts';
import { RawClient } from '../../support/raw-client.ts';
import { POLL_TIMEOUT_MS } from '../../support/timeouts.ts';

const { ALL, CREATE, DESCRIBE } = AclOperation;
const { CLUSTER, TOPIC } = ResourceType;
const { NONE, INVALID_TOPIC_EXCEPTION, TOPIC_AUTHORIZATION_FAILED } = ErrorCode;
const NAMES = [
  '__consumer_offsets',
  '__transaction_state',
  '__share_group_state',
  '__scheduled_messages',
  '__remote_log_metadata',
  '__idempotency_keys',
];
const timeoutMs = POLL_TIMEOUT_MS;

type Grant = readonly [resourceType: number, name: string, operation: number, patternType?: number];
const onCluster = (operation: number): Grant => [CLUSTER, 'kafka-cluster', operation];

/** Starts a broker, and returns the requests of a user with these ACLs. Each resolves with its error code. */
async function start(grants: readonly Grant[], allowsEveryone = false) {
  const broker = await startBroker({
    configs: {
      listeners: 'SASL_PLAINTEXT://localhost:0',
      'sasl.enabled.mechanisms': 'PLAIN',
      'listener.name.sasl_plaintext.plain.sasl.jaas.config':
        'org.apache.kafka.common.security.plain.PlainLoginModule required user_alice="secret";',
      'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
      'super.users': 'User:ANONYMOUS',
      'allow.everyone.if.no.acl.found': String(allowsEveryone),
    },
  });
  onTestFinished(() => broker.close());
  const creations = grants.map(
    ([resourceType, resourceName, operation, resourcePatternType = PatternType.LITERAL]) => ({
      resourceType,
      resourceName,
      resourcePatternType,
      operation,
      permissionType: AclPermission.ALLOW,
      principal: 'User:alice',
      host: '*',
    }),
  );
  await broker.client.request(api.createAcls, 3, { creations });
  const client = await RawClient.connect(broker.port);
  onTestFinished(() => client.close());
  await client.request(api.saslHandshake, 1, { mechanism: 'PLAIN' });
  await client.request(api.saslAuthenticate, 2, { authBytes: Buffer.from('\0alice\0secret') });

  const create = async (name: string) => {
    const topics = [{ name, numPartitions: 1, replicationFactor: 1 }];
    return (await client.request(api.createTopics, 7, { topics, timeoutMs })).topics[0]!.errorCode;
  };
  const autoCreate = async (name: string) =>
    (await client.request(api.metadata, 9, { topics: [{ name }], allowAutoTopicCreation: true })).topics[0]!.errorCode;
  const produce = async (name: string) => {
    const records = buildBatch([{ key: Buffer.of(0x7f, 0), value: null, timestamp: Date.now() }]);
    const topicData = [{ name, partitionData: [{ index: 0, records }] }];
    const { responses } = await client.request(api.produce, 9, { acks: -1, timeoutMs, topicData }, '__admin_client');
    return responses[0]!.partitionResponses[0]!.errorCode;
  };
  const truncate = async (name: string) => {
    const topics = [{ name, partitions: [{ partitionIndex: 0, offset: -1 }] }];
    return (await client.request(api.deleteRecords, 2, { topics, timeoutMs })).topics[0]!.partitions[0]!.errorCode;
  };
  const configure = async (resourceName: string) => {
    const configs = [{ name: 'retention.ms', configOperation: 0, value: '86400000' }];
    const resources = [{ resourceType: ConfigResourceType.TOPIC, resourceName, configs }];
    return (await client.request(api.incrementalAlterConfigs, 1, { resources })).responses[0]!.errorCode;
  };
  const grow = async (name: string) => {
    const topics = [{ name, count: 60, assignments: null }];
    return (await client.request(CREATE_PARTITIONS, 3, { topics, timeoutMs, validateOnly: true })).results[0]!
      .errorCode;
  };
  const remove = async (name: string) =>
    (await client.request(api.deleteTopics, 5, { topicNames: [name], timeoutMs, isForced: true })).responses[0]!
      .errorCode;
  const read = async (topic: string) => {
    const topics = [{ topic, partitions: [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1 }] }];
    return (await client.request(api.fetch, 10, { maxWaitMs: 0, minBytes: 0, topics })).responses[0]!.partitions[0]!
      .errorCode;
  };
  return { broker, read, create, autoCreate, produce, truncate, configure, grow, remove };
}

test.each<[string, Grant[], boolean?]>([
  ['a wildcard', [[TOPIC, '*', ALL]]],
  ['a prefix', [[TOPIC, '_', ALL, PatternType.PREFIXED]]],
  ['a literal ACL', NAMES.map((name) => [TOPIC, name, ALL])],
  ['allow.everyone.if.no.acl.found', [onCluster(DESCRIBE)], true],
])(
  '%s lets a user change system topics, but not write the state of queues or idempotency keys',
  async (_, grants, allowsEveryone) => {
    const { create, produce, configure, remove } = await start(grants, allowsEveryone);
    for (const name of NAMES) {
      const isClosed = ['__share_group_state', '__scheduled_messages', '__idempotency_keys'].includes(name);
      const results = [await create(name), await produce(name), await configure(name), await remove(name)];
      expect(results, name).toEqual([NONE, isClosed ? INVALID_TOPIC_EXCEPTION : NONE, NONE, NONE]);
    }
  },
);

test('a user without an ACL on system topics cannot change them', async () => {
  const { broker, create, autoCreate, ...changes } = await start([[TOPIC, 'own', ALL]]);
  for (const name of NAMES) {
    for (const attempt of [create, autoCreate]) expect(await attempt(name), name).toBe(TOPIC_AUTHORIZATION_FAILED);
    await broker.createTopic(name);
    for (const attempt of Object.values(changes)) {
      expect(await attempt(name), `${attempt.name} ${name}`).toBe(TOPIC_AUTHORIZATION_FAILED);
    }
  }
});

test.each<[string, Grant[], boolean]>([
  ['a wildcard', [[TOPIC, '*', ALL]], false],
  ['ClusterAction', [onCluster(AclOperation.CLUSTER_ACTION)], true],
])('only brokers may read idempotency keys: a user with %s', async (_, grants, isAllowed) => {
  const { broker, read } = await start(grants);
  await broker.createTopic('__idempotency_keys');
  expect(await read('__idempotency_keys')).toBe(isAllowed ? NONE : TOPIC_AUTHORIZATION_FAILED);
});

test('Create on the cluster covers system topics', async () => {
  const { create } = await start([onCluster(CREATE)]);
  expect(await create('__consumer_offsets')).toBe(NONE);
});

test("a name that differs only in '.' and '_' does not block a topic that Samsa needs", async () => {
  const { broker, create } = await start([[TOPIC, '*', ALL]]);
  for (const name of [...NAMES, '_schemas', 'samsa.retry.my_jobs', 'dlq.my_jobs.resolved']) {
    expect(await create(name.replace(/[._]/g, (found) => (found === '.' ? '_' : '.')))).toBe(NONE);
    await broker.createTopic(name);
  }
  expect([await create('a_b'), await create('a.b')]).toEqual([NONE, INVALID_TOPIC_EXCEPTION]);
});
