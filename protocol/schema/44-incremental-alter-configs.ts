import { alteredConfigsResponse } from './structs.ts';
import { api, array, bool, int8, string } from './table.ts';

export const INCREMENTAL_ALTER_CONFIGS = api({
  name: 'IncrementalAlterConfigs',
  versions: '0-1',
  flexible: '1+',
  apiKey: 44,
  listeners: ['broker', 'controller'],
  request: {
    resources: array('0+', {
      resourceType: int8('0+', { mapKey: true }),
      resourceName: string('0+', { mapKey: true }),
      configs: array('0+', {
        name: string('0+', { mapKey: true }),
        configOperation: int8('0+', { mapKey: true }),
        value: string('0+', { nullable: '0+' }),
      }),
    }),
    validateOnly: bool('0+'),
  },
  response: alteredConfigsResponse,
});
