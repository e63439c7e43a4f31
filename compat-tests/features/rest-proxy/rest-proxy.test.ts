/**
 * Tests `kafka-rest`, Confluent's unmodified npm client for its REST Proxy, with authentication: metadata and
 * producing. The records are read back with the proxy's v2 consumers.
 */
import assert from 'node:assert/strict';
import { promisify } from 'node:util';
import KafkaRest, { type Listable } from 'kafka-rest';
import { test } from 'vitest';
import { loginSettings } from '../../harness/broker.ts';
import { useBroker } from '../../harness/suite.ts';

const broker = await useBroker({ http: true, settings: loginSettings });
const { url } = broker;
const kafka = new KafkaRest({ url: url.replace('//', '//alice:secret@') });
const authorization = `Basic ${Buffer.from('alice:secret').toString('base64')}`;
const list = <T>(resources: Listable<T>) => promisify(resources.list.bind(resources))();
const v2 = 'application/vnd.kafka.v2+json';

test('brokers, topics and partitions are listed', async () => {
  await call('POST', '/topics', { name: 'rest', partitions: 3 }, 'application/json');
  assert.deepEqual(
    (await list(kafka.brokers)).map(({ raw }) => raw),
    [1],
  );
  assert.deepEqual(
    (await list(kafka.topics)).map(({ name }) => name),
    ['rest'],
  );
  const partitions = await list(kafka.topic('rest').partitions);
  assert.deepEqual(
    partitions.map(({ raw }) => [raw.partition, raw.leader]),
    [0, 1, 2].map((id) => [id, 1]),
  );
});

test('a request without a password fails with the REST Proxy authentication error', async () => {
  await assert.rejects(list(new KafkaRest({ url }).topics), /40101|401/);
});

test('a topic is described with its configuration', async () => {
  const topic = await promisify(kafka.topics.get.bind(kafka.topics))('rest');
  assert.equal(topic.raw.configs['cleanup.policy'], 'delete');
  await assert.rejects(promisify(kafka.topics.get.bind(kafka.topics))('nothing'), /404/);
});

test('values, records and batches are produced', async () => {
  const topic = kafka.topic('rest');
  const produce = promisify(topic.produce.bind(topic));
  const { offsets } = await produce({ key: 'key1', value: 'msg1', partition: 0 }, { partition: 0, value: 'msg2' });
  assert.deepEqual(
    offsets.map(({ partition, offset }) => [partition, offset]),
    [
      [0, 0],
      [0, 1],
    ],
  );
  const partition = kafka.topicPartition('rest', 2);
  await promisify(partition.produce.bind(partition))('one', Buffer.from([0, 255]));
});

test('a v2 consumer reads the produced records', async () => {
  const settings = { name: 'c', format: 'binary', 'auto.offset.reset': 'earliest' };
  const { base_uri: base } = await call<{ base_uri: string }>('POST', '/consumers/g', settings, v2);
  const path = new URL(base).pathname;
  await call('POST', `${path}/subscription`, { topics: ['rest'] }, v2);
  const read: { partition: number; offset: number; value: string }[] = [];
  while (read.length < 4) read.push(...(await call<typeof read>('GET', `${path}/records`, undefined, v2)));
  const bytes = (text: string) => Buffer.from(text, 'base64');
  assert.deepEqual(
    read.sort((a, b) => a.partition - b.partition || a.offset - b.offset).map(({ value }) => bytes(value)),
    [Buffer.from('msg1'), Buffer.from('msg2'), Buffer.from('one'), Buffer.from([0, 255])],
  );
  await call('DELETE', path, undefined, v2);
});

async function call<T>(method: string, path: string, body: object | undefined, type: string): Promise<T> {
  const response = await fetch(`${url}${path}`, {
    method,
    headers: { authorization, accept: v2, ...(body === undefined ? {} : { 'content-type': type }) },
    ...(body === undefined ? {} : { body: JSON.stringify(body) }),
  });
  const text = await response.text();
  assert.ok(response.ok, `${method} ${path}: ${response.status} ${text}`);
  return JSON.parse(text || 'null');
}
