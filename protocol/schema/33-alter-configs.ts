import { alteredConfigsResponse } from './structs.ts';
import { api, array, bool, int8, string } from './table.ts';

export const ALTER_CONFIGS = api({
  name: 'AlterConfigs',
  versions: '0-2',
  flexible: '2+',
  apiKey: 33,
  listeners: ['broker', 'controller'],
  request: {
    resources: array('0+', {
      resourceType: int8('0+', { mapKey: true }),
      resourceName: string('0+', { mapKey: true }),
      configs: array('0+', {
        name: string('0+', { mapKey: true }),
        value: string('0+', { nullable: '0+' }),
      }),
    }),
    validateOnly: bool('0+'),
  },
  response: alteredConfigsResponse,
});
