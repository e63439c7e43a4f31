import { api, bytes, int16, int32, int64 } from './table.ts';

export const RENEW_DELEGATION_TOKEN = api({
  name: 'RenewDelegationToken',
  versions: '1-2',
  flexible: '2+',
  apiKey: 39,
  listeners: ['broker', 'controller'],
  request: {
    hmac: bytes('0+'),
    renewPeriodMs: int64('0+'),
  },
  response: {
    errorCode: int16('0+'),
    expiryTimestampMs: int64('0+'),
    throttleTimeMs: int32('0+'),
  },
});
