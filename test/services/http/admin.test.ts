/**
 * Administration over HTTP: configs, partitions, messages, users, ACLs and quotas. See `cluster.test.ts` for multi-node
 * clusters.
 */
import { describe, expect, test } from 'vitest';
import { AclOperation, CLUSTER_NAME, ResourceType } from '../../../protocol/acls.ts';
import { DESCRIBE_BROKER_STATUS } from '../../../protocol/samsa/schema/describe-broker-status.ts';
import * as api from '../../support/apis.ts';
import { eventually } from '../../support/eventually.ts';
import { ALICE, allowAlice, BOB, basic, sharedSasl, WITH_ACLS } from './logins.ts';
import { sharedHttp, type TestHttp } from './support.ts';

const startHttp = sharedHttp();
const startSasl = sharedSasl();

async function withTopic(configs: object = {}): Promise<TestHttp> {
  const http = await startHttp();
  await http.call('POST', '/topics', { name: 't', partitions: 2, configs });
  const records = [0, 0, 0, 1].map((partition) => ({ partition, key: 'k', value: 'x' }));
  await http.call('POST', '/produce', { topic: 't', records });
  return http;
}

async function configOf({ call }: TestHttp, owner: string, name: string) {
  return (await call('GET', `${owner}/configs`)).body.configs.find((each: { name: string }) => each.name === name);
}

function as(authorization: string, { url }: TestHttp) {
  return async (method: string, path: string, body?: object) => {
    const headers = { authorization, 'content-type': 'application/json' };
    const response = await fetch(`${url}${path}`, { method, headers, body: JSON.stringify(body) ?? null });
    const text = await response.text();
    return { status: response.status, body: text === '' ? undefined : JSON.parse(text) };
  };
}

describe('configs', () => {
  test('of a topic are listed with their source, unit, allowed values and description', async () => {
    const http = await withTopic({ 'segment.bytes': '100 MB' });
    expect(await configOf(http, '/topics/t', 'segment.bytes')).toMatchObject({
      value: '104857600',
      source: 'topic',
      isSet: true,
      inherited: '1073741824',
      unit: 'bytes',
      explanation: expect.stringContaining('log segment file'),
    });
    const policy = {
      value: 'delete',
      source: 'default',
      isSet: false,
      choices: ['compact', 'delete', 'compact,delete'],
    };
    expect(await configOf(http, '/topics/t', 'cleanup.policy')).toMatchObject(policy);
    expect(await configOf(http, '/topics/t', 'remote.storage.enable')).toMatchObject({ hasEffect: true });
  });

  test('can be changed or removed, and a change can be previewed first', async () => {
    const { call } = await withTopic();
    const change = async (value: unknown, preview?: boolean) =>
      (await call('PATCH', '/topics/t/configs', { configs: { 'retention.ms': value }, preview })).body;
    const own = async () => (await call('GET', '/topics/t')).body.configs;
    const configs = [{ name: 'retention.ms', from: '604800000', to: '129600000' }];
    expect(await change('1.5 days', true)).toEqual({ configs, plan: expect.any(Object), changed: false });
    expect(await own()).toEqual({});
    expect(await change('36h')).toEqual({ configs, changed: true });
    expect(await own()).toEqual({ 'retention.ms': '129600000' });
    // Removing the override restores the default, which comes from `log.retention.hours=168`.
    expect((await change(null)).configs).toEqual([{ name: 'retention.ms', from: '129600000', to: '604800000' }]);
    expect(await own()).toEqual({});
  });

  test('of an individual broker override the cluster-wide defaults that topics inherit', async () => {
    const http = await withTopic();
    const set = (id: string, value: string) =>
      http.call('PATCH', `/cluster/brokers/${id}/configs`, { configs: { 'log.retention.ms': value } });
    const seen = (id: string) => configOf(http, `/cluster/brokers/${id}`, 'log.retention.ms');
    expect(await seen('default')).toMatchObject({ value: '604800000', isSet: false });
    await set('default', '2 s');
    expect(await configOf(http, '/topics/t', 'retention.ms')).toMatchObject({ value: '2000', source: 'all brokers' });
    await set('1', '3 s');
    expect(await seen('1')).toMatchObject({ value: '3000', source: 'broker', isSet: true, inherited: '2000' });
    expect(await seen('default')).toMatchObject({ value: '2000', isSet: true, inherited: '604800000' });
    expect(await configOf(http, '/cluster/brokers/1', 'node.id')).toMatchObject({ isReadOnly: true });
    expect(await configOf(http, '/cluster/brokers/default', 'node.id')).toBeUndefined();
  });
});

test.each<[string, string, object | undefined, number, RegExp]>([
  ['PATCH', '/topics/t/configs', { configs: { 'retention.sm': 1 } }, 400, /Did you mean retention\.ms/],
  ['PATCH', '/topics/t/configs', { configs: { 'retention.ms': '7 GB' }, preview: true }, 400, /7 GB/],
  ['PATCH', '/topics/none/configs', { configs: { 'retention.ms': 1 } }, 404, /none|topic/],
  [
    'PATCH',
    '/cluster/brokers/1/configs',
    { configs: { 'log.retention.sm': 1 } },
    400,
    /Did you mean log\.retention\.ms/,
  ],
  ['PATCH', '/cluster/brokers/1/configs', { configs: { 'node.id': 2 } }, 400, /node\.id/],
  ['GET', '/cluster/brokers/9/configs', undefined, 404, /no live broker 9/],
  ['PATCH', '/topics/t', { partitions: 1 }, 400, /2 partition/],
  ['PATCH', '/topics/t', { partitions: 3, replicationFactor: 1 }, 400, /replicationFactor/],
  [
    'PATCH',
    '/topics',
    { topics: ['t'], partitions: 3, replicationFactor: 2 },
    400,
    /replication factor 2 requires 2 brokers/,
  ],
  ['POST', '/cluster/moves', { partitions: [{ topic: 't', partition: 0, replicas: [7] }] }, 400, /no live broker 7/],
  ['POST', '/cluster/moves', { partitions: [{ topic: 't', partition: 2, replicas: [1] }] }, 404, /no partition t-2/],
  ['DELETE', '/topics/t/messages?before=1', undefined, 400, /needs a partition/],
  ['DELETE', '/topics/t/messages?partiton=1', undefined, 400, /did you mean partition/],
  ['POST', '/cluster/elections', { unclean: true }, 400, /needs a topic/],
  ['POST', '/cluster/balance', { throttle: 'fast' }, 400, /such as 50MB/],
  ['POST', '/cluster/moves', { partitions: [{ topic: 't', partition: 0, replicas: [7] }] }, 400, /no live broker 7/],
  ['POST', '/cluster/nodes/1/removal', {}, 400, /only controller/],
  ['POST', '/cluster/nodes/7/replacement', {}, 404, /no node 7/],
  ['PUT', '/cluster/controllers/1', { isVoter: false }, 400, /only controller/],
  ['PATCH', '/cluster/features', { release: '9.9' }, 400, /Unknown release/],
  ['PATCH', '/topics', { topics: ['t', 'x*'], partitions: 3 }, 404, /no topic matches x\*/],
  ['PATCH', '/topics', { topics: ['t*'], partitions: 3, configs: { 'retention.ms': 'soon' } }, 400, /soon/],
  ['DELETE', '/users/nobody', undefined, 404, /no user nobody/],
  ['DELETE', '/acls?principal=User:alice', undefined, 400, /missing the required parameter operation/],
  ['PATCH', '/quotas', { values: { producer_byte_rate: 1 } }, 400, /specify the quota entity/],
  ['PATCH', '/quotas', { user: 'a', values: { producer_byte_rate: 'fast' } }, 400, /not a number/],
])('%s %s with %j is rejected and changes nothing', async (method, path, body, status, detail) => {
  const { call } = await withTopic();
  const before = (await call('GET', '/topics/t')).body;
  expect((await call(method, path, body)).body).toMatchObject({ status, detail: expect.stringMatching(detail) });
  expect((await call('GET', '/topics/t')).body).toEqual(before);
});

test('partitions can be added to a topic', async () => {
  const { call } = await withTopic();
  expect((await call('PATCH', '/topics/t', { partitions: 5 })).status).toBe(204);
  expect((await call('GET', '/topics/t')).body.partitions).toHaveLength(5);
});

test('offsets keep increasing after all records are deleted from a partition or topic', async () => {
  const { call } = await withTopic();
  const empty = async (query: string) => (await call('DELETE', `/topics/t/messages${query}`)).body.partitions;
  const left = async () => (await call('GET', '/consume?topic=t')).body.messages.length;
  expect(await empty('?partition=0&before=2')).toEqual([{ partition: 0, outcome: 'deleted', earliest: 2 }]);
  expect(await left()).toBe(2);
  expect(await empty('')).toMatchObject([{ earliest: 3 }, { earliest: 1 }]);
  expect(await left()).toBe(0);
  await call('PATCH', '/topics/t/configs', { configs: { 'cleanup.policy': 'compact' } });
  expect((await call('DELETE', '/topics/t/messages')).body.detail).toContain('compact,delete');
});

test('quotas set over HTTP are visible to Kafka clients', async () => {
  const http = await startHttp();
  const change = (values: object) => http.call('PATCH', '/quotas', { user: '<default>', clientId: 'app', values });
  await change({ producer_byte_rate: '1 MB', request_percentage: 50 });
  await change({ request_percentage: null });
  expect((await http.call('GET', '/quotas')).body).toEqual({
    quotas: [{ user: '<default>', clientId: 'app', values: { producer_byte_rate: 1_048_576 } }],
  });
  const { entries } = await (await http.connect()).request(api.describeClientQuotas, 1, { components: [] });
  expect(entries?.[0]?.entity).toContainEqual({ entityType: 'user', entityName: null });
});

test('a quota takes the evident meaning of its owner, and is refused if it would match nobody', async () => {
  const http = await startHttp();
  const change = (user: string) => http.call('PATCH', '/quotas', { user, values: { producer_byte_rate: 1000 } });
  for (const user of ['*', 'User:ann', 'bob ']) expect((await change(user)).status).toBe(204);
  expect((await change('default')).body.detail).toContain('write <default>');
  expect((await change('ann, bob')).status).toBe(400);
  const values = { producer_byte_rate: 1000 };
  expect((await http.call('GET', '/quotas')).body).toEqual({
    quotas: ['<default>', 'ann', 'bob'].map((user) => ({ user, values })),
  });
});

test('a useless quota that a Kafka client has added is reported, and can be removed but not set', async () => {
  const http = await startHttp();
  const client = await http.connect();
  const ops = [{ key: 'producer_byte_rate', value: 1000, remove: false }];
  const entries = ['ann', 'ann '].map((entityName) => ({ entity: [{ entityType: 'user', entityName }], ops }));
  await client.request(api.alterClientQuotas, 1, { entries });
  const listed = async () => (await http.call('GET', '/quotas')).body;
  await expect.poll(listed).toMatchObject({ quotas: [{}, {}], warnings: [expect.stringContaining('"ann "')] });

  const change = (rate: number | null) =>
    http.call('PATCH', '/quotas', { user: 'ann ', values: { producer_byte_rate: rate } });
  expect((await change(5)).body.detail).toContain('can only be removed');
  expect((await change(null)).status).toBe(204);
  expect((await change(null)).status).toBe(400);
  expect(await listed()).toEqual({ quotas: [{ user: 'ann', values: { producer_byte_rate: 1000 } }] });
});

test('a user with a space around its name is refused, unless a Kafka client has added it', async () => {
  const http = await startHttp();
  const setPassword = () => http.call('PUT', '/users/bob%20', { password: 'secret' });
  expect((await setPassword()).body.detail).toContain('Write it as "bob"');

  const credential = { mechanism: 1, iterations: 4096, salt: Buffer.alloc(16), saltedPassword: Buffer.alloc(32) };
  const upsertions = [{ name: 'bob ', ...credential }];
  await (await http.connect()).request(api.alterUserScramCredentials, 0, { deletions: [], upsertions });
  await expect.poll(async () => (await http.call('GET', '/users')).body.users).toMatchObject([{ name: 'bob ' }]);
  expect((await setPassword()).status).toBe(204);
  expect((await http.call('DELETE', '/users/bob%20')).status).toBe(204);
});

test('ACLs are reported as not enforced without an authorizer', async () => {
  const http = await startHttp();
  expect((await http.call('GET', '/acls')).body).toEqual({ acls: [], isEnforced: false });
});

describe('with authentication and ACLs', () => {
  test('a user can be created and granted a permission, and both can be removed', async () => {
    const http = await startSasl(WITH_ACLS);
    const admin = as(BOB, http);
    const carol = as(basic('carol', 'secret'), http);
    await admin('POST', '/topics', { name: 't' });
    expect((await admin('PUT', '/users/carol', { password: 'secret' })).status).toBe(204);
    expect((await admin('GET', '/users')).body.users).toMatchObject([{ name: 'carol', credentials: [{}, {}] }]);
    const read = async () => (await carol('GET', '/consume?topic=t')).status;
    expect(await read()).toBe(403);
    const acl = { principal: 'User:carol', operation: 'read', resource: 'topic', name: 't' };
    await admin('POST', '/acls', { acls: [acl, { ...acl, pattern: 'prefixed', name: 'x' }] });
    expect(await read()).toBe(200);
    const remove = async () => (await admin('DELETE', `/acls?${new URLSearchParams(acl)}`)).status;
    expect([await remove(), await remove(), await read()]).toEqual([204, 404, 403]);
    const left = { ...acl, pattern: 'prefixed', name: 'x', permission: 'allow', host: '*' };
    expect((await admin('GET', '/acls')).body).toEqual({ acls: [left], isEnforced: true });
    await admin('DELETE', '/users/carol');
    expect(await read()).toBe(401);
  });

  test('a new user does not replace a password, and nobody can delete themselves', async () => {
    const http = await startSasl();
    const admin = as(BOB, http);
    const carol = as(basic('carol', 'secret'), http);
    expect((await admin('PUT', '/users/carol', { password: 'secret', isNew: true })).status).toBe(204);
    expect((await admin('PUT', '/users/carol', { password: 'other', isNew: true })).status).toBe(409);

    expect((await carol('DELETE', '/users/carol')).body.detail).toContain('lock yourself out');
    expect((await carol('GET', '/whoami')).body).toEqual({ principal: 'User:carol' });
  });

  test('an ACL that would never match is refused, and one that a Kafka client has added is reported', async () => {
    const http = await startSasl(WITH_ACLS);
    const admin = as(BOB, http);
    const acl = { principal: 'User:carol', permission: 'deny', operation: 'read', resource: 'topic', name: 't' };
    expect((await admin('POST', '/acls', { acls: [acl, { ...acl, host: 'localhost' }] })).status).toBe(400);

    await allowAlice(http, [[ResourceType.TOPIC, 'pay.*', AclOperation.READ]]);
    expect((await admin('GET', '/acls')).body).toMatchObject({
      acls: [{ name: 'pay.*' }],
      warnings: [expect.stringContaining('"pay.*"')],
    });
    const [stored] = (await admin('GET', '/acls')).body.acls;
    expect((await admin('DELETE', `/acls?${new URLSearchParams(stored)}`)).status).toBe(204);
  });

  test("a queue's retries are listed only for a user who may read its retry topic", async () => {
    const http = await startSasl(WITH_ACLS);
    const admin = as(BOB, http);
    await admin('POST', '/queues/jobs/settings', { retryDelayMs: 3_600_000 });
    await admin('POST', '/produce', { topic: 'jobs', value: 'x' });
    const { receipt } = await eventually(async () => {
      const { messages } = (await admin('POST', '/queues/jobs/receive?wait=1000')).body;
      expect(messages).toHaveLength(1);
      return messages[0];
    });
    await admin('POST', '/queues/jobs/acknowledge', { receipts: [receipt], outcome: 'release' });

    const queue = async () => (await as(ALICE, http)('GET', '/queues/jobs')).body;
    await allowAlice(http, [
      [ResourceType.GROUP, 'jobs', AclOperation.DESCRIBE],
      [ResourceType.TOPIC, '*', AclOperation.DESCRIBE],
    ]);
    await expect.poll(queue).toMatchObject({ retrying: 1, deliveredOften: [] });
    await allowAlice(http, [[ResourceType.TOPIC, 'samsa.retry.jobs', AclOperation.READ]]);
    await expect.poll(queue).toMatchObject({ deliveredOften: [{ topic: 'jobs', offset: 0 }] });
  });

  test('a user with the DESCRIBE permission on the cluster can preview operations but not start them', async () => {
    const http = await startSasl(WITH_ACLS);
    await allowAlice(http, [[ResourceType.CLUSTER, CLUSTER_NAME, AclOperation.DESCRIBE]]);
    const alice = as(ALICE, http);
    expect((await alice('POST', '/cluster/elections', { preview: true })).status).toBe(200);
    expect((await alice('POST', '/cluster/balance', {})).status).toBe(403);
    expect((await alice('DELETE', '/cluster/operation')).status).toBe(403);
  });

  test('an operation stops when the credentials that started it become invalid', async () => {
    const http = await startSasl();
    const admin = as(BOB, http);
    const carol = as(basic('carol', 'secret'), http);
    const last = async () => (await admin('GET', '/cluster/operation')).body.operation;
    await admin('PUT', '/users/carol', { password: 'secret' });
    expect((await carol('POST', '/cluster/balance', { sampleMs: 30_000 })).status).toBe(202);
    await admin('DELETE', '/users/carol');
    await expect.poll(last).toMatchObject({ state: 'stopped', error: expect.stringContaining('no longer valid') });
  });

  test('each operation requires the same permission as in Kafka', async () => {
    const http = await startSasl(WITH_ACLS);
    await as(BOB, http)('POST', '/topics', { name: 't' });
    await allowAlice(http, [[ResourceType.TOPIC, 't', AclOperation.READ]]);
    const acl = { principal: 'User:dora', operation: 'read', resource: 'topic', name: 't' };
    const requests: [string, string, object?][] = [
      ['GET', '/cluster'],
      ['GET', '/cluster/history'],
      ['POST', '/cluster/elections', {}],
      ...['operation', 'moves', 'throttles', 'controllers', 'features'].map((path): [string, string] => [
        'GET',
        `/cluster/${path}`,
      ]),
      ['DELETE', '/cluster/operation'],
      ['POST', '/cluster/balance', { preview: true }],
      ['POST', '/cluster/moves', { partitions: [{ topic: 't', partition: 0, replicas: [1] }], preview: true }],
      ['POST', '/cluster/moves/cancel', {}],
      ['PUT', '/cluster/throttles', { throttle: '1GB' }],
      ['POST', '/cluster/throttles/remove', {}],
      ['PUT', '/cluster/controllers/1', { isVoter: true }],
      ['PATCH', '/cluster/features', {}],
      ['PATCH', '/topics', { topics: ['t*'], configs: { 'retention.ms': 2000 } }],
      ['GET', '/topics/t/configs'],
      ['PATCH', '/topics/t/configs', { configs: { 'retention.ms': 1000 } }],
      ['GET', '/cluster/brokers/1/configs'],
      ['PATCH', '/cluster/brokers/default/configs', { configs: { 'log.retention.ms': 1000 } }],
      ['PATCH', '/topics/t', { partitions: 2 }],
      ['PATCH', '/topics', { topics: ['t'], replicationFactor: 1, preview: true }],
      ['DELETE', '/topics/t/messages'],
      ['GET', '/users'],
      ['PUT', '/users/dora', { password: 'x' }],
      ['DELETE', '/users/dora'],
      ['GET', '/acls'],
      ['POST', '/acls', { acls: [acl] }],
      ['DELETE', `/acls?${new URLSearchParams(acl)}`],
      ['GET', '/quotas'],
      ['PATCH', '/quotas', { user: 'dora', values: { producer_byte_rate: 1 } }],
    ];
    for (const request of requests) expect((await as(ALICE, http)(...request)).status, request.join()).toBe(403);
    await allowAlice(http, [
      [ResourceType.TOPIC, 't', AclOperation.ALL],
      [ResourceType.CLUSTER, CLUSTER_NAME, AclOperation.ALL],
    ]);
    for (const request of requests) {
      expect((await as(ALICE, http)(...request)).status, request.join()).toBeLessThan(300);
    }
  });
});

test('a broker returns its metrics history only if the request asks for it', async () => {
  const client = await (await startHttp()).connect();
  const history = async (reports: string[]) => (await client.request(DESCRIBE_BROKER_STATUS, 0, { reports })).history;
  expect(await history(['version'])).toBeNull();
  expect(await history(['history'])).toMatchObject({ intervalMs: 10_000 });
});

test('internal topics cannot be deleted, emptied or given more partitions', async () => {
  const http = await startHttp();
  expect((await http.call('POST', '/transaction', { records: [{ topic: 't' }] })).status).toBe(200);
  const responses = [
    await http.call('PATCH', '/topics/__transaction_state', { partitions: 60 }),
    await http.call('DELETE', '/topics/__transaction_state/messages'),
    await http.call('DELETE', '/topics/__transaction_state'),
  ];
  for (const { status, body } of responses) expect(`${status} ${body.detail}`).toMatch(/^400 .*is a system topic/);
});
