/** The `kafkaVersion` option. The tables come from the real releases, which the `releases` suite runs. */
import { once } from 'node:events';
import { describe, expect, onTestFinished, test } from 'vitest';
import { assertActsAs } from '../../compat-tests/comparison/releases/acts-as.ts';
import { observe as observeWith } from '../../compat-tests/comparison/releases/observe.ts';
import type { Requester } from '../../compat-tests/harness/raw/connection.ts';
import packageJson from '../../package.json' with { type: 'json' };
import { ConfigResourceType, ConfigSource } from '../../protocol/constants.ts';
import { ErrorCode } from '../../protocol/errors.ts';
import { buildBatch, messageNamed } from '../../protocol/index.ts';
import type { CompressionType } from '../../protocol/records/compression.ts';
import { PRODUCE } from '../../protocol/schema/00-produce.ts';
import { METADATA } from '../../protocol/schema/03-metadata.ts';
import { OFFSET_FETCH } from '../../protocol/schema/09-offset-fetch.ts';
import { FIND_COORDINATOR } from '../../protocol/schema/10-find-coordinator.ts';
import { API_VERSIONS } from '../../protocol/schema/18-api-versions.ts';
import { CREATE_TOPICS } from '../../protocol/schema/19-create-topics.ts';
import { DESCRIBE_CONFIGS } from '../../protocol/schema/32-describe-configs.ts';
import { UPDATE_FEATURES } from '../../protocol/schema/57-update-features.ts';
import { CONSUMER_GROUP_HEARTBEAT } from '../../protocol/schema/68-consumer-group-heartbeat.ts';
import { DESCRIBE_TOPIC_PARTITIONS } from '../../protocol/schema/75-describe-topic-partitions.ts';
import { launchBroker as launchForChaos } from '../../src/cli/chaos/launch-broker.ts';
import { queue, Reject } from '../../src/client/queue/index.ts';
import { launchBroker } from '../../src/embedded/launch-broker.ts';
import { NEWEST, TABLES, versionOf } from '../../src/embedded/releases/release-table.ts';
import { type EmbeddedBroker, type EmbeddedCluster, startBroker, startCluster } from '../../src/index.ts';
import { cli } from '../cli/commands/support.ts';
import { StoppedClock } from '../support/clocks.ts';
import { encodeFrame, RawClient } from '../support/raw-client.ts';
import { POLL_TIMEOUT_MS } from '../support/timeouts.ts';

type Target = EmbeddedBroker | EmbeddedCluster;

const HOUR_MS = 3_600_000;
const JOIN = { groupId: 'billing', rebalanceTimeoutMs: 1000, subscribedTopicNames: ['orders'], topicPartitions: [] };

async function connect({ addresses }: Pick<Target, 'addresses'>): Promise<RawClient> {
  const client = await RawClient.connect(Number(addresses[0]!.split(':')[1]));
  onTestFinished(() => client.close());
  return client;
}

async function observe(address: string) {
  const client = await connect({ addresses: [address] });
  const request = (api: string, version: number, body: object) =>
    client.request([messageNamed(`${api}Request`)!, messageNamed(`${api}Response`)!], version, body);
  return observeWith(request as Requester);
}

const findingsOf = async (target: Target) => (await target.findings()).map(({ code, text }) => `${code}: ${text}`);

async function describeConfig(target: Target, name: string) {
  const resources = [{ resourceType: ConfigResourceType.TOPIC, resourceName: 'orders', configurationKeys: [name] }];
  const { results } = await target.client.request(DESCRIBE_CONFIGS, 4, { resources });
  return results[0]!.configs[0];
}

async function produceWith(
  client: RawClient,
  acks: number,
  options: { compression?: CompressionType; header?: string; valueBytes?: number } = {},
): Promise<number> {
  const { compression = 'none', header = 'source', valueBytes = 3 } = options;
  const headers = [{ key: header, value: Buffer.from(`${HOUR_MS}`) }];
  const value = Buffer.alloc(valueBytes, 'tea');
  const records = buildBatch([{ timestamp: Date.now(), key: null, value, headers }], { compression });
  const topicData = [{ name: 'orders', partitionData: [{ index: 0, records }] }];
  const { responses } = await client.request(PRODUCE, 9, { acks, timeoutMs: POLL_TIMEOUT_MS, topicData });
  return responses[0]!.partitionResponses[0]!.errorCode;
}

test('the newest table is of the release that Samsa tracks', () => {
  expect(NEWEST.release).toBe(packageJson.kafkaRelease);
});

test.each(TABLES.map((table) => [versionOf(table), table] as const))(
  'as Kafka %s, a broker shows what that release does, and its own features work',
  async (kafkaVersion, table) => {
    await using broker = await startBroker({ kafkaVersion, topics: { orders: 1 } });
    await broker.reset();
    assertActsAs(await observe(broker.address), table);

    await broker.transaction((tx) => tx.send('orders', { value: 'tea' }));
    await broker.produce('orders', { value: 'milk', delayMs: 1000 }, { valueSchema: { schema: '"string"' } });
    await broker.clock.advance(1000);
    expect(await broker.waitForRecords('orders', 2, POLL_TIMEOUT_MS)).toHaveLength(2);
    expect(await cli(broker.port, ['topic', 'describe', 'orders'])).toMatchObject({ code: 0 });
    expect(await broker.findings()).toEqual([]);
  },
);

test('an unknown version is refused with the known ones, and a patch number is ignored', async () => {
  const known = 'Use one of 3.6, 3.7, 3.8, 3.9, 4.0, 4.1, 4.2, 4.3, 4.4.';
  await expect(startBroker({ kafkaVersion: '2.8' })).rejects.toThrow(`'2.8' is unknown. ${known}`);
  await expect(startCluster({ kafkaVersion: '' })).rejects.toThrow(known);
  // @ts-expect-error: the number 3.10 would be 3.1
  await expect(startBroker({ kafkaVersion: 3.7 })).rejects.toThrow('must be a string');
  await using broker = await startBroker({ kafkaVersion: '3.7.0' });
  expect((await observe(broker.address)).finalizedFeatures).toEqual({ 'metadata.version': 19 });
});

describe.each([
  ['broker', startBroker],
  ['cluster', startCluster],
])('a %s as Kafka 3.7', (_, start) => {
  test('refuses what came later, with a finding that a reset removes', async () => {
    await using samsa = await start({ kafkaVersion: '3.7', topics: { orders: 1 } });
    const client = await connect(samsa);
    const joined = await client.request(CONSUMER_GROUP_HEARTBEAT, 0, JOIN, 'consumer');
    expect(joined.errorCode).toBe(ErrorCode.UNSUPPORTED_VERSION);

    const topics = ['compression.gzip.level', 'retention.ms'].map((name) => ({
      name,
      numPartitions: 1,
      replicationFactor: 1,
      configs: [{ name, value: '5' }],
    }));
    const created = await client.request(CREATE_TOPICS, 7, { topics, timeoutMs: POLL_TIMEOUT_MS }, 'admin');
    expect(created.topics.map(({ errorCode }) => errorCode)).toEqual([ErrorCode.INVALID_CONFIG, ErrorCode.NONE]);

    await expect(client.request(METADATA, 13, { topics: [] }, 'newer')).rejects.toThrow('connection closed');
    await expect((await connect(samsa)).request(DESCRIBE_TOPIC_PARTITIONS, 0, {}, 'tool')).rejects.toThrow('closed');

    const needs = (text: string) => `needs-newer-kafka: ${text}, but this broker acts as Kafka 3.7.`;
    expect((await findingsOf(samsa)).sort()).toEqual([
      needs('admin needs the config compression.gzip.level (added in Kafka 3.8)'),
      needs('consumer needs group.protocol=consumer (added in Kafka 4.0)'),
      needs('newer needs version 13 of Metadata (added in Kafka 4.0)'),
      needs('tool needs version 0 of DescribeTopicPartitions (added in Kafka 3.8)'),
    ]);
    await expect(samsa.assertNoFindings()).rejects.toThrow('needs-newer-kafka');
    await samsa.reset();
    await samsa.assertNoFindings();
  });
});

describe.each([
  ['broker', startBroker],
  ['cluster', startCluster],
])("a %s as Kafka 4.4 lacks Samsa's additions", (_, start) => {
  test('a delayed message fails as on Kafka, and the other partitions are written', async () => {
    await using samsa = await start({ kafkaVersion: '4.4', topics: { reminders: 2 } });
    for (const reminders of [samsa.queue('reminders'), queue('reminders', { brokers: samsa.addresses })]) {
      onTestFinished(() => reminders.close());
      const messages = [{ partition: 0, delayMs: HOUR_MS }, { partition: 1 }];
      await expect(reminders.send(messages)).rejects.toThrow('are a Samsa feature');
      await expect(reminders.cancel('reminders:0:1')).rejects.toThrow('are a Samsa feature');
    }
    await samsa.clock.advance(HOUR_MS);
    expect(await samsa.records('reminders')).toMatchObject([{ partition: 1 }, { partition: 1 }]);
  });

  test('a delay header is stored like any other, in a batch of any size', async () => {
    await using samsa = await start({ kafkaVersion: '4.4', topics: { orders: 1 } });
    const client = await connect(
      'leaderOf' in samsa ? { addresses: [(await samsa.leaderOf('orders')).address] } : samsa,
    );
    const batches = [{}, { compression: 'gzip' }, { compression: 'gzip', valueBytes: 900_000 }] as const;
    for (const batch of batches) {
      expect(await produceWith(client, -1, { ...batch, header: 'samsa-delay-ms' })).toBe(ErrorCode.NONE);
    }
    const stored = await samsa.records('orders');
    expect(stored.map(({ headers }) => String(headers['samsa-delay-ms']))).toEqual(batches.map(() => `${HOUR_MS}`));
  });

  test('a worker has no backoff', async () => {
    await using samsa = await start({ kafkaVersion: '4.4' });
    const worker = samsa.queue('jobs', { retryDelayMs: 500 }).process(() => {});
    expect((await once(worker, 'error'))[0].message).toContain('does not support retry delays');
  });
});

test("a worker with defaults is warned as on Kafka 4.4, and its dead letters lack the handler's error", async () => {
  await using broker = await startBroker({ kafkaVersion: '4.4' });
  const jobs = broker.queue('jobs');
  await jobs.add('tea');
  const worker = jobs.process(() => Promise.reject(new Reject('out of tea'))).on('failed', () => {});
  expect((await once(worker, 'warning'))[0].message).toContain('retry delays need Samsa');
  const [letter] = await broker.waitForRecords('dlq.jobs', 1, POLL_TIMEOUT_MS);
  expect(Object.values(letter!.headers).join()).not.toContain('out of tea');
});

test.each([
  ['3.6', -1, ErrorCode.NOT_ENOUGH_REPLICAS],
  ['3.6', 1, ErrorCode.NONE],
  ['3.7', -1, ErrorCode.NONE],
])('with a minimum ISR above the replica count, Kafka %s gives acks=%i error %i', async (kafkaVersion, acks, code) => {
  await using broker = await startBroker({
    kafkaVersion,
    topics: { orders: { configs: { 'min.insync.replicas': 2 } } },
  });
  expect(await produceWith(await connect(broker), acks)).toBe(code);
  expect(await broker.records('orders')).toHaveLength(code === ErrorCode.NONE ? 1 : 0);
});

test('Kafka 3 enforces message.timestamp.difference.max.ms, unless a newer config replaces it', async () => {
  const name = 'message.timestamp.difference.max.ms';
  const configs: object = { [name]: HOUR_MS };
  const topics = {
    strict: { configs },
    lenient: { configs: { ...configs, 'message.timestamp.before.max.ms': 3 * HOUR_MS } },
  };
  const late = { value: 'tea', timestamp: Date.now() - 2 * HOUR_MS };
  await using broker = await startBroker({ kafkaVersion: '3.9', topics });
  await expect(broker.produce('strict', late)).rejects.toMatchObject({ error: 'INVALID_TIMESTAMP' });
  await broker.produce('lenient', late);
});

test('segments below 1 MiB can be configured before Kafka 4.1', async () => {
  const configs = { 'segment.bytes': 10_000 };
  await using old = await startBroker({ kafkaVersion: '4.0' });
  await old.createTopic('orders', { configs });
  await old.produce('orders', { value: 'tea' });
  expect(await describeConfig(old, 'segment.bytes')).toMatchObject({ value: '10000' });
  await using newer = await startBroker({ kafkaVersion: '4.1' });
  await expect(newer.createTopic('orders', { configs })).rejects.toMatchObject({ error: 'INVALID_CONFIG' });
});

test('a cluster as Kafka 3.6 replicates and fails over', async () => {
  await using cluster = await startCluster({ kafkaVersion: '3.6', topics: { orders: 1 } });
  await cluster.transaction((tx) => tx.send('orders', { value: 'tea' }));
  const leader = await cluster.leaderOf('orders');
  await cluster.kill(leader);
  await cluster.produce('orders', { value: 'milk' });
  await cluster.start(leader);
  expect(await cluster.waitForRecords('orders', 2, POLL_TIMEOUT_MS)).toHaveLength(2);
  expect((await observe(cluster.brokers[0]!.address)).finalizedFeatures).toEqual({ 'metadata.version': 14 });
  expect(await cluster.findings()).toEqual([]);
});

test('a newer ApiVersions request gets the supported range in version 0, which is no mistake', async () => {
  await using broker = await startBroker({ kafkaVersion: '3.7' });
  const software = { clientSoftwareName: 'java', clientSoftwareVersion: '4.4' };
  const response = await (await connect(broker)).sendFrame(encodeFrame(API_VERSIONS[0], 4, 7, software, 'raw'));
  // The correlation ID, UNSUPPORTED_VERSION, and one entry: API 18 with versions 0 to 3.
  expect(response.toString('hex')).toBe('00000007' + '0023' + '00000001' + '001200000003');
  expect(await broker.findings()).toEqual([]);
});

test('a consumer that finds its coordinator and never uses it is told of the protocols that are missing', async () => {
  await using broker = await startBroker({ kafkaVersion: '3.9', topics: { orders: 1 } });
  const client = await connect(broker);
  const failedWait = () => broker.waitFor(() => false, 0).then(String, String);
  await client.request(FIND_COORDINATOR, 4, { coordinatorKeys: ['billing'] });
  expect(await failedWait()).not.toContain('needs-newer-kafka');

  await client.request(METADATA, 12, { topics: [{ name: 'orders' }] });
  expect(await failedWait()).toContain('It may need group.protocol=consumer (added in Kafka 4.0) or share groups');

  await client.request(OFFSET_FETCH, 7, { groupId: 'billing', topics: [] });
  expect(await failedWait()).not.toContain('needs-newer-kafka');
});

test('so is a consumer that only keeps looking for its coordinator, as older librdkafka does', async () => {
  const consumerClock = new StoppedClock();
  await using broker = await launchBroker({ kafkaVersion: '3.7', consumerClock });
  const client = await connect(broker);
  const lookUp = () => client.request(FIND_COORDINATOR, 2, { key: 'billing' });
  await lookUp();
  await lookUp();
  await consumerClock.advance(5000);
  expect(await broker.findings()).toEqual([]);
  await lookUp();
  expect(await broker.findings()).toMatchObject([{ groupId: 'billing', code: 'needs-newer-kafka', status: 'note' }]);
});

test('so is a consumer that disconnects from its coordinator and falls silent, as librdkafka 2.17 does', async () => {
  const consumerClock = new StoppedClock();
  await using broker = await launchBroker({ kafkaVersion: '3.7', consumerClock });
  await (await connect(broker)).request(FIND_COORDINATOR, 2, { key: 'billing' });
  const toCoordinator = await connect(broker);
  await toCoordinator.request(API_VERSIONS, 0, {});
  await toCoordinator.request(METADATA, 12, { topics: [] });
  // So far, this is a consumer that has not subscribed yet.
  await consumerClock.advance(5000);
  expect(await broker.findings()).toEqual([]);

  toCoordinator.close();
  await expect.poll(() => broker.findings()).toMatchObject([{ groupId: 'billing', code: 'needs-newer-kafka' }]);
});

test('timestamps in the future follow the default of the release, unless a config sets it', async () => {
  const name = 'message.timestamp.after.max.ms';
  const early = { value: 'tea', timestamp: Date.now() + 2 * HOUR_MS };
  await using old = await startBroker({ kafkaVersion: '3.9' });
  await old.produce('orders', early);
  expect(await describeConfig(old, name)).toMatchObject({ configSource: ConfigSource.DEFAULT_CONFIG });

  await using strict = await startBroker({ kafkaVersion: '3.9', configs: { [`log.${name}`]: HOUR_MS } });
  await expect(strict.produce('orders', early)).rejects.toMatchObject({ error: 'INVALID_TIMESTAMP' });
  expect(await describeConfig(strict, name)).toMatchObject({ configSource: ConfigSource.STATIC_BROKER_CONFIG });

  await using newer = await startBroker({ kafkaVersion: '4.0' });
  await expect(newer.produce('orders', early)).rejects.toMatchObject({ error: 'INVALID_TIMESTAMP' });
});

test('a topic config that Kafka 4 removed can be set in Kafka 3', async () => {
  const configs: object = { 'message.downconversion.enable': 'false' };
  await using old = await startBroker({ kafkaVersion: '3.9', topics: { orders: { configs } } });
  expect(await describeConfig(old, 'message.downconversion.enable')).toMatchObject({ value: 'false' });
  await old.createTopic('invoices', { configs });

  await using newer = await startBroker({ kafkaVersion: '4.0' });
  await expect(newer.createTopic('orders', { configs })).rejects.toMatchObject({ error: 'INVALID_CONFIG' });
});

test.each(['3.9', '4.0', '4.1'])('a queue worker on Kafka %s names the release that it needs', async (kafkaVersion) => {
  await using broker = await startBroker({ kafkaVersion });
  const worker = broker.queue('jobs').process(() => {});
  const [failure] = await once(worker, 'error');
  expect(failure.message).toContain('Queues need Samsa or Apache Kafka 4.2');
});

test('a feature can be raised as far as the release supports it', async () => {
  await using broker = await startBroker({ kafkaVersion: '4.1' });
  const client = await connect(broker);
  const raise = async (maxVersionLevel: number) => {
    const featureUpdates = [{ feature: 'share.version', maxVersionLevel, upgradeType: 1 }];
    return (await client.request(UPDATE_FEATURES, 2, { featureUpdates })).errorCode;
  };
  expect([await raise(2), await raise(1)]).toEqual([ErrorCode.INVALID_UPDATE_VERSION, ErrorCode.NONE]);
});

test('test mode and samsa chaos take the version', async () => {
  const broker = await launchForChaos({ kafkaVersion: '3.8' }, {});
  onTestFinished(() => broker.stop());
  expect((await observe(broker.ready.bootstrapServers)).finalizedFeatures).toEqual({ 'metadata.version': 20 });
  await expect(launchForChaos({ kafkaVersion: '5' }, {})).rejects.toThrow("The Kafka version '5' is unknown");
});
