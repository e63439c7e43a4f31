import { api, int16, int32, string } from './table.ts';

export const UNREGISTER_BROKER = api({
  name: 'UnregisterBroker',
  versions: '0',
  flexible: '0+',
  apiKey: 64,
  listeners: ['broker', 'controller'],
  request: {
    brokerId: int32('0+', { entityType: 'brokerId' }),
  },
  response: {
    throttleTimeMs: int32('0+'),
    errorCode: int16('0+'),
    errorMessage: string('0+', { nullable: '0+' }),
  },
});
