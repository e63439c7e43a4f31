import { api, array, int16, int32, string, struct, uint16, uuid } from './table.ts';

export const UPDATE_RAFT_VOTER = api({
  name: 'UpdateRaftVoter',
  versions: '0',
  flexible: '0+',
  apiKey: 82,
  listeners: ['controller'],
  request: {
    clusterId: string('0+', { nullable: '0+' }),
    currentLeaderEpoch: int32('0+'),
    voterId: int32('0+'),
    voterDirectoryId: uuid('0+'),
    listeners: array('0+', {
      name: string('0+', { mapKey: true }),
      host: string('0+'),
      port: uint16('0+'),
    }),
    kRaftVersionFeature: struct('0+', {
      minSupportedVersion: int16('0+'),
      maxSupportedVersion: int16('0+'),
    }),
  },
  response: {
    throttleTimeMs: int32('0+'),
    errorCode: int16('0+'),
    currentLeader: struct(
      '0+',
      {
        leaderId: int32('0+', { default: -1, entityType: 'brokerId' }),
        leaderEpoch: int32('0+', { default: -1 }),
        host: string('0+'),
        port: int32('0+'),
      },
      { tagged: '0+', tag: 0 },
    ),
  },
});

export const [updateRaftVoterRequest, updateRaftVoterResponse] = UPDATE_RAFT_VOTER;
