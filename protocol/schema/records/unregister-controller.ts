/** UnregisterControllerRecord: cluster metadata record type 29. */
import { int32, message } from '../table.ts';

export const unregisterControllerRecord = message({
  name: 'UnregisterControllerRecord',
  versions: '0',
  flexible: '0+',
  apiKey: 29,
  fields: {
    controllerId: int32('0+'),
  },
});
