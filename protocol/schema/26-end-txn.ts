import { api, bool, int16, int32, int64, string } from './table.ts';

export const END_TXN = api({
  name: 'EndTxn',
  versions: '0-5',
  flexible: '3+',
  apiKey: 26,
  listeners: ['broker'],
  request: {
    transactionalId: string('0+', { entityType: 'transactionalId' }),
    producerId: int64('0+', { entityType: 'producerId' }),
    producerEpoch: int16('0+'),
    committed: bool('0+'),
  },
  response: {
    throttleTimeMs: int32('0+'),
    errorCode: int16('0+'),
    producerId: int64('5+', { default: -1, ignorable: true, entityType: 'producerId' }),
    producerEpoch: int16('5+', { default: -1, ignorable: true }),
  },
});
