import { api, array, bool, int16, int32, uuid } from './table.ts';

export const GET_TELEMETRY_SUBSCRIPTIONS = api({
  name: 'GetTelemetrySubscriptions',
  versions: '0',
  flexible: '0+',
  apiKey: 71,
  listeners: ['broker'],
  request: {
    clientInstanceId: uuid('0+'),
  },
  response: {
    throttleTimeMs: int32('0+'),
    errorCode: int16('0+'),
    clientInstanceId: uuid('0+'),
    subscriptionId: int32('0+'),
    acceptedCompressionTypes: array('0+', 'int8'),
    pushIntervalMs: int32('0+'),
    telemetryMaxBytes: int32('0+'),
    deltaTemporality: bool('0+'),
    requestedMetrics: array('0+', 'string'),
  },
});

export const [getTelemetrySubscriptionsRequest, getTelemetrySubscriptionsResponse] = GET_TELEMETRY_SUBSCRIPTIONS;
