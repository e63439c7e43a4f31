import { api, array, int16, int32, string } from './table.ts';

export const LIST_PARTITION_REASSIGNMENTS = api({
  name: 'ListPartitionReassignments',
  versions: '0',
  flexible: '0+',
  apiKey: 46,
  listeners: ['broker', 'controller'],
  request: {
    timeoutMs: int32('0+', { default: 60000 }),
    topics: array(
      '0+',
      {
        name: string('0+', { entityType: 'topicName' }),
        partitionIndexes: array('0+', 'int32'),
      },
      { nullable: '0+', default: null },
    ),
  },
  response: {
    throttleTimeMs: int32('0+'),
    errorCode: int16('0+'),
    errorMessage: string('0+', { nullable: '0+' }),
    topics: array('0+', {
      name: string('0+', { entityType: 'topicName' }),
      partitions: array('0+', {
        partitionIndex: int32('0+'),
        replicas: array('0+', 'int32', { entityType: 'brokerId' }),
        addingReplicas: array('0+', 'int32', { entityType: 'brokerId' }),
        removingReplicas: array('0+', 'int32', { entityType: 'brokerId' }),
      }),
    }),
  },
});
