import { groupHeartbeatResponse, topicIdPartitions } from './structs.ts';
import { api, array, int32, string } from './table.ts';

export const CONSUMER_GROUP_HEARTBEAT = api({
  name: 'ConsumerGroupHeartbeat',
  versions: '0-1',
  flexible: '0+',
  apiKey: 68,
  listeners: ['broker'],
  request: {
    groupId: string('0+', { entityType: 'groupId' }),
    memberId: string('0+'),
    memberEpoch: int32('0+'),
    instanceId: string('0+', { nullable: '0+', default: null }),
    rackId: string('0+', { nullable: '0+', default: null }),
    rebalanceTimeoutMs: int32('0+', { default: -1 }),
    subscribedTopicNames: array('0+', 'string', { nullable: '0+', default: null, entityType: 'topicName' }),
    subscribedTopicRegex: string('1+', { nullable: '1+', default: null }),
    serverAssignor: string('0+', { nullable: '0+', default: null }),
    topicPartitions: array('0+', topicIdPartitions, { nullable: '0+', default: null }),
  },
  response: groupHeartbeatResponse,
});

export const [consumerGroupHeartbeatRequest] = CONSUMER_GROUP_HEARTBEAT;
