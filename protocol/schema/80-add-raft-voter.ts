import { api, array, bool, int16, int32, string, uint16, uuid } from './table.ts';

export const ADD_RAFT_VOTER = api({
  name: 'AddRaftVoter',
  versions: '0-1',
  flexible: '0+',
  apiKey: 80,
  listeners: ['controller', 'broker'],
  request: {
    clusterId: string('0+', { nullable: '0+' }),
    timeoutMs: int32('0+'),
    voterId: int32('0+'),
    voterDirectoryId: uuid('0+'),
    listeners: array('0+', {
      name: string('0+', { mapKey: true }),
      host: string('0+'),
      port: uint16('0+'),
    }),
    ackWhenCommitted: bool('1+', { default: true }),
  },
  response: {
    throttleTimeMs: int32('0+'),
    errorCode: int16('0+'),
    errorMessage: string('0+', { nullable: '0+', ignorable: true }),
  },
});

export const [addRaftVoterRequest, addRaftVoterResponse] = ADD_RAFT_VOTER;
