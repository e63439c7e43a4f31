import { describe, expect, it } from 'vitest';
import { buildBatch } from '../../../protocol/records/builder.ts';
import { inVersions, type Message, versionRange } from '../../../protocol/schema/table.ts';
import type { Handler } from '../../../src/broker/handlers/handler.ts';
import { brokerHandlers, controllerHandlers } from '../../../src/broker/handlers/table.ts';
import type { RawClient } from '../../support/raw-client.ts';
import { sharedBrokers, type TestBroker, WITH_CONTROLLER } from '../../support/test-broker.ts';

const startTestBroker = sharedBrokers();

type Body = Record<string, unknown>;

let groups = 0;

/** Builds a request for the metadata log partition. */
function ofQuorum(partition: Body): Body {
  const name = '__cluster_metadata';
  return { topics: [{ topicName: name, name, partitions: [partition] }] };
}

function ofShareState(topicId: string): Body[] {
  return [{ groupId: 'share', topics: [{ topicId, partitions: [{ partition: 0 }, { partition: 9 }] }] }];
}

/**
 * For each API key, builds the body of one request that succeeds and one that fails. Fields that the tested version
 * does not have are removed before sending.
 */
const bodies: Record<number, (topicId: string) => Body[]> = {
  0: (topicId) =>
    ['orders', 'missing'].map((name) => ({
      acks: -1,
      timeoutMs: 1000,
      transactionalId: null,
      topicData: [
        {
          name,
          topicId: name === 'orders' ? topicId : 'AAAAAAAAAAAAAAAAAAAAZg',
          partitionData: [
            { index: 0, records: buildBatch([{ timestamp: 1, key: null, value: Buffer.from('v') }]) },
            { index: 0, records: Buffer.from('not a batch') },
            { index: 9, records: null },
          ],
        },
      ],
    })),
  1: (topicId) =>
    [0, 99].map((fetchOffset) => ({
      maxWaitMs: 0,
      minBytes: 1,
      topics: [
        { topic: 'orders', topicId, partitions: [{ partition: 0, fetchOffset, partitionMaxBytes: 1000 }] },
        {
          topic: 'missing',
          topicId: 'AAAAAAAAAAAAAAAAAAAAZg',
          partitions: [{ partition: 0, partitionMaxBytes: 1000 }],
        },
      ],
    })),
  2: () => [
    {
      replicaId: -1,
      topics: [
        { name: 'orders', partitions: [-1n, -2n, 0n].map((timestamp) => ({ partitionIndex: 0, timestamp })) },
        { name: 'orders', partitions: [{ partitionIndex: 7, timestamp: -1n }] },
        { name: 'missing', partitions: [{ partitionIndex: 0, timestamp: -1n }] },
      ],
    },
    { replicaId: -1, topics: [{ name: 'orders', partitions: [{ partitionIndex: 0, timestamp: -2n }] }] },
  ],
  3: () => [{ topics: [{ name: 'orders' }, { name: 'bad name' }] }, { topics: [] }],
  8: (topicId) => [
    {
      groupId: 'g',
      topics: [
        { name: 'orders', topicId, partitions: [{ partitionIndex: 0, committedOffset: 1, committedMetadata: 'm' }] },
      ],
    },
    {
      groupId: 'g',
      generationIdOrMemberEpoch: 9,
      memberId: 'x',
      topics: [{ name: 'orders', topicId, partitions: [{ partitionIndex: 0 }] }],
    },
  ],
  9: (topicId) => [
    {
      groupId: 'g',
      topics: [{ name: 'orders', partitionIndexes: [0, 5] }],
      groups: [{ groupId: 'g', topics: [{ name: 'orders', topicId, partitionIndexes: [0, 5] }] }],
    },
    { groupId: 'g', topics: [], groups: [{ groupId: 'g', topics: null }] },
  ],
  10: () => [
    { key: 'g', keyType: 0, coordinatorKeys: ['g'] },
    { key: 't', keyType: 1, coordinatorKeys: ['t'] },
  ],
  11: () => [
    {
      // Use a new group each time, because a second member's join would block until the first member rejoined.
      groupId: `joined-${groups++}`,
      sessionTimeoutMs: 10_000,
      rebalanceTimeoutMs: 10_000,
      protocolType: 'consumer',
      protocols: [{ name: 'range', metadata: Buffer.alloc(1) }],
    },
    { groupId: 'joined', sessionTimeoutMs: 1, protocolType: 'consumer', protocols: [] },
  ],
  12: () => [{ groupId: 'g', memberId: 'x', generationId: 1 }],
  13: () => [{ groupId: 'g', memberId: 'x', members: [{ memberId: 'x' }] }],
  14: () => [{ groupId: 'g', memberId: 'x', generationId: 1, protocolType: 'consumer', protocolName: 'range' }],
  15: () => [{ groups: ['g', 'missing'], includeAuthorizedOperations: false }],
  16: () => [{}],
  // This listener does not use SASL, so the SaslHandshake request gets an error response.
  17: () => [{ mechanism: 'PLAIN' }],
  18: () => [{ clientSoftwareName: 'raw', clientSoftwareVersion: '1' }, {}],
  19: () => [
    { topics: [{ name: 'fresh', numPartitions: 1, replicationFactor: 1 }, { name: 'bad name' }], timeoutMs: 1000 },
    { topics: [{ name: 'twice' }, { name: 'twice' }] },
  ],
  20: () => [{ topicNames: ['missing'], topics: [{ name: 'missing' }], timeoutMs: 1000 }],
  21: () => [
    {
      topics: [
        { name: 'orders', partitions: [{ partitionIndex: 0, offset: 0 }] },
        { name: 'missing', partitions: [{ partitionIndex: 0 }] },
      ],
    },
  ],
  22: () => [{ transactionalId: null }, { transactionalId: 'tx', transactionTimeoutMs: 1000 }],
  23: () => [
    { replicaId: -1, topics: [{ topic: 'orders', partitions: [{ partition: 0, leaderEpoch: 0 }, { partition: 5 }] }] },
  ],
  24: () => [
    {
      transactions: [{ transactionalId: 'tx', producerId: 1, topics: [{ name: 'orders', partitions: [0] }] }],
      v3AndBelowTransactionalId: 'tx',
      v3AndBelowTopics: [{ name: 'orders', partitions: [0] }],
    },
  ],
  25: () => [{ transactionalId: 'tx', producerId: 1, groupId: 'g' }],
  26: () => [{ transactionalId: 'tx', producerId: 1, committed: true }],
  27: () => [
    {
      markers: [
        {
          producerId: 1,
          producerEpoch: 1,
          transactionResult: true,
          topics: [{ name: 'orders', partitionIndexes: [0, 9] }],
        },
      ],
    },
    { markers: [] },
  ],
  28: () => [
    {
      transactionalId: 'tx',
      groupId: 'g',
      producerId: 1,
      topics: [{ name: 'orders', partitions: [{ partitionIndex: 0, committedOffset: 1 }, { partitionIndex: 9 }] }],
    },
  ],
  29: () => [{ resourceTypeFilter: 1, patternTypeFilter: 1, operation: 1, permissionType: 1 }],
  30: () => [
    {
      creations: [
        { resourceType: 2, resourceName: 't', principal: 'User:a', host: '*', operation: 3, permissionType: 3 },
      ],
    },
  ],
  31: () => [{ filters: [{ resourceTypeFilter: 1, patternTypeFilter: 1, operation: 1, permissionType: 1 }] }],
  32: () => [
    {
      includeSynonyms: true,
      includeDocumentation: true,
      resources: [
        { resourceType: 2, resourceName: 'orders', configurationKeys: null },
        { resourceType: 4, resourceName: '1', configurationKeys: null },
        { resourceType: 4, resourceName: '', configurationKeys: null },
        { resourceType: 2, resourceName: 'missing', configurationKeys: null },
        { resourceType: 8, resourceName: '1', configurationKeys: null },
        { resourceType: 16, resourceName: 'subscription', configurationKeys: null },
        { resourceType: 32, resourceName: 'group', configurationKeys: null },
      ],
    },
  ],
  33: () => [
    {
      resources: [{ resourceType: 2, resourceName: 'orders', configs: [{ name: 'retention.ms', value: '1' }] }],
      validateOnly: true,
    },
  ],
  34: () => [{ dirs: [{ path: '/nowhere', topics: [{ name: 'orders', partitions: [0] }] }] }],
  35: () => [{ topics: null }, { topics: [{ topic: 'orders', partitions: [0] }] }],
  36: () => [{ authBytes: Buffer.from('\0a\0b') }],
  37: () => [
    {
      topics: [
        { name: 'orders', count: 2, assignments: null },
        { name: 'missing', count: 2, assignments: null },
      ],
      validateOnly: true,
    },
  ],
  38: () => [{ renewers: [{ principalType: 'User', principalName: 'a' }], maxLifetimeMs: -1 }],
  39: () => [{ hmac: Buffer.alloc(1), renewPeriodMs: 1 }],
  40: () => [{ hmac: Buffer.alloc(1), expiryTimePeriodMs: 1 }],
  41: () => [{ owners: null }, { owners: [] }],
  42: () => [{ groupsNames: ['missing'] }],
  44: () => [
    {
      resources: [
        { resourceType: 2, resourceName: 'orders', configs: [{ name: 'nope', configOperation: 0, value: '1' }] },
      ],
      validateOnly: true,
    },
  ],
  47: () => [{ groupId: 'g', topics: [{ name: 'orders', partitions: [{ partitionIndex: 0 }] }] }],
  48: () => [{ components: [] }, { components: [{ entityType: 'user', matchType: 0, match: null }] }],
  49: () => [
    {
      entries: [
        { entity: [{ entityType: 'user', entityName: 'u' }], ops: [{ key: 'producer_byte_rate', value: 1 }] },
        { entity: [], ops: [] },
      ],
    },
  ],
  50: () => [{ users: null }, { users: [{ name: 'nobody' }] }],
  51: () => [
    {
      deletions: [{ name: 'nobody', mechanism: 1 }],
      upsertions: [
        { name: 'u', mechanism: 1, iterations: 4096, salt: Buffer.alloc(1), saltedPassword: Buffer.alloc(32) },
      ],
    },
  ],
  43: () => [{ topicPartitions: null }, { electionType: 9, topicPartitions: [{ topic: 'orders', partitions: [0] }] }],
  45: () => [
    { topics: [{ name: 'orders', partitions: [1, 0].map((partitionIndex) => ({ partitionIndex, replicas: [1] })) }] },
    { topics: [{ name: 'orders', partitions: [{ partitionIndex: 0, replicas: null }] }] },
  ],
  46: () => [{ topics: null }, { topics: [{ name: 'orders', partitionIndexes: [0] }] }],
  56: (topicId) => [{ brokerId: 1, brokerEpoch: 9, topics: [{ topicId, partitions: [{ partitionIndex: 0 }] }] }],
  58: () => [{ requestData: Buffer.from('x'), requestPrincipal: null, clientHostAddress: Buffer.alloc(4) }],
  62: (id) => [{ brokerId: 7, clusterId: 'other', incarnationId: id, listeners: [], features: [], rack: null }],
  63: () => [{ brokerId: 7, brokerEpoch: 1, currentMetadataOffset: 1, wantFence: false, wantShutDown: false }],
  67: () => [{ brokerId: 7, brokerEpoch: 1 }],
  70: (id) => [{ controllerId: 7, incarnationId: id, zkMigrationReady: false, listeners: [], features: [] }],
  73: (topicId) => [
    {
      brokerId: 1,
      brokerEpoch: 1,
      directories: [{ id: topicId, topics: [{ topicId, partitions: [{ partitionIndex: 0 }] }] }],
    },
  ],
  57: () =>
    [1, 9].map((maxVersionLevel) => ({
      featureUpdates: [{ feature: 'group.version', maxVersionLevel, upgradeType: 1 }],
      validateOnly: true,
    })),
  52: (id) => [
    ofQuorum({ partitionIndex: 0, replicaEpoch: 1, replicaId: 7, replicaDirectoryId: id, lastOffset: 0 }),
    { topics: [] },
  ],
  53: () => [ofQuorum({ partitionIndex: 0, leaderId: 7, leaderEpoch: 0 }), { topics: [] }],
  54: () => [ofQuorum({ partitionIndex: 0, leaderId: 7, leaderEpoch: 0 }), { topics: [] }],
  55: () => [
    ofQuorum({ partitionIndex: 0 }),
    { topics: [{ topicName: 'orders', partitions: [{ partitionIndex: 0 }] }] },
  ],
  59: () => [
    ofQuorum({ partition: 0, currentLeaderEpoch: 1, snapshotId: { endOffset: 0, epoch: 0 } }),
    ofQuorum({ partition: 0, currentLeaderEpoch: 0, snapshotId: { endOffset: 0, epoch: 0 } }),
  ],
  60: () => [{}, { endpointType: 2 }],
  61: () => [
    {
      topics: [
        { name: 'orders', partitionIndexes: [0, 9] },
        { name: 'bad name', partitionIndexes: [0] },
      ],
    },
  ],
  64: () => [{ brokerId: 77 }],
  65: () => [{ transactionalIds: ['tx'] }],
  66: () => [{ stateFilters: ['Ongoing'] }],
  68: () => [
    {
      groupId: `joined-${groups++}`,
      memberId: 'x',
      memberEpoch: 0,
      rebalanceTimeoutMs: 10_000,
      subscribedTopicNames: ['orders'],
      topicPartitions: [],
    },
    { groupId: 'g', memberId: 'x', memberEpoch: 7 },
  ],
  69: () => [{ groupIds: ['joined-0', 'missing'] }],
  71: (id) => [{ clientInstanceId: id }],
  72: (id) => [{ clientInstanceId: id, metrics: Buffer.alloc(0) }],
  74: () => [{ resourceTypes: [] }, { resourceTypes: [99] }],
  75: () => [{ topics: [], responsePartitionLimit: 1 }, { topics: [{ name: 'missing' }] }],
  76: () =>
    [0, 9].map((memberEpoch) => ({ groupId: 'share', memberId: 'm', memberEpoch, subscribedTopicNames: ['missing'] })),
  77: () => [{ groupIds: ['share', 'missing'] }],
  78: (topicId) =>
    [0, 9].map((shareSessionEpoch) => ({ ...ofShareState(topicId)[0], memberId: 'm', shareSessionEpoch })),
  79: (topicId) => [{ ...ofShareState(topicId)[0], memberId: 'm', shareSessionEpoch: 1 }],
  80: (id) => [{ clusterId: null, timeoutMs: 100, voterId: 1, voterDirectoryId: id }, { clusterId: 'another' }],
  81: (id) => [{ clusterId: null, voterId: 7, voterDirectoryId: id }, { clusterId: 'another' }],
  82: (id) => [{ clusterId: null, currentLeaderEpoch: 1, voterId: 1, voterDirectoryId: id }, { clusterId: 'another' }],
  83: ofShareState,
  84: ofShareState,
  85: ofShareState,
  86: ofShareState,
  87: ofShareState,
  88: () => [
    {
      groupId: 'streams',
      memberId: 'a',
      rebalanceTimeoutMs: 1000,
      topology: { subtopologies: [{ subtopologyId: '0', sourceTopics: ['missing'] }] },
      activeTasks: [],
      standbyTasks: [],
      warmupTasks: [],
    },
    { groupId: 'g', memberId: 'x', memberEpoch: 7 },
  ],
  89: () => [{ groupIds: ['streams', 'missing'] }],
  90: () =>
    [null, [{ topicName: 'missing', partitions: [0] }]].map((topics) => ({ groups: [{ groupId: 'share', topics }] })),
  91: () =>
    ['altered', ''].map((groupId) => ({
      groupId,
      topics: [{ topicName: 'missing', partitions: [{ partitionIndex: 0 }] }],
    })),
  92: () => ['altered', ''].map((groupId) => ({ groupId, topics: [{ topicName: 'orders' }] })),
  93: () => [{ groupId: 'streams', memberId: 'a' }],
  94: () => [{ controllerId: 77 }, { controllerId: 1 }],
  29000: () => [{ reports: ['version', 'limits', 'unknown'] }],
  29001: () => [{ topic: 'orders' }, { topic: 'missing' }],
  29002: () => [{ topics: ['orders', 'missing'].map((name) => ({ name, partitionIndexes: [0] })) }],
  29003: () => [{}],
  29004: () => [{}],
  29005: () => [{}, { topic: 'orders', after: 0 }],
  29006: () => [{ topics: ['orders', 'missing'], clientIds: ['a'] }],
  29007: () => [{}, { groupId: 'missing', withHistory: true }],
  29008: () => [{}, { topic: 'orders' }],
  29009: () => [{ positions: ['orders', 'missing'].map((topic) => ({ topic, partition: 0, offset: 0 })) }],
};

/** Returns a copy of `body` with only the fields that exist in `version`. */
function atVersion(fields: Message['fields'], version: number, body: Body): Body {
  const kept: Body = {};
  for (const [name, value] of Object.entries(body)) {
    const field = fields[name];
    if (field === undefined || !inVersions(field.versions, version)) continue;
    const inner = typeof field.element === 'object' ? field.element : undefined;
    kept[name] =
      inner !== undefined && Array.isArray(value)
        ? value.map((entry) => atVersion(inner, version, entry as Body))
        : value;
  }
  return kept;
}

async function fresh(): Promise<{ samsa: TestBroker; client: RawClient; topicId: string }> {
  const samsa = await startTestBroker({ ...WITH_CONTROLLER, 'offsets.topic.num.partitions': '1' });
  const client = await samsa.connect();
  const createTopics = brokerHandlers.find(({ request }) => request.apiKey === 19)!;
  const created = await client.request([createTopics.request, createTopics.response], 7, {
    topics: [{ name: 'orders', numPartitions: 1, replicationFactor: 1 }],
  });
  const findCoordinator = brokerHandlers.find(({ request }) => request.apiKey === 10)!;
  await client.request([findCoordinator.request, findCoordinator.response], 4, { coordinatorKeys: ['g'] });
  const [{ topicId }] = created.topics as [{ topicId: string }];
  return { samsa, client, topicId };
}

describe('every version of every supported API', { tags: 'long' }, () => {
  const onListener = (listener: string) => (handler: Handler) => [handler.request.name, listener, handler] as const;

  it.each([...brokerHandlers.map(onListener('PLAINTEXT')), ...controllerHandlers.map(onListener('CONTROLLER'))])(
    '%s gets a response on the %s listener',
    async (_name, listener, handler) => {
      const { samsa, topicId } = await fresh();
      const { low, high } = versionRange(handler.request.versions);
      const served = handler.request.latestVersionUnstable ? high - 1 : high;
      for (let version = low; version <= served; version++) {
        for (const body of bodies[handler.request.apiKey!]!(topicId)) {
          const client = await samsa.connect(listener);
          const responded = client.request(
            [handler.request, handler.response],
            version,
            atVersion(handler.request.fields, version, body),
          );
          await expect(responded, `version ${version}`).resolves.toBeDefined();
          client.close();
        }
      }
    },
  );
});
