/** The keys and values of streams groups in __consumer_offsets. `apiKey` is the record type. */
import { array, type Fields, int8, int16, int32, int64, int64bits, message, string, struct, uint16 } from '../table.ts';

const memberKey = {
  groupId: string('0'),
  memberId: string('0'),
} as const satisfies Fields;

export const streamsGroupMetadataKey = message({
  name: 'StreamsGroupMetadataKey',
  versions: '0',
  flexible: 'none',
  apiKey: 17,
  fields: {
    groupId: string('0'),
  },
});

const lastAssignmentConfig = {
  key: string('0+'),
  value: string('0+'),
} as const satisfies Fields;

export const streamsGroupMetadataValue = message({
  name: 'StreamsGroupMetadataValue',
  versions: '0',
  flexible: '0+',
  apiKey: 17,
  fields: {
    epoch: int32('0+'),
    metadataHash: int64bits('0+'),
    validatedTopologyEpoch: int32('0+', { tagged: '0+', tag: 0, default: -1 }),
    lastAssignmentConfigs: array('0+', lastAssignmentConfig, { nullable: '0+', tagged: '0+', tag: 1 }),
    storedDescriptionTopologyEpoch: int32('0+', { tagged: '0+', tag: 2, default: -1 }),
    failedDescriptionTopologyEpoch: int32('0+', { tagged: '0+', tag: 3, default: -1 }),
  },
});

export const streamsGroupMemberMetadataKey = message({
  name: 'StreamsGroupMemberMetadataKey',
  versions: '0',
  flexible: 'none',
  apiKey: 19,
  fields: memberKey,
});

const endpoint = {
  host: string('0+'),
  port: uint16('0+'),
} as const satisfies Fields;

const keyValue = {
  key: string('0+'),
  value: string('0+'),
} as const satisfies Fields;

export const streamsGroupMemberMetadataValue = message({
  name: 'StreamsGroupMemberMetadataValue',
  versions: '0',
  flexible: '0+',
  apiKey: 19,
  fields: {
    instanceId: string('0+', { nullable: '0+' }),
    rackId: string('0+', { nullable: '0+' }),
    clientId: string('0+'),
    clientHost: string('0+'),
    rebalanceTimeoutMs: int32('0+', { default: -1 }),
    topologyEpoch: int32('0+'),
    processId: string('0+'),
    userEndpoint: struct('0+', endpoint, { nullable: '0+', default: null }),
    clientTags: array('0+', keyValue),
  },
});

export const streamsGroupTargetAssignmentMetadataKey = message({
  name: 'StreamsGroupTargetAssignmentMetadataKey',
  versions: '0',
  flexible: 'none',
  apiKey: 20,
  fields: {
    groupId: string('0'),
  },
});

export const streamsGroupTargetAssignmentMetadataValue = message({
  name: 'StreamsGroupTargetAssignmentMetadataValue',
  versions: '0',
  flexible: '0+',
  apiKey: 20,
  fields: {
    assignmentEpoch: int32('0+'),
    assignmentTimestamp: int64('0+', { tagged: '0+', tag: 0, default: 0, ignorable: true }),
  },
});

export const streamsGroupTargetAssignmentMemberKey = message({
  name: 'StreamsGroupTargetAssignmentMemberKey',
  versions: '0',
  flexible: 'none',
  apiKey: 21,
  fields: memberKey,
});

const taskIds = {
  subtopologyId: string('0+'),
  partitions: array('0+', 'int32'),
} as const satisfies Fields;

export const streamsGroupTargetAssignmentMemberValue = message({
  name: 'StreamsGroupTargetAssignmentMemberValue',
  versions: '0',
  flexible: '0+',
  apiKey: 21,
  fields: {
    activeTasks: array('0+', taskIds),
    standbyTasks: array('0+', taskIds),
    warmupTasks: array('0+', taskIds),
  },
});

export const streamsGroupCurrentMemberAssignmentKey = message({
  name: 'StreamsGroupCurrentMemberAssignmentKey',
  versions: '0',
  flexible: 'none',
  apiKey: 22,
  fields: memberKey,
});

const taskIdsWithEpochs = {
  subtopologyId: string('0+'),
  partitions: array('0+', 'int32'),
  assignmentEpochs: array('0+', 'int32', { nullable: '0+', tagged: '0+', tag: 0 }),
} as const satisfies Fields;

export const streamsGroupCurrentMemberAssignmentValue = message({
  name: 'StreamsGroupCurrentMemberAssignmentValue',
  versions: '0',
  flexible: '0+',
  apiKey: 22,
  fields: {
    memberEpoch: int32('0+'),
    previousMemberEpoch: int32('0+'),
    state: int8('0+'),
    activeTasks: array('0+', taskIdsWithEpochs),
    standbyTasks: array('0+', taskIdsWithEpochs),
    warmupTasks: array('0+', taskIdsWithEpochs),
    activeTasksPendingRevocation: array('0+', taskIdsWithEpochs),
    standbyTasksPendingRevocation: array('0+', taskIdsWithEpochs),
    warmupTasksPendingRevocation: array('0+', taskIdsWithEpochs),
  },
});

export const streamsGroupTopologyKey = message({
  name: 'StreamsGroupTopologyKey',
  versions: '0',
  flexible: 'none',
  apiKey: 23,
  fields: {
    groupId: string('0'),
  },
});

const topicConfig = {
  key: string('0+'),
  value: string('0+'),
} as const satisfies Fields;

const topicInfo = {
  name: string('0+'),
  partitions: int32('0+'),
  replicationFactor: int16('0+'),
  topicConfigs: array('0+', topicConfig),
} as const satisfies Fields;

export const streamsGroupTopologyValue = message({
  name: 'StreamsGroupTopologyValue',
  versions: '0',
  flexible: '0+',
  apiKey: 23,
  fields: {
    epoch: int32('0+'),
    subtopologies: array('0+', {
      subtopologyId: string('0+'),
      sourceTopics: array('0+', 'string'),
      sourceTopicRegex: array('0+', 'string'),
      stateChangelogTopics: array('0+', topicInfo),
      repartitionSinkTopics: array('0+', 'string'),
      repartitionSourceTopics: array('0+', topicInfo),
      copartitionGroups: array('0+', {
        sourceTopics: array('0+', 'int16'),
        sourceTopicRegex: array('0+', 'int16'),
        repartitionSourceTopics: array('0+', 'int16'),
      }),
    }),
  },
});
