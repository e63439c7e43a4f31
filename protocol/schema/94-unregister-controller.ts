/** UnregisterController, API key 94: version 0, flexible from 0. */
import { int16, int32, message, string } from './table.ts';

export const unregisterControllerRequest = message({
  name: 'UnregisterControllerRequest',
  versions: '0',
  flexible: '0+',
  apiKey: 94,
  listeners: ['broker', 'controller'],
  fields: {
    controllerId: int32('0+'),
  },
});

export const unregisterControllerResponse = message({
  name: 'UnregisterControllerResponse',
  versions: '0',
  flexible: '0+',
  apiKey: 94,
  fields: {
    throttleTimeMs: int32('0+'),
    errorCode: int16('0+'),
    errorMessage: string('0+', { nullable: '0+' }),
  },
});
