import { api, array, type Fields, int8, int16, int32, string, struct } from './table.ts';

const topologyNode = {
  name: string('0+'),
  nodeType: int8('0+'),
  sourceTopics: array('0+', 'string', { entityType: 'topicName' }),
  sinkTopic: string('0+', { nullable: '0+', default: null, entityType: 'topicName' }),
  stores: array('0+', 'string'),
  successors: array('0+', 'string'),
} as const satisfies Fields;

export const STREAMS_GROUP_TOPOLOGY_DESCRIPTION_UPDATE = api({
  name: 'StreamsGroupTopologyDescriptionUpdate',
  versions: '0',
  flexible: '0+',
  apiKey: 93,
  listeners: ['broker'],
  request: {
    groupId: string('0+', { entityType: 'groupId' }),
    memberId: string('0+'),
    topologyEpoch: int32('0+'),
    topologyDescription: struct('0+', {
      subtopologies: array('0+', {
        subtopologyId: string('0+'),
        nodes: array('0+', topologyNode),
      }),
      globalStores: array('0+', {
        source: struct('0+', topologyNode),
        processor: struct('0+', topologyNode),
      }),
    }),
  },
  response: {
    throttleTimeMs: int32('0+'),
    errorCode: int16('0+'),
    errorMessage: string('0+', { nullable: '0+', default: null }),
  },
});
