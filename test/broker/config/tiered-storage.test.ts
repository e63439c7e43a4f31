/** The expected messages come from Kafka's `LogConfig`. */
import { describe, expect, it } from 'vitest';
import { loadBrokerConfig } from '../../../src/broker/config/load-broker-config.ts';
import { logConfigFor, newTopicOverrides, validateTopicConfigs } from '../../../src/broker/config/topic-config.ts';

const brokerWith = (...set: string[]) => loadBrokerConfig({ set: ['samsa.remote.storage=s3://bucket', ...set] }).config;
const broker = brokerWith();
const TIERED = { 'remote.storage.enable': 'true' };
const mapOf = (configs: Record<string, string>) => new Map(Object.entries(configs));

describe('a tiered topic', () => {
  it.each([
    [{ 'cleanup.policy': 'compact,delete' }, /Remove compact from cleanup\.policy/],
    [{ 'retention.bytes': '10', 'local.retention.bytes': '11' }, /^local\.retention\.bytes=11 .* retention\.bytes=10/],
    [{ 'local.retention.ms': '-1' }, /^local\.retention\.ms=-1 .* retention\.ms=604800000/],
    [{ 'local.retention.ms': '5', 'remote.copy.lag.ms': '6' }, /^remote\.copy\.lag\.ms=6 .*at most 5/],
    [
      { 'local.retention.ms': '5', 'remote.log.copy.disable': 'true' },
      /local\.retention\.ms cannot differ from retention\.ms=604800000/,
    ],
  ])('rejects the configs %o', (configs, message) => {
    expect(() => validateTopicConfigs(broker, mapOf({ ...TIERED, ...configs }))).toThrow(message);
  });

  it('is rejected if it is an internal topic or if remote storage is not enabled on the broker', () => {
    expect(() => validateTopicConfigs(broker, mapOf(TIERED), { topic: '__share_group_state' })).toThrow(
      'internal topic',
    );
    const off = brokerWith('remote.log.storage.system.enable=false');
    expect(() => validateTopicConfigs(off, mapOf(TIERED))).toThrow(/Set samsa\.remote\.storage/);
  });

  it('derives its local retention and copy lag from its other retention configs if they are not set', () => {
    const configs = { ...TIERED, 'retention.bytes': '100', 'local.retention.ms': '7', 'remote.copy.lag.ms': '-1' };
    expect(logConfigFor(broker, mapOf(configs)).tiering).toEqual({
      isCopying: true,
      localRetentionMs: 7,
      localRetentionBytes: 100,
      copyLagMs: 7,
      copyLagBytes: 100,
    });
  });
});

it.each([
  ['orders', {}, [], 'true'],
  ['orders', { 'remote.storage.enable': 'false' }, [], 'false'],
  ['orders', { 'cleanup.policy': 'compact' }, [], undefined],
  ['orders', {}, ['log.cleanup.policy=compact'], undefined],
  ['orders', { 'retention.ms': '5' }, ['log.local.retention.ms=6'], undefined],
  ['orders', {}, ['samsa.remote.storage.for.new.topics=false'], undefined],
  ['__share_group_state', {}, [], undefined],
])(
  'a new topic %s with configs %o and broker configs %o stores remote.storage.enable as %s',
  (topic, configs, set, expected) => {
    const stored = newTopicOverrides(brokerWith(...set), topic, mapOf(configs)).get('remote.storage.enable');
    // Parse the stored value as Kafka does: `Boolean.parseBoolean` ignores case but does not trim.
    expect(stored?.toLowerCase()).toBe(expected);
  },
);

it('a broker refuses to start if local retention exceeds total retention', () => {
  expect(() => brokerWith('log.retention.bytes=5', 'log.local.retention.bytes=6')).toThrow('are inconsistent');
});

it.each([
  [['storage.s3.bucket.name=logs', 'key.prefix=one/'], 'Set samsa.remote.storage=s3://logs/one instead'],
  [['storage.root=/mnt/tier'], 'Set samsa.remote.storage=file:///mnt/tier instead'],
  [['storage.aws.secret.access.key=very-secret'], 'samsa.remote.storage.s3.secret.access.key instead'],
])(
  'the warning about the Aiven tiered storage settings %j tells the user which Samsa setting replaces them',
  (keys, advice) => {
    const plugin = 'remote.log.storage.manager.class.name=io.aiven.kafka.tieredstorage.RemoteStorageManager';
    const { warnings } = loadBrokerConfig({ set: [plugin, ...keys.map((key) => `rsm.config.${key}`)] });
    expect(warnings).toEqual([expect.stringContaining(advice)]);
    expect(warnings[0]).not.toContain('very-secret');
  },
);
