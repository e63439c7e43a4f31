import { groupHeartbeatResponse } from './structs.ts';
import { api, array, int32, string } from './table.ts';

export const SHARE_GROUP_HEARTBEAT = api({
  name: 'ShareGroupHeartbeat',
  versions: '1',
  flexible: '0+',
  apiKey: 76,
  listeners: ['broker'],
  request: {
    groupId: string('0+', { entityType: 'groupId' }),
    memberId: string('0+'),
    memberEpoch: int32('0+'),
    rackId: string('0+', { nullable: '0+', default: null }),
    subscribedTopicNames: array('0+', 'string', { nullable: '0+', default: null, entityType: 'topicName' }),
  },
  response: groupHeartbeatResponse,
});

export const [shareGroupHeartbeatRequest, shareGroupHeartbeatResponse] = SHARE_GROUP_HEARTBEAT;
