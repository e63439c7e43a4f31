import { api, array, int16, int32, string } from './table.ts';

export const LEAVE_GROUP = api({
  name: 'LeaveGroup',
  versions: '0-5',
  flexible: '4+',
  apiKey: 13,
  listeners: ['broker'],
  request: {
    groupId: string('0+', { entityType: 'groupId' }),
    memberId: string('0-2'),
    members: array('3+', {
      memberId: string('3+'),
      groupInstanceId: string('3+', { nullable: '3+', default: null }),
      reason: string('5+', { nullable: '5+', default: null, ignorable: true }),
    }),
  },
  response: {
    throttleTimeMs: int32('1+', { ignorable: true }),
    errorCode: int16('0+'),
    members: array('3+', {
      memberId: string('3+'),
      groupInstanceId: string('3+', { nullable: '3+' }),
      errorCode: int16('3+'),
    }),
  },
});

export const [leaveGroupRequest, leaveGroupResponse] = LEAVE_GROUP;
