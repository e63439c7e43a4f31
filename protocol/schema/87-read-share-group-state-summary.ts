import { shareStateQuery } from './structs.ts';
import { api, array, int16, int32, int64, string, uuid } from './table.ts';

export const READ_SHARE_GROUP_STATE_SUMMARY = api({
  name: 'ReadShareGroupStateSummary',
  versions: '0-1',
  flexible: '0+',
  apiKey: 87,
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
        leaderEpoch: int32('0+'),
        startOffset: int64('0+'),
        deliveryCompleteCount: int32('1+', { default: -1, ignorable: true }),
      }),
    }),
  },
});

export const [readShareGroupStateSummaryRequest, readShareGroupStateSummaryResponse] = READ_SHARE_GROUP_STATE_SUMMARY;
