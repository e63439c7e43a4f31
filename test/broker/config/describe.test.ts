/**
 * `describe-configs.json.gz` holds Apache Kafka 4.4.0's responses for this exact configuration
 * (generators/DescribeConfigs.java).
 */
import { readFileSync } from 'node:fs';
import { gunzipSync } from 'node:zlib';
import { describe, expect, test } from 'vitest';
import { ConfigSource } from '../../../protocol/constants.ts';
import {
  type ConfigEntry,
  type DynamicConfigs,
  describeBrokerConfigs,
  describeClusterConfigs,
  describeGroupConfigs,
  describeTopicConfigs,
} from '../../../src/broker/config/describe.ts';
import { validateDynamicConfigs } from '../../../src/broker/config/dynamic-config.ts';
import { loadBrokerConfig } from '../../../src/broker/config/load-broker-config.ts';
import { validateTopicConfigs } from '../../../src/broker/config/topic-config.ts';
import { CONFIG_TYPE_CODE } from '../../../src/common/config/catalogue/key.ts';
import { samsaDefaults } from '../../../src/common/config/samsa-defaults.ts';

interface KafkaEntry {
  readonly name: string;
  readonly value: string | null;
  readonly source: string;
  readonly sensitive: boolean;
  readonly readOnly: boolean;
  readonly type: string;
  readonly synonyms: readonly { readonly name: string; readonly value: string | null; readonly source: string }[];
}

const golden = JSON.parse(
  gunzipSync(readFileSync(new URL('../../golden/describe-configs.json.gz', import.meta.url))).toString(),
);

const { config } = loadBrokerConfig({
  set: [
    'process.roles=broker,controller',
    'node.id=1',
    'controller.quorum.bootstrap.servers=localhost:29093',
    'listeners=PLAINTEXT://:29092,CONTROLLER://:29093',
    'inter.broker.listener.name=PLAINTEXT',
    'advertised.listeners=PLAINTEXT://localhost:29092,CONTROLLER://localhost:29093',
    'controller.listener.names=CONTROLLER',
    'listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_PLAINTEXT:SASL_PLAINTEXT,SASL_SSL:SASL_SSL',
    'num.network.threads=3',
    'log.dirs=/tmp/kafka-logs',
    'num.partitions=2',
    'offsets.topic.replication.factor=1',
    'transaction.state.log.replication.factor=1',
    'transaction.state.log.min.isr=1',
    'share.coordinator.state.topic.replication.factor=1',
    'share.coordinator.state.topic.min.isr=1',
    'log.retention.hours=100',
    'log.roll.ms=86400000',
    'log.segment.bytes=104857600',
    'log.cleaner.min.cleanable.ratio=.25',
    'ssl.keystore.password=secret',
    'some.unknown.key=value',
  ],
});

const overrides = new Map([
  ['retention.ms', '1000'],
  ['cleanup.policy', 'compact, delete'],
  ['min.cleanable.dirty.ratio', '.3'],
  ['segment.bytes', '+2000000'],
  ['compression.type', 'zstd'],
  ['flush.messages', '9223372036854775807'],
]);

const groupOverrides = new Map([
  ['consumer.session.timeout.ms', '50000'],
  ['streams.num.warmup.replicas', '1'],
]);

// A new Kafka cluster sets `min.insync.replicas` cluster-wide at bootstrap, because the eligible leader replicas
// feature requires it.
const fresh: DynamicConfigs = { broker: new Map(), clusterDefault: new Map([['min.insync.replicas', '1']]) };
const altered: DynamicConfigs = {
  broker: new Map([['log.retention.ms', '5000']]),
  clusterDefault: new Map([
    ...fresh.clusterDefault,
    ['log.segment.bytes', '2097152'],
    ['message.max.bytes', '2000000'],
  ]),
};

const SOURCE_NAMES: Readonly<Record<number, string>> = {
  [ConfigSource.TOPIC_CONFIG]: 'DYNAMIC_TOPIC_CONFIG',
  [ConfigSource.DYNAMIC_BROKER_CONFIG]: 'DYNAMIC_BROKER_CONFIG',
  [ConfigSource.DYNAMIC_DEFAULT_BROKER_CONFIG]: 'DYNAMIC_DEFAULT_BROKER_CONFIG',
  [ConfigSource.STATIC_BROKER_CONFIG]: 'STATIC_BROKER_CONFIG',
  [ConfigSource.DEFAULT_CONFIG]: 'DEFAULT_CONFIG',
  [ConfigSource.GROUP_CONFIG]: 'DYNAMIC_GROUP_CONFIG',
};

describe('DescribeConfigs responses match Apache Kafka', () => {
  test.each([
    ['topic:over', describeTopicConfigs(config, overrides, fresh)],
    ['topic:plain', describeTopicConfigs(config, new Map(), fresh)],
    ['group:over', describeGroupConfigs(config, groupOverrides)],
    ['group:plain', describeGroupConfigs(config, new Map())],
    ['dynamic topic:over', describeTopicConfigs(config, overrides, altered)],
    ['dynamic topic:plain', describeTopicConfigs(config, new Map(), altered)],
    ['broker:1', describeBrokerConfigs(config, fresh)],
    ['dynamic broker:1', describeBrokerConfigs(config, altered)],
    ['broker:', describeClusterConfigs(fresh)],
    ['dynamic broker:', describeClusterConfigs(altered)],
  ])('for the resource "%s"', (resource, entries) => {
    expect(entries.map(asKafkaShows).filter(hasKafkasDefault)).toEqual(golden[resource].filter(hasKafkasDefault));
  });
});

describe("invalid config changes are rejected with Apache Kafka's error code, and a message that names the key", () => {
  const refused = Object.entries<string>(golden.errors).filter(([, outcome]) => outcome !== 'OK');
  // These cases are skipped, because Kafka either crashes on them ("/ by zero") or checks state that only a running
  // broker has.
  const others = [
    "broker '1' listeners=PLAINTEXT://:1",
    "broker '1' log.cleaner.threads=0",
    "broker '' log.cleaner.threads=0",
  ];

  test.each(refused.filter(([what]) => !others.includes(what)))('%s', (what) => {
    const [, kind, id, key, value] = /^(topic|broker) (?:'(.*)' )?(.*)=(.*)$/.exec(what)!;
    const message = expect.stringContaining(key!);
    const alter = () =>
      kind === 'topic'
        ? validateTopicConfigs(config, new Map([[key!, value!]]))
        : validateDynamicConfigs(id!, new Map([[key!, value!]]));
    expect(alter).toThrow(
      expect.objectContaining({ message, error: kind === 'topic' ? 'INVALID_CONFIG' : 'INVALID_REQUEST' }),
    );
  });
});

test('configs that are read-only in Apache Kafka cannot be updated dynamically', () => {
  const entries: readonly KafkaEntry[] = golden['broker:1'];
  const fixed = entries.filter(({ name, readOnly }) => readOnly && name !== 'some.unknown.key');
  expect(fixed.length).toBeGreaterThan(200);
  for (const { name } of fixed) {
    expect(() => validateDynamicConfigs('1', new Map([[name, '1']]))).toThrow(
      expect.objectContaining({
        error: 'INVALID_REQUEST',
        message: expect.stringContaining(`${name} while the broker runs`),
      }),
    );
  }
});

// Matches the `kafka-configs` output for Apache Kafka 4.3.1 (compat-tests/comparison/tools/expected).
test('a config key with a listener prefix is described with the same type as the unprefixed key', () => {
  const keystore = 'listener.name.ssl.ssl.keystore';
  const { config: ownConfig } = loadBrokerConfig({ set: [`${keystore}.location=/first`, `${keystore}.password=p`] });
  const dynamic = { broker: new Map([[`${keystore}.location`, '/second']]), clusterDefault: new Map() };
  const entries = describeBrokerConfigs(ownConfig, dynamic);
  expect(entries.find(({ name }) => name === `${keystore}.location`)).toEqual({
    name: `${keystore}.location`,
    value: '/second',
    configSource: ConfigSource.DYNAMIC_BROKER_CONFIG,
    isSensitive: false,
    readOnly: true,
    isDefault: false,
    configType: CONFIG_TYPE_CODE.STRING,
    documentation: null,
    synonyms: [
      { name: `${keystore}.location`, value: '/second', source: ConfigSource.DYNAMIC_BROKER_CONFIG },
      { name: `${keystore}.location`, value: '/first', source: ConfigSource.STATIC_BROKER_CONFIG },
    ],
  });
  expect(entries.find(({ name }) => name === `${keystore}.password`)).toMatchObject({ value: null, isSensitive: true });
});

// Matches Apache Kafka 4.3.1's response (compat-tests/comparison/tools/expected).
test('a config key with a listener and SASL mechanism prefix is described with the same type as the unprefixed key', () => {
  const mechanism = 'listener.name.sasl.plain';
  const broker = new Map([
    [`${mechanism}.connections.max.reauth.ms`, '5000'],
    [`${mechanism}.sasl.jaas.config`, 'secret'],
  ]);
  const entries = describeBrokerConfigs(config, { broker, clusterDefault: new Map() });
  expect(entries.find(({ name }) => name === `${mechanism}.connections.max.reauth.ms`)).toMatchObject({
    value: '5000',
    isSensitive: false,
    configType: CONFIG_TYPE_CODE.LONG,
    synonyms: [
      { name: `${mechanism}.connections.max.reauth.ms`, value: '5000', source: ConfigSource.DYNAMIC_BROKER_CONFIG },
      { name: 'connections.max.reauth.ms', value: '0', source: ConfigSource.DEFAULT_CONFIG },
    ],
  });
  expect(entries.find(({ name }) => name === `${mechanism}.sasl.jaas.config`)).toMatchObject({
    value: null,
    isSensitive: true,
    configType: CONFIG_TYPE_CODE.PASSWORD,
  });
  for (const name of [...broker.keys(), 'listener.name.sasl.nonsense']) {
    expect(() => validateDynamicConfigs('', new Map([[name, '1']]))).toThrow(`${name} for all brokers at once`);
  }
});

// Matches Apache Kafka 4.3.1's response (compat-tests/comparison/admin).
describe('validation reports the same first error as Apache Kafka', () => {
  test('topic configs are checked in this order: individual values, combinations of values, tiered storage rules', () => {
    const wrong = new Map([
      ['remote.storage.enable', 'true'],
      ['max.message.bytes', '-1'],
    ]);
    expect(() => validateTopicConfigs(config, wrong)).toThrow('max.message.bytes=-1 ');
    // Karafka matches the start of this message.
    expect(() => validateTopicConfigs(config, new Map([...wrong, ['nope', '1']]))).toThrow(
      /^Unknown topic config name: nope/,
    );
  });

  test('broker configs are checked in this order: read-only keys, invalid values, keys that cannot be set cluster-wide', () => {
    const wrong: [string, string][] = [
      ['log.cleaner.backoff.ms', '-1'],
      ['listener.name.ssl.ssl.keystore.type', 'PEM'],
    ];
    expect(() => validateDynamicConfigs('', new Map(wrong))).toThrow('log.cleaner.backoff.ms=-1 ');
    expect(() => validateDynamicConfigs('', new Map([...wrong, ['node.id', '3']]))).toThrow(
      'node.id while the broker runs',
    );
  });
});

// Matches the `kafka-configs` and `kafka-reassign-partitions` output for Apache Kafka 4.3.1
// (compat-tests/comparison/tools/expected).
describe('replication throttle configs, which can only be set dynamically,', () => {
  const rate = 'leader.replication.throttled.rate';

  test('are described as numbers, with no default', () => {
    const dynamic = { broker: new Map([[rate, '1000000']]), clusterDefault: new Map() };
    const entry = describeBrokerConfigs(config, dynamic).find(({ name }) => name === rate);
    expect(entry).toMatchObject({
      value: '1000000',
      isSensitive: false,
      configType: CONFIG_TYPE_CODE.LONG,
      synonyms: [{ name: rate, value: '1000000', source: ConfigSource.DYNAMIC_BROKER_CONFIG }],
    });
    expect(describeBrokerConfigs(config).some(({ name }) => name === rate)).toBe(false);
  });

  test.each([
    ['-1', 'it is too small'],
    ['fast', 'it is not an integer'],
  ])('reject the value %s', (value, reason) => {
    expect(() => validateDynamicConfigs('1', new Map([[rate, value]]))).toThrow(
      `${rate}=${value} is not allowed: ${reason}`,
    );
  });
});

function asKafkaShows({
  name,
  value,
  configSource,
  isSensitive,
  readOnly,
  configType,
  synonyms,
}: ConfigEntry): KafkaEntry {
  return {
    name,
    value,
    source: SOURCE_NAMES[configSource]!,
    sensitive: isSensitive,
    readOnly,
    type: Object.entries(CONFIG_TYPE_CODE).find(([, code]) => code === configType)?.[0] ?? 'UNKNOWN',
    synonyms: synonyms.map((synonym) => ({ ...synonym, source: SOURCE_NAMES[synonym.source]! })),
  };
}

/** Excludes the configs for which Samsa has its own default; a separate table covers those. */
function hasKafkasDefault({ name }: { readonly name: string }): boolean {
  return !(name in samsaDefaults || `group.${name}` in samsaDefaults);
}
