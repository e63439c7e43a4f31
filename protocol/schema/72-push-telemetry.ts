import { api, bool, bytes, int8, int16, int32, uuid } from './table.ts';

export const PUSH_TELEMETRY = api({
  name: 'PushTelemetry',
  versions: '0',
  flexible: '0+',
  apiKey: 72,
  listeners: ['broker'],
  request: {
    clientInstanceId: uuid('0+'),
    subscriptionId: int32('0+'),
    terminating: bool('0+'),
    compressionType: int8('0+'),
    metrics: bytes('0+'),
  },
  response: {
    throttleTimeMs: int32('0+'),
    errorCode: int16('0+'),
  },
});
