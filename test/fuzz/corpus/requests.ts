/** Valid field values, so that requests get past their handler's initial checks. */
import { codec } from '../../../protocol/codec.ts';
import { compress } from '../../../protocol/records/compression.ts';
import {
  consumerProtocolAssignment,
  consumerProtocolSubscription,
} from '../../../protocol/schema/records/consumer-protocol.ts';
import type { Message } from '../../../protocol/schema/table.ts';
import { Writer } from '../../../protocol/wire/writer.ts';
import { bodyOf, type KnownValues, type Values } from '../bodies.ts';
import type { FuzzRandom } from '../support.ts';

/**
 * Groups of API keys ("themes") that operate on the same state. Each round draws most of its requests from one theme.
 */
export const THEMES = {
  log: [0, 0, 0, 1, 1, 1, 2, 2, 21, 23, 44, 61, 75],
  classic: [11, 11, 14, 14, 12, 13, 8, 8, 9, 15, 16, 42, 47],
  consumer: [68, 68, 68, 68, 69, 8, 9, 11, 14, 12, 13, 47, 37],
  share: [76, 76, 78, 78, 78, 78, 79, 79, 0, 0, 77, 90, 91, 92, 44, 83, 84, 85, 86, 87],
  streams: [88, 88, 88, 88, 88, 89, 93, 8, 9],
  transaction: [22, 24, 24, 25, 0, 0, 0, 28, 26, 27, 1, 9, 61, 65, 66],
  admin: [19, 20, 29, 30, 31, 32, 33, 34, 35, 37, 38, 39, 40, 41, 43, 44, 45, 48, 49, 50, 51, 71, 72],
  // Samsa's own APIs report on the requests around them.
  samsa: [29000, 29001, 29002, 29003, 29004, 29005, 29006, 29007, 29008, 29009, 0, 0, 1, 1, 8, 68],
} as const;

/**
 * The state of one fuzzing round: the names that it uses, and the values that the broker has returned so far, keyed by
 * field name.
 */
export interface Scene {
  readonly name: string;
  readonly directory: string;
  readonly topicIds: readonly string[];
  readonly learnt: Record<string, unknown>;
}

const MEMBER = 'AAAAAAAAAAAAAAAAAAAAAg';
const TOPIC_CONFIGS = [
  'cleanup.policy',
  'compression.type',
  'retention.ms',
  'retention.bytes',
  'segment.ms',
  'segment.index.bytes',
  'max.message.bytes',
  'message.timestamp.type',
  'min.insync.replicas',
  'index.interval.bytes',
  'flush.messages',
  'compression.zstd.level',
  'min.cleanable.dirty.ratio',
  'leader.replication.throttled.replicas',
];
const OTHER_CONFIGS = [
  'share.auto.offset.reset',
  'share.isolation.level',
  'share.record.lock.duration.ms',
  'metrics',
  'match',
  'consumer.session.timeout.ms',
  'streams.num.standby.replicas',
  'interval.ms',
  'log.retention.ms',
  'listeners',
];
const CONFIG_VALUES = [
  'compact',
  'delete',
  'gzip',
  'zstd',
  'LogAppendTime',
  'earliest',
  'by_duration:PT1H',
  'read_committed',
  '0',
  '1',
  '0.5',
  '100',
  '50000',
  '2147483647',
  '0:1',
  'client_id=.*',
];

/** Generates a consumer protocol message of the kind that is embedded in JoinGroup and SyncGroup requests. */
const embedded = (message: Message, known: () => KnownValues) => (random: FuzzRandom) => {
  const version = random.below(4);
  const writer = new Writer();
  writer.int16(version);
  codec(message, version).encode(bodyOf(random, message.fields, version, known()), writer);
  return random.oneIn(10) ? random.mutated(writer.toBuffer()) : writer.toBuffer();
};

/** Valid values for the fields of all APIs. */
export function fitting({ name, directory, topicIds, learnt }: Scene, known: () => KnownValues): Values {
  const topics = [name, name, `${name}-b`];
  const last = (field: string, first: unknown) => () => learnt[field] ?? first;
  const epoch = last('memberEpoch', 0);
  const offsets = [0, 1, 2, 5, last('baseOffset', 0), last('firstOffset', 0), last('lastOffset', 0)];
  const each = (fields: string, values: readonly unknown[]) => fields.split(' ').map((field) => [field, values]);
  return Object.fromEntries([
    ...each('name topic topicName topicNames subscribedTopicNames resourceName sourceTopics topics', topics),
    ...each('topicId', [topicIds[0], ...topicIds]),
    ...each('groupId groupIds groups groupsNames key coordinatorKeys transactionalIds', [name]),
    ...each('transactionalId v3AndBelowTransactionalId entityName resourceNameFilter match', [name]),
    ...each('index partition partitionIndex partitions partitionIndexes', [0, 0, 0, 1]),
    ...each('offset fetchOffset committedOffset startOffset firstOffset lastOffset', offsets),
    ...each('memberId', [last('memberId', ''), last('memberId', ''), last('memberId', ''), MEMBER]),
    ...each('memberEpoch', [epoch, epoch, epoch, epoch, epoch, 0, 0, -1, -2]),
    ...each('generationId generationIdOrMemberEpoch', [last('generationId', -1), epoch, -1]),
    ...each('groupInstanceId instanceId', [null, null, null, 'static']),
    ...each('producerId v3AndBelowProducerId', [last('producerId', -1)]),
    ...each('producerEpoch v3AndBelowProducerEpoch', [last('producerEpoch', -1)]),
    ...each('replicaId currentLeaderEpoch lastFetchedEpoch committedLeaderEpoch', [-1, -1, -1, 0]),
    ...each('leaderEpoch stateEpoch coordinatorEpoch isolationLevel keyType shareAcquireMode', [0, 1]),
    ...each('maxBytes partitionMaxBytes maxRecords batchSize', [1, 500, 100_000]),
    ...each('sessionId', [0, last('sessionId', 0)]),
    ...each('sessionEpoch', [0, -1, last('sessionEpoch', 0), last('sessionEpoch', 0)]),
    ...each('acknowledgeTypes', [[1], [2], [3], [0], [4]]),
    ...each('forgottenTopicsData assignments copartitionGroups sourceTopicRegex repartitionSinkTopics', [[]]),
    ...each('topicConfigs repartitionSourceTopics', [[], [], [], undefined]),
    ...each('isRenewAck enable2Pc keepPreparedTxn shutdownApplication terminating', [false]),
    ...each('clusterId rackId subscribedTopicRegex', [null]),
    ...each('serverAssignor', [null, 'uniform', 'range']),
    ...each('protocolType', ['consumer']),
    ...each('protocols.name protocolName', ['range']),
    ...each('metadata', [embedded(consumerProtocolSubscription, known)]),
    ...each('assignment', [embedded(consumerProtocolAssignment, known)]),
    ...each('subtopologyId processId', ['0', '0', '1']),
    ...each('epoch topologyEpoch minBytes', [0]),
    ...each('stateChangelogTopics.name repartitionSourceTopics.name', [`${name}-c`]),
    ...each('acks', [1, -1]),
    ...each('timestamp', [-1, -2, -3, -4, 0, 1_000]),
    ...each('transactionTimeoutMs', [1_000]),
    ...each('replicationFactor brokerIds replicas resourceTypes mechanism', [1]),
    ...each('resourceType resourceTypeFilter', [2, 2, 2, 3, 4, 8, 16, 32]),
    ...each('resourcePatternType patternTypeFilter operation permissionType', [2, 3]),
    ...each('configs.name topicConfigs.key configurationKeys', [...TOPIC_CONFIGS, ...OTHER_CONFIGS]),
    ...each('configs.value topicConfigs.value', CONFIG_VALUES),
    ...each('configOperation deliveryState compressionType transactionVersion upgradeType', [0, 0, 1, 2, 4]),
    ...each('principal principalFilter', [`User:${name}`]),
    ...each('principalType ownerPrincipalType', ['User']),
    ...each('host hostFilter', ['*', '127.0.0.9']),
    ...each('entityType', ['user', 'client-id', 'ip']),
    ...each('ops.key', ['producer_byte_rate', 'request_percentage', 'connection_creation_rate']),
    ...each('iterations', [4096]),
    ...each('path', [directory]),
    ...each('feature', ['metadata.version', 'group.version', 'share.version', 'kraft.version']),
    ...each('hmac', [last('hmac', Buffer.alloc(64))]),
    ...each('clientInstanceId', [last('clientInstanceId', 'AAAAAAAAAAAAAAAAAAAAAA')]),
    ...each('subscriptionId', [last('subscriptionId', 0)]),
    ...each('metrics', [(random: FuzzRandom) => compress(random.one(['none', 'gzip', 'lz4']), random.bytes(20))]),
  ]);
}

/**
 * Valid values specific to one API. Each group type has its own group ID.
 * @param isFirst whether the request joins a group or opens a session
 */
export function fittingOfApi(key: number, { name, learnt }: Scene, isFirst: boolean): Values {
  const member = { memberId: [MEMBER], memberEpoch: isFirst ? [0] : [() => learnt.memberEpoch ?? 1] };
  const share = { groupId: [`${name}-b`], groupIds: [`${name}-b`], ...member };
  const session = {
    ...share,
    shareSessionEpoch: isFirst ? [0] : [() => learnt.shareSessionEpoch ?? 1],
    acknowledgementBatches: isFirst ? [[]] : [[], undefined],
    firstOffset: [() => learnt.firstOffset ?? 0],
    lastOffset: [() => learnt.firstOffset ?? 0, () => learnt.lastOffset ?? 0],
  };
  const tasks = isFirst ? [[]] : [[], [], [], undefined];
  const streams = {
    ...member,
    groupId: [`${name}-c`],
    groupIds: [`${name}-c`],
    instanceId: [null],
    topology: isFirst ? [undefined] : [null],
    activeTasks: tasks,
    standbyTasks: tasks,
    warmupTasks: tasks,
    partitions: [0],
    'copartitionGroups.sourceTopics': [0],
    'copartitionGroups.sourceTopicRegex': [[], 0],
    'copartitionGroups.repartitionSourceTopics': [[], 0],
    copartitionGroups: [[], [], undefined],
    sourceTopicRegex: [[], [], `${name}-.`],
  };
  const byKey: Record<number, Values> = {
    11: { memberId: isFirst ? [''] : [() => learnt.memberId ?? ''] },
    14: { assignments: [undefined] },
    17: { mechanism: ['PLAIN'] },
    19: { assignments: [[], undefined], configs: [[], undefined] },
    22: { producerId: [-1], producerEpoch: [-1] },
    37: { assignments: [null, undefined] },
    55: { topicName: ['__cluster_metadata'] },
    68: { topicPartitions: [[], [], null, undefined], subscribedTopicRegex: [null, null, `${name}-.`] },
    76: { ...share, subscribedTopicNames: [[name, `${name}-b`]] },
    78: session,
    79: session,
    29000: {
      reports: [
        'version',
        'limits',
        'dataSafety',
        'partitions',
        'transactions',
        'losses',
        'tier',
        'mirrors',
        'history',
        'throttled',
      ],
    },
    29005: { clientId: [null], topic: [null], groupId: [null], api: [null, 'Produce'], after: [-1, 0] },
  };
  if ([88, 89, 93].includes(key)) return streams;
  return byKey[key] ?? (key >= 76 && key <= 92 ? share : {});
}

/**
 * Values for the timeout and wait fields of requests. They are kept short so that a missing response indicates a hang.
 */
export const WAITS: Values = {
  maxWaitMs: [0, 0, 1, -1],
  timeoutMs: [1000, 1000, 1000, 0, -1],
  sessionTimeoutMs: [300, 300, 300, 1],
  rebalanceTimeoutMs: [300, 300, 300, 300, 300, 1, 0, -1],
};

/**
 * A valid admin request could stop the broker or exhaust its capacity. These fields are restricted to values that
 * cannot do so.
 */
export const HARMLESS_BY_API: Readonly<Record<number, Values>> = {
  19: { numPartitions: [1, 2, 0, -1, -2, 0x7fffffff] },
  37: { count: [3, 4, 0, -1, 0x7fffffff] },
  57: { validateOnly: [true] },
  64: { brokerId: [2, -1, 0x7fffffff] },
  80: { host: ['127.0.0.1'], port: [1] },
  88: { 'stateChangelogTopics.partitions': [0, 0, 0, 0, 0, 1], 'repartitionSourceTopics.partitions': [0, 1, 2, -1] },
  94: { controllerId: [2, -1] },
};
