import { api, int16, int32, string, uuid } from './table.ts';

export const REMOVE_RAFT_VOTER = api({
  name: 'RemoveRaftVoter',
  versions: '0',
  flexible: '0+',
  apiKey: 81,
  listeners: ['controller', 'broker'],
  request: {
    clusterId: string('0+', { nullable: '0+' }),
    voterId: int32('0+'),
    voterDirectoryId: uuid('0+'),
  },
  response: {
    throttleTimeMs: int32('0+'),
    errorCode: int16('0+'),
    errorMessage: string('0+', { nullable: '0+', ignorable: true }),
  },
});

export const [removeRaftVoterRequest, removeRaftVoterResponse] = REMOVE_RAFT_VOTER;
