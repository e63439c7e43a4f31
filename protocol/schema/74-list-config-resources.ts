import { api, array, int8, int16, int32, string } from './table.ts';

export const LIST_CONFIG_RESOURCES = api({
  name: 'ListConfigResources',
  versions: '0-1',
  flexible: '0+',
  apiKey: 74,
  listeners: ['broker'],
  request: {
    resourceTypes: array('1+', 'int8'),
  },
  response: {
    throttleTimeMs: int32('0+'),
    errorCode: int16('0+'),
    configResources: array('0+', {
      resourceName: string('0+'),
      resourceType: int8('1+', { default: 16, ignorable: true }),
    }),
  },
});
