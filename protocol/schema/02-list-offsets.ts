import { api, array, int8, int16, int32, int64, int64bits, string } from './table.ts';

export const LIST_OFFSETS = api({
  name: 'ListOffsets',
  versions: '1-11',
  flexible: '6+',
  apiKey: 2,
  listeners: ['broker'],
  request: {
    replicaId: int32('0+', { entityType: 'brokerId' }),
    isolationLevel: int8('2+'),
    topics: array('0+', {
      name: string('0+', { entityType: 'topicName' }),
      partitions: array('0+', {
        partitionIndex: int32('0+'),
        currentLeaderEpoch: int32('4+', { default: -1, ignorable: true }),
        timestamp: int64bits('0+'),
      }),
    }),
    timeoutMs: int32('10+', { ignorable: true }),
  },
  response: {
    throttleTimeMs: int32('2+', { ignorable: true }),
    topics: array('0+', {
      name: string('0+', { entityType: 'topicName' }),
      partitions: array('0+', {
        partitionIndex: int32('0+'),
        errorCode: int16('0+'),
        timestamp: int64bits('1+', { default: -1n }),
        offset: int64('1+', { default: -1 }),
        leaderEpoch: int32('4+', { default: -1 }),
      }),
    }),
  },
});

export const [listOffsetsRequest, listOffsetsResponse] = LIST_OFFSETS;
