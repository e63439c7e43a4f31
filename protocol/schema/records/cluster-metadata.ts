/** The records of the cluster metadata log. `apiKey` is the record type. */
import { TAGS } from '../../samsa/tags.ts';
import {
  array,
  bool,
  bytes,
  type Fields,
  float64,
  int8,
  int16,
  int32,
  int64,
  message,
  string,
  uint16,
  uuid,
} from '../table.ts';

const supportedFeature = {
  name: string('0+', { mapKey: true }),
  minSupportedVersion: int16('0+'),
  maxSupportedVersion: int16('0+'),
} as const satisfies Fields;

const nodeEndpoint = {
  name: string('0+', { mapKey: true }),
  host: string('0+'),
  port: uint16('0+'),
  securityProtocol: int16('0+'),
} as const satisfies Fields;

export const registerBrokerRecord = message({
  name: 'RegisterBrokerRecord',
  versions: '0-4',
  flexible: '0+',
  apiKey: 0,
  fields: {
    brokerId: int32('0+', { entityType: 'brokerId' }),
    isMigratingZkBroker: bool('2+', { default: false }),
    incarnationId: uuid('0+'),
    brokerEpoch: int64('0+'),
    endPoints: array('0+', nodeEndpoint),
    features: array('0+', supportedFeature),
    rack: string('0+', { nullable: '0+' }),
    fenced: bool('0+', { default: true }),
    inControlledShutdown: bool('1+', { default: false }),
    logDirs: array('3+', 'uuid', { tagged: '3+', tag: 0 }),
    cordonedLogDirs: array('4+', 'uuid', { nullable: '4+', tagged: '4+', tag: 1, default: null }),
  },
});

export const unregisterBrokerRecord = message({
  name: 'UnregisterBrokerRecord',
  versions: '0',
  flexible: '0+',
  apiKey: 1,
  fields: {
    brokerId: int32('0+', { entityType: 'brokerId' }),
    brokerEpoch: int64('0+'),
  },
});

export const topicRecord = message({
  name: 'TopicRecord',
  versions: '0',
  flexible: '0+',
  apiKey: 2,
  fields: {
    name: string('0+', { entityType: 'topicName' }),
    topicId: uuid('0+'),
  },
});

export const partitionRecord = message({
  name: 'PartitionRecord',
  versions: '0-2',
  flexible: '0+',
  apiKey: 3,
  fields: {
    partitionId: int32('0+', { default: -1 }),
    topicId: uuid('0+'),
    replicas: array('0+', 'int32', { entityType: 'brokerId' }),
    isr: array('0+', 'int32'),
    removingReplicas: array('0+', 'int32', { entityType: 'brokerId' }),
    addingReplicas: array('0+', 'int32', { entityType: 'brokerId' }),
    leader: int32('0+', { default: -1, entityType: 'brokerId' }),
    leaderRecoveryState: int8('0+', { tagged: '0+', tag: 0, default: 0 }),
    leaderEpoch: int32('0+', { default: -1 }),
    partitionEpoch: int32('0+', { default: -1 }),
    directories: array('1+', 'uuid'),
    eligibleLeaderReplicas: array('2+', 'int32', {
      nullable: '2+',
      tagged: '2+',
      tag: 1,
      default: null,
      entityType: 'brokerId',
    }),
    lastKnownElr: array('2+', 'int32', { nullable: '2+', tagged: '2+', tag: 2, default: null, entityType: 'brokerId' }),
    // Samsa's own, and only in snapshots: the brokers that the partition was reassigned away from.
    formerReplicas: array('0+', 'int32', {
      tagged: '0+',
      tag: TAGS.formerReplicas,
      nullable: '0+',
      default: null,
      ignorable: true,
    }),
    // Samsa's own, and only in snapshots: see `PartitionRegistration.lossEpoch`.
    lossEpoch: int32('0+', { tagged: '0+', tag: TAGS.lossEpoch, default: -1, ignorable: true }),
  },
});

export const configRecord = message({
  name: 'ConfigRecord',
  versions: '0',
  flexible: '0+',
  apiKey: 4,
  fields: {
    resourceType: int8('0+'),
    resourceName: string('0+'),
    name: string('0+'),
    value: string('0+', { nullable: '0+' }),
  },
});

export const partitionChangeRecord = message({
  name: 'PartitionChangeRecord',
  versions: '0-2',
  flexible: '0+',
  apiKey: 5,
  fields: {
    partitionId: int32('0+', { default: -1 }),
    topicId: uuid('0+'),
    isr: array('0+', 'int32', { nullable: '0+', tagged: '0+', tag: 0, default: null, entityType: 'brokerId' }),
    leader: int32('0+', { tagged: '0+', tag: 1, default: -2, entityType: 'brokerId' }),
    replicas: array('0+', 'int32', { nullable: '0+', tagged: '0+', tag: 2, default: null, entityType: 'brokerId' }),
    removingReplicas: array('0+', 'int32', {
      nullable: '0+',
      tagged: '0+',
      tag: 3,
      default: null,
      entityType: 'brokerId',
    }),
    addingReplicas: array('0+', 'int32', {
      nullable: '0+',
      tagged: '0+',
      tag: 4,
      default: null,
      entityType: 'brokerId',
    }),
    leaderRecoveryState: int8('0+', { tagged: '0+', tag: 5, default: -1 }),
    directories: array('1+', 'uuid', { nullable: '1+', tagged: '1+', tag: 8, default: null }),
    eligibleLeaderReplicas: array('2+', 'int32', {
      nullable: '2+',
      tagged: '2+',
      tag: 6,
      default: null,
      entityType: 'brokerId',
    }),
    lastKnownElr: array('2+', 'int32', { nullable: '2+', tagged: '2+', tag: 7, default: null, entityType: 'brokerId' }),
    // Samsa's own: the new leader has all committed records, although it was not eligible.
    isLossless: bool('0+', { tagged: '0+', tag: TAGS.isLossless, default: false, ignorable: true }),
  },
});

export const fenceBrokerRecord = message({
  name: 'FenceBrokerRecord',
  versions: '0',
  flexible: '0+',
  apiKey: 7,
  fields: {
    id: int32('0+', { entityType: 'brokerId' }),
    epoch: int64('0+'),
  },
});

export const unfenceBrokerRecord = message({
  name: 'UnfenceBrokerRecord',
  versions: '0',
  flexible: '0+',
  apiKey: 8,
  fields: {
    id: int32('0+', { entityType: 'brokerId' }),
    epoch: int64('0+'),
  },
});

export const removeTopicRecord = message({
  name: 'RemoveTopicRecord',
  versions: '0',
  flexible: '0+',
  apiKey: 9,
  fields: {
    topicId: uuid('0+'),
  },
});

export const delegationTokenRecord = message({
  name: 'DelegationTokenRecord',
  versions: '0',
  flexible: '0+',
  apiKey: 10,
  fields: {
    owner: string('0+'),
    requester: string('0+'),
    renewers: array('0+', 'string'),
    issueTimestamp: int64('0+'),
    maxTimestamp: int64('0+'),
    expirationTimestamp: int64('0+'),
    tokenId: string('0+'),
  },
});

export const userScramCredentialRecord = message({
  name: 'UserScramCredentialRecord',
  versions: '0',
  flexible: '0+',
  apiKey: 11,
  fields: {
    name: string('0+'),
    mechanism: int8('0+'),
    salt: bytes('0+'),
    storedKey: bytes('0+'),
    serverKey: bytes('0+'),
    iterations: int32('0+'),
  },
});

export const featureLevelRecord = message({
  name: 'FeatureLevelRecord',
  versions: '0',
  flexible: '0+',
  apiKey: 12,
  fields: {
    name: string('0+'),
    featureLevel: int16('0+'),
  },
});

export const clientQuotaRecord = message({
  name: 'ClientQuotaRecord',
  versions: '0',
  flexible: '0+',
  apiKey: 14,
  fields: {
    entity: array('0+', {
      entityType: string('0+'),
      entityName: string('0+', { nullable: '0+' }),
    }),
    key: string('0+'),
    value: float64('0+'),
    remove: bool('0+'),
  },
});

export const producerIdsRecord = message({
  name: 'ProducerIdsRecord',
  versions: '0',
  flexible: '0+',
  apiKey: 15,
  fields: {
    brokerId: int32('0+', { entityType: 'brokerId' }),
    brokerEpoch: int64('0+', { default: -1 }),
    nextProducerId: int64('0+'),
  },
});

export const brokerRegistrationChangeRecord = message({
  name: 'BrokerRegistrationChangeRecord',
  versions: '0-3',
  flexible: '0+',
  apiKey: 17,
  fields: {
    brokerId: int32('0+', { entityType: 'brokerId' }),
    brokerEpoch: int64('0+'),
    fenced: int8('0+', { tagged: '0+', tag: 0 }),
    inControlledShutdown: int8('1+', { tagged: '1+', tag: 1 }),
    logDirs: array('2+', 'uuid', { tagged: '2+', tag: 2 }),
    cordonedLogDirs: array('3+', 'uuid', { nullable: '3+', tagged: '3+', tag: 3, default: null }),
    // Samsa's own: the broker has applied all earlier reassignments, so it is no longer a former replica of any partition.
    hasDroppedFormerLogs: bool('0+', { tagged: '0+', tag: TAGS.hasDroppedFormerLogs, ignorable: true }),
  },
});

export const accessControlEntryRecord = message({
  name: 'AccessControlEntryRecord',
  versions: '0',
  flexible: '0+',
  apiKey: 18,
  fields: {
    id: uuid('0+'),
    resourceType: int8('0+'),
    resourceName: string('0+'),
    patternType: int8('0+'),
    principal: string('0+'),
    host: string('0+'),
    operation: int8('0+'),
    permissionType: int8('0+'),
  },
});

export const removeAccessControlEntryRecord = message({
  name: 'RemoveAccessControlEntryRecord',
  versions: '0',
  flexible: '0+',
  apiKey: 19,
  fields: {
    id: uuid('0+'),
  },
});

export const noOpRecord = message({
  name: 'NoOpRecord',
  versions: '0',
  flexible: '0+',
  apiKey: 20,
  fields: {},
});

export const zkMigrationStateRecord = message({
  name: 'ZkMigrationStateRecord',
  versions: '0',
  flexible: '0+',
  apiKey: 21,
  fields: {
    zkMigrationState: int8('0+'),
  },
});

export const removeUserScramCredentialRecord = message({
  name: 'RemoveUserScramCredentialRecord',
  versions: '0',
  flexible: '0+',
  apiKey: 22,
  fields: {
    name: string('0+'),
    mechanism: int8('0+'),
  },
});

export const beginTransactionRecord = message({
  name: 'BeginTransactionRecord',
  versions: '0',
  flexible: '0+',
  apiKey: 23,
  fields: {
    name: string('0+', { nullable: '0+', tagged: '0+', tag: 0, default: null }),
  },
});

export const endTransactionRecord = message({
  name: 'EndTransactionRecord',
  versions: '0',
  flexible: '0+',
  apiKey: 24,
  fields: {},
});

export const abortTransactionRecord = message({
  name: 'AbortTransactionRecord',
  versions: '0',
  flexible: '0+',
  apiKey: 25,
  fields: {
    reason: string('0+', { nullable: '0+', tagged: '0+', tag: 0, default: null }),
  },
});

export const removeDelegationTokenRecord = message({
  name: 'RemoveDelegationTokenRecord',
  versions: '0',
  flexible: '0+',
  apiKey: 26,
  fields: {
    tokenId: string('0+'),
  },
});

export const registerControllerRecord = message({
  name: 'RegisterControllerRecord',
  versions: '0',
  flexible: '0+',
  apiKey: 27,
  fields: {
    controllerId: int32('0+'),
    incarnationId: uuid('0+'),
    zkMigrationReady: bool('0+'),
    endPoints: array('0+', nodeEndpoint),
    features: array('0+', supportedFeature),
  },
});

export const clearElrRecord = message({
  name: 'ClearElrRecord',
  versions: '0',
  flexible: '0+',
  apiKey: 28,
  fields: {
    topicName: string('0+', { entityType: 'topicName' }),
  },
});

export const unregisterControllerRecord = message({
  name: 'UnregisterControllerRecord',
  versions: '0',
  flexible: '0+',
  apiKey: 29,
  fields: {
    controllerId: int32('0+'),
  },
});
