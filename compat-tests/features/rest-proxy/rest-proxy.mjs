/**
 * Tests `kafka-rest`, Confluent's unmodified npm client for its REST Proxy, with authentication: metadata and
 * producing. The records are read back with the proxy's v2 consumers. `npm run test:compat -- --only rest-proxy`.
 */
import assert from 'node:assert/strict';
import { createRequire } from 'node:module';
import { promisify } from 'node:util';
import { loginSettings, startSamsaWithHttp } from '../../harness/broker.ts';
import { npmInstall } from '../../harness/install.ts';
import { runScenarios } from '../../harness/wait.ts';

const KafkaRest = createRequire(import.meta.url)('kafka-rest');

const broker = await startSamsaWithHttp({ settings: loginSettings });
const { url } = broker;
const kafka = new KafkaRest({ url: url.replace('//', '//alice:secret@') });
const authorization = `Basic ${Buffer.from('alice:secret').toString('base64')}`;
const list = (resources) => promisify(resources.list.bind(resources))();
const v2 = 'application/vnd.kafka.v2+json';

const scenarios = {
  async 'brokers, topics and partitions are listed'() {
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
  },
  async 'a request without a password fails with the REST Proxy authentication error'() {
    await assert.rejects(promisify((done) => new KafkaRest({ url }).topics.list(done))(), /40101|401/);
  },
  async 'a topic is described with its configuration'() {
    const topic = await promisify(kafka.topics.get.bind(kafka.topics))('rest');
    assert.equal(topic.raw.configs['cleanup.policy'], 'delete');
    await assert.rejects(promisify(kafka.topics.get.bind(kafka.topics))('nothing'), /404/);
  },
  async 'values, records and batches are produced'() {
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
  },
  async 'a v2 consumer reads the produced records'() {
    const settings = { name: 'c', format: 'binary', 'auto.offset.reset': 'earliest' };
    const { base_uri: base } = await call('POST', '/consumers/g', settings, v2);
    const path = new URL(base).pathname;
    await call('POST', `${path}/subscription`, { topics: ['rest'] }, v2);
    const read = [];
    while (read.length < 4) read.push(...(await call('GET', `${path}/records`, undefined, v2)));
    const bytes = (text) => Buffer.from(text, 'base64');
    assert.deepEqual(
      read.sort((a, b) => a.partition - b.partition || a.offset - b.offset).map(({ value }) => bytes(value)),
      [Buffer.from('msg1'), Buffer.from('msg2'), Buffer.from('one'), Buffer.from([0, 255])],
    );
    await call('DELETE', path, undefined, v2);
  },
  async 'the broker stops cleanly'() {
    await broker.stop();
  },
};

await runScenarios(scenarios);

async function call(method, path, body, type) {
  const response = await fetch(`${url}${path}`, {
    method,
    headers: { authorization, accept: v2, ...(body === undefined ? {} : { 'content-type': type }) },
    ...(body === undefined ? {} : { body: JSON.stringify(body) }),
  });
  const text = await response.text();
  assert.ok(response.ok, `${method} ${path}: ${response.status} ${text}`);
  return text === '' ? undefined : JSON.parse(text);
}
