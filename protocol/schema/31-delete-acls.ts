import { aclFilter } from './structs.ts';
import { api, array, int8, int16, int32, string } from './table.ts';

export const DELETE_ACLS = api({
  name: 'DeleteAcls',
  versions: '1-3',
  flexible: '2+',
  apiKey: 31,
  listeners: ['broker', 'controller'],
  request: {
    filters: array('0+', aclFilter),
  },
  response: {
    throttleTimeMs: int32('0+'),
    filterResults: array('0+', {
      errorCode: int16('0+'),
      errorMessage: string('0+', { nullable: '0+' }),
      matchingAcls: array('0+', {
        errorCode: int16('0+'),
        errorMessage: string('0+', { nullable: '0+' }),
        resourceType: int8('0+'),
        resourceName: string('0+'),
        patternType: int8('1+', { default: 3 }),
        principal: string('0+'),
        host: string('0+'),
        operation: int8('0+'),
        permissionType: int8('0+'),
      }),
    }),
  },
});
