import { api, int16, int32, int64 } from './table.ts';

export const ALLOCATE_PRODUCER_IDS = api({
  name: 'AllocateProducerIds',
  versions: '0',
  flexible: '0+',
  apiKey: 67,
  listeners: ['controller'],
  request: {
    brokerId: int32('0+', { entityType: 'brokerId' }),
    brokerEpoch: int64('0+', { default: -1 }),
  },
  response: {
    throttleTimeMs: int32('0+'),
    errorCode: int16('0+'),
    producerIdStart: int64('0+', { entityType: 'producerId' }),
    producerIdLen: int32('0+'),
  },
});
