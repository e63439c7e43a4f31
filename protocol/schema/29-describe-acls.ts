import { aclFilter } from './structs.ts';
import { api, array, int8, int16, int32, string } from './table.ts';

export const DESCRIBE_ACLS = api({
  name: 'DescribeAcls',
  versions: '1-3',
  flexible: '2+',
  apiKey: 29,
  listeners: ['broker', 'controller'],
  request: aclFilter,
  response: {
    throttleTimeMs: int32('0+'),
    errorCode: int16('0+'),
    errorMessage: string('0+', { nullable: '0+' }),
    resources: array('0+', {
      resourceType: int8('0+'),
      resourceName: string('0+'),
      patternType: int8('1+', { default: 3 }),
      acls: array('0+', {
        principal: string('0+'),
        host: string('0+'),
        operation: int8('0+'),
        permissionType: int8('0+'),
      }),
    }),
  },
});

export const [describeAclsRequest] = DESCRIBE_ACLS;
