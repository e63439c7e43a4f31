import { api, int16, int32, string } from './table.ts';

export const UNREGISTER_CONTROLLER = api({
  name: 'UnregisterController',
  versions: '0',
  flexible: '0+',
  apiKey: 94,
  listeners: ['broker', 'controller'],
  request: {
    controllerId: int32('0+'),
  },
  response: {
    throttleTimeMs: int32('0+'),
    errorCode: int16('0+'),
    errorMessage: string('0+', { nullable: '0+' }),
  },
});

export const [unregisterControllerRequest, unregisterControllerResponse] = UNREGISTER_CONTROLLER;
