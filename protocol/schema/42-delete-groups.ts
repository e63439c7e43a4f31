import { api, array, int16, int32, string } from './table.ts';

export const DELETE_GROUPS = api({
  name: 'DeleteGroups',
  versions: '0-3',
  flexible: '2+',
  apiKey: 42,
  listeners: ['broker'],
  request: {
    groupsNames: array('0+', 'string', { entityType: 'groupId' }),
  },
  response: {
    throttleTimeMs: int32('0+'),
    results: array('0+', {
      groupId: string('0+', { entityType: 'groupId', mapKey: true }),
      errorCode: int16('0+'),
      errorMessage: string('3+', { nullable: '3+', default: null, ignorable: true }),
    }),
  },
});
