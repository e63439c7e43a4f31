/** The Kafka protocol must not lose the contents of a system topic through an ordinary mistake (ADR 0069). */
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { expect, test } from 'vitest';
import { ConfigResourceType } from '../../../protocol/constants.ts';
import { ErrorCode } from '../../../protocol/errors.ts';
import { describeConfigs } from '../../../src/client/resources/configs.ts';
import { cli } from '../../cli/commands/support.ts';
import * as api from '../../support/apis.ts';
import { startTestBroker, type TestBroker } from '../../support/test-broker.ts';

const OFF = { 'samsa.disabled.safeguards': 'system-topics' };
const COMPACTED = { 'cleanup.policy': 'compact' };
const RETAINED = { 'cleanup.policy': 'delete', 'retention.ms': '-1', 'retention.bytes': '-1' };
const REQUIRED = {
  _schemas: COMPACTED,
  'our.schemas': COMPACTED,
  __consumer_offsets: COMPACTED,
  __transaction_state: COMPACTED,
  __scheduled_messages: COMPACTED,
  __share_group_state: RETAINED,
  __remote_log_metadata: RETAINED,
  __idempotency_keys: { 'cleanup.policy': 'delete', 'retention.bytes': '-1' },
};
const NAMES = Object.keys(REQUIRED);
const OUR_SCHEMAS = { 'schema.registry.topic': 'our.schemas' };

async function create(samsa: TestBroker, names: readonly string[], wanted: Record<string, string> = {}) {
  const configs = Object.entries(wanted).map(([name, value]) => ({ name, value }));
  const topics = names.map((name) => ({ name, numPartitions: 1, replicationFactor: 1, assignments: [], configs }));
  const response = await (await samsa.connect()).request(api.createTopics, 7, { topics, timeoutMs: 1000 });
  expect(response.topics.map(({ errorMessage }) => errorMessage)).toEqual(names.map(() => null));
  return response.topics;
}

async function configsOf({ broker }: TestBroker, name: string) {
  const entries = await describeConfigs(broker.localClient().cluster, { type: ConfigResourceType.TOPIC, name });
  return Object.fromEntries(entries.map(({ name: key, value }) => [key, value]));
}

test.each([
  ['no configs', {}],
  ['a retention', { 'cleanup.policy': 'compact,delete', 'retention.ms': '1000', 'retention.bytes': '1000' }],
])('system topics get their required configs if a client creates them with %s', async (_, wanted) => {
  const samsa = await startTestBroker({ ...OUR_SCHEMAS, 'log.retention.bytes': '1000000' });
  await create(samsa, [...NAMES, '_mine'], { ...wanted, 'segment.ms': '77000' });
  for (const [name, required] of Object.entries(REQUIRED)) {
    expect(await configsOf(samsa, name), name).toMatchObject({ ...required, 'segment.ms': '77000' });
  }
  expect(await configsOf(samsa, '_mine')).toMatchObject({ 'cleanup.policy': 'delete', ...wanted });
  expect(samsa.broker.problems()).toEqual([]);
});

test('a client that only names _schemas creates it compacted, with one partition', async () => {
  const samsa = await startTestBroker({ 'num.partitions': '3' });
  const request = { topics: [{ name: '_schemas' }, { name: '_mine' }], allowAutoTopicCreation: true };
  await (await samsa.connect()).request(api.metadata, 12, request);
  const { topics } = await (await samsa.connect()).request(api.metadata, 12, request);
  expect(topics.map(({ partitions }) => partitions.length)).toEqual([1, 3]);
  expect(await configsOf(samsa, '_schemas')).toMatchObject(COMPACTED);
});

test("Kafka's config for the retention of __remote_log_metadata keeps its meaning", async () => {
  const samsa = await startTestBroker({ 'rlmm.config.remote.log.metadata.topic.retention.ms': '5000' });
  await create(samsa, ['__remote_log_metadata']);
  expect(await configsOf(samsa, '__remote_log_metadata')).toMatchObject({ 'retention.ms': '5000' });
  expect(samsa.broker.problems()).toEqual([]);
});

test('a _schemas that already has a retention keeps its records, and fails health until it is corrected', async () => {
  let samsa = await startTestBroker(OFF);
  await create(samsa, ['_schemas', 'plain']);
  expect(samsa.broker.problems()).toEqual([]);
  const logOf = (topic: string) => samsa.broker.replicas.get({ topic, partition: 0 }).log;
  for (const topic of ['_schemas', 'plain']) {
    await samsa.broker.localClient().produce(topic, [{ key: 'k', value: 'v', timestamp: 1000 }]);
  }

  samsa = await samsa.restart({});
  for (const topic of ['_schemas', 'plain']) await logOf(topic).deleteOldSegments();
  expect([logOf('_schemas').logStartOffset, logOf('plain').logStartOffset]).toEqual([0, 1]);

  expect(samsa.broker.problems()).toHaveLength(1);
  const repair = expect.stringContaining('samsa config set topic _schemas "cleanup.policy=compact"');
  expect(await cli(samsa.port, ['cluster'])).toMatchObject({ code: 1, stdout: repair });
  expect(await cli(samsa.port, ['config', 'set', 'topic', '_schemas', 'cleanup.policy=compact'])).toMatchObject({
    code: 0,
  });
  expect(samsa.broker.problems()).toEqual([]);
});

test("the brokers' size limit does not apply to a system topic, and only one of its own fails health", async () => {
  const topic = '__share_group_state';
  let samsa = await startTestBroker();
  await create(samsa, [topic]);
  samsa = await samsa.restart({ 'log.retention.bytes': '1000000' });
  expect(samsa.broker.replicas.get({ topic, partition: 0 }).log.config).toMatchObject({ retentionBytes: -1 });
  expect(samsa.broker.problems()).toEqual([]);

  await cli(samsa.port, ['config', 'set', 'topic', topic, 'retention.bytes=1000000', '--force']);
  expect(samsa.broker.problems()).toHaveLength(1);
});

test('a _schemas that is already tiered stays tiered, and unlimited retention repairs it', async () => {
  const first = await startTestBroker();
  const store = { 'samsa.remote.storage': pathToFileURL(join(first.directory, '.tier')).href };
  let samsa = await first.restart({ ...store, ...OFF });
  await create(samsa, ['_schemas']);
  samsa = await samsa.restart(store);
  const { config } = samsa.broker.replicas.get({ topic: '_schemas', partition: 0 }).log;
  expect(config).toMatchObject({ retentionMs: -1, tiering: { isCopying: true } });
  expect(samsa.broker.problems()).toHaveLength(1);
  expect(await cli(samsa.port, ['config', 'set', 'topic', '_schemas', 'retention.ms=-1'])).toMatchObject({ code: 0 });
  expect(samsa.broker.problems()).toEqual([]);
});

test('DeleteTopics refuses system topics, by name and by ID, and deletes the other topics', async () => {
  let samsa = await startTestBroker(OUR_SCHEMAS);
  const created = await create(samsa, [...NAMES, '_mine']);
  const remove = async (topics: { name: string | null; topicId?: string }[]) =>
    (await (await samsa.connect()).request(api.deleteTopics, 6, { topics, timeoutMs: 1000 })).responses;
  const refusals = NAMES.map((name) => ({
    name,
    errorCode: ErrorCode.INVALID_REQUEST,
    errorMessage: expect.stringContaining('samsa.disabled.safeguards=system-topics'),
  }));

  const byName = created.map(({ name }) => ({ name }));
  expect(await remove(byName)).toMatchObject([...refusals, { name: '_mine', errorCode: ErrorCode.NONE }]);
  expect(await remove(created.slice(0, -1).map(({ topicId }) => ({ name: null, topicId })))).toMatchObject(refusals);

  samsa = await samsa.restart({ ...OUR_SCHEMAS, ...OFF });
  expect(await remove(byName.slice(0, -1))).toMatchObject(NAMES.map(() => ({ errorCode: ErrorCode.NONE })));

  samsa = await samsa.restart({});
  expect(await remove([{ name: '_schemas' }])).toMatchObject([{ errorCode: ErrorCode.UNKNOWN_TOPIC_OR_PARTITION }]);
});
