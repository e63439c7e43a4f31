import { api, array, int8, int16, int32, string } from './table.ts';

export const FIND_COORDINATOR = api({
  name: 'FindCoordinator',
  versions: '0-6',
  flexible: '3+',
  apiKey: 10,
  listeners: ['broker'],
  request: {
    key: string('0-3'),
    keyType: int8('1+', { default: 0 }),
    coordinatorKeys: array('4+', 'string'),
  },
  response: {
    throttleTimeMs: int32('1+', { ignorable: true }),
    errorCode: int16('0-3'),
    errorMessage: string('1-3', { nullable: '1-3', ignorable: true }),
    nodeId: int32('0-3', { entityType: 'brokerId' }),
    host: string('0-3'),
    port: int32('0-3'),
    coordinators: array('4+', {
      key: string('4+'),
      nodeId: int32('4+', { entityType: 'brokerId' }),
      host: string('4+'),
      port: int32('4+'),
      errorCode: int16('4+'),
      errorMessage: string('4+', { nullable: '4+', ignorable: true }),
    }),
  },
});

export const [findCoordinatorRequest, findCoordinatorResponse] = FIND_COORDINATOR;
