/** The metadata log may hold configs that a request could not set, such as those that an older Kafka release wrote. */
import { readFileSync } from 'node:fs';
import { gunzipSync } from 'node:zlib';
import { expect, test, vi } from 'vitest';
import { ConfigResourceType } from '../../../protocol/constants.ts';
import type { Finding } from '../../../protocol/samsa/broker-reports.ts';
import * as configControl from '../../../src/broker/metadata/control/config-control.ts';
import { RecordWriter } from '../../../src/broker/metadata/control/decision.ts';
import type { MetadataRecord } from '../../../src/broker/metadata/image/records.ts';
import { commitOffsets } from '../../../src/client/groups/committed-offsets.ts';
import { findBrokerKey } from '../../../src/common/config/settings.ts';
import { cli } from '../../cli/commands/support.ts';
import * as api from '../../support/apis.ts';
import { seeds } from '../../support/long.ts';
import { startTestBroker, type TestBroker } from '../../support/test-broker.ts';

const TYPES = {
  topic: ConfigResourceType.TOPIC,
  broker: ConfigResourceType.BROKER,
  group: ConfigResourceType.GROUP,
  'client-metrics': ConfigResourceType.CLIENT_METRICS,
};

/** A config, with its resource as `samsa config` names it. */
type Stored = readonly [type: keyof typeof TYPES, name: string, key: string, value: string];

/** Appends records to the metadata log without validation, and waits until the broker has applied them. */
async function append(samsa: TestBroker, write: (writer: RecordWriter) => MetadataRecord[]): Promise<void> {
  const decide = vi.spyOn(configControl, 'incrementalAlterConfigs');
  decide.mockImplementationOnce((state) => ({ records: write(new RecordWriter(state)), response: [] }));
  const resources = [{ resourceType: TYPES.group, resourceName: 'any', configs: [] }];
  await (await samsa.connect()).request(api.incrementalAlterConfigs, 1, { resources });
  decide.mockRestore();
}

function store(samsa: TestBroker, configs: readonly Stored[]): Promise<void> {
  return append(samsa, (writer) =>
    configs.map(([type, resource, name, value]) => {
      const resourceName = resource === 'default' ? '' : resource;
      return writer.write('ConfigRecord', { resourceType: TYPES[type], resourceName, name, value });
    }),
  );
}

async function startWithTopics(): Promise<TestBroker> {
  const samsa = await startTestBroker({ 'offsets.topic.num.partitions': '1' });
  await samsa.broker.localClient().createTopics([{ name: 'odd' }, { name: 'plain' }]);
  return samsa;
}

async function run({ port }: TestBroker, ...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await cli(port, args);
  // A shorter retention or another cleanup policy prints what it deletes.
  const errors = stderr.replace(/^samsa: warning: .* will be deleted.*\n/gm, '');
  expect({ code, errors }, args.join(' ')).toEqual({ code: 0, errors: '' });
  return stdout;
}

async function findings(samsa: TestBroker): Promise<Finding[]> {
  const all: Finding[] = JSON.parse(await run(samsa, 'cluster', '--json')).findings;
  return all.filter(({ text }) => text.includes('stored'));
}

function unusableCount({ broker }: TestBroker): number {
  return Number(/(\d+) stored config/.exec(broker.problems().join())?.[1] ?? 0);
}

async function expectServing(samsa: TestBroker): Promise<void> {
  const client = samsa.broker.localClient();
  for (const topic of ['plain', 'odd']) {
    const offset = await client.listOffset(topic, 0, -1);
    await client.produce(topic, [{ key: 'key', value: 'value' }]);
    const [fetched] = await client.fetch({ partitions: [{ topic, partition: 0, offset }] });
    expect(fetched!.messages).toMatchObject([{ offset }]);
    await commitOffsets(client.cluster, 'odd', [{ topic, partition: 0, offset }]);
    await run(samsa, 'config', 'get', 'topic', topic);
  }
  await run(samsa, 'config', 'get', 'broker', '1');
  await run(samsa, 'config', 'get', 'group', 'odd');
}

/** For a quarter of an area's keys, one of the values that Apache Kafka rejects (`generators/ConfigValues.java`). */
function rejectedByKafka(area: string, seed: number): [key: string, value: string][] {
  const golden = gunzipSync(readFileSync(new URL('../../golden/config-values.jsonl.gz', import.meta.url)));
  const byKey = new Map<string, string[]>();
  for (const line of golden.toString().trimEnd().split('\n')) {
    const { area: of, key, value, error } = JSON.parse(line);
    if (of === area && error !== undefined) byKey.set(key, [...(byKey.get(key) ?? []), value]);
  }
  const chosen = [...byKey].filter((_, index) => (index + seed) % 4 === 1);
  return chosen.map(([key, values], index) => [key, values[(seed + index) % values.length]!]);
}

test.each(seeds(1, 12))(
  'with unusable values in every kind of config, the broker serves, and each value can be repaired on its own (seed %i)',
  { tags: 'both' },
  async (seed) => {
    const isDynamic = ([key]: [string, string]) => findBrokerKey(key)?.update !== undefined;
    const ofBroker = rejectedByKafka('broker', seed).filter(isDynamic);
    const ofCluster = rejectedByKafka('broker', seed + 1).filter(isDynamic);
    const stored = [
      ...rejectedByKafka('topic', seed).map((config): Stored => ['topic', 'odd', ...config]),
      ...rejectedByKafka('group', seed).map((config): Stored => ['group', 'odd', ...config]),
      ...rejectedByKafka('clientMetrics', seed).map((config): Stored => ['client-metrics', 'odd', ...config]),
      ...ofBroker.map((config): Stored => ['broker', '1', ...config]),
      ...ofCluster.map((config): Stored => ['broker', 'default', ...config]),
    ];
    expect(stored.length).toBeGreaterThan(20);

    let samsa = await startWithTopics();
    await store(samsa, stored);
    await expectServing(samsa);
    samsa = await samsa.restart();
    await expectServing(samsa);
    expect((await findings(samsa)).at(-1)?.text).toBe(`${stored.length - 20} more stored configs cannot be used`);

    for (const [index, [type, name, key]] of stored.entries()) {
      expect(unusableCount(samsa), key).toBe(stored.length - index);
      // While eligible leader replicas are enabled, the cluster must have a `min.insync.replicas`.
      if (name === 'default' && key === 'min.insync.replicas') {
        await run(samsa, 'config', 'set', type, name, `${key}=1`);
      } else await run(samsa, 'config', 'unset', type, name, key);
    }
    expect(samsa.broker.problems()).toEqual([]);
  },
);

async function commandsOf(samsa: TestBroker): Promise<string[]> {
  return (await findings(samsa)).flatMap(({ commands = [] }) => commands.map(({ command }) => command));
}

test('broker configs that are valid on their own, but that the broker cannot run with, affect nothing else', async () => {
  let samsa = await startWithTopics();
  const unusable: Stored[] = [
    ['broker', 'default', 'log.flush.interval.ms', '-1'],
    ['broker', 'default', 'max.connections.per.ip.overrides', 'nobody'],
    ['broker', '1', 'log.cleaner.dedupe.buffer.size', '1'],
    ['broker', '1', 'cordoned.log.dirs', 'nowhere'],
    ['broker', '1', 'node.id', '7'],
    ['broker', '1', 'ssl.keystore.password', 'secret'],
  ];
  // The first of these is valid only together with the second.
  const usable: Stored[] = [
    ['broker', '1', 'max.connections.per.ip', '0'],
    ['broker', '1', 'max.connections.per.ip.overrides', '127.0.0.1:100'],
  ];
  await store(samsa, [...unusable, ...usable]);
  samsa = await samsa.restart();
  await expectServing(samsa);

  const reported = await findings(samsa);
  expect(reported).toHaveLength(unusable.length);
  expect(JSON.stringify(reported)).not.toContain('secret');
  for (const [type, name, key] of unusable) await run(samsa, 'config', 'unset', type, name, key);
  expect(samsa.broker.problems()).toEqual([]);
});

test('a segment.bytes from Kafka 3 is raised to the minimum, is reported, and does not block other changes', async () => {
  const samsa = await startWithTopics();
  await store(samsa, [['topic', 'odd', 'segment.bytes', '1000']]);

  expect(await findings(samsa)).toMatchObject([
    {
      status: 'warning',
      text: expect.stringMatching(/of topic odd .* segment.bytes=1048576 applies instead: segment.bytes=1000 is not/),
      commands: [{ command: 'samsa config set topic odd segment.bytes=VALUE' }],
    },
  ]);
  expect(samsa.broker.problems()).toEqual(['1 stored config cannot be used: run samsa cluster for details']);
  await run(samsa, 'config', 'set', 'topic', 'odd', 'retention.ms=5000');
  expect((await cli(samsa.port, ['config', 'set', 'topic', 'odd', 'segment.bytes=1000'])).code).toBe(1);

  await run(samsa, 'config', 'set', 'topic', 'odd', 'segment.bytes=1048576');
  expect(await findings(samsa)).toEqual([]);
});

test('an unusable retention or cleanup policy does not fall back to a default that deletes records', async () => {
  const samsa = await startWithTopics();
  await store(samsa, [
    ['topic', 'odd', 'cleanup.policy', 'Compact'],
    ['topic', 'plain', 'retention.ms', 'forever'],
  ]);
  const configOf = (topic: string) =>
    [...samsa.broker.replicas.all()].find(({ topicPartition }) => topicPartition.topic === topic)!.log.config;
  expect(configOf('odd').cleanupPolicy).toEqual(new Set());
  expect(configOf('plain').retentionMs).toBe(-1);
  // Removing the key would bring that default back.
  expect((await commandsOf(samsa)).sort()).toEqual([
    'samsa config set topic odd cleanup.policy=VALUE',
    'samsa config set topic plain retention.ms=VALUE',
  ]);
});

test('any negative log.retention.ms keeps records forever, as on Kafka', async () => {
  const samsa = await startWithTopics();
  await store(samsa, [['broker', 'default', 'log.retention.ms', '-2']]);
  expect(await run(samsa, 'config', 'get', 'topic', 'plain', 'retention.ms')).toContain('retention.ms=-1 ');
  expect([...samsa.broker.replicas.all()].map(({ log }) => log.config.retentionMs)).toEqual([-1, -1]);
  expect(samsa.broker.problems()).toEqual([]);
});

test('keys that Kafka 4 removed are ignored, and cannot be set again', async () => {
  const samsa = await startWithTopics();
  await store(samsa, [
    ['topic', 'odd', 'message.format.version', '3.0-IV1'],
    ['group', 'odd', 'removed.key', '1'],
    ['client-metrics', 'odd', 'removed.key', '1'],
    ['broker', 'default', 'log.message.format.version', '3.0-IV1'],
  ]);

  await run(samsa, 'config', 'set', 'topic', 'odd', 'retention.ms=5000');
  await run(samsa, 'config', 'set', 'group', 'odd', 'share.auto.offset.reset=earliest');
  await run(samsa, 'config', 'set', 'client-metrics', 'odd', 'interval.ms=5000');
  await run(samsa, 'config', 'set', 'broker', 'default', 'log.retention.ms=5000');
  expect(samsa.broker.problems()).toEqual([]);
  const { stderr } = await cli(samsa.port, ['config', 'set', 'topic', 'odd', 'message.format.version=3.0-IV1']);
  expect(stderr).toContain('Unknown topic config name: message.format.version');
});

test('repeated list entries are dropped, except in a request for a broker config, as on Kafka 4.4', async () => {
  const samsa = await startWithTopics();
  const repeated = 'compact,delete,compact';
  await run(samsa, 'config', 'set', 'topic', 'odd', `cleanup.policy=${repeated}`);
  await run(samsa, 'config', 'set', 'client-metrics', 'odd', 'metrics=a,a');
  expect(await run(samsa, 'config', 'get', 'topic', 'odd')).toContain('cleanup.policy=compact,delete ');
  expect(await run(samsa, 'config', 'get', 'client-metrics', 'odd')).toContain('metrics=a ');

  const { stderr } = await cli(samsa.port, ['config', 'set', 'broker', '1', `log.cleanup.policy=${repeated}`]);
  expect(stderr).toContain('INVALID_REQUEST: log.cleanup.policy has a repeated entry');

  // Kafka 3 accepted that request.
  await store(samsa, [['broker', '1', 'log.cleanup.policy', repeated]]);
  await run(samsa, 'config', 'set', 'broker', '1', 'log.retention.ms=5000');
  expect(await run(samsa, 'config', 'get', 'topic', 'plain', 'cleanup.policy')).toContain('=compact,delete ');
});

test('a subscription with an unusable match applies to no client', async () => {
  const samsa = await startWithTopics();
  await store(samsa, [
    ['client-metrics', 'odd', 'metrics', 'odd.'],
    ['client-metrics', 'odd', 'match', 'colour=red'],
    ['client-metrics', 'plain', 'metrics', 'plain.'],
  ]);
  const { requestedMetrics } = await (await samsa.connect()).request(api.getTelemetrySubscriptions, 0, {});
  expect(requestedMetrics).toEqual(['plain.']);
  expect(unusableCount(samsa)).toBe(1);
});

test('unusable quotas throttle nobody, are reported, and can be removed', async () => {
  const kinds = [
    ['user', 'producer_byte_rate'],
    ['user', 'request_percentage'],
    ['client-id', 'consumer_byte_rate'],
    ['client-id', 'controller_mutation_rate'],
    ['ip', 'connection_creation_rate'],
    ['ip', 'producer_byte_rate'],
  ] as const;
  let samsa = await startWithTopics();

  for (const value of [0, -1, Number.NaN, Number.POSITIVE_INFINITY]) {
    await append(samsa, (writer) =>
      kinds.map(([entityType, key]) =>
        writer.write('ClientQuotaRecord', { entity: [{ entityType, entityName: null }], key, value }),
      ),
    );
    samsa = await samsa.restart();
    await expectServing(samsa);
    expect(samsa.broker.quotas.usage()).toEqual([]);
    expect(await commandsOf(samsa)).toContain('samsa user quota --user default producer_byte_rate=');

    expect(unusableCount(samsa)).toBe(kinds.length);
    for (const [type, key] of kinds) await run(samsa, 'user', 'quota', `--${type}`, 'default', `${key}=`);
    expect(samsa.broker.problems()).toEqual([]);
  }
});
