import { describedAssignment } from './structs.ts';
import { api, array, bool, int8, int16, int32, string, struct } from './table.ts';

export const CONSUMER_GROUP_DESCRIBE = api({
  name: 'ConsumerGroupDescribe',
  versions: '0-1',
  flexible: '0+',
  apiKey: 69,
  listeners: ['broker'],
  request: {
    groupIds: array('0+', 'string', { entityType: 'groupId' }),
    includeAuthorizedOperations: bool('0+'),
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
      assignorName: string('0+'),
      members: array('0+', {
        memberId: string('0+'),
        instanceId: string('0+', { nullable: '0+', default: null }),
        rackId: string('0+', { nullable: '0+', default: null }),
        memberEpoch: int32('0+'),
        clientId: string('0+'),
        clientHost: string('0+'),
        subscribedTopicNames: array('0+', 'string', { entityType: 'topicName' }),
        subscribedTopicRegex: string('0+', { nullable: '0+', default: null }),
        assignment: struct('0+', describedAssignment),
        targetAssignment: struct('0+', describedAssignment),
        memberType: int8('1+', { default: -1, ignorable: true }),
      }),
      authorizedOperations: int32('0+', { default: -2147483648 }),
    }),
  },
});

export const [consumerGroupDescribeRequest, consumerGroupDescribeResponse] = CONSUMER_GROUP_DESCRIBE;
