import { api, array, bool, int16, int32, string } from './table.ts';

export const ALTER_PARTITION_REASSIGNMENTS = api({
  name: 'AlterPartitionReassignments',
  versions: '0-1',
  flexible: '0+',
  apiKey: 45,
  listeners: ['broker', 'controller'],
  request: {
    timeoutMs: int32('0+', { default: 60000 }),
    allowReplicationFactorChange: bool('1+', { default: true }),
    topics: array('0+', {
      name: string('0+', { entityType: 'topicName' }),
      partitions: array('0+', {
        partitionIndex: int32('0+'),
        replicas: array('0+', 'int32', { nullable: '0+', default: null, entityType: 'brokerId' }),
      }),
    }),
  },
  response: {
    throttleTimeMs: int32('0+'),
    allowReplicationFactorChange: bool('1+', { default: true, ignorable: true }),
    errorCode: int16('0+'),
    errorMessage: string('0+', { nullable: '0+' }),
    responses: array('0+', {
      name: string('0+', { entityType: 'topicName' }),
      partitions: array('0+', {
        partitionIndex: int32('0+'),
        errorCode: int16('0+'),
        errorMessage: string('0+', { nullable: '0+' }),
      }),
    }),
  },
});

export const [alterPartitionReassignmentsRequest, alterPartitionReassignmentsResponse] = ALTER_PARTITION_REASSIGNMENTS;
