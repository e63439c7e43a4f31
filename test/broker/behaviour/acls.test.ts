import { describe, expect, it } from 'vitest';
import { AclOperation, AclPermission, PatternType, ResourceType } from '../../../protocol/acls.ts';
import { ErrorCode } from '../../../protocol/errors.ts';
import { buildBatch } from '../../../protocol/records/builder.ts';
import * as api from '../../support/apis.ts';
import { directoryOf } from '../../support/formatted-directory.ts';
import { RawClient } from '../../support/raw-client.ts';
import { startTestBroker, type TestBroker, WITH_CONTROLLER } from '../../support/test-broker.ts';
import { NEVER_MS, TEST_TIMEOUT_MS } from '../../support/timeouts.ts';

const { NONE, TOPIC_AUTHORIZATION_FAILED, GROUP_AUTHORIZATION_FAILED, CLUSTER_AUTHORIZATION_FAILED } = ErrorCode;
const { TOPIC, GROUP, CLUSTER } = ResourceType;
const { READ, WRITE, DESCRIBE, ALL } = AclOperation;
const { ALLOW, DENY } = AclPermission;
const STANDARD = { 'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer' };
/** Allows all operations on the cluster, so that a test can create ACLs and topics. */
const ADMIN = { resourceType: CLUSTER, resourceName: 'kafka-cluster', operation: ALL };

const entry = {
  resourceType: TOPIC as number,
  resourceName: 'orders',
  resourcePatternType: PatternType.LITERAL as number,
  principal: 'User:ANONYMOUS',
  host: '*',
  operation: READ as number,
  permissionType: ALLOW as number,
};
type Entry = typeof entry;

async function create(client: RawClient, ...entries: Partial<Entry>[]) {
  const { results } = await client.request(api.createAcls, 3, {
    creations: entries.map((change) => ({ ...entry, ...change })),
  });
  return results.map(({ errorCode, errorMessage }) => (errorCode === NONE ? NONE : [errorCode, errorMessage]));
}

const anything = {
  resourceTypeFilter: ResourceType.ANY as number,
  resourceNameFilter: null as string | null,
  patternTypeFilter: PatternType.ANY as number,
  principalFilter: null as string | null,
  hostFilter: null as string | null,
  operation: AclOperation.ANY as number,
  permissionType: AclPermission.ANY as number,
};

async function described(client: RawClient, filter: Partial<typeof anything> = {}) {
  const { resources } = await client.request(api.describeAcls, 3, { ...anything, ...filter });
  return resources.flatMap(({ resourceName, patternType, acls }) =>
    acls.map(({ principal, operation }) => `${patternType}:${resourceName} ${principal} ${operation}`),
  );
}

/** Starts a broker with an authorizer, after the given ACLs and the test topics have been created by a super user. */
async function guarded(...entries: Partial<Entry>[]): Promise<{ samsa: TestBroker; client: RawClient }> {
  const open = await startTestBroker({ ...STANDARD, 'super.users': 'User:ANONYMOUS' });
  const admin = await open.connect();
  const topics = ['orders', 'secret'].map((name) => ({ name, numPartitions: 1, replicationFactor: 1 }));
  await admin.request(api.createTopics, 7, { topics });
  await admin.request(api.findCoordinator, 4, { coordinatorKeys: ['g'] });
  if (entries.length > 0) await create(admin, ...entries);
  const samsa = await open.restart(STANDARD);
  return { samsa, client: await samsa.connect() };
}

describe('ACLs', () => {
  it('cannot be managed without an authorizer: such requests fail with SECURITY_DISABLED', async () => {
    const client = await (await startTestBroker()).connect();
    // Error codes and messages match Apache Kafka's.
    expect(await create(client, {})).toEqual([
      [ErrorCode.SECURITY_DISABLED, expect.stringContaining('No Authorizer is configured')],
    ]);
    const { errorCode, errorMessage } = await client.request(api.describeAcls, 3, anything);
    expect([errorCode, errorMessage]).toEqual([
      ErrorCode.SECURITY_DISABLED,
      expect.stringMatching(/No Authorizer is configured.*authorizer\.class\.name/),
    ]);
  });

  it('are deduplicated, can be filtered and deleted, and survive a restart', async () => {
    const settings = { ...STANDARD, 'super.users': 'User:ANONYMOUS' };
    const samsa = await startTestBroker(settings);
    const client = await samsa.connect();
    const prefixed = { resourceName: 'ord', resourcePatternType: PatternType.PREFIXED, operation: WRITE };
    expect(await create(client, {}, {}, prefixed, { resourceName: '*', principal: 'User:b' })).toEqual([0, 0, 0, 0]);
    const all = ['3:orders User:ANONYMOUS 3', '4:ord User:ANONYMOUS 4', '3:* User:b 3'];
    expect(await described(client)).toEqual(all);
    expect(await described(client, { resourceNameFilter: 'orders' })).toEqual([all[0]]);
    // The MATCH pattern type selects every ACL that applies to a topic with this name.
    const match = { resourceNameFilter: 'orders', patternTypeFilter: PatternType.MATCH };
    expect(await described(client, match)).toEqual(all);
    expect(await described(client, { ...match, resourceNameFilter: 'ordinary' })).toEqual([all[1], all[2]]);
    expect(await described(client, { principalFilter: 'User:b' })).toEqual([all[2]]);
    expect(await described(client, { operation: WRITE })).toEqual([all[1]]);
    expect(await described(client, { permissionType: DENY })).toEqual([]);

    const again = await (await samsa.restart(settings)).connect();
    expect(await described(again)).toEqual(all);
    const { filterResults } = await again.request(api.deleteAcls, 3, {
      filters: [
        { ...anything, principalFilter: 'User:b' },
        { ...anything, operation: READ },
      ],
    });
    expect(filterResults.map(({ matchingAcls }) => matchingAcls.map(({ resourceName }) => resourceName))).toEqual([
      ['*'],
      ['orders', '*'],
    ]);
    expect(await described(again)).toEqual([all[1]]);
  });

  it.each<[Partial<Entry>, RegExp]>([
    [{ resourceType: CLUSTER }, /cluster.*'kafka-cluster'/],
    [{ resourceName: '' }, /no resource name/],
    [{ resourcePatternType: PatternType.MATCH }, /pattern type MATCH.*LITERAL or PREFIXED/],
    [{ operation: AclOperation.ANY }, /operation ANY/],
    [{ permissionType: AclPermission.ANY }, /permission type ANY.*ALLOW or DENY/],
    [{ operation: 16 }, /operation UNKNOWN/],
    [{ resourceType: 8 }, /resource type UNKNOWN/],
    [{ permissionType: 9 }, /permission type UNKNOWN/],
  ])('are rejected if a field is invalid: %j', async (change, message) => {
    const client = await (await startTestBroker({ ...STANDARD, 'super.users': 'User:ANONYMOUS' })).connect();
    expect(await create(client, change, { resourceName: 'fine' })).toEqual([
      [ErrorCode.INVALID_REQUEST, expect.stringMatching(message)],
      NONE,
    ]);
    expect(await described(client)).toEqual(['3:fine User:ANONYMOUS 3']);
  });
});

it('ACLs protect transactional IDs, but do not stop the broker from writing transaction markers', async () => {
  const ofId = { resourceType: ResourceType.TRANSACTIONAL_ID as number, resourceName: 'mine', operation: WRITE };
  const { client } = await guarded(ofId, { resourceName: 'orders', operation: WRITE });
  const run = async (transactionalId: string) => {
    const find = { keyType: 1, coordinatorKeys: [transactionalId] };
    const { coordinators } = await client.request(api.findCoordinator, 4, find);
    const timeout = { transactionTimeoutMs: TEST_TIMEOUT_MS };
    const init = await client.request(api.initProducerId, 4, { transactionalId, ...timeout });
    const producer = { producerId: init.producerId, producerEpoch: init.producerEpoch };
    const errors = [coordinators[0]?.errorCode, init.errorCode];
    for (let transaction = 1; transaction <= 2; transaction++) {
      const added = await client.request(api.addPartitionsToTxn, 3, {
        v3AndBelowTransactionalId: transactionalId,
        v3AndBelowProducerId: producer.producerId,
        v3AndBelowProducerEpoch: producer.producerEpoch,
        v3AndBelowTopics: [{ name: 'orders', partitions: [0] }],
      });
      const ended = await client.request(api.endTxn, 4, { transactionalId, ...producer, committed: true });
      errors.push(added.resultsByTopicV3AndBelow[0]?.resultsByPartition[0]?.partitionErrorCode, ended.errorCode);
    }
    const { transactionStates } = await client.request(api.describeTransactions, 0, {
      transactionalIds: [transactionalId],
    });
    return [...errors, transactionStates[0]?.errorCode];
  };
  expect(await run('mine')).toEqual(Array(7).fill(NONE));
  expect(await run('others')).toEqual(Array(7).fill(ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED));
  const brokersOnly = { transactions: [{ transactionalId: 'mine', producerId: 1, producerEpoch: 0, topics: [] }] };
  const asBroker = await client.request(api.addPartitionsToTxn, 4, brokersOnly);
  expect(asBroker.errorCode).toBe(CLUSTER_AUTHORIZATION_FAILED);
});

describe('with an authorizer that denies access by default', () => {
  it('a client without an ACL cannot produce to, fetch from or describe a topic', async () => {
    const { client } = await guarded({ resourceName: 'orders', operation: WRITE });
    const produce = async (name: string) => {
      const records = buildBatch([{ timestamp: 1, key: null, value: Buffer.from('v') }]);
      const topicData = [{ name, partitionData: [{ index: 0, records }] }];
      const response = await client.request(api.produce, 12, { acks: -1, timeoutMs: NEVER_MS, topicData });
      return response.responses[0]?.partitionResponses[0]?.errorCode;
    };
    expect([await produce('orders'), await produce('secret')]).toEqual([NONE, TOPIC_AUTHORIZATION_FAILED]);
    const fetch = async (topic: string) => {
      const topics = [{ topic, partitions: [{ partition: 0, partitionMaxBytes: 1000 }] }];
      const response = await client.request(api.fetch, 12, { maxWaitMs: 0, minBytes: 1, sessionEpoch: -1, topics });
      return response.responses[0]?.partitions[0]?.errorCode;
    };
    expect(await fetch('orders')).toBe(TOPIC_AUTHORIZATION_FAILED);
    const { topics } = await client.request(api.metadata, 12, {
      topics: [{ name: 'orders' }, { name: 'secret' }, { name: 'not there' }],
      allowAutoTopicCreation: true,
      includeTopicAuthorizedOperations: true,
    });
    expect(topics.map(({ name, errorCode }) => [name, errorCode])).toEqual([
      ['orders', NONE],
      ['secret', TOPIC_AUTHORIZATION_FAILED],
      ['not there', TOPIC_AUTHORIZATION_FAILED],
    ]);
    expect(topics[0]?.topicAuthorizedOperations).toBe((1 << WRITE) | (1 << DESCRIBE));
    const all = await client.request(api.metadata, 12, { topics: null });
    expect(all.topics.map(({ name }) => name)).toEqual(['orders']);
    const offsets = await client.request(api.listOffsets, 7, {
      replicaId: -1,
      topics: ['orders', 'secret'].map((name) => ({ name, partitions: [{ partitionIndex: 0, timestamp: -1n }] })),
    });
    expect(offsets.topics.map(({ partitions }) => partitions[0]?.errorCode)).toEqual([
      NONE,
      TOPIC_AUTHORIZATION_FAILED,
    ]);
  });

  it('a client without CLUSTER_ACTION cannot fetch as a replica', async () => {
    const { client } = await guarded({ resourceName: 'orders' }, { ...ADMIN, principal: 'User:broker' });
    const topics = [{ topic: 'orders', partitions: [{ partition: 0, partitionMaxBytes: 1000 }] }];
    const fetchAs = async (replicaId: number) => {
      const response = await client.request(api.fetch, 12, {
        replicaId,
        maxWaitMs: 0,
        minBytes: 1,
        sessionEpoch: -1,
        topics,
      });
      return response.responses[0]?.partitions[0]?.errorCode;
    };
    expect([await fetchAs(-1), await fetchAs(1)]).toEqual([NONE, TOPIC_AUTHORIZATION_FAILED]);
    const broker = await (await guarded({ ...ADMIN, operation: AclOperation.CLUSTER_ACTION })).client.request(
      api.fetch,
      12,
      { replicaId: 1, maxWaitMs: 0, minBytes: 1, sessionEpoch: -1, topics },
    );
    expect(broker.responses[0]?.partitions[0]?.errorCode).not.toBe(TOPIC_AUTHORIZATION_FAILED);
  });

  it('a client needs CLUSTER_ACTION, and no topic ACL, to list offsets as a replica', async () => {
    const topics = [{ name: 'orders', partitions: [{ partitionIndex: 0, timestamp: -1n }] }];
    const listAs = async (client: RawClient, replicaId: number) =>
      (await client.request(api.listOffsets, 7, { replicaId, topics })).topics[0]?.partitions[0]?.errorCode;
    const { client } = await guarded({ operation: DESCRIBE });
    expect(await listAs(client, -1)).toBe(NONE);
    expect(await listAs(client, 2)).toBe(TOPIC_AUTHORIZATION_FAILED);
    expect(await listAs(client, -2)).toBe(TOPIC_AUTHORIZATION_FAILED);
    const broker = await guarded({ ...ADMIN, operation: AclOperation.CLUSTER_ACTION });
    expect(await listAs(broker.client, 2)).toBe(NONE);
  });

  it('a broker needs only CLUSTER_ACTION to read the end offsets for the lag of its groups', async () => {
    const topics = [{ name: 'orders', partitions: [{ partitionIndex: 0, timestamp: -1n }] }];
    const listAs = async (client: RawClient, clientId: string) =>
      (await client.request(api.listOffsets, 7, { replicaId: -1, topics }, clientId)).topics[0]?.partitions[0]
        ?.errorCode;
    const { client } = await guarded({ ...ADMIN, operation: AclOperation.CLUSTER_ACTION });
    expect(await listAs(client, 'broker-2')).toBe(NONE);
    expect(await listAs(client, 'app')).toBe(TOPIC_AUTHORIZATION_FAILED);
    expect(await listAs((await guarded({ resourceName: 'secret' })).client, 'broker-2')).toBe(
      TOPIC_AUTHORIZATION_FAILED,
    );
  });

  it('a client without an ACL cannot use a consumer group', async () => {
    const { client } = await guarded({ resourceType: GROUP, resourceName: 'mine' }, { resourceName: 'orders' });
    const find = await client.request(api.findCoordinator, 4, { coordinatorKeys: ['mine', 'theirs'] });
    expect(find.coordinators.map(({ errorCode }) => errorCode)).toEqual([NONE, GROUP_AUTHORIZATION_FAILED]);
    const heartbeat = { groupId: 'theirs', memberId: 'x', generationId: 1 };
    expect((await client.request(api.heartbeat, 4, heartbeat)).errorCode).toBe(GROUP_AUTHORIZATION_FAILED);
    const commit = async (groupId: string) => {
      const topics = ['orders', 'secret'].map((name) => ({
        name,
        partitions: [{ partitionIndex: 0, committedOffset: 1, committedMetadata: '' }],
      }));
      const response = await client.request(api.offsetCommit, 9, { groupId, generationIdOrMemberEpoch: -1, topics });
      return response.topics.map(({ partitions }) => partitions[0]?.errorCode);
    };
    expect(await commit('theirs')).toEqual([GROUP_AUTHORIZATION_FAILED, GROUP_AUTHORIZATION_FAILED]);
    expect(await commit('mine')).toEqual([NONE, TOPIC_AUTHORIZATION_FAILED]);
    const fetched = await client.request(api.offsetFetch, 8, {
      groups: [
        { groupId: 'theirs', topics: null },
        { groupId: 'mine', topics: ['orders', 'secret'].map((name) => ({ name, partitionIndexes: [0] })) },
      ],
    });
    expect(fetched.groups.map(({ groupId, errorCode }) => [groupId, errorCode])).toEqual([
      ['theirs', GROUP_AUTHORIZATION_FAILED],
      ['mine', NONE],
    ]);
    expect(fetched.groups[1]?.topics.map(({ partitions }) => partitions[0]?.errorCode)).toEqual([
      NONE,
      TOPIC_AUTHORIZATION_FAILED,
    ]);
  });

  it('a client without the required ACLs cannot alter the cluster or create topics', async () => {
    const { client } = await guarded({
      resourceName: 'made-',
      resourcePatternType: PatternType.PREFIXED,
      operation: AclOperation.CREATE,
    });
    expect(await create(client, {})).toEqual([[CLUSTER_AUTHORIZATION_FAILED, 'Cluster authorization failed.']]);
    const update = await client.request(api.updateFeatures, 2, { featureUpdates: [] });
    expect(update.errorCode).toBe(CLUSTER_AUTHORIZATION_FAILED);
    const { topics } = await client.request(api.createTopics, 7, {
      topics: ['made-1', 'other'].map((name) => ({ name, numPartitions: 1, replicationFactor: 1 })),
    });
    expect(topics.map(({ name, errorCode, topicConfigErrorCode }) => [name, errorCode, topicConfigErrorCode])).toEqual([
      ['made-1', NONE, TOPIC_AUTHORIZATION_FAILED],
      ['other', TOPIC_AUTHORIZATION_FAILED, NONE],
    ]);
    const { responses } = await client.request(api.deleteTopics, 6, {
      topics: [{ name: 'orders' }],
      timeoutMs: NEVER_MS,
    });
    expect(responses[0]?.errorCode).toBe(TOPIC_AUTHORIZATION_FAILED);
    // Authorization is checked before validation, so it does not matter that 'orders' is not a valid broker ID.
    const configs = await client.request(api.incrementalAlterConfigs, 1, {
      resources: [2, 4, 32].map((resourceType) => ({ resourceType, resourceName: 'orders' })),
    });
    expect(configs.responses.map(({ errorCode }) => errorCode)).toEqual([
      TOPIC_AUTHORIZATION_FAILED,
      CLUSTER_AUTHORIZATION_FAILED,
      GROUP_AUTHORIZATION_FAILED,
    ]);
    const id = await client.request(api.initProducerId, 4, { transactionalId: null, transactionTimeoutMs: 1000 });
    expect(id.errorCode).toBe(CLUSTER_AUTHORIZATION_FAILED);
  });

  it('a client without an ACL cannot delete a topic by name or by ID', async () => {
    const { client } = await guarded({ operation: DESCRIBE });
    const { topics } = await client.request(api.metadata, 12, { topics: [{ name: 'orders' }] });
    const { topicId } = topics[0]!;
    const references = [{ name: 'orders' }, { name: 'orders' }, { name: null, topicId }, { name: 'orders', topicId }];
    for (const wanted of [references, references.slice(1), references.slice(2), references.slice(0, 1)]) {
      const { responses } = await client.request(api.deleteTopics, 6, { topics: wanted });
      expect(responses.filter(({ errorCode }) => errorCode === NONE)).toEqual([]);
    }
    expect((await client.request(api.deleteTopics, 6, { topics: [{ name: 'gone' }] })).responses[0]?.errorCode).toBe(
      TOPIC_AUTHORIZATION_FAILED,
    );
  });

  it('a client with DELETE on the cluster can delete any topic', async () => {
    const { client } = await guarded({ ...ADMIN, operation: AclOperation.DELETE });
    const { responses } = await client.request(api.deleteTopics, 6, { topics: [{ name: 'secret' }] });
    expect(responses[0]?.errorCode).toBe(NONE);
  });

  it('a client with ALTER_CONFIGS can change broker loggers, but not controller loggers', async () => {
    const { samsa } = await guarded({ ...ADMIN, operation: AclOperation.ALTER_CONFIGS });
    const both = await samsa.restart({ ...STANDARD, ...WITH_CONTROLLER });
    const port = both.broker.boundListeners.find(({ name }) => name === 'CONTROLLER')!.port;
    const alter = async (client: RawClient) => {
      const configs = [{ name: 'samsa.network', value: 'DEBUG' }];
      const resources = [{ resourceType: 8, resourceName: '1', configs }];
      return (await client.request(api.incrementalAlterConfigs, 1, { resources })).responses[0]?.errorCode;
    };
    expect(await alter(await both.connect())).toBe(NONE);
    const controller = await RawClient.connect(port);
    expect(await alter(controller)).toBe(CLUSTER_AUTHORIZATION_FAILED);
    controller.close();
  });

  it('an ACL with an IPv4 host applies to an HTTP client that connects from the corresponding IPv4-mapped IPv6 address', async () => {
    const { samsa } = await guarded(
      { operation: AclOperation.DELETE },
      { operation: AclOperation.DELETE, permissionType: DENY, host: '10.0.0.5' },
    );
    const denied = samsa.broker.localClient({ clientHost: '::ffff:10.0.0.5' });
    expect((await denied.deleteTopics(['orders']))[0]?.errorCode).toBe(TOPIC_AUTHORIZATION_FAILED);
    const allowed = samsa.broker.localClient({ clientHost: '::ffff:10.0.0.6' });
    expect((await allowed.deleteTopics(['orders']))[0]?.errorCode).toBe(NONE);
  });

  // Error codes and messages match Apache Kafka's.
  it('ACLs with a CIDR host range are rejected before metadata.version 4.4-IV1', async () => {
    const settings = { ...STANDARD, 'super.users': 'User:ANONYMOUS' };
    const samsa = await startTestBroker(settings, await directoryOf('4.3'));
    expect(await create(await samsa.connect(), { host: '127.0.0.0/8' })).toEqual([
      [ErrorCode.UNSUPPORTED_VERSION, expect.stringMatching(/127\.0\.0\.0\/8 .*4\.4-IV1/)],
    ]);
  });

  it('ACLs support CIDR host ranges', async () => {
    const { client } = await guarded(ADMIN);
    const names = async () => (await client.request(api.metadata, 12, { topics: null })).topics.map(({ name }) => name);
    const local = { host: '127.0.0.0/8', operation: DESCRIBE };
    expect(await create(client, local, { host: '10.0.0/8' }, { host: '' })).toEqual([
      NONE,
      [ErrorCode.INVALID_REQUEST, expect.stringMatching(/'10\.0\.0\/8' is not an address range/)],
      [ErrorCode.INVALID_REQUEST, expect.stringMatching(/no host/)],
    ]);
    expect(await names()).toEqual(['orders']);
  });

  it('ACLs take effect immediately, and DENY takes precedence over ALLOW', async () => {
    const { client } = await guarded(ADMIN);
    const names = async () => (await client.request(api.metadata, 12, { topics: null })).topics.map(({ name }) => name);
    expect(await names()).toEqual([]);
    await create(client, { resourceName: '*', operation: DESCRIBE });
    expect(await names()).toEqual(['orders', 'secret', '__consumer_offsets']);
    await create(client, { resourceName: 'secret', operation: ALL, permissionType: DENY });
    expect(await names()).toEqual(['orders', '__consumer_offsets']);
  });
});

it.each([
  ['samsa.auto.balance.moves', '{"bytesPerSecond":1,"moves":[]}'],
  ['samsa.auto.balance', 'true'],
  ['samsa.balance.excluded.brokers', '1'],
])(
  'setting %s needs ALTER on the cluster as well as ALTER_CONFIGS, because it reassigns partitions',
  async (name, value) => {
    const alterWith = async (...operations: number[]) => {
      const { client } = await guarded(...operations.map((operation) => ({ ...ADMIN, operation })));
      const resources = [{ resourceType: 4, resourceName: '', configs: [{ name, value, configOperation: 0 }] }];
      return (await client.request(api.incrementalAlterConfigs, 1, { resources })).responses[0]!.errorCode;
    };
    expect(await alterWith(AclOperation.ALTER_CONFIGS)).toBe(CLUSTER_AUTHORIZATION_FAILED);
    expect(await alterWith(AclOperation.ALTER_CONFIGS, AclOperation.ALTER)).toBe(NONE);
  },
);
