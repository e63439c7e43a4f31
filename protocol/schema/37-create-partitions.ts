import { api, array, bool, int16, int32, string } from './table.ts';

export const CREATE_PARTITIONS = api({
  name: 'CreatePartitions',
  versions: '0-3',
  flexible: '2+',
  apiKey: 37,
  listeners: ['broker', 'controller'],
  request: {
    topics: array('0+', {
      name: string('0+', { entityType: 'topicName', mapKey: true }),
      count: int32('0+'),
      assignments: array(
        '0+',
        {
          brokerIds: array('0+', 'int32', { entityType: 'brokerId' }),
        },
        { nullable: '0+' },
      ),
    }),
    timeoutMs: int32('0+'),
    validateOnly: bool('0+'),
  },
  response: {
    throttleTimeMs: int32('0+'),
    results: array('0+', {
      name: string('0+', { entityType: 'topicName' }),
      errorCode: int16('0+'),
      errorMessage: string('0+', { nullable: '0+', default: null }),
    }),
  },
});

export const [createPartitionsRequest, createPartitionsResponse] = CREATE_PARTITIONS;
