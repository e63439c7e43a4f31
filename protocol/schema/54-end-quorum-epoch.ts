import { quorumEpochResponse } from './structs.ts';
import { api, array, int32, string, uint16, uuid } from './table.ts';

export const END_QUORUM_EPOCH = api({
  name: 'EndQuorumEpoch',
  versions: '0-1',
  flexible: '1+',
  apiKey: 54,
  listeners: ['controller'],
  request: {
    clusterId: string('0+', { nullable: '0+', default: null }),
    topics: array('0+', {
      topicName: string('0+', { entityType: 'topicName' }),
      partitions: array('0+', {
        partitionIndex: int32('0+'),
        leaderId: int32('0+', { entityType: 'brokerId' }),
        leaderEpoch: int32('0+'),
        preferredSuccessors: array('0', 'int32', { ignorable: true }),
        preferredCandidates: array(
          '1+',
          {
            candidateId: int32('1+', { entityType: 'brokerId' }),
            candidateDirectoryId: uuid('1+'),
          },
          { ignorable: true },
        ),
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

export const [endQuorumEpochRequest, endQuorumEpochResponse] = END_QUORUM_EPOCH;
