import { quorumEpochResponse } from './structs.ts';
import { api, array, int32, string, uint16, uuid } from './table.ts';

export const BEGIN_QUORUM_EPOCH = api({
  name: 'BeginQuorumEpoch',
  versions: '0-1',
  flexible: '1+',
  apiKey: 53,
  listeners: ['controller'],
  request: {
    clusterId: string('0+', { nullable: '0+', default: null }),
    voterId: int32('1+', { default: -1, ignorable: true, entityType: 'brokerId' }),
    topics: array('0+', {
      topicName: string('0+', { entityType: 'topicName' }),
      partitions: array('0+', {
        partitionIndex: int32('0+'),
        voterDirectoryId: uuid('1+', { ignorable: true }),
        leaderId: int32('0+', { entityType: 'brokerId' }),
        leaderEpoch: int32('0+'),
      }),
    }),
    leaderEndpoints: array(
      '1+',
      {
        name: string('1+', { mapKey: true }),
        host: string('1+'),
        port: uint16('1+'),
      },
      { ignorable: true },
    ),
  },
  response: quorumEpochResponse,
});

export const [beginQuorumEpochRequest, beginQuorumEpochResponse] = BEGIN_QUORUM_EPOCH;
