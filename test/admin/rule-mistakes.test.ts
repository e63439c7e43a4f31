import { expect, test } from 'vitest';
import { PatternType, ResourceType } from '../../protocol/acls.ts';
import { aclMistake, meantQuotaOwner, quotaMistake, userMistake } from '../../src/admin/rule-mistakes.ts';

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
  [{ principal: 'Users:ann' }, '"User:ann"'],
  [{ principal: 'ann' }, '"User:ann"'],
  [{ principal: 'User:User:ann' }, 'Write it as "User:ann"'],
  [{ principal: 'spiffe://shop/ann' }, '"User:spiffe://shop/ann"'],
  [{ principal: 'Group:admins' }, 'kafka-acls'],
  [{ principal: 'Group:admins' }, 'a rule for each user'],
  [{ principal: 'User:' }, 'no name'],
  [{ principal: 'User:ann, bob' }, 'one name at a time'],
  [{ principal: 'User:ann;User:bob' }, 'one name at a time'],
  [{ principal: 'User:CN=ann, O=Tea Shop' }, '"User:CN=ann,O=Tea Shop"'],
  [{ host: '0.0.0.0' }, 'use *'],
  [{ host: '::' }, 'use *'],
  [{ host: '0:0:0:0:0:0:0:0' }, 'use *'],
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
  { principal: 'User:CN=*.example.com,O=Tea Shop' },
  { principal: 'User:CN=ann,O=Tea\\, Inc.' },
  { principal: 'User:spiffe://shop/ann' },
  { principal: 'User:user:17' },
  { host: '0.0.0.0/0' },
  { resourceName: '*' },
  { ...PREFIX, resourceName: 'pay.' },
  { ...GROUP, resourceName: 'billing team: älter' },
  { host: '10.0.0.7' },
  { host: '10.0.0.0/8' },
  { host: '0:0:0:0:0:0:0:1' },
])('an ACL with %j is accepted', (change) => {
  expect(aclMistake({ ...RULE, ...change })).toBeUndefined();
});

test.each(['bob ', '\u00a0bob', 'User:bob', 'ann,bob', 'app-*', ''])(
  '%j is a mistake in every kind of rule',
  (name) => {
    expect(userMistake(name)).toBeDefined();
    expect(quotaMistake({ user: name })).toBeDefined();
    expect(aclMistake({ ...RULE, principal: `User:${name}` })).toBeDefined();
  },
);

test.each(['bob', 'Ann Lee', 'ann@example.com', 'CN=ann,O=Shop', 'Lee\\, Ann', 'user:17'])(
  '%j is right in every kind of rule',
  (name) => {
    expect(userMistake(name)).toBeUndefined();
    expect(quotaMistake({ user: name })).toBeUndefined();
    expect(meantQuotaOwner({ user: name })).toEqual({ user: name });
    expect(aclMistake({ ...RULE, principal: `User:${name}` })).toBeUndefined();
  },
);

test.each([
  [{ user: '*' }, { user: null }],
  [{ user: 'User:*' }, { user: null }],
  [
    { user: 'User:ann', 'client-id': ' app' },
    { user: 'ann', 'client-id': 'app' },
  ],
  [
    { user: 'ann ', 'client-id': null },
    { user: 'ann', 'client-id': null },
  ],
  [{ ip: '(default)' }, { ip: null }],
])('a quota for %j is meant for %j', (typed, meant) => {
  expect(quotaMistake(typed)).toBeDefined();
  expect(meantQuotaOwner(typed)).toEqual(meant);
  expect(quotaMistake(meant)).toBeUndefined();
});

test.each([{ user: 'default' }, { 'client-id': 'Default' }, { ip: '0.0.0.0' }])(
  'a quota for %j is ambiguous',
  (typed) => {
    expect(quotaMistake(meantQuotaOwner(typed))).toContain('write <default>');
  },
);
