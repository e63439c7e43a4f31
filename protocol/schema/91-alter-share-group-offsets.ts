import { recordStates } from './structs.ts';
import { api, array, int16, int32, int64, string, uuid } from './table.ts';

export const ALTER_SHARE_GROUP_OFFSETS = api({
  name: 'AlterShareGroupOffsets',
  versions: '0',
  flexible: '0+',
  apiKey: 91,
  listeners: ['broker'],
  request: {
    groupId: string('0+', { entityType: 'groupId' }),
    topics: array('0+', {
      topicName: string('0+', { entityType: 'topicName', mapKey: true }),
      partitions: array('0+', {
        partitionIndex: int32('0+'),
        startOffset: int64('0+'),
        states: recordStates(10_000),
      }),
    }),
  },
  response: {
    throttleTimeMs: int32('0+'),
    errorCode: int16('0+'),
    errorMessage: string('0+', { nullable: '0+', default: null }),
    responses: array('0+', {
      topicName: string('0+', { entityType: 'topicName', mapKey: true }),
      topicId: uuid('0+'),
      partitions: array('0+', {
        partitionIndex: int32('0+'),
        errorCode: int16('0+'),
        errorMessage: string('0+', { nullable: '0+', default: null }),
      }),
    }),
  },
});

export const [alterShareGroupOffsetsRequest, alterShareGroupOffsetsResponse] = ALTER_SHARE_GROUP_OFFSETS;
