import { api, array, int16, int32, int64, string } from './table.ts';

export const DESCRIBE_PRODUCERS = api({
  name: 'DescribeProducers',
  versions: '0',
  flexible: '0+',
  apiKey: 61,
  listeners: ['broker'],
  request: {
    topics: array('0+', {
      name: string('0+', { entityType: 'topicName' }),
      partitionIndexes: array('0+', 'int32'),
    }),
  },
  response: {
    throttleTimeMs: int32('0+'),
    topics: array('0+', {
      name: string('0+', { entityType: 'topicName' }),
      partitions: array('0+', {
        partitionIndex: int32('0+'),
        errorCode: int16('0+'),
        errorMessage: string('0+', { nullable: '0+', default: null }),
        activeProducers: array('0+', {
          producerId: int64('0+', { entityType: 'producerId' }),
          producerEpoch: int32('0+'),
          lastSequence: int32('0+', { default: -1 }),
          lastTimestamp: int64('0+', { default: -1 }),
          coordinatorEpoch: int32('0+'),
          currentTxnStartOffset: int64('0+', { default: -1 }),
        }),
      }),
    }),
  },
});
