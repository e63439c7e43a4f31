import { keyValue, streamsEndpoint, streamsTopicInfo, taskIds, taskOffset } from './structs.ts';
import { api, array, bool, type Fields, int8, int16, int32, string, struct } from './table.ts';

const assignment = {
  activeTasks: array('0+', taskIds),
  standbyTasks: array('0+', taskIds),
  warmupTasks: array('0+', taskIds),
} as const satisfies Fields;

const topologyNode = {
  name: string('1+'),
  nodeType: int8('1+'),
  sourceTopics: array('1+', 'string', { entityType: 'topicName' }),
  sinkTopic: string('1+', { nullable: '1+', default: null, entityType: 'topicName' }),
  stores: array('1+', 'string'),
  successors: array('1+', 'string'),
} as const satisfies Fields;

const topologyDescription = {
  subtopologies: array('1+', {
    subtopologyId: string('1+'),
    nodes: array('1+', topologyNode),
  }),
  globalStores: array('1+', {
    source: struct('1+', topologyNode),
    processor: struct('1+', topologyNode),
  }),
} as const satisfies Fields;

export const STREAMS_GROUP_DESCRIBE = api({
  name: 'StreamsGroupDescribe',
  versions: '0-1',
  flexible: '0+',
  apiKey: 89,
  listeners: ['broker'],
  request: {
    groupIds: array('0+', 'string', { entityType: 'groupId' }),
    includeAuthorizedOperations: bool('0+'),
    includeTopologyDescription: bool('1+', { default: false }),
  },
  response: {
    throttleTimeMs: int32('0+'),
    groups: array('0+', {
      errorCode: int16('0+'),
      errorMessage: string('0+', { nullable: '0+', default: null }),
      groupId: string('0+', { entityType: 'groupId' }),
      groupState: string('0+'),
      groupEpoch: int32('0+'),
      assignmentEpoch: int32('0+'),
      topology: struct(
        '0+',
        {
          epoch: int32('0+'),
          subtopologies: array(
            '0+',
            {
              subtopologyId: string('0+'),
              sourceTopics: array('0+', 'string', { entityType: 'topicName' }),
              repartitionSinkTopics: array('0+', 'string', { entityType: 'topicName' }),
              stateChangelogTopics: array('0+', streamsTopicInfo),
              repartitionSourceTopics: array('0+', streamsTopicInfo),
            },
            { nullable: '0+', default: null },
          ),
        },
        { nullable: '0+', default: null },
      ),
      members: array('0+', {
        memberId: string('0+'),
        memberEpoch: int32('0+'),
        instanceId: string('0+', { nullable: '0+', default: null }),
        rackId: string('0+', { nullable: '0+', default: null }),
        clientId: string('0+'),
        clientHost: string('0+'),
        topologyEpoch: int32('0+'),
        processId: string('0+'),
        userEndpoint: struct('0+', streamsEndpoint, { nullable: '0+', default: null }),
        clientTags: array('0+', keyValue),
        taskOffsets: array('0+', taskOffset),
        taskEndOffsets: array('0+', taskOffset),
        assignment: struct('0+', assignment),
        targetAssignment: struct('0+', assignment),
        isClassic: bool('0+'),
      }),
      authorizedOperations: int32('0+', { default: -2147483648 }),
      topologyDescription: struct('1+', topologyDescription, { nullable: '1+', default: null }),
      topologyDescriptionStatus: int8('1+', { default: 0 }),
      assignorName: string('1+', { nullable: '1+', default: null, ignorable: true }),
    }),
  },
});

export const [streamsGroupDescribeRequest, streamsGroupDescribeResponse] = STREAMS_GROUP_DESCRIBE;
