import { quorumNodeEndpoint } from './structs.ts';
import { api, array, int16, int32, int64, records, string, struct, uuid } from './table.ts';

export const FETCH_SNAPSHOT = api({
  name: 'FetchSnapshot',
  versions: '0-1',
  flexible: '0+',
  apiKey: 59,
  listeners: ['controller'],
  request: {
    clusterId: string('0+', { nullable: '0+', tagged: '0+', tag: 0, default: null }),
    replicaId: int32('0+', { default: -1, entityType: 'brokerId' }),
    maxBytes: int32('0+', { default: 2147483647 }),
    topics: array('0+', {
      name: string('0+', { entityType: 'topicName' }),
      partitions: array('0+', {
        partition: int32('0+'),
        currentLeaderEpoch: int32('0+'),
        snapshotId: struct('0+', {
          endOffset: int64('0+'),
          epoch: int32('0+'),
        }),
        position: int64('0+'),
        replicaDirectoryId: uuid('1+', { tagged: '1+', tag: 0, ignorable: true }),
      }),
    }),
  },
  response: {
    throttleTimeMs: int32('0+', { ignorable: true }),
    errorCode: int16('0+'),
    topics: array('0+', {
      name: string('0+', { entityType: 'topicName' }),
      partitions: array('0+', {
        index: int32('0+'),
        errorCode: int16('0+'),
        snapshotId: struct('0+', {
          endOffset: int64('0+'),
          epoch: int32('0+'),
        }),
        currentLeader: struct(
          '0+',
          {
            leaderId: int32('0+', { entityType: 'brokerId' }),
            leaderEpoch: int32('0+'),
          },
          { tagged: '0+', tag: 0 },
        ),
        size: int64('0+'),
        position: int64('0+'),
        unalignedRecords: records('0+'),
      }),
    }),
    nodeEndpoints: array('1+', quorumNodeEndpoint, { tagged: '1+', tag: 0 }),
  },
});

export const [fetchSnapshotRequest, fetchSnapshotResponse] = FETCH_SNAPSHOT;
