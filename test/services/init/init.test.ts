import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { inspect } from 'node:util';
import * as fc from 'fast-check';
import { Kafka, logLevel } from 'kafkajs';
import { describe, expect, onTestFinished, test } from 'vitest';
import { CREATE_PARTITIONS } from '../../../protocol/schema/37-create-partitions.ts';
import { loadBrokerConfig } from '../../../src/broker/config/load-broker-config.ts';
import { Broker } from '../../../src/broker/node/broker.ts';
import type { ClusterNode } from '../../../src/embedded/cluster/cluster-node.ts';
import {
  type EmbeddedBroker,
  type InitState,
  type StartBrokerOptions,
  silentLogger,
  startBroker,
  startCluster,
} from '../../../src/index.ts';
import { validated } from '../../../src/services/init/declarations.ts';
import { Init } from '../../../src/services/init/init.ts';
import { fileSource } from '../../../src/services/init/source.ts';
import { cli } from '../../cli/commands/support.ts';
import * as api from '../../support/apis.ts';
// Preload these modules. They are normally imported lazily, which is slow in tests because each module must be compiled
// first.
import '../../../src/embedded/cluster/launch-cluster.ts';
import '../../../src/services/schema-registry/load.ts';

const AUTHORIZER = { 'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer' };
const PRICE = { type: 'record', name: 'Price', fields: [{ name: 'cents', type: 'int' }] };
const ORDERS = {
  name: 'orders',
  partitions: 3,
  records: ['a', 'b', 'c', 'd'].map((value, at) => ({ value, partition: at % 3 })),
};
const SEEDED = ['0:0 a', '0:1 d', '1:0 b', '2:0 c'];

function directory(files: Record<string, string> = {}): string {
  const path = mkdtempSync(join(tmpdir(), 'samsa-init-'));
  onTestFinished(() => rmSync(path, { recursive: true, force: true }));
  for (const [name, text] of Object.entries(files)) writeFileSync(join(path, name), text);
  return path;
}

async function start(options: StartBrokerOptions) {
  const warnings: string[] = [];
  const logger = { ...silentLogger, warn: (_: object, text: string) => void warnings.push(text), child: () => logger };
  const broker = await startBroker({ logger, ...options });
  onTestFinished(() => broker.close());
  return Object.assign(broker, { warnings });
}

async function contentOf(broker: Pick<EmbeddedBroker, 'records'>, topic = 'orders'): Promise<string[]> {
  return (await broker.records(topic)).map(({ partition, offset, value }) => `${partition}:${offset} ${value}`).sort();
}

async function configOf({ client }: EmbeddedBroker, resourceType: number, resourceName: string, key: string) {
  const resources = [{ resourceType, resourceName, configurationKeys: [key] }];
  return (await client.request(api.describeConfigs, 4, { resources })).results[0]!.configs[0]?.value;
}

describe('a broker', () => {
  test("has the state that the documentation's example init file declares, both at startup and after a reset", async () => {
    const [, example] = /```yaml\n(.*?)```/s.exec(
      readFileSync(new URL('../../../docs/guides/testing/init.md', import.meta.url), 'utf8'),
    )!;
    const broker = await start({ init: join(directory({ 'init.yaml': example! }), 'init.yaml') });
    for (let round = 0; round < 2; round++) {
      expect(await broker.topics()).toEqual(['orders', 'prices']);
      expect((await broker.getTopicMetadata('orders')).partitions).toHaveLength(3);
      expect(await configOf(broker, 2, 'orders', 'retention.ms')).toBe('86400000');
      const [order, ...others] = await broker.records('orders');
      expect([`${order!.key}`, `${order!.value}`, `${order!.headers.source}`]).toEqual([
        'ada',
        '{"item":"tea"}',
        'shop',
      ]);
      expect(others).toEqual([]);
      // The magic byte, schema ID 1, and 250 as a zigzag varint.
      expect((await broker.records('prices')).map(({ value }) => value?.toString('hex'))).toEqual(['0000000001f403']);
      // The seed record must be in the partition that a producer would choose for the same key.
      expect((await broker.produce('orders', { key: 'ada' })).partition).toBe(order!.partition);
      await broker.produce('other', { value: 'x' });
      await broker.reset();
    }
    expect(broker.warnings).toEqual([]);
  });

  test('does not modify existing resources on restart, even if the init file has changed', async () => {
    const storage = { directory: directory() };
    const first = await start({
      storage,
      init: { topics: [ORDERS], configs: { 'log.retention.ms': 5e9, 'min.insync.replicas': 2 } },
    });
    expect(await configOf(first, 4, '', 'min.insync.replicas')).toBe('2');
    await first.close();
    const topics = [{ ...ORDERS, partitions: 4, configs: { 'retention.ms': 1 } }, { name: 'added' }];
    const second = await start({ storage, init: { topics, configs: { 'log.retention.ms': 1 } } });
    expect(await contentOf(second)).toEqual(SEEDED);
    expect(await second.topics()).toEqual(['added', 'orders']);
    expect(await configOf(second, 2, 'orders', 'retention.ms')).toBe('5000000000');
    expect(second.warnings).toEqual([
      expect.stringContaining('configs.log.retention.ms: the cluster already has log.retention.ms=5000000000'),
      expect.stringContaining('topics[0]: orders already exists with 3 partitions, retention.ms=5000000000'),
    ]);
  });

  test.each([
    ['only the topic', [], SEEDED],
    ['the seed records of one partition', [{ value: 'b', partition: 1 }], SEEDED],
    ['as many records as are declared for a partition', [{ value: 'x', partition: 1 }], ['1:0 x']],
    ["a client's records", [1, 1].map((partition) => ({ value: 'x', partition })), ['1:0 x', '1:1 x']],
  ])(
    'adds seed records only to partitions where it is safe to do so, if an earlier run left behind %s',
    async (_, left, expected) => {
      const storage = { directory: directory() };
      const first = await start({ storage, topics: { orders: 3 } });
      await first.produce('orders', left);
      await first.close();
      expect(await contentOf(await start({ storage, init: { topics: [ORDERS] } }))).toEqual(expected);
    },
  );

  test('does not write the seed records again after they are deleted, or when partitions are added', async () => {
    const storage = { directory: directory() };
    const init = { topics: [{ name: 'orders', records: [...'abcdefgh'].map((key) => ({ key })) }] };
    const first = await start({ storage, init });
    const partitions = [{ partitionIndex: 0, offset: 8 }];
    await first.client.request(api.deleteRecords, 2, { topics: [{ name: 'orders', partitions }], timeoutMs: 30_000 });
    await first.client.request(CREATE_PARTITIONS, 3, {
      topics: [{ name: 'orders', count: 4, assignments: null }],
      timeoutMs: 30_000,
    });
    await first.close();
    const second = await start({ storage, init });
    expect((await second.getTopicMetadata('orders')).partitions).toHaveLength(4);
    expect(await contentOf(second)).toEqual([]);
  });

  test('registers the declared schema versions once, in order', async () => {
    const files = directory({
      'price.avsc': JSON.stringify(PRICE),
      'init.json': JSON.stringify(
        {
          schemas: [
            { subject: 's', file: 'price.avsc', compatibility: 'NONE' },
            { subject: 's', schema: '"int"' },
          ],
        },
        null,
        '\t',
      ),
    });
    const storage = { directory: directory() };
    await (await start({ storage, init: join(files, 'init.json') })).close();
    const broker = await start({
      storage,
      init: {
        schemas: [
          { subject: 's', schema: PRICE },
          { subject: 's', schema: '"long"' },
        ],
      },
    });
    const stored = (await broker.records('_schemas')).map(({ value }) => JSON.parse(`${value}`));
    expect(stored).toMatchObject([
      { compatibilityLevel: 'NONE' },
      { version: 1, schema: JSON.stringify(PRICE) },
      { version: 2, schema: '"int"' },
    ]);
    expect(broker.warnings).toEqual([expect.stringContaining('schemas[1]: version 2 of s is a different schema')]);
  });

  test('applies the declared users and ACLs to Kafka clients, and keeps an existing password on restart', async () => {
    const configs = {
      ...AUTHORIZER,
      'super.users': 'User:admin',
      listeners: 'SASL_PLAINTEXT://127.0.0.1:0',
      'sasl.enabled.mechanisms': 'SCRAM-SHA-512',
      'sasl.mechanism.inter.broker.protocol': 'SCRAM-SHA-512',
      'inter.broker.listener.name': 'SASL_PLAINTEXT',
    };
    const initWith = (password: string): InitState => ({
      topics: [ORDERS, { name: 'salaries' }],
      users: [{ name: 'ada', password }],
      acls: [
        {
          principal: 'User:ada',
          operations: ['READ'],
          resourceType: 'TOPIC',
          resourceName: 'ord',
          patternType: 'PREFIXED',
        },
      ],
    });
    const storage = { directory: directory() };
    await (await start({ storage, configs, init: initWith('first') })).close();
    const broker = await start({ storage, configs, init: initWith('second') });
    const sasl = { mechanism: 'scram-sha-512', username: 'ada', password: 'first' } as const;
    const admin = new Kafka({
      brokers: broker.addresses,
      sasl,
      logLevel: logLevel.NOTHING,
      connectionTimeout: 30_000,
    }).admin();
    await admin.connect();
    onTestFinished(() => admin.disconnect());
    expect(await admin.listTopics()).toEqual(['orders']);
    expect((await admin.fetchTopicOffsets('orders')).map(({ high }) => high).sort()).toEqual(['1', '1', '2']);
  });

  test.each([
    ['completes a user that still has the declared password', 'declared', ['SCRAM-SHA-256', 'SCRAM-SHA-512']],
    ['does not give the declared password to a user that has another one', 'rotated', ['SCRAM-SHA-512']],
  ])('when restarted, %s', async (_, password, expected) => {
    const storage = { directory: directory() };
    const first = await start({ storage, init: { users: [{ name: 'ada', password, mechanisms: ['SCRAM-SHA-512'] }] } });
    await first.close();
    const second = await start({ storage, init: { users: [{ name: 'ada', password: 'declared' }] } });
    const listed: { mechanism: string }[] = JSON.parse((await cli(second.port, ['user', 'list', '--json'])).stdout);
    expect(listed.map(({ mechanism }) => mechanism)).toEqual(expected);
    expect(second.warnings.join().includes('ada already has another password')).toBe(password === 'rotated');
  });

  test.each([
    ['has too few partitions', { partitions: 1 }, 'has no partition 1'],
    ['rejects them', { partitions: 3, configs: { 'cleanup.policy': 'compact' } }, 'key'],
  ])('when restarted, skips the seed records if the existing topic %s', async (_, existing, warning) => {
    const storage = { directory: directory() };
    await (await start({ storage, init: { topics: [{ name: 'orders', ...existing }] } })).close();
    const broker = await start({ storage, init: { topics: [ORDERS] } });
    expect(await contentOf(broker)).toEqual([]);
    expect(broker.warnings[0]).toContain(warning);
  });

  test('keeps removed what an operator has removed, and still creates what is new in the file', async () => {
    const storage = { directory: directory() };
    const configs = { ...AUTHORIZER, 'super.users': 'User:ANONYMOUS' };
    const initWith = (more: boolean): InitState => ({
      topics: [ORDERS, { name: 'emptied', records: [{ value: 'tea' }] }, ...(more ? [{ name: 'added' }] : [])],
      configs: { 'log.retention.ms': 5e9, 'min.insync.replicas': 1 },
      schemas: [{ subject: 'prices-value', schema: PRICE }],
      users: [
        { name: 'intern', password: 'secret', mechanisms: ['SCRAM-SHA-512', ...(more ? ['SCRAM-SHA-256'] : [])] },
        ...(more ? [{ name: 'ada', password: 'secret' }] : []),
      ],
      acls: [
        {
          principal: 'User:intern',
          operations: ['READ', ...(more ? ['DESCRIBE'] : [])],
          resourceType: 'TOPIC',
          resourceName: 'payroll',
        },
      ],
    });
    const stateOf = async ({ port }: EmbeddedBroker) => {
      const lists = ['topic list', 'user list', 'acl list', 'schema list', 'config get broker default'];
      return (await Promise.all(lists.map((words) => cli(port, words.split(' '))))).map(({ stdout }) => stdout).join();
    };
    const removed = [/orders/, /intern +SCRAM/, /read/i, /prices-value/, /log\.retention\.ms/];

    const first = await start({ storage, configs, init: initWith(false) });
    for (const words of [
      'topic delete orders emptied --yes',
      'topic create emptied',
      'user remove intern',
      'acl remove --principal intern --yes',
      'schema delete prices-value --permanent --yes',
      'config unset broker default log.retention.ms',
    ]) {
      expect(await cli(first.port, words.split(' ')), words).toMatchObject({ code: 0 });
    }
    await first.close();

    const second = await start({ storage, configs, init: initWith(true) });
    const state = await stateOf(second);
    for (const each of removed) expect(state).not.toMatch(each);
    for (const each of [/added/, /ada +SCRAM/, /describe/i]) expect(state).toMatch(each);
    expect(await contentOf(second, 'emptied')).toEqual([]);
    expect(second.warnings).toEqual(removed.map(() => expect.stringContaining('safeguards=init-once')));
    await second.close();

    const third = await start({
      storage,
      configs: { ...configs, 'samsa.disabled.safeguards': 'init-once' },
      init: initWith(true),
    });
    const restored = await stateOf(third);
    for (const each of removed) expect(restored).toMatch(each);
    expect(await contentOf(third)).toEqual(SEEDED);
  });

  test('remembers a resource that it has found instead of creating it, as after an upgrade', async () => {
    const storage = { directory: directory() };
    const init = { topics: [{ name: 'orders' }] };
    await (await start({ storage, topics: { orders: 1 } })).close();
    const upgraded = await start({ storage, init });
    await cli(upgraded.port, ['topic', 'delete', 'orders', '--yes']);
    await upgraded.close();

    const broker = await start({ storage, init });
    expect(await broker.topics()).toEqual([]);
    await broker.reset();
    expect(await broker.topics()).toEqual(['orders']);
  });

  test('starts with more declarations than it can remember, and reports that', async () => {
    const operations = ['READ', 'WRITE', 'CREATE', 'DELETE', 'ALTER', 'DESCRIBE', 'DESCRIBE_CONFIGS', 'ALTER_CONFIGS'];
    const acls = Array.from({ length: 456 }, (_, at) => ({
      principal: `User:u${at}`,
      operations,
      resourceType: 'TOPIC',
      resourceName: 'orders',
    }));
    const broker = await start({ configs: { ...AUTHORIZER, 'super.users': 'User:ANONYMOUS' }, init: { acls } });
    expect(broker.warnings).toEqual([expect.stringContaining('holds only 3640 of 3648')]);
  });

  test.each([
    ['older than the default retention', 8, {}, '-1'],
    ['within the default retention', 6, {}, '604800000'],
    ['older than a declared retention', 8, { 'retention.ms': 1000 }, '1000'],
  ])('chooses the retention for seed records that are %s', async (_, days, configs, expected) => {
    const records = [{ value: 'tea', timestamp: Date.now() - days * 86_400_000 }];
    const broker = await start({ init: { topics: [{ name: 'orders', configs, records }] } });
    expect(await configOf(broker, 2, 'orders', 'retention.ms')).toBe(expected);
  });

  test("writes old seed records to an existing topic only once the topic's own retention keeps them", async () => {
    const storage = { directory: directory() };
    const init = { topics: [{ name: 'orders', records: [{ value: 'tea', timestamp: 1000 }] }] };
    await (await start({ storage, topics: { orders: { configs: { 'retention.ms': 60_000 } } } })).close();
    const second = await start({ storage, init });
    expect(await contentOf(second)).toEqual([]);
    await cli(second.port, /`samsa (.*?)`/.exec(second.warnings[0]!)![1]!.split(' '));
    await second.close();

    expect(await contentOf(await start({ storage, init }))).toEqual(['0:0 tea']);
  });

  test('can abort its startup while it is waiting for more brokers', async () => {
    const { config } = loadBrokerConfig({ set: [`log.dirs=${directory()}`, 'listeners=PLAINTEXT://127.0.0.1:0'] });
    const stopping = new AbortController();
    const info = (_: object, text: string) =>
      text.startsWith('waiting for other brokers') && stopping.abort(new Error(text));
    const logger = { ...silentLogger, info, child: () => logger };
    const broker = await Broker.start({ config, logger });
    onTestFinished(() => broker.stop());
    const init = await Init.load(undefined, { KAFKA_CREATE_TOPICS: 'orders:1:3' });
    const options = { clientId: 'test', listenerName: 'PLAINTEXT', expectsBrokers: true, signal: stopping.signal };
    await expect(init.apply(broker, options)).rejects.toThrow(/^waiting .* KAFKA_CREATE_TOPICS "orders:1:3".* 3/);
  });
});

test('a cluster with an authorizer contains the seed records after startup and after a reset', async () => {
  await using cluster = await startCluster({
    init: { topics: [ORDERS] },
    configs: { ...AUTHORIZER, 'super.users': 'User:admin;User:ANONYMOUS' },
  });
  expect(await contentOf(cluster)).toEqual(SEEDED);
  await cluster.produce('orders', { value: 'x' });
  await cluster.reset();
  expect(await contentOf(cluster)).toEqual(SEEDED);
});

test('records and schemas are written only once if all brokers apply the declared state concurrently', async () => {
  await using cluster = await startCluster();
  const init = await Init.load({ topics: [ORDERS], schemas: [{ subject: 'prices-value', schema: PRICE }] });
  // Block the writes until all three brokers have found that all three partitions are empty.
  const held = cluster.faults.inject({ api: 'Produce', clientId: 'racer', topic: 'orders', barrier: true });
  const nodes = cluster.brokers as readonly ClusterNode[];
  const applied = Promise.all(
    nodes.map(({ broker }) => init.apply(broker, { clientId: 'racer', listenerName: 'BROKERS' })),
  );
  await Promise.race([applied, cluster.waitFor(() => held.fired === 9, 60_000)]);
  expect(held.fired).toBe(9);
  held.remove();
  await applied;
  expect(await contentOf(cluster)).toEqual(SEEDED);
  expect(await cluster.records('_schemas')).toHaveLength(1);
  expect((await cluster.getTopicMetadata('_schemas')).partitions[0]!.replicaNodes).toHaveLength(3);
});

describe('errors report their location in the declared state', () => {
  test.each([
    ['topics:\n  - name: a\n    partitons: 3', ':3:5: topics[0] has no property "partitons"; did you mean partitions?'],
    ['{"topics": [\n{"name": "a", "partitions": 0}]}', ':2:15: topics[0].partitions must be >= 1, not 0'],
    ['topics:\n  - name: a\n  - name: a', ':3:5: topics[1]: a is declared twice'],
    ['---\ntopics: []\n---\nusers: []', ':3:1: an init file must be a single YAML document. Remove this "---"'],
    ['# Topics\rtopics:\r  - name: a\r  - name: a\r', ':4:5: topics[1]: a is declared twice'],
    ['# topics: [{name: a}]\n', ' declares nothing'],
    ['---\n', ' declares nothing'],
    ['topics: []\ntopics: []', ':2:1: Map keys must be unique'],
    [
      'topics:\n  - name: a\n    configs:\n      retention.m: 1',
      ':4:7: topics[0].configs.retention.m: Topics have no config',
    ],
    [
      'topics:\n  - name: a\n    records:\n      - key: 1',
      ':4:9: topics[0].records[0].key is 1, which is not valid. Use quoted',
    ],
    ['topics: [{name: a, records: [{value: {base64: "!"}}]}]', ':1:30: topics[0].records[0]: value is not base64'],
    ['configs:\n  log.retention.ms: 9223372036854775807', ':2:21: this number would lose precision'],
    ['topics: [{name: a, records: [{value: {json: .nan}}]}]', ':1:45: JSON has no such number'],
    ['configs:\n  log.retention.m: 1', ':2:3: configs.log.retention.m is not a broker config'],
    ['schemas:\n  - subject: a', ':2:5: schemas[0] needs either schema or file'],
    ['users:\n  - name: a\n    password: 1234', /:3:5: users\[0\].password must be a non-empty quoted string$/],
    ['users:\n  - {name: "bob ", password: x}', ':2:5: users[0]: the user "bob " has a space around its name'],
    ['users:\n  - name: a', ':2:5: users[0] needs either password or passwordFile'],
    ['users:\n  - {name: a, passwordFile: missing}', ':2:15: users[0].passwordFile: '],
    ['topics:\n  - name: _schemas', ':2:5: topics[0]: _schemas is a system topic'],
    ['topics:\n  - {name: a, replicationFactor: 2}', /:2:5: topics\[0\]: .*replication factor/],
    [
      'topics:\n  - {name: a, configs: {max.message.bytes: 20}, records: [{}]}',
      /:2:49: .*raise the topic's max.message.bytes/,
    ],
    ['schemas:\n  - {subject: a, schema: nonsense}', ':2:5: schemas[0]: Invalid schema'],
    [
      'acls:\n  - {principal: "User:a", operations: [ALL], resourceType: CLUSTER}',
      ':2:5: acls[0] would have no effect',
    ],
  ])('%j', async (text, message) => {
    const failure = await startBroker({ init: join(directory({ 'init.yaml': text }), 'init.yaml') }).catch(
      (error) => error,
    );
    expect(failure).toMatchObject({ name: 'InitError', message: expect.stringMatching(/init\.yaml:\d/) });
    expect(failure.message).toMatch(message);
  });

  test.each([
    ...['!hunter2', '*hunter2', '|hunter2'].map((password) => `users:\n  - name: a\n    password: ${password}`),
    'users: [{name: a, password: x,hunter2}]',
    'users: ["a:hunter2"]',
    'users: a:hunter2',
  ])('a password is not quoted in the error for %j', async (text) => {
    const failure = await Init.load(join(directory({ 'init.yaml': text }), 'init.yaml')).catch((error) => error);
    expect(failure.name).toBe('InitError');
    expect(inspect(failure)).not.toContain('hunter2');
  });

  test('SAMSA_INIT adds a second file, whose password file may end with a newline', async () => {
    const files = directory({ 'init.yaml': 'users: [{name: ada, passwordFile: ada}]', ada: 'secret\n' });
    const { launchBroker } = await import('../../../src/embedded/launch-broker.ts');
    const configs = {
      listeners: 'SASL_PLAINTEXT://127.0.0.1:0',
      'inter.broker.listener.name': 'SASL_PLAINTEXT',
      'sasl.enabled.mechanisms': 'SCRAM-SHA-512',
      'sasl.mechanism.inter.broker.protocol': 'SCRAM-SHA-512',
    };
    const env = { SAMSA_INIT: join(files, 'init.yaml') };
    const broker = await launchBroker({ configs, init: { topics: [{ name: 'orders' }] }, env });
    onTestFinished(() => broker.close());
    const client = [
      'security.protocol=SASL_PLAINTEXT',
      'sasl.mechanism=SCRAM-SHA-512',
      'sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username="ada" password="secret";',
    ];
    const SAMSA_COMMAND_CONFIG = join(directory({ ada: client.join('\n') }), 'ada');
    expect((await cli(broker.port, ['topic', 'list'], { env: { SAMSA_COMMAND_CONFIG } })).stdout).toContain('orders');
  });

  test('declaring ACLs requires a super user, because the ACLs could otherwise deny access during the next startup', async () => {
    const acls = [{ principal: 'User:a', operations: ['ALL'], resourceType: 'CLUSTER' }];
    const configs = { ...AUTHORIZER, 'allow.everyone.if.no.acl.found': true };
    await expect(startBroker({ configs, init: { acls } })).rejects.toThrow(/^init: acls\[0\]: .*set super.users/);
  });

  test.each([
    ['a:1:1,b:x', 'KAFKA_CREATE_TOPICS: "b:x" is invalid. Use name:partitions:replicas'],
    ['a:1:1,b c:1:1', 'KAFKA_CREATE_TOPICS "b c:1:1": topics[1].name'],
  ])('rejects KAFKA_CREATE_TOPICS=%s', async (KAFKA_CREATE_TOPICS, message) => {
    await expect(Init.load(undefined, { KAFKA_CREATE_TOPICS })).rejects.toThrow(message);
  });
});

describe('recordsFile', () => {
  const line = (offset: number, more: object = {}) =>
    JSON.stringify({ topic: 'old', partition: 7, offset, timestamp: 1000 + offset, key: 'a', value: 'tea', ...more });
  const initWith = (lines: string[], more = '') => {
    const yaml = `topics:\n  - { name: orders, partitions: 2, recordsFile: orders.jsonl, ${more} }`;
    return join(directory({ 'init.yaml': yaml, 'orders.jsonl': `${lines.join('\r\n')}\n` }), 'init.yaml');
  };
  const large = Array.from({ length: 3000 }, (_, at) => line(at, { key: `k${at % 5}`, value: `${at}`.padEnd(1000) }));

  test("loads several megabytes into fewer partitions, in each key's order", async () => {
    const records = await (await start({ init: initWith(large) })).records('orders');
    for (let key = 0; key < 5; key++) {
      const history = records.filter((each) => `${each.key}` === `k${key}`).map(({ value }) => Number(`${value}`));
      expect(history).toEqual(Array.from({ length: 600 }, (_, at) => at * 5 + key));
    }
  });

  test('completes a load that was interrupted between two batches', async () => {
    const lines = ['a', 'b', 'c'].map((letter, at) => line(at, { value: letter.repeat(400_000) }));
    const storage = { directory: directory() };
    await (await start({ storage, init: initWith(lines.slice(0, 1)) })).close();
    const records = await (await start({ storage, init: initWith(lines) })).records('orders');
    expect(records.map(({ value }) => `${value}`[0])).toEqual(['a', 'b', 'c']);
  });

  test('keeps old timestamps, and turns off retention by time', async () => {
    const broker = await start({ init: initWith([line(0)]) });
    expect(await broker.records('orders')).toMatchObject([{ timestamp: 1000 }]);
    expect(await configOf(broker, 2, 'orders', 'retention.ms')).toBe('-1');
  });

  test('uses the current time if the topic declares its retention', async () => {
    const broker = await start({ init: initWith([line(0)], 'configs: { retention.ms: 1h }') });
    expect((await broker.records('orders'))[0]!.timestamp).toBeGreaterThan(Date.now() - 3_600_000);
    expect(await configOf(broker, 2, 'orders', 'retention.ms')).toBe('3600000');
  });

  test('is part of the validated state, from which samsa chaos takes its input', async () => {
    const { topics } = await validated(
      await fileSource(initWith(['{"partition":7,"value":{"json":12345678901234567891}}'])),
    );
    expect(topics).toMatchObject([{ records: [{ partition: 1, value: '12345678901234567891' }] }]);
    expect(topics![0]).not.toHaveProperty('recordsFile');
  });

  test.each([
    ['{"value":', 'line 3 is not JSON'],
    ['{"vaule":"a"}', 'line 3: the record has no property "vaule"; did you mean value?'],
    ['{"value":{"base64":"!"}}', 'line 3: value is not base64'],
    ['{"value":"{}","valueSchema":{"id":1}}', 'line 3 has a value that was decoded with a schema'],
  ])('rejects %s with its line number', async (bad, message) => {
    await expect(Init.load(initWith([line(0), '', bad]))).rejects.toThrow(`recordsFile: orders.jsonl, ${message}`);
  });
});

test('the numbers in seed records keep their digits', async () => {
  const numbers = await fc.sample(
    fc.stringMatching(/^-?(0|[1-9]\d{0,24})(\.\d{1,24})?(e[-+]?\d{1,3})?$/, { size: 'max' }),
    { numRuns: 200 },
  );
  const spellings = {
    '+1.10': '1.10',
    '.5': '0.5',
    '007': '7',
    '0xff': '255',
    '&id 9007199254740993': '9007199254740993',
    '*id': '9007199254740993',
  };
  const records = [...numbers, ...Object.keys(spellings)].map(
    (text) => `{ key: { json: ${text.replace('&id', '')} }, value: { json: { n: [${text}] } } }`,
  );
  const path = directory({ 'init.yaml': `topics: [{ name: t, records: [${records.join()}] }]` });
  const broker = await start({ init: join(path, 'init.yaml') });
  expect((await broker.records('t')).map(({ key, value }) => `${key} ${value}`)).toEqual(
    [...numbers, ...Object.values(spellings)].map((text) => `${text} {"n":[${text}]}`),
  );
});
