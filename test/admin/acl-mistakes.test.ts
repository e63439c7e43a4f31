import { expect, test } from 'vitest';
import { PatternType, ResourceType } from '../../protocol/acls.ts';
import { aclMistake } from '../../src/admin/acl-mistakes.ts';

const RULE = {
  principal: 'User:ann',
  host: '*',
  resourceType: ResourceType.TOPIC,
  resourceName: 'pay.cards',
  patternType: PatternType.LITERAL,
};
const GROUP = { resourceType: ResourceType.GROUP };
const PREFIX = { patternType: PatternType.PREFIXED };

test.each<[object, string]>([
  [{ principal: 'User:ann ' }, 'space'],
  [{ principal: 'User: ann' }, 'space'],
  [{ principal: 'user:ann' }, '"User:"'],
  [{ principal: 'User:ann*' }, 'wildcard'],
  [{ resourceName: 'pay.cards ' }, 'matches no topic'],
  [{ resourceName: 'pay,bills' }, 'matches no topic'],
  [{ resourceName: 'pay.*' }, 'prefix without the *'],
  [{ ...PREFIX, resourceName: 'pay.*' }, 'prefix without the *'],
  [{ ...PREFIX, ...GROUP, resourceName: '*' }, 'literal name *'],
  [{ ...GROUP, resourceName: ' billing' }, 'space'],
  [{ host: 'localhost' }, 'IP address'],
  [{ host: '10.0.0.*' }, 'IP address'],
  [{ host: '::1' }, '0:0:0:0:0:0:0:1'],
])('an ACL with %j is a mistake', (change, advice) => {
  expect(aclMistake({ ...RULE, ...change })).toContain(advice);
});

test.each<object>([
  {},
  { principal: 'User:*' },
  { principal: 'User:CN=*.example.com, O=Tea Shop' },
  { principal: 'Group:admins' },
  { resourceName: '*' },
  { ...PREFIX, resourceName: 'pay.' },
  { ...GROUP, resourceName: 'billing team: älter' },
  { host: '10.0.0.7' },
  { host: '10.0.0.0/8' },
  { host: '0:0:0:0:0:0:0:1' },
])('an ACL with %j is accepted', (change) => {
  expect(aclMistake({ ...RULE, ...change })).toBeUndefined();
});
