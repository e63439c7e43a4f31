import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { type Acl, AclOperation, AclPermission, PatternType, ResourceType } from '../../../protocol/acls.ts';
import { Authorizer } from '../../../src/broker/security/authorizer.ts';

const { READ, WRITE, DESCRIBE, ALL, DESCRIBE_CONFIGS, ALTER_CONFIGS, ALTER } = AclOperation;
const { TOPIC, GROUP } = ResourceType;
const { ALLOW, DENY } = AclPermission;
const { LITERAL, PREFIXED } = PatternType;

function acl(change: Partial<Acl>): Acl {
  return {
    resourceType: TOPIC,
    resourceName: 'orders',
    patternType: LITERAL,
    principal: 'User:alice',
    host: '*',
    operation: READ,
    permissionType: ALLOW,
    ...change,
  };
}

function authorizer(acls: readonly Partial<Acl>[], options: { superUsers?: string[]; allowIfNoAcl?: boolean } = {}) {
  const entries = new Map(acls.map((change, i) => [String(i), acl(change)]));
  return new Authorizer({
    acls: () => entries,
    deadLetterPrefix: () => 'dlq.',
    configs: () => new Map(),
    superUsers: new Set(options.superUsers),
    allowIfNoAcl: options.allowIfNoAcl ?? false,
  });
}

const user = (name: string, host = '10.0.0.1') => ({
  principal: { type: 'User', name, tokenAuthenticated: false },
  host,
});
const alice = user('alice');

describe('an authorizer', () => {
  it("does not open a queue's implicit topics because they have no ACL", () => {
    const asked = authorizer([{ resourceName: 'dlq.pay' }, { resourceName: 'tickets' }], { allowIfNoAcl: true });
    const mayWrite = (name: string, type: number = TOPIC) => asked.isAllowed(user('eve'), WRITE, type, name);
    expect(['samsa.retry.pay', 'dlq.pay.resolved'].filter((name) => mayWrite(name))).toEqual([]);
    expect(mayWrite('dlq.pay.resolved', ResourceType.TRANSACTIONAL_ID)).toBe(false);
    expect(['dlq.open.resolved', 'tickets.resolved'].filter((name) => !mayWrite(name))).toEqual([]);
    const granted = authorizer([{ resourceName: 'samsa.retry.pay' }], { allowIfNoAcl: true });
    expect(granted.isAllowed(alice, READ, TOPIC, 'samsa.retry.pay')).toBe(true);
  });

  it('does not open the dead-letter topic of a group that has ACLs', () => {
    const acls = new Map([['1', acl({ resourceType: ResourceType.GROUP, resourceName: 'pay' })]]);
    let configs = new Map<string, Map<string, string>>();
    const options = { superUsers: new Set<string>(), allowIfNoAcl: true, deadLetterPrefix: () => 'dlq.' };
    const asked = new Authorizer({ ...options, acls: () => acls, configs: () => configs });
    const names = ['dlq.pay', 'dlq.pay.resolved', 'dlq.open', 'dlq.connect'];
    const open = () => names.filter((name) => asked.isAllowed(user('eve'), WRITE, TOPIC, name));
    expect(open()).toEqual(names);
    const key = 'errors.deadletterqueue.topic.name';
    configs = new Map(['pay', 'open'].map((group) => [`32:${group}`, new Map([[key, `dlq.${group}`]])]));
    expect(open()).toEqual(['dlq.open', 'dlq.connect']);
    configs = new Map([['32:pay', new Map([[key, 'orders']])]]);
    expect(asked.isAllowed(user('eve'), WRITE, TOPIC, 'orders')).toBe(true);
  });

  it('allows what an ACL allows, and nothing else', () => {
    const asked = authorizer([{}]);
    expect(asked.isAllowed(alice, READ, TOPIC, 'orders')).toBe(true);
    expect(asked.isAllowed(alice, WRITE, TOPIC, 'orders')).toBe(false);
    expect(asked.isAllowed(alice, READ, TOPIC, 'orders2')).toBe(false);
    expect(asked.isAllowed(alice, READ, GROUP, 'orders')).toBe(false);
    expect(asked.isAllowed(user('bob'), READ, TOPIC, 'orders')).toBe(false);
  });

  it('gives DENY precedence over any ALLOW', () => {
    const asked = authorizer([{ operation: ALL }, { principal: 'User:*', permissionType: DENY, operation: WRITE }]);
    expect(asked.isAllowed(alice, READ, TOPIC, 'orders')).toBe(true);
    expect(asked.isAllowed(alice, WRITE, TOPIC, 'orders')).toBe(false);
    const byPrefix = authorizer([
      { operation: ALL },
      { resourceName: 'o', patternType: PREFIXED, permissionType: DENY, operation: ALL },
    ]);
    expect(byPrefix.isAllowed(alice, READ, TOPIC, 'orders')).toBe(false);
  });

  it('derives DESCRIBE permission from ALLOW ACLs for other operations, but not from DENY ACLs', () => {
    for (const operation of [READ, WRITE, AclOperation.DELETE, ALTER]) {
      expect(authorizer([{ operation }]).isAllowed(alice, DESCRIBE, TOPIC, 'orders')).toBe(true);
    }
    expect(authorizer([{ operation: ALTER_CONFIGS }]).isAllowed(alice, DESCRIBE_CONFIGS, TOPIC, 'orders')).toBe(true);
    expect(authorizer([{ operation: ALTER_CONFIGS }]).isAllowed(alice, DESCRIBE, TOPIC, 'orders')).toBe(false);
    const denied = authorizer([{ operation: DESCRIBE }, { operation: READ, permissionType: DENY }]);
    expect(denied.isAllowed(alice, DESCRIBE, TOPIC, 'orders')).toBe(true);
  });

  it('matches wildcard names, principals and hosts, and exact host addresses', () => {
    expect(authorizer([{ resourceName: '*' }]).isAllowed(alice, READ, TOPIC, 'anything')).toBe(true);
    expect(authorizer([{ principal: 'User:*' }]).isAllowed(user('bob'), READ, TOPIC, 'orders')).toBe(true);
    const byHost = authorizer([{ host: '10.0.0.1' }]);
    expect(byHost.isAllowed(alice, READ, TOPIC, 'orders')).toBe(true);
    expect(byHost.isAllowed(user('alice', '10.0.0.2'), READ, TOPIC, 'orders')).toBe(false);
  });

  it.each([
    ['::1', '0:0:0:0:0:0:0:1', '0:0:0:0:0:0:0:2'],
    ['2001:0DB8::A', '2001:db8:0:0:0:0:0:a', '2001:db8:0:0:0:0:a:0'],
    ['fe80::1%eth0', 'fe80:0:0:0:0:0:0:1%2', 'fe80:0:0:0:0:0:0:2%eth0'],
    ['::ffff:10.0.0.1', '10.0.0.1', '10.0.0.2'],
    ['::FFFF:a00:1', '10.0.0.1', '10.0.0.2'],
    ['010.000.0.1', '10.0.0.1', '8.0.0.1'],
  ])('applies a DENY for the host %s to the client at %s, and not to %s', (host, denied, other) => {
    const asked = authorizer([{}, { host, permissionType: DENY }]);
    expect([denied, other].map((at) => asked.isAllowed(user('alice', at), READ, TOPIC, 'orders'))).toEqual([
      false,
      true,
    ]);
  });

  it.each(['localhost', '127.1', '127.0.0.1%1', '127.0.0.257'])('matches no client with the host %s', (host) => {
    expect(authorizer([{ host }]).isAllowed(user('alice', '127.0.0.1'), READ, TOPIC, 'orders')).toBe(false);
  });

  it('matches CIDR host ranges, including in DENY ACLs', () => {
    const asked = authorizer([{ host: '10.0.0.0/8' }, { host: '10.9.0.0/16', permissionType: DENY }]);
    expect(asked.isAllowed(user('alice', '10.8.0.1'), READ, TOPIC, 'orders')).toBe(true);
    expect(asked.isAllowed(user('alice', '10.9.0.1'), READ, TOPIC, 'orders')).toBe(false);
    expect(asked.isAllowed(user('alice', '11.0.0.1'), READ, TOPIC, 'orders')).toBe(false);
  });

  it('gives super users full access, and allows access to resources without ACLs if allow.everyone.if.no.acl.found is set', () => {
    const asked = authorizer([{ permissionType: DENY, operation: ALL }], {
      superUsers: ['User:admin'],
      allowIfNoAcl: true,
    });
    expect(asked.isAllowed(user('admin'), WRITE, TOPIC, 'orders')).toBe(true);
    expect(asked.isAllowed(user('bob'), WRITE, TOPIC, 'free')).toBe(true);
    // Any ACL on the topic, even for another principal, disables the allow-everyone default.
    expect(asked.isAllowed(user('bob'), WRITE, TOPIC, 'orders')).toBe(false);
  });

  it('applies ACL changes to later authorization checks', () => {
    let entries = new Map<string, Acl>();
    const asked = new Authorizer({
      acls: () => entries,
      superUsers: new Set(),
      allowIfNoAcl: false,
      deadLetterPrefix: () => 'dlq.',
      configs: () => new Map(),
    });
    expect(asked.isAllowed(alice, READ, TOPIC, 'orders')).toBe(false);
    entries = new Map([['1', acl({})]]);
    expect(asked.isAllowed(alice, READ, TOPIC, 'orders')).toBe(true);
    entries = new Map();
    expect(asked.isAllowed(alice, READ, TOPIC, 'orders')).toBe(false);
  });

  it('can check whether an operation is allowed on at least one resource of a given type', () => {
    const somewhere = (acls: Partial<Acl>[]) => authorizer(acls).isAllowedSomewhere(alice, WRITE, TOPIC);
    expect(somewhere([])).toBe(false);
    expect(somewhere([{ operation: WRITE }])).toBe(true);
    expect(somewhere([{ operation: WRITE }, { operation: WRITE, permissionType: DENY }])).toBe(false);
    const all = { resourceName: '*', operation: ALL, permissionType: DENY };
    expect(somewhere([{ operation: WRITE }, all])).toBe(false);
    const prefix = { resourceName: 'ord', patternType: PREFIXED };
    expect(somewhere([{ operation: WRITE }, { ...prefix, operation: WRITE, permissionType: DENY }])).toBe(false);
    expect(
      somewhere([
        { ...prefix, operation: WRITE },
        { operation: WRITE, permissionType: DENY },
      ]),
    ).toBe(true);
  });

  it('ignores ACLs for other principals and hosts when authorizing by resource type', () => {
    const somewhere = (acls: Partial<Acl>[]) => authorizer(acls).isAllowedSomewhere(alice, READ, TOPIC);
    expect(somewhere([{ principal: 'User:bob' }])).toBe(false);
    expect(somewhere([{ host: '10.0.0.2' }])).toBe(false);
    expect(somewhere([{}, { principal: 'User:bob', permissionType: DENY }])).toBe(true);
  });

  it('does not treat a literal DENY as a prefix when authorizing by resource type', () => {
    const acls = [{ resourceName: 'orders-eu' }, { resourceName: 'orders', permissionType: DENY }];
    expect(authorizer(acls).isAllowedSomewhere(alice, READ, TOPIC)).toBe(true);
  });

  it('gives the same results as a linear scan of all ACLs', async () => {
    const name = fc.stringMatching(/^[ab]{1,4}$/);
    const entry = fc.record({
      resourceName: fc.oneof(name, fc.constant('*')),
      patternType: fc.constantFrom(LITERAL, PREFIXED),
      principal: fc.constantFrom('User:alice', 'User:bob', 'User:*'),
      host: fc.constantFrom('*', '10.0.0.1', '10.0.0.2'),
      operation: fc.constantFrom(READ, WRITE, DESCRIBE, ALL),
      permissionType: fc.constantFrom(ALLOW, DENY),
    });
    await fc.assert(
      fc.property(fc.array(entry, { maxLength: 12 }), name, fc.boolean(), (acls, topic, allowIfNoAcl) => {
        const asked = authorizer(acls, { allowIfNoAcl });
        for (const operation of [READ, WRITE, DESCRIBE]) {
          const about = acls.filter(({ resourceName, patternType }) =>
            patternType === PREFIXED ? topic.startsWith(resourceName) : resourceName === topic || resourceName === '*',
          );
          const ours = about.filter(
            (each) =>
              (each.principal === 'User:alice' || each.principal === 'User:*') &&
              (each.host === '*' || each.host === '10.0.0.1'),
          );
          const isDenied = ours.some(
            (each) => each.permissionType === DENY && (each.operation === ALL || each.operation === operation),
          );
          const isAllowed = ours.some(
            (each) =>
              each.permissionType === ALLOW &&
              (each.operation === ALL || each.operation === operation || operation === DESCRIBE),
          );
          const expected = !isDenied && (isAllowed || (about.length === 0 && allowIfNoAcl));
          expect(asked.isAllowed(alice, operation, TOPIC, topic)).toBe(expected);
        }
      }),
      { numRuns: 2000 },
    );
  });
});
