import { shareStateResults } from './structs.ts';
import { api, array, int32, int64, string, uuid } from './table.ts';

export const INITIALIZE_SHARE_GROUP_STATE = api({
  name: 'InitializeShareGroupState',
  versions: '0',
  flexible: '0+',
  apiKey: 83,
  listeners: ['broker'],
  request: {
    groupId: string('0+'),
    topics: array('0+', {
      topicId: uuid('0+'),
      partitions: array('0+', {
        partition: int32('0+'),
        stateEpoch: int32('0+'),
        startOffset: int64('0+'),
      }),
    }),
  },
  response: shareStateResults,
});

export const [initializeShareGroupStateRequest, initializeShareGroupStateResponse] = INITIALIZE_SHARE_GROUP_STATE;
