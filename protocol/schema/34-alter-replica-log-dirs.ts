import { partitionError } from './structs.ts';
import { api, array, int32, string } from './table.ts';

export const ALTER_REPLICA_LOG_DIRS = api({
  name: 'AlterReplicaLogDirs',
  versions: '1-2',
  flexible: '2+',
  apiKey: 34,
  listeners: ['broker'],
  request: {
    dirs: array('0+', {
      path: string('0+', { mapKey: true }),
      topics: array('0+', {
        name: string('0+', { entityType: 'topicName', mapKey: true }),
        partitions: array('0+', 'int32'),
      }),
    }),
  },
  response: {
    throttleTimeMs: int32('0+'),
    results: array('0+', {
      topicName: string('0+', { entityType: 'topicName' }),
      partitions: array('0+', partitionError),
    }),
  },
});

export const [alterReplicaLogDirsRequest] = ALTER_REPLICA_LOG_DIRS;
