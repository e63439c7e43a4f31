import { api, int16, int32, int64, string } from './table.ts';

export const ADD_OFFSETS_TO_TXN = api({
  name: 'AddOffsetsToTxn',
  versions: '0-4',
  flexible: '3+',
  apiKey: 25,
  listeners: ['broker'],
  request: {
    transactionalId: string('0+', { entityType: 'transactionalId' }),
    producerId: int64('0+', { entityType: 'producerId' }),
    producerEpoch: int16('0+'),
    groupId: string('0+', { entityType: 'groupId' }),
  },
  response: {
    throttleTimeMs: int32('0+'),
    errorCode: int16('0+'),
  },
});
