/** Sends every version of the ACL, delegation token and client metrics requests, and removes whatever they create. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { EntryOf, RequestOf } from '../../harness/raw/connection.ts';
import type { Ask, Target } from './target.ts';

const ZERO = 'AAAAAAAAAAAAAAAAAAAAAA';
/** A client instance ID that the broker does not know. */
const INSTANCE = 'AAAAAAAAAAAAAAAAAAAAyA';
const ANY = 1;
const TOPIC = 2;
const GROUP = 3;
const CLUSTER = 4;
const TOKEN = 6;
const USER = 7;
const MATCH = 2;
const LITERAL = 3;
const PREFIXED = 4;
const CLIENT_METRICS = 16;

export async function security(broker: Target) {
  await acls(broker);
  await acls({ ask: broker.askController, of: ' of a controller' });
  await tokens(broker);
  await tokens({ ask: broker.askController, of: ' of a controller' });
  await broker.onOneConnection(telemetry);
}

async function acls({ ask, of = '' }: { ask: Ask; of?: string }) {
  const everything = { resourceTypeFilter: ANY, patternTypeFilter: ANY, operation: ANY, permissionType: ANY };
  const entry = {
    resourceType: TOPIC,
    resourceName: 't',
    resourcePatternType: LITERAL,
    principal: 'User:a',
    host: '*',
    operation: 3,
    permissionType: 3,
  };
  const create = (what: string, entries: EntryOf<'CreateAcls', 'creations'>[], version = 3) =>
    ask(`acl${of}: ${what}`, 'CreateAcls', version, { creations: entries.map((each) => ({ ...entry, ...each })) });
  const describe = (what: string, filter: RequestOf<'DescribeAcls'>, version = 3) =>
    ask(`acls${of}: ${what}`, 'DescribeAcls', version, { ...everything, ...filter });
  const remove = (what: string, filters: EntryOf<'DeleteAcls', 'filters'>[], version = 3) =>
    ask(`delete acls${of}: ${what}`, 'DeleteAcls', version, {
      filters: filters.map((each) => ({ ...everything, ...each })),
    });

  for (const version of [1, 2, 3]) await create(`of version ${version}`, [{}], version);
  await create('several', [
    { operation: 4 },
    { resourceName: 'tt', resourcePatternType: PREFIXED },
    { permissionType: 2 },
  ]);
  await create('the same twice', [{ host: '10.0.0.1' }, { host: '10.0.0.1' }]);
  await create('wildcard topic and principal', [{ resourceName: '*', principal: 'User:*' }]);
  await create('a group', [{ resourceType: GROUP, resourceName: 'g' }]);
  for (const operation of [0, 1, 2, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16, 99]) {
    await create(`operation ${operation}`, [{ operation, principal: `User:${operation}` }]);
  }
  for (const permissionType of [0, 1, 9]) await create(`permission ${permissionType}`, [{ permissionType }]);
  for (const resourceType of [0, 1, 5, 8, 99]) await create(`resource type ${resourceType}`, [{ resourceType }]);
  for (const resourcePatternType of [0, 1, 2, 9]) {
    await create(`pattern type ${resourcePatternType}`, [{ resourcePatternType }]);
  }
  await create('the cluster', [{ resourceType: CLUSTER, resourceName: 'kafka-cluster', operation: 12 }]);
  await create('another cluster', [{ resourceType: CLUSTER, resourceName: 'mine', operation: 12 }]);
  await create('a prefixed cluster', [
    { resourceType: CLUSTER, resourceName: 'kafka-cluster', resourcePatternType: PREFIXED, operation: 12 },
  ]);
  await create('a token', [{ resourceType: TOKEN, resourceName: 'id', operation: 8 }]);
  await create('a user', [{ resourceType: USER, resourceName: 'User:x', operation: 13 }]);
  await create('a user without its type', [{ resourceType: USER, resourceName: 'x', operation: 13 }]);
  await create('a principal without a colon', [{ principal: 'a' }]);
  await create('no principal', [{ principal: '' }]);
  await create('an empty principal type', [{ principal: ':a' }]);
  await create('an empty principal name', [{ principal: 'User:' }]);
  await create('another type of principal', [{ principal: 'Group:a' }]);
  await create('a host by name', [{ host: 'example.invalid' }]);
  await create('an empty resource name', [{ resourceName: '' }]);
  await create('an invalid topic name', [{ resourceName: 'bad name' }]);
  await create('one good, one bad', [{ resourceName: 'good' }, { principal: 'bad' }]);
  await create('no entries', []);

  for (const version of [1, 2, 3]) await describe(`all by version ${version}`, {}, version);
  for (const patternTypeFilter of [0, 1, MATCH, LITERAL, PREFIXED, 9]) {
    await describe(`pattern ${patternTypeFilter}`, {
      patternTypeFilter,
      resourceTypeFilter: TOPIC,
      resourceNameFilter: 'ttt',
    });
    await describe(`pattern ${patternTypeFilter} of t`, {
      patternTypeFilter,
      resourceTypeFilter: TOPIC,
      resourceNameFilter: 't',
    });
  }
  await describe('a principal', { principalFilter: 'User:a' });
  await describe('a malformed principal', { principalFilter: 'a' });
  await describe('a host', { hostFilter: '10.0.0.1' });
  await describe('an operation', { operation: 4 });
  await describe('a permission', { permissionType: 2 });
  await describe('the wildcard topic', { resourceTypeFilter: TOPIC, resourceNameFilter: '*' });
  for (const type of [0, 99]) {
    await describe(`unknown resource type ${type}`, { resourceTypeFilter: type });
    await describe(`unknown operation ${type}`, { operation: type });
    await describe(`unknown permission ${type}`, { permissionType: type });
  }

  await remove('an unknown type', [{ resourceTypeFilter: 99 }]);
  await remove('one unknown, one good', [{ operation: 0 }, { principalFilter: 'User:5' }]);
  await remove('an unknown principal', [{ principalFilter: 'User:nobody' }]);
  await remove('no filters', []);
  await remove('by version 1', [{ operation: 4, patternTypeFilter: LITERAL }], 1);
  await remove('by version 2', [{ resourceTypeFilter: GROUP }], 2);
  await remove('the same filter twice', [{ resourceTypeFilter: TOKEN }, { resourceTypeFilter: TOKEN }]);
  await remove('all', [{}]);
  await describe('after deleting all', {});
}

/**
 * Sends delegation token requests. The client is unauthenticated, so every request is rejected, and only the error
 * responses are compared.
 */
async function tokens({ ask, of = '' }: { ask: Ask; of?: string }) {
  const hmac = Buffer.from('none');
  for (const version of [1, 2, 3]) {
    await ask(`token${of}`, 'CreateDelegationToken', version, {
      renewers: [{ principalType: 'User', principalName: 'a' }],
      maxLifetimeMs: 1000,
    });
    if (of === '') await ask('tokens', 'DescribeDelegationToken', version, { owners: null });
  }
  for (const version of [1, 2]) {
    await ask(`token renewed${of}`, 'RenewDelegationToken', version, { hmac, renewPeriodMs: -1 });
    await ask(`token expired${of}`, 'ExpireDelegationToken', version, { hmac, expiryTimePeriodMs: -1 });
  }
  await ask(`token with a non-user renewer${of}`, 'CreateDelegationToken', 3, {
    renewers: [{ principalType: 'Group', principalName: 'a' }],
    maxLifetimeMs: -1,
  });
  if (of === '') await ask('tokens of no owner', 'DescribeDelegationToken', 3, { owners: [] });
}

async function telemetry(ask: Ask) {
  const alter = (configs: EntryOf<'IncrementalAlterConfigs', 'resources'>['configs']) =>
    ask(null, 'IncrementalAlterConfigs', 1, {
      resources: [{ resourceType: CLIENT_METRICS, resourceName: 'pushed', configs }],
    });
  const subscribe = (what: string, clientInstanceId: string) =>
    ask(`subscriptions of ${what}`, 'GetTelemetrySubscriptions', 0, { clientInstanceId });
  await subscribe('a new client', ZERO);
  await alter([
    { name: 'interval.ms', configOperation: 0, value: '1000' },
    { name: 'metrics', configOperation: 0, value: 'org.apache.kafka.' },
  ]);
  await sleep(500);
  const { subscriptionId } = await subscribe('a client', INSTANCE);
  await subscribe('a client too soon', INSTANCE);
  const push = (what: string, more?: RequestOf<'PushTelemetry'>) =>
    ask(`push: ${what}`, 'PushTelemetry', 0, {
      clientInstanceId: INSTANCE,
      subscriptionId,
      terminating: false,
      compressionType: 0,
      metrics: Buffer.alloc(0),
      ...more,
    });
  const due = () => sleep(1100);
  await push('with the zero instance ID', { clientInstanceId: ZERO });
  await push('with the wrong subscription ID', { subscriptionId: subscriptionId + 1 });
  await push('right after a rejected push', {});
  await due();
  await push('with an unknown codec', { compressionType: 9 });
  await due();
  await push('too large', { metrics: Buffer.alloc(2 * 1024 * 1024) });
  await due();
  await push('empty metrics', {});
  await push('too soon', {});
  await due();
  await push('invalid gzip data', { compressionType: 1, metrics: Buffer.from('no gzip') });
  await due();
  await push('terminating', { terminating: true });
  await push('after terminating', {});
  await alter(['interval.ms', 'metrics'].map((name) => ({ name, configOperation: 1, value: null })));
}
