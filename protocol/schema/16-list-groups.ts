import { asksCoverage, coverage } from './structs.ts';
import { api, array, int16, int32, string } from './table.ts';

export const LIST_GROUPS = api({
  name: 'ListGroups',
  versions: '0-5',
  flexible: '3+',
  apiKey: 16,
  listeners: ['broker'],
  request: {
    statesFilter: array('4+', 'string'),
    typesFilter: array('5+', 'string'),
    asksCoverage: asksCoverage('3+'),
  },
  response: {
    throttleTimeMs: int32('1+', { ignorable: true }),
    errorCode: int16('0+'),
    groups: array('0+', {
      groupId: string('0+', { entityType: 'groupId' }),
      protocolType: string('0+'),
      groupState: string('4+', { ignorable: true }),
      groupType: string('5+', { ignorable: true }),
    }),
    coverage: coverage('3+'),
  },
});

export const [listGroupsRequest, listGroupsResponse] = LIST_GROUPS;
