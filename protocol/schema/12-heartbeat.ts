import { api, int16, int32, string } from './table.ts';

export const HEARTBEAT = api({
  name: 'Heartbeat',
  versions: '0-4',
  flexible: '4+',
  apiKey: 12,
  listeners: ['broker'],
  request: {
    groupId: string('0+', { entityType: 'groupId' }),
    generationId: int32('0+'),
    memberId: string('0+'),
    groupInstanceId: string('3+', { nullable: '3+', default: null }),
  },
  response: {
    throttleTimeMs: int32('1+', { ignorable: true }),
    errorCode: int16('0+'),
  },
});

export const [heartbeatRequest] = HEARTBEAT;
