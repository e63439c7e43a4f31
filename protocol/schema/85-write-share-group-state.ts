import { shareStateResults, stateBatch } from './structs.ts';
import { api, array, int32, int64, string, uuid } from './table.ts';

export const WRITE_SHARE_GROUP_STATE = api({
  name: 'WriteShareGroupState',
  versions: '0-1',
  flexible: '0+',
  apiKey: 85,
  listeners: ['broker'],
  request: {
    groupId: string('0+'),
    topics: array('0+', {
      topicId: uuid('0+'),
      partitions: array('0+', {
        partition: int32('0+'),
        stateEpoch: int32('0+'),
        leaderEpoch: int32('0+'),
        startOffset: int64('0+'),
        deliveryCompleteCount: int32('1+', { default: -1, ignorable: true }),
        stateBatches: array('0+', stateBatch),
      }),
    }),
  },
  response: shareStateResults,
});

export const [writeShareGroupStateRequest] = WRITE_SHARE_GROUP_STATE;
