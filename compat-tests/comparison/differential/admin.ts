/** Scenarios for the admin APIs, except those for topics and configs. Each scenario cleans up after itself. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { EntryOf, RequestOf } from '../../harness/raw/connection.ts';
import type { Ask, Target } from './target.ts';

const ZERO = 'AAAAAAAAAAAAAAAAAAAAAA';

export async function admin(broker: Target) {
  await clientQuotas(broker);
  await scramCredentials(broker);
  await logDirs(broker);
}

/**
 * Apache Kafka acknowledges a change before its broker applies it. Metadata is applied in order, so adding and removing
 * a quota serves as a barrier for all earlier changes.
 */
async function published(ask: Ask) {
  const entity = [{ entityType: 'user', entityName: 'marker' }];
  const components = [{ entityType: 'user', matchType: 0, match: 'marker' }];
  for (const remove of [false, true]) {
    await ask(null, 'AlterClientQuotas', 1, {
      entries: [{ entity, ops: [{ key: 'producer_byte_rate', value: 1, remove }] }],
    });
    for (let tries = 0, isThere = remove; isThere === remove; tries++) {
      if (tries === 200) throw new Error('a quota change was not applied within 10 s');
      if (tries > 0) await sleep(50);
      const { entries } = await ask(null, 'DescribeClientQuotas', 1, { components });
      isThere = entries!.length > 0;
    }
  }
}

async function clientQuotas({ ask }: Target) {
  const parts = (entity: Record<string, string | null>) =>
    Object.entries(entity).map(([entityType, entityName]) => ({ entityType, entityName }));
  const entry = (entity: Record<string, string | null>, values: Record<string, number | null>) => ({
    entity: parts(entity),
    ops: Object.entries(values).map(([key, value]) => ({ key, value: value ?? 0, remove: value === null })),
  });
  const alter = (
    what: string,
    entity: Record<string, string | null>,
    values: Record<string, number | null>,
    more: RequestOf<'AlterClientQuotas'> = {},
  ) => ask(`quota: ${what}`, 'AlterClientQuotas', 1, { entries: [entry(entity, values)], ...more });
  const describe = (
    what: string,
    components: [entityType: string, matchType: number, match?: string][],
    strict = false,
  ) =>
    ask(`describe quotas: ${what}`, 'DescribeClientQuotas', 1, {
      components: components.map(([entityType, matchType, match = null]) => ({ entityType, matchType, match })),
      strict,
    });
  const user = { user: 'u' };
  await alter('user', user, { producer_byte_rate: 1000, request_percentage: 0.5 });
  await alter('user again', user, { producer_byte_rate: 1000, consumer_byte_rate: 5 });
  await alter('default user', { user: null }, { controller_mutation_rate: 1.5 });
  await alter('user and client', { user: 'u', 'client-id': 'c' }, { consumer_byte_rate: 1 });
  await alter('client', { 'client-id': 'c' }, { consumer_byte_rate: 1 });
  // Use high quota values, because Apache Kafka enforces them immediately, even for this script's own connections.
  await alter('ip', { ip: '127.0.0.1' }, { connection_creation_rate: 1e6 });
  await alter('default ip', { ip: null }, { connection_creation_rate: 2e6 });
  await alter('validate only', { user: 'not' }, { producer_byte_rate: 1 }, { validateOnly: true });
  await alter('remove an unset key', user, { controller_mutation_rate: null });
  await alter('remove from an unknown user', { user: 'nobody' }, { producer_byte_rate: null });
  await alter('remove an unknown key', user, { nonsense: null });
  await alter('no entity', {}, { producer_byte_rate: 1 });
  await alter('unknown entity', { group: 'g' }, { producer_byte_rate: 1 });
  await alter('empty user', { user: '' }, { producer_byte_rate: 1 });
  await alter('empty client', { 'client-id': '' }, { producer_byte_rate: 1 });
  await alter('unknown key', user, { nonsense: 1 });
  await alter('IP key for a user', user, { connection_creation_rate: 1 });
  await alter('user key for an IP', { ip: null }, { producer_byte_rate: 1 });
  await alter('zero', user, { producer_byte_rate: 0 });
  await alter('negative', user, { request_percentage: -1 });
  await alter('fraction', user, { producer_byte_rate: 1.5 });
  await alter('almost an integer', { user: 'almost' }, { producer_byte_rate: 2.0000001 });
  await alter('too large for a long', user, { producer_byte_rate: 1e20 });
  await alter('too large for an int', { ip: null }, { connection_creation_rate: 3e9 });
  await alter('not a number', { user: 'nan' }, { request_percentage: Number.NaN });
  await alter('ip and user', { ip: '127.0.0.1', user: 'u' }, { connection_creation_rate: 1 });
  await alter('unresolvable host', { ip: 'no such host.invalid' }, { connection_creation_rate: 1 });
  await alter('one good, one bad', { user: 'half' }, { producer_byte_rate: 1, nonsense: 1 });
  await ask('quota: the same key twice', 'AlterClientQuotas', 1, {
    entries: [
      {
        entity: parts({ user: 'twice' }),
        ops: [
          { key: 'producer_byte_rate', value: 1 },
          { key: 'producer_byte_rate', value: 2 },
        ],
      },
    ],
  });
  await ask('quota: the same entity twice', 'AlterClientQuotas', 1, {
    entries: [entry({ user: 'same' }, { producer_byte_rate: 1 }), entry({ user: 'same' }, { consumer_byte_rate: 2 })],
  });
  await ask('quota: the same type twice', 'AlterClientQuotas', 1, {
    entries: [
      {
        entity: [
          { entityType: 'user', entityName: 'first' },
          { entityType: 'user', entityName: 'last' },
        ],
        ops: [{ key: 'producer_byte_rate', value: 1 }],
      },
    ],
  });
  await published(ask);
  await describe('no filter', []);
  await describe('empty strict filter', [], true);
  await describe('one user', [['user', 0, 'u']]);
  await describe('one user, strict', [['user', 0, 'u']], true);
  await describe('default user', [['user', 1]]);
  await describe('any user', [['user', 2]]);
  await describe('user and client', [
    ['user', 2],
    ['client-id', 0, 'c'],
  ]);
  await describe('any IP', [['ip', 2]]);
  await describe('IP and user', [
    ['ip', 2],
    ['user', 2],
  ]);
  await describe('empty entity type', [['', 2]]);
  await describe('unknown entity type', [['group', 2]]);
  await describe('duplicate entity type', [
    ['user', 2],
    ['user', 1],
  ]);
  await describe('exact match without a name', [['user', 0]]);
  await describe('default match with a name', [['user', 1, 'u']]);
  await describe('any match with a name', [['user', 2, 'u']]);
  await describe('unknown match type', [['user', 9]]);
  const { entries } = await ask(null, 'DescribeClientQuotas', 1, { components: [] });
  await ask('quota: remove all', 'AlterClientQuotas', 1, {
    entries: entries!.map(({ entity, values }) => ({
      entity,
      ops: values.map(({ key }) => ({ key, value: 0, remove: true })),
    })),
  });
  await published(ask);
  await describe('after removing all', []);
}

async function scramCredentials({ ask }: Target) {
  const upsertion = {
    mechanism: 1,
    iterations: 4096,
    salt: Buffer.from('salt'),
  };
  const alter = (
    what: string | null,
    upsertions: EntryOf<'AlterUserScramCredentials', 'upsertions'>[],
    deletions: RequestOf<'AlterUserScramCredentials'>['deletions'] = [],
  ) =>
    ask(what === null ? null : `scram: ${what}`, 'AlterUserScramCredentials', 0, {
      upsertions: upsertions.map((each) => ({
        ...upsertion,
        saltedPassword: Buffer.alloc(each.mechanism === 2 ? 64 : 32),
        ...each,
      })),
      deletions,
    });
  const describe = (what: string, users: string[] | null) =>
    ask(`scram users: ${what}`, 'DescribeUserScramCredentials', 0, { users: users?.map((name) => ({ name })) ?? null });
  await alter('set', [{ name: 'alice' }]);
  await alter('set a second mechanism', [{ name: 'alice', mechanism: 2, iterations: 8192 }]);
  await alter('set again', [{ name: 'alice', iterations: 5000 }]);
  await alter('several', [{ name: 'bob' }, { name: 'carol' }]);
  await alter('same user twice', [{ name: 'dave' }, { name: 'dave', mechanism: 2 }, { name: 'erin' }]);
  await alter('same user three times', [{ name: 'dave' }, { name: 'dave' }, { name: 'dave' }]);
  await alter('set and delete', [{ name: 'bob', iterations: 6000 }], [{ name: 'bob', mechanism: 1 }]);
  await alter('no name', [{ name: '' }]);
  await alter('unknown mechanism', [{ name: 'x', mechanism: 9 }]);
  await alter('mechanism 0', [{ name: 'x', mechanism: 0 }]);
  await alter('too few iterations', [{ name: 'x', iterations: 4095 }]);
  await alter('too few iterations for SHA-512', [{ name: 'x', mechanism: 2, iterations: 4095 }]);
  await alter('too many iterations', [{ name: 'x', iterations: 16385 }]);
  await alter('empty salt', [{ name: 'nosalt', salt: Buffer.alloc(0) }]);
  await alter('delete an unknown user', [], [{ name: 'nobody', mechanism: 1 }]);
  await alter('delete the wrong mechanism', [], [{ name: 'bob', mechanism: 2 }]);
  await alter(
    'delete both mechanisms',
    [],
    [
      { name: 'alice', mechanism: 1 },
      { name: 'alice', mechanism: 2 },
    ],
  );
  await describe('all', null);
  await describe('empty user list', []);
  await describe('known, unknown and duplicate users', ['alice', 'nobody', 'bob', 'bob']);
  const { results } = await ask(null, 'DescribeUserScramCredentials', 0, { users: null });
  for (const { user, credentialInfos } of results) {
    for (const { mechanism } of credentialInfos) await alter(null, [], [{ name: user, mechanism }]);
  }
  await describe('all, after deletion', null);
}

async function logDirs({ ask }: Target) {
  const topics = [{ name: 'measured', numPartitions: 2, replicationFactor: 1 }];
  await ask(null, 'CreateTopics', 7, { topics, timeoutMs: 10_000 });
  // Apache Kafka creates the logs in the background.
  for (let tries = 0, made = 0; tries < 100 && made < 2; tries++) {
    const { results } = await ask(null, 'DescribeLogDirs', 4, { topics: [{ topic: 'measured', partitions: [0, 1] }] });
    made = results.flatMap((result) => result.topics).flatMap(({ partitions }) => partitions).length;
    await sleep(100);
  }
  const describe = (what: string, topics: RequestOf<'DescribeLogDirs'>['topics'], version = 4) =>
    ask(`log dirs: ${what}`, 'DescribeLogDirs', version, { topics });
  const asked = { topic: 'measured', partitions: [0, 1] };
  await describe('one topic', [asked]);
  await describe('one topic, version 1', [asked], 1);
  await describe('one topic, version 5', [asked], 5);
  await describe('known and unknown partitions', [
    { topic: 'measured', partitions: [1, 7] },
    { topic: 'missing', partitions: [0] },
  ]);
  await describe('no topics', []);
  await ask(null, 'DeleteTopics', 6, { topics: [{ name: 'measured', topicId: ZERO }], timeoutMs: 10_000 });
}
