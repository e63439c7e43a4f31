import { api, array, int16, int32, string, uuid } from './table.ts';

export const DELETE_SHARE_GROUP_OFFSETS = api({
  name: 'DeleteShareGroupOffsets',
  versions: '0',
  flexible: '0+',
  apiKey: 92,
  listeners: ['broker'],
  request: {
    groupId: string('0+', { entityType: 'groupId' }),
    topics: array('0+', {
      topicName: string('0+', { entityType: 'topicName' }),
    }),
  },
  response: {
    throttleTimeMs: int32('0+'),
    errorCode: int16('0+'),
    errorMessage: string('0+', { nullable: '0+', default: null }),
    responses: array('0+', {
      topicName: string('0+', { entityType: 'topicName' }),
      topicId: uuid('0+'),
      errorCode: int16('0+'),
      errorMessage: string('0+', { nullable: '0+', default: null }),
    }),
  },
});
