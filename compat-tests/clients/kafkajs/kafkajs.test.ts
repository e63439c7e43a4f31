/**
 * Unmodified kafkajs creates topics, produces, consumes and runs groups.
 *
 * kafkajs gives up on a topic if the first Metadata response is UNKNOWN_TOPIC_OR_PARTITION, so Samsa responds only once
 * an auto-created topic is ready. Apache Kafka responds to CreateTopics before it leads the partitions, so only the
 * runs against it allow retries. The faults in kafkajs's own retries are in test/embedded/kafkajs-retries.test.ts.
 *
 *   --against kafka  uses Apache Kafka, which shows that the scenarios are right
 *   --tls            connects with server and client certificates
 *   --node-shipped   runs the broker on the version of Node inside the executables
 */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import kafkajs from 'kafkajs';
import { test } from 'vitest';
import { kindOf } from '../../harness/broker-process.ts';
import { installShippedNode } from '../../harness/install.ts';
import { fresh } from '../../harness/random.ts';
import { suiteOptions, useBroker } from '../../harness/suite.ts';
import { tlsListener } from '../../harness/tls.ts';
import { until } from '../../harness/wait.ts';
import { CODECS } from '../records.ts';
import { COMPRESSION, registerCodecs } from './codecs.ts';
import { newTopic, produceToUnknownTopic, readFrom, send, withAdmin } from './operations.ts';

const { ConfigResourceTypes, Kafka, logLevel } = kafkajs;

const options = suiteOptions({
  against: { type: 'string', default: 'samsa' },
  tls: { type: 'boolean' },
  'node-shipped': { type: 'boolean' },
});
const tls = options.tls ? await tlsListener() : undefined;
const node = options['node-shipped'] ? installShippedNode() : undefined;
const broker = await useBroker({ kind: kindOf(options.against), node, ...tls });

await registerCodecs();
const kafka = new Kafka({
  clientId: 'compat-kafkajs',
  brokers: [(tls ?? broker).address],
  logLevel: logLevel.NOTHING,
  ssl: tls
    ? { ca: readFileSync(tls.truststore), cert: readFileSync(tls.keystore), key: readFileSync(tls.keystore) }
    : false,
});

const numbered = (count: number, extra = {}) =>
  Array.from({ length: count }, (_, i) => ({ key: `k${i}`, value: `v${i}`, ...extra }));

test('topic: create, use immediately, describe, list, delete', async () => {
  const topic = await newTopic(kafka, 3);
  // Apache Kafka responds to CreateTopics before the partitions are ready. Samsa must need no retry.
  const retries = broker.kind === 'samsa' ? 0 : 5;
  await send(kafka, { topic, messages: [{ value: 'a', partition: 2 }] }, { retry: { retries } });
  await withAdmin(kafka, async (admin) => {
    assert.ok((await admin.listTopics()).includes(topic));
    const { topics } = await admin.fetchTopicMetadata({ topics: [topic] });
    assert.deepEqual(topics[0]!.partitions.map(({ partitionId }) => partitionId).sort(), [0, 1, 2]);
    const again = await admin.createTopics({ topics: [{ topic, numPartitions: 3 }] });
    assert.equal(again, false);
    await admin.deleteTopics({ topics: [topic] });
    await until('the topic to be gone', async () => !(await admin.listTopics()).includes(topic));
  });
});

test('topic: old and new producers can write to it right after its deletion', async () => {
  const topic = await newTopic(kafka);
  const batch = { topic, messages: [{ value: 'a' }] };
  const remove = () => withAdmin(kafka, (admin) => admin.deleteTopics({ topics: [topic] }));
  const producer = kafka.producer();
  await producer.connect();
  try {
    await producer.send(batch);
    await remove();
    await producer.send(batch);
  } finally {
    await producer.disconnect();
  }
  await remove();
  await send(kafka, batch);
});

test('topic: configs are read and altered', async () => {
  const topic = await newTopic(kafka, 1, [{ name: 'retention.ms', value: '12345678' }]);
  await withAdmin(kafka, async (admin) => {
    const resource = { type: ConfigResourceTypes.TOPIC, name: topic };
    const read = async (name: string) => {
      const { resources } = await admin.describeConfigs({ resources: [resource], includeSynonyms: true });
      return resources[0]!.configEntries.find(({ configName }) => configName === name)?.configValue;
    };
    assert.equal(await read('retention.ms'), '12345678');
    assert.equal(await read('cleanup.policy'), 'delete');
    await admin.alterConfigs({
      validateOnly: false,
      resources: [{ ...resource, configEntries: [{ name: 'segment.bytes', value: '20000000' }] }],
    });
    await until('the altered config', async () => (await read('segment.bytes')) === '20000000');
  });
});

test('topic: created by the first produce', () => produceToUnknownTopic(kafka));

test.each(CODECS)('%s: produce and consume', async (codec) => {
  const topic = await newTopic(kafka);
  const messages = numbered(500, { partition: 0 });
  await send(kafka, { topic, compression: COMPRESSION[codec], messages });
  const read = await readFrom(kafka, topic, 500);
  assert.deepEqual(
    read.map(({ value }) => String(value)),
    messages.map(({ value }) => value),
  );
  assert.deepEqual(
    read.map(({ offset }) => Number(offset)),
    messages.map((_, index) => index),
  );
});

test('headers, empty and null keys and values', async () => {
  const topic = await newTopic(kafka);
  const headers = { plain: 'text', twice: ['one', 'two'], bytes: Buffer.from([0, 255]), empty: '' };
  await send(kafka, {
    topic,
    messages: [
      { key: null, value: '' },
      { key: '', value: null },
      { key: 'k', value: 'v', headers },
    ],
  });
  const [first, second, third] = await readFrom(kafka, topic, 3);
  assert.ok(first && second && third?.headers);
  assert.deepEqual([first.key, first.value], [null, Buffer.alloc(0)]);
  assert.deepEqual([second.key, second.value], [Buffer.alloc(0), null]);
  assert.deepEqual(third.headers.twice, [Buffer.from('one'), Buffer.from('two')]);
  assert.deepEqual(third.headers.bytes, Buffer.from([0, 255]));
  assert.equal(third.headers.plain?.toString(), 'text');
  assert.equal(third.headers.empty?.length, 0);
});

test('acks 0 and 1', async () => {
  const topic = await newTopic(kafka);
  const [acknowledged] = await send(kafka, { topic, acks: 1, messages: numbered(1) });
  assert.equal(acknowledged?.baseOffset, '0');
  await send(kafka, { topic, acks: 0, messages: numbered(1) });
  assert.equal((await readFrom(kafka, topic, 2)).length, 2);
});

test('idempotent producer', async () => {
  const topic = await newTopic(kafka);
  const producer = kafka.producer({ idempotent: true, maxInFlightRequests: 1 });
  await producer.connect();
  for (let round = 0; round < 20; round++) await producer.send({ topic, messages: numbered(10) });
  await producer.disconnect();
  const read = await readFrom(kafka, topic, 200);
  assert.deepEqual(
    read.map(({ offset }) => Number(offset)),
    Array.from({ length: 200 }, (_, i) => i),
  );
});

test('group: three members share six partitions, one leaves', async () => {
  const topic = await newTopic(kafka, 6);
  const groupId = fresh('kafkajs-group');
  const seen = new Map<string, number>();
  const members = await Promise.all(
    [0, 1, 2].map((number) => join(groupId, topic, (value) => seen.set(value, number))),
  );
  const shares = () =>
    members
      .map(({ share }) => share.length)
      .sort()
      .join();
  await until('two partitions each', () => shares() === '2,2,2');

  const producer = kafka.producer();
  await producer.connect();
  const produce = (from: number) =>
    producer.send({
      topic,
      messages: Array.from({ length: 60 }, (_, i) => ({ value: `${from + i}`, partition: i % 6 })),
    });
  await produce(0);
  await until('60 messages', () => seen.size === 60);
  assert.equal(new Set(seen.values()).size, 3);

  const left = members.pop()!;
  await left.consumer.disconnect();
  await until('three partitions each', () => shares() === '3,3');
  await produce(60);
  await until('120 messages', () => seen.size === 120);
  await producer.disconnect();
  await Promise.all(members.map(({ consumer }) => consumer.disconnect()));
});

async function join(groupId: string, topic: string, onValue: (value: string) => void) {
  const consumer = kafka.consumer({ groupId, rebalanceTimeout: 5_000, heartbeatInterval: 500, maxWaitTimeInMs: 100 });
  const member = { consumer, share: [] as number[] };
  consumer.on(consumer.events.GROUP_JOIN, ({ payload }) => {
    member.share = payload.memberAssignment[topic] ?? [];
  });
  await consumer.connect();
  await consumer.subscribe({ topics: [topic], fromBeginning: true });
  await consumer.run({ eachMessage: async ({ message }) => void onValue(String(message.value)) });
  return member;
}

test('group: commit, stop, resume', async () => {
  const topic = await newTopic(kafka);
  const groupId = fresh('kafkajs-resume');
  await send(kafka, { topic, messages: numbered(20) });
  await readFrom(kafka, topic, 20, groupId);
  await withAdmin(kafka, async (admin) => {
    const [committed] = await admin.fetchOffsets({ groupId, topics: [topic] });
    assert.equal(committed?.partitions[0]?.offset, '20');
    await admin.setOffsets({ groupId, topic, partitions: [{ partition: 0, offset: '15' }] });
  });
  await send(kafka, { topic, messages: numbered(5) });
  const read = await readFrom(kafka, topic, 10, groupId);
  assert.equal(read[0]!.offset, '15');
});

test('group: listed, described, deleted', async () => {
  const topic = await newTopic(kafka);
  const groupId = fresh('kafkajs-admin');
  const consumer = kafka.consumer({ groupId });
  await consumer.connect();
  await consumer.subscribe({ topics: [topic] });
  const joined = new Promise((resolve) => consumer.on(consumer.events.GROUP_JOIN, resolve));
  await consumer.run({ eachMessage: async () => {} });
  await joined;
  await withAdmin(kafka, async (admin) => {
    assert.ok((await admin.listGroups()).groups.some((group) => group.groupId === groupId));
    const { groups } = await admin.describeGroups([groupId]);
    assert.equal(groups[0]!.state, 'Stable');
    assert.equal(groups[0]!.members.length, 1);
    assert.equal(groups[0]!.members[0]!.clientId, 'compat-kafkajs');
    await assert.rejects(admin.deleteGroups([groupId]));
    await consumer.disconnect();
    await admin.deleteGroups([groupId]);
    assert.ok(!(await admin.listGroups()).groups.some((group) => group.groupId === groupId));
  });
});

test('offsets: by timestamp', async () => {
  const topic = await newTopic(kafka);
  const start = 1_700_000_000_000;
  const messages = Array.from({ length: 100 }, (_, i) => ({ value: `${i}`, timestamp: String(start + i * 1000) }));
  await send(kafka, { topic, messages });
  await withAdmin(kafka, async (admin) => {
    const at = async (timestamp: number) => (await admin.fetchTopicOffsetsByTimestamp(topic, timestamp))[0]!.offset;
    assert.equal(await at(start + 41_500), '42');
    assert.equal(await at(start), '0');
    const [offsets] = await admin.fetchTopicOffsets(topic);
    assert.deepEqual([offsets?.low, offsets?.high], ['0', '100']);
  });
});

test('partitions: added', async () => {
  const topic = await newTopic(kafka);
  await withAdmin(kafka, async (admin) => {
    await admin.createPartitions({ topicPartitions: [{ topic, count: 4 }] });
    await until('four partitions', async () => {
      const { topics } = await admin.fetchTopicMetadata({ topics: [topic] });
      return topics[0]!.partitions.length === 4;
    });
  });
});
