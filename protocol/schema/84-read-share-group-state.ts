import { shareStateQuery, stateBatch } from './structs.ts';
import { api, array, int16, int32, int64, string, uuid } from './table.ts';

export const READ_SHARE_GROUP_STATE = api({
  name: 'ReadShareGroupState',
  versions: '0',
  flexible: '0+',
  apiKey: 84,
  listeners: ['broker'],
  request: shareStateQuery,
  response: {
    results: array('0+', {
      topicId: uuid('0+'),
      partitions: array('0+', {
        partition: int32('0+'),
        errorCode: int16('0+'),
        errorMessage: string('0+', { nullable: '0+', default: null }),
        stateEpoch: int32('0+'),
        startOffset: int64('0+'),
        stateBatches: array('0+', stateBatch),
      }),
    }),
  },
});
