import { expect, test } from 'vitest';
import { AclOperation, AclPermission, PatternType, ResourceType } from '../../../protocol/acls.ts';
import { aclKey } from '../../../src/broker/metadata/image/acls.ts';
import { Authorizer } from '../../../src/broker/security/authorizer.ts';
import { IntegerSet, textKey } from '../../../src/common/collections/safe-keys.ts';
import { checkPropertyNames } from '../../../src/common/json/untrusted-json.ts';
import { RegistryState } from '../../../src/services/schema-registry/store/state.ts';

const LONG = 'x'.repeat(16_400);

test('long strings get short, distinct keys, even if they differ only in an unpaired surrogate', () => {
  const keys = ['a', 'b', '\ud800', '\ud801'].map((last) => textKey(LONG + last));
  expect(new Set(keys).size).toBe(4);
  expect(Math.max(...keys.map(({ length }) => length))).toBeLessThan(100);
});

test('an IntegerSet returns small and large integers unchanged, in insertion order', () => {
  const set = new IntegerSet();
  for (const integer of [2 ** 53 - 1, 0, -(2 ** 40), 2 ** 17, -1, 2 ** 17, 2 ** 31]) set.add(integer);
  expect([set.delete(2 ** 31), set.has(2 ** 31), set.has(2 ** 17), set.size]).toEqual([true, false, true, 5]);
  expect([...set]).toEqual([2 ** 53 - 1, 0, -(2 ** 40), 2 ** 17, -1]);
});

test('an ACL key is short enough for V8 to hash it by content instead of by length', () => {
  const acl = {
    resourceType: ResourceType.GROUP,
    patternType: PatternType.LITERAL,
    resourceName: '\x01'.repeat(4000),
    principal: 'User:a',
    host: '*',
    operation: AclOperation.READ,
    permissionType: AclPermission.ALLOW,
  };
  expect(aclKey(acl).length).toBeLessThan(16_384);
});

test.for([`"${LONG}`, `"${LONG}\\`, `["${LONG}\\":", 1]`, `{"a":"${LONG}"}`])(
  'accepts a long JSON string that is not a property name (case %#)',
  (text) => {
    expect(checkPropertyNames(text)).toBe(true);
  },
);

test.for([`{"${LONG}":1}`, `{"a\\"":"\\\\","${LONG}"\n:1}`])('rejects a long JSON property name (case %#)', (text) => {
  expect(() => checkPropertyNames(text)).toThrow('a property name has 16400 characters');
});

test('a long JSON property name is found among short strings, even if it is made of escaped quotes', () => {
  for (const count of [0, 1000, 3999, 4000, 9000]) {
    const text = (name: string) => `[${'"a",'.repeat(count)}{"${name}":1},${'"a",'.repeat(count)}1]`;
    expect(checkPropertyNames(text('\\"'.repeat(8000)))).toBe(false);
    expect(() => checkPropertyNames(text(`${'\\"'.repeat(8000)}x`))).toThrow('has 16001 characters');
  }
});

test('the schema registry skips a stored record whose subject name is too long', () => {
  const state = new RegistryState();
  for (const subject of ['orders', LONG]) {
    const key = JSON.stringify({ keytype: 'SCHEMA', subject, version: 2 ** 30, magic: 1 });
    state.apply({ key, value: JSON.stringify({ id: 1, schema: '"int"' }) }, 0);
  }
  expect(state.subjects()).toEqual(['orders']);
  expect(state.version('orders', 2 ** 30)?.id).toBe(1);
});

test('the authorization cache evicts entries sooner if their names are long', () => {
  const isStillCached = (nameLength: number): boolean => {
    const acls = new Map();
    const authorizer = new Authorizer({
      acls: () => acls,
      superUsers: new Set(),
      allowIfNoAcl: false,
      deadLetterPrefix: () => 'dlq.',
      configs: () => new Map(),
    });
    const requester = { principal: { type: 'User', name: 'a', tokenAuthenticated: false }, host: '127.0.0.1' };
    const decide = (name: string) => authorizer.decide(requester, AclOperation.READ, ResourceType.GROUP, name);
    const first = decide('first');
    for (let i = 0; i < 2000; i++) decide(`${i}`.padEnd(nameLength));
    return decide('first') === first;
  };
  expect([isStillCached(10), isStillCached(4096)]).toEqual([true, false]);
});
