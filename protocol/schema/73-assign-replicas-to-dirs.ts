import { partitionError } from './structs.ts';
import { api, array, int16, int32, int64, uuid } from './table.ts';

export const ASSIGN_REPLICAS_TO_DIRS = api({
  name: 'AssignReplicasToDirs',
  versions: '0',
  flexible: '0+',
  apiKey: 73,
  listeners: ['controller'],
  request: {
    brokerId: int32('0+', { entityType: 'brokerId' }),
    brokerEpoch: int64('0+', { default: -1 }),
    directories: array('0+', {
      id: uuid('0+'),
      topics: array('0+', {
        topicId: uuid('0+'),
        partitions: array('0+', {
          partitionIndex: int32('0+'),
        }),
      }),
    }),
  },
  response: {
    throttleTimeMs: int32('0+'),
    errorCode: int16('0+'),
    directories: array('0+', {
      id: uuid('0+'),
      topics: array('0+', {
        topicId: uuid('0+'),
        partitions: array('0+', partitionError),
      }),
    }),
  },
});
