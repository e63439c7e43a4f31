/**
 * The requests that each user sends. A request body contains the fields of all API versions; fields that do not exist
 * in the version being sent are dropped. Most requests name three resources: one that the ACLs cover, one that does not
 * exist, and one called `secret`. To keep users independent, a request either modifies only resources that have the
 * user's ID in their name, or fails after the authorization check.
 */
import { buildBatch } from 'samsa-kafka/protocol';
import type { ApiName, EntryOf, RequestOf } from '../../harness/raw/connection.ts';
import { joining } from '../../harness/raw/streams-member.ts';
import type { User } from './users.ts';
import { records, type World } from './world.ts';

const UNKNOWN_ID = 'AAAAAAAAAAAAAAAAAAAB9A';
const TOPICS = ['a-topic', 'a-missing', 'secret'];
const GROUPS = ['a-group', 'a-missing', 'secret'];
const TRANSACTIONS = ['a-txn', 'a-missing', 'secret'];
const METADATA = '__cluster_metadata';
const METADATA_ID = 'AAAAAAAAAAAAAAAAAAAAAQ';
const timeoutMs = 30_000;
/** IDs that do not belong to any existing node, producer or group member. */
const UNKNOWN_NODE_ID = 77;
const producer = { producerId: 987_654, producerEpoch: 0 };

export interface CaseOptions {
  /** Distinguishes the cases of an API. */
  readonly what?: string;
  /** Default: the oldest and the newest. */
  readonly versions?: number[];
  /** The listener. Default: each one that offers the API. */
  readonly only?: 'broker' | 'controller';
  /** The response lists all resources, so those of single users are filtered out. */
  readonly isList?: boolean;
  /** The topic may or may not exist when the response is built. */
  readonly isCreation?: boolean;
  /** Compares only errors, since assignments and records depend on timing. */
  readonly isErrorOnly?: boolean;
  /** The request needs its own connection. */
  readonly endsLogin?: boolean;
}

type Case = { [Api in ApiName]: [api: Api, body: RequestOf<Api>, options?: CaseOptions] }[ApiName];
type Parts = ReturnType<typeof partsOf>;

/** The building blocks of a user's requests. */
function partsOf({ id }: User, { topicIds, hmac }: World) {
  const topic = <T>(name: string, more: T) => ({
    name,
    topic: name,
    topicName: name,
    topicId: name === METADATA ? METADATA_ID : (topicIds[name] ?? UNKNOWN_ID),
    ...more,
  });
  const topics = <T>(partition: T, names = TOPICS) =>
    names.map((name) => topic(name, { partitions: [partition], partitionIndexes: [0] }));
  const own = (name: string) => `a-${name}-${id}`;
  return { topic, topics, own, hmac, topicIds };
}

export function casesOf(user: User, world: World) {
  const parts = partsOf(user, world);
  return [recordCases, topicCases, groupCases, newGroupCases, transactionCases, adminCases, nodeCases]
    .flatMap((cases) => cases(parts))
    .map(([api, body, more]) => ({ api, body, ...more }));
}

function recordCases({ topic, topics }: Parts): Case[] {
  const topicData = TOPICS.map((name) => topic(name, { partitionData: [{ index: 0, records }] }));
  const fetch = {
    maxWaitMs: 0,
    maxBytes: 1_000_000,
    sessionEpoch: -1,
    topics: topics({ partition: 0, partitionMaxBytes: 1000 }),
  };
  const follower = { replicaId: UNKNOWN_NODE_ID, replicaState: { replicaId: UNKNOWN_NODE_ID } };
  return [
    ['Produce', { acks: -1, timeoutMs, topicData }, { versions: [3, 12, 13] }],
    [
      'Produce',
      { acks: -1, timeoutMs, transactionalId: 'a-txn', topicData: topicData.map(transactional) },
      { what: 'in a transaction', versions: [3, 11, 13] },
    ],
    ['Fetch', fetch, { only: 'broker', versions: [4, 12, 13, 18] }],
    ['Fetch', { ...fetch, ...follower }, { what: 'from a follower', only: 'broker', versions: [4, 12, 18] }],
    ['ListOffsets', { replicaId: -1, timeoutMs, topics: topics({ partitionIndex: 0, timestamp: -1n }) }],
    ['OffsetForLeaderEpoch', { replicaId: -1, topics: topics({ partition: 0, leaderEpoch: 0 }) }],
    ['DeleteRecords', { timeoutMs, topics: topics({ partitionIndex: 0, offset: 0 }) }],
    ['DescribeProducers', { topics: topics({}) }],
  ];
}

function transactional(topic: EntryOf<'Produce', 'topicData'>) {
  const options = { ...producer, baseSequence: 0, isTransactional: true };
  const batch = buildBatch([{ timestamp: Date.now(), key: null, value: null }], options);
  return { ...topic, partitionData: [{ index: 0, records: batch }] };
}

function topicCases({ topic, topics, own, topicIds }: Parts): Case[] {
  const named = (names: string[]) => names.map((name) => ({ name }));
  const operations = { includeTopicAuthorizedOperations: true, includeClusterAuthorizedOperations: true };
  const asked = { ...operations, allowAutoTopicCreation: false };
  const byId = (names: string[]) => names.map((name) => ({ name: null, topicId: topicIds[name] ?? UNKNOWN_ID }));
  const newTopics = (names: string[]) => names.map((name) => ({ name, numPartitions: 1, replicationFactor: 1 }));
  const deletion = (names: string[]) => ({ timeoutMs, topicNames: names, topics: named(names) });
  return [
    ['Metadata', { ...asked, topics: named(TOPICS) }, { versions: [4, 8, 10, 13] }],
    ['Metadata', { ...asked, topics: byId(TOPICS) }, { what: 'by id', versions: [12, 13] }],
    ['Metadata', { ...asked, topics: null }, { what: 'of all', isList: true, versions: [1, 13] }],
    [
      'Metadata',
      { allowAutoTopicCreation: true, topics: named([own('auto')]) },
      { what: 'creates', versions: [13], isCreation: true },
    ],
    ['DescribeTopicPartitions', { topics: named(TOPICS), responsePartitionLimit: 2000, cursor: null }],
    [
      'DescribeTopicPartitions',
      { topics: [], responsePartitionLimit: 2000, cursor: null },
      { what: 'of all', isList: true },
    ],
    ['CreateTopics', { timeoutMs, validateOnly: true, topics: newTopics([...TOPICS, METADATA]) }],
    [
      'CreateTopics',
      { timeoutMs, topics: newTopics([own('new')]) },
      { what: 'creates', versions: [7], only: 'broker' },
    ],
    [
      'CreatePartitions',
      { timeoutMs, validateOnly: true, topics: TOPICS.map((name) => ({ name, count: 2, assignments: null })) },
    ],
    ['DeleteTopics', deletion(['a-missing']), { what: 'missing' }],
    ['DeleteTopics', { timeoutMs, topics: byId(['a-missing']) }, { what: 'missing id', versions: [6] }],
    ['DeleteTopics', deletion([own('doomed')]), { versions: [6], only: 'broker' }],
    ['DeleteTopics', { timeoutMs, topics: byId([own('doomed-id')]) }, { what: 'by id', versions: [6], only: 'broker' }],
    ['ElectLeaders', { timeoutMs, topicPartitions: topics(0) }],
    ['ElectLeaders', { timeoutMs, topicPartitions: null }, { what: 'of all', isList: true, versions: [2] }],
    ['AlterPartitionReassignments', { timeoutMs, topics: topics({ partitionIndex: 0, replicas: null }) }],
    ['ListPartitionReassignments', { timeoutMs, topics: null }],
    ['DescribeLogDirs', { topics: topics(0) }],
    ['AlterReplicaLogDirs', { dirs: [{ path: '/nowhere', topics: [topic('a-topic', { partitions: [0] })] }] }],
  ];
}

function groupCases({ topics, own }: Parts): Case[] {
  const member = { groupId: 'a-group', generationId: 5, memberId: 'stranger' };
  const offsets = topics({ partitionIndex: 0, committedOffset: 1 }, ['a-topic', 'a-missing', 'secret']);
  const offsetFetch = <T>(groupId: string, wanted: T) => ({
    groupId,
    topics: wanted,
    groups: [groupId, 'secret'].map((each) => ({ groupId: each, topics: wanted })),
  });
  const join = {
    sessionTimeoutMs: 30_000,
    rebalanceTimeoutMs: 30_000,
    protocolType: 'any',
    protocols: [{ name: 'any' }],
  };
  const find = (keyType: number, keys: string[]) => ({ keyType, key: keys[0], coordinatorKeys: keys });
  return [
    ['FindCoordinator', find(0, GROUPS), { what: 'of groups' }],
    ['FindCoordinator', find(1, TRANSACTIONS), { what: 'of transactions', versions: [1, 6] }],
    ['FindCoordinator', find(2, [`a-share:${UNKNOWN_ID}:0`]), { what: 'of share partitions', versions: [6] }],
    ['JoinGroup', { ...join, groupId: own('classic') }, { versions: [4, 9] }],
    ['JoinGroup', { ...join, ...member }, { what: 'from an unknown member' }],
    ['SyncGroup', { ...member, protocolType: 'any', protocolName: 'any' }],
    ['Heartbeat', member],
    ['LeaveGroup', { ...member, members: [member] }],
    ['OffsetCommit', { groupId: 'a-group', topics: offsets }, { versions: [2, 9, 10] }],
    ['OffsetFetch', offsetFetch('a-group', topics({})), { versions: [1, 2, 7, 8, 10] }],
    ['OffsetFetch', offsetFetch('a-group', null), { what: 'of all', versions: [2, 8, 10] }],
    ['OffsetFetch', offsetFetch('a-missing', topics({})), { what: 'of a missing group', versions: [7, 10] }],
    ['OffsetDelete', { groupId: own('doomed'), topics: topics({ partitionIndex: 0 }) }],
    ['OffsetDelete', { groupId: 'a-missing', topics: topics({ partitionIndex: 0 }) }, { what: 'of a missing group' }],
    ['DescribeGroups', { groups: GROUPS, includeAuthorizedOperations: true }, { versions: [0, 5, 6] }],
    ['ListGroups', {}, { isList: true }],
    ['DeleteGroups', { groupsNames: ['a-missing', 'a-consumer'] }, { what: 'missing or non-empty' }],
    ['DeleteGroups', { groupsNames: [own('doomed')] }, { versions: [2] }],
  ];
}

function newGroupCases({ topics, own }: Parts): Case[] {
  const described = (type: string) => ({
    groupIds: [`a-${type}`, `a-${type}-of-secret`, 'a-missing', 'secret'],
    includeAuthorizedOperations: true,
  });
  const joins = TOPICS.flatMap((name): Case[] => {
    const member = { memberId: name, memberEpoch: 0, subscribedTopicNames: [name] };
    const topology = { epoch: 0, subtopologies: [{ subtopologyId: '0', sourceTopics: [name] }] };
    const more = { what: `subscribes to ${name}`, versions: [1], isErrorOnly: true };
    return [
      [
        'ConsumerGroupHeartbeat',
        { ...member, groupId: own('consumer'), rebalanceTimeoutMs: timeoutMs, topicPartitions: [] },
        more,
      ],
      ['ShareGroupHeartbeat', { ...member, groupId: own('share') }, more],
      // This request is sent to a group of a different type, because all members of a streams group must have the same
      // topology.
      ['StreamsGroupHeartbeat', joining('a-consumer', name, topology), more],
    ];
  });
  const changelog = {
    subtopologyId: '0',
    sourceTopics: ['a-topic'],
    stateChangelogTopics: [{ name: own('changelog') }],
  };
  const session = {
    groupId: 'a-share',
    memberId: own('member'),
    maxWaitMs: 0,
    maxBytes: 1000,
    maxRecords: 1,
    batchSize: 1,
  };
  const acknowledged = topics(
    { partitionIndex: 0, acknowledgementBatches: [{ firstOffset: 0, lastOffset: 0, acknowledgeTypes: [1] }] },
    ['a-topic'],
  );
  const shareOffsets = <T>(wanted: T) => ({
    groups: ['a-share', 'a-share-of-secret', 'a-missing', 'secret'].map((groupId) => ({ groupId, topics: wanted })),
  });
  return [
    ...joins,
    ...(['Consumer', 'Share', 'Streams'] as const).flatMap((type): Case[] => [
      [`${type}GroupHeartbeat`, { groupId: `a-${type.toLowerCase()}`, memberId: 'stranger', memberEpoch: 5 }],
      [`${type}GroupDescribe`, described(type.toLowerCase())],
    ]),
    [
      'StreamsGroupHeartbeat',
      joining(own('streams'), 'member', { epoch: 0, subtopologies: [changelog] }),
      { what: 'with an internal topic', versions: [1], isErrorOnly: true },
    ],
    ['StreamsGroupTopologyDescriptionUpdate', { groupId: 'a-streams', memberId: 'stranger' }],
    [
      'ShareFetch',
      { ...session, shareSessionEpoch: 0, topics: topics({ partitionIndex: 0 }, ['a-topic']) },
      { versions: [2], isErrorOnly: true },
    ],
    [
      'ShareFetch',
      { ...session, shareSessionEpoch: 1, topics: acknowledged },
      { what: 'acknowledges', versions: [2], isErrorOnly: true },
    ],
    ['ShareAcknowledge', { ...session, shareSessionEpoch: 2, topics: acknowledged }, { versions: [2] }],
    ['ShareAcknowledge', { ...session, shareSessionEpoch: -1 }, { what: 'closes', versions: [1] }],
    [
      'ShareFetch',
      {
        ...session,
        groupId: 'a-share-of-secret',
        shareSessionEpoch: 0,
        topics: topics({ partitionIndex: 0 }, ['secret']),
      },
      { what: 'of the secret topic', versions: [1], isErrorOnly: true },
    ],
    ['DescribeShareGroupOffsets', shareOffsets(topics(0))],
    ['DescribeShareGroupOffsets', shareOffsets(null), { what: 'of all' }],
    ['AlterShareGroupOffsets', { groupId: own('offsets'), topics: topics({ partitionIndex: 0, startOffset: 0 }) }],
    [
      'AlterShareGroupOffsets',
      { groupId: 'a-share', topics: topics({ partitionIndex: 0, startOffset: 0 }) },
      { what: 'with members' },
    ],
    ['DeleteShareGroupOffsets', { groupId: own('offsets'), topics: topics({}) }],
    ['DeleteShareGroupOffsets', { groupId: 'a-missing', topics: topics({}) }, { what: 'of a missing group' }],
  ];
}

function transactionCases({ topics, own }: Parts): Case[] {
  const transaction = { transactionalId: 'a-txn', ...producer };
  const init = { transactionalId: own('new'), transactionTimeoutMs: timeoutMs };
  const add = (names: string[]) => ({
    transactions: [{ ...transaction, topics: topics(0, names) }],
    v3AndBelowTransactionalId: 'a-txn',
    v3AndBelowProducerId: producer.producerId,
    v3AndBelowTopics: topics(0, names),
  });
  return [
    ['InitProducerId', { transactionalId: null }, { what: 'idempotent' }],
    ['InitProducerId', init],
    ['AddPartitionsToTxn', add(['a-topic']), { versions: [0, 3, 5] }],
    ['AddPartitionsToTxn', add(TOPICS), { what: 'several topics', versions: [3, 5] }],
    ['AddOffsetsToTxn', { ...transaction, groupId: 'a-group' }],
    [
      'TxnOffsetCommit',
      { ...transaction, groupId: 'a-group', topics: topics({ partitionIndex: 0, committedOffset: 1 }) },
      { versions: [0, 4, 5, 6] },
    ],
    ['EndTxn', transaction],
    ['WriteTxnMarkers', { markers: [{ ...producer, topics: topics({}, ['a-missing']) }] }],
    ['DescribeTransactions', { transactionalIds: TRANSACTIONS }],
    ['ListTransactions', {}, { isList: true }],
  ];
}

function adminCases({ hmac }: Parts): Case[] {
  const ofType = (resourceType: number, names: string[]) =>
    names.map((resourceName) => ({ resourceType, resourceName, configurationKeys: null, configs: [] }));
  const resources = [
    ...ofType(2, TOPICS),
    ...ofType(32, GROUPS),
    ...ofType(4, ['1', '']),
    ...ofType(8, ['1']),
    ...ofType(16, ['metrics']),
  ];
  const filter = {
    resourceTypeFilter: 2,
    resourceNameFilter: 'public',
    patternTypeFilter: 3,
    principalFilter: null,
    hostFilter: null,
    operation: 1,
    permissionType: 1,
  };
  const acl = {
    resourceType: 2,
    resourceName: 'unused',
    resourcePatternType: 3,
    principal: 'User:unused',
    host: '*',
    operation: 3,
    permissionType: 3,
  };
  const owners = [{ principalType: 'User', principalName: 'owner' }];
  // Apache Kafka advertises the telemetry APIs only if a telemetry plugin is configured.
  const telemetry: CaseOptions = { only: 'broker', versions: [0] };
  const entity = [{ entityType: 'client-id', entityName: 'unused' }];
  return [
    ['ApiVersions', { clientSoftwareName: 'raw', clientSoftwareVersion: '1' }],
    ['DescribeCluster', { includeClusterAuthorizedOperations: true, endpointType: 1 }, { only: 'broker' }],
    [
      'DescribeCluster',
      { includeClusterAuthorizedOperations: true, endpointType: 2 },
      { only: 'controller', versions: [1, 2] },
    ],
    ['DescribeConfigs', { resources }],
    ['AlterConfigs', { validateOnly: true, resources }],
    ['IncrementalAlterConfigs', { validateOnly: true, resources }],
    ['ListConfigResources', { resourceTypes: [2, 16, 32] }, { isList: true }],
    ['DescribeAcls', filter],
    ['CreateAcls', { creations: [acl] }],
    ['DeleteAcls', { filters: [{ ...filter, resourceNameFilter: 'a-missing', principalFilter: 'User:unused' }] }],
    ['DescribeClientQuotas', {}],
    [
      'AlterClientQuotas',
      { validateOnly: true, entries: [{ entity, ops: [{ key: 'producer_byte_rate', value: 1000 }] }] },
    ],
    ['DescribeUserScramCredentials', { users: [{ name: 'unused' }] }],
    ['AlterUserScramCredentials', { deletions: [{ name: 'unused', mechanism: 1 }] }],
    [
      'CreateDelegationToken',
      { ownerPrincipalType: null, ownerPrincipalName: null, maxLifetimeMs: -1 },
      { only: 'broker' },
    ],
    [
      'CreateDelegationToken',
      { ownerPrincipalType: 'User', ownerPrincipalName: 'other', maxLifetimeMs: -1 },
      { what: 'for another user', versions: [3] },
    ],
    ['RenewDelegationToken', { hmac, renewPeriodMs: 3_600_000 }],
    ['ExpireDelegationToken', { hmac, expiryTimePeriodMs: 3_600_000 }],
    ['DescribeDelegationToken', { owners }],
    ['UpdateFeatures', { timeoutMs, featureUpdates: [{ feature: 'unknown', maxVersionLevel: 1, upgradeType: 1 }] }],
    ['GetTelemetrySubscriptions', {}, telemetry],
    ['PushTelemetry', { clientInstanceId: UNKNOWN_ID }, telemetry],
    ['DescribeQuorum', { topics: [{ topicName: METADATA, partitions: [{ partitionIndex: 0 }] }] }],
    ['UnregisterBroker', { brokerId: UNKNOWN_NODE_ID }],
    ['UnregisterController', { controllerId: UNKNOWN_NODE_ID }],
    ['SaslHandshake', { mechanism: 'unknown' }, { versions: [1], endsLogin: true }],
    ['SaslAuthenticate', {}, { versions: [2], endsLogin: true }],
  ];
}

/** Test cases for inter-node requests. The sender claims to be an unknown node or a node of another cluster. */
function nodeCases({ topics }: Parts): Case[] {
  const clusterId = 'another';
  const quorum = { clusterId, topics: topics({ partitionIndex: 0, partition: 0 }, [METADATA]) };
  const broker = { brokerId: UNKNOWN_NODE_ID, brokerEpoch: 1 };
  const listeners = [{ name: 'CONTROLLER', host: 'localhost', port: 1 }];
  const voter = { clusterId, timeoutMs, voterId: UNKNOWN_NODE_ID, voterDirectoryId: UNKNOWN_ID, listeners };
  const state = { groupId: 'a-share', topics: topics({ partition: 0 }, ['a-missing']) };
  return [
    ...(['Vote', 'BeginQuorumEpoch', 'EndQuorumEpoch', 'FetchSnapshot'] as const).map((api): Case => [api, quorum]),
    ['Fetch', quorum, { only: 'controller', versions: [12, 18] }],
    ...(['AddRaftVoter', 'RemoveRaftVoter', 'UpdateRaftVoter'] as const).map((api): Case => [api, voter]),
    ...(['AlterPartition', 'BrokerHeartbeat', 'AllocateProducerIds', 'AssignReplicasToDirs'] as const).map(
      (api): Case => [api, broker],
    ),
    ['BrokerRegistration', { ...broker, clusterId }],
    ['ControllerRegistration', { controllerId: UNKNOWN_NODE_ID + 1, incarnationId: UNKNOWN_ID, listeners }],
    ['Envelope', { requestPrincipal: Buffer.from('unreadable'), clientHostAddress: Buffer.of(127, 0, 0, 1) }],
    ...(['Initialize', 'Read', 'Write', 'Delete'] as const).map((verb): Case => [`${verb}ShareGroupState`, state]),
    ['ReadShareGroupStateSummary', state],
  ];
}
