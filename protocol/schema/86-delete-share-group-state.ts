import { shareStateResults } from './structs.ts';
import { api, array, int32, string, uuid } from './table.ts';

export const DELETE_SHARE_GROUP_STATE = api({
  name: 'DeleteShareGroupState',
  versions: '0',
  flexible: '0+',
  apiKey: 86,
  listeners: ['broker'],
  request: {
    groupId: string('0+'),
    topics: array('0+', {
      topicId: uuid('0+'),
      partitions: array('0+', {
        partition: int32('0+'),
      }),
    }),
  },
  response: shareStateResults,
});
