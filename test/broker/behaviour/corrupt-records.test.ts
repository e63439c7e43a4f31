/** Checks that no reader receives a record that was corrupted on disk (ADR 0087). */
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Kafka, logLevel } from 'kafkajs';
import { expect, onTestFinished, test } from 'vitest';
import { commitOffsets } from '../../../src/client/groups/committed-offsets.ts';
import { type EmbeddedBroker, startBroker } from '../../../src/index.ts';
import { cli } from '../../cli/commands/support.ts';
import { Client } from '../../services/http/websocket-client.ts';
import { avro, registryAt } from '../../services/schema-registry/support.ts';
import { eventually } from '../../support/eventually.ts';
import { startTestBroker } from '../../support/test-broker.ts';

const SEGMENT = '00000000000000000000.log';
const ERROR = 'corrupt record batch in orders-0 at offset 1';

async function change(path: string, edit: (bytes: Buffer) => void): Promise<void> {
  const bytes = await readFile(path);
  edit(bytes);
  await writeFile(path, bytes);
}

const pay900 = (bytes: Buffer) => void bytes.write('pay 900', bytes.indexOf('pay 100'));

/** Writes three batches of equal size. */
async function writeOrders(broker: EmbeddedBroker, padding = ''): Promise<void> {
  for (const value of ['pay 001', 'pay 100', 'pay 002']) await broker.produce('orders', { value: value + padding });
}

/** Starts a broker with a topic whose segment file was modified on disk after a clean shutdown. */
async function corrupted(edit: (bytes: Buffer) => void = pay900, topic = 'orders', write = writeOrders) {
  const directory = await mkdtemp(join(tmpdir(), 'samsa-test-'));
  const configs = { 'http.listeners': 'http://127.0.0.1:0' };
  const first = await startBroker({ storage: { directory }, topics: { orders: 1 }, configs });
  await write(first);
  await first.close();
  await change(join(directory, `${topic}-0`, SEGMENT), edit);
  const broker = await startBroker({ storage: { directory }, configs });
  onTestFinished(async () => {
    await broker.close();
    await rm(directory, { recursive: true, force: true });
  });
  return broker;
}

test('samsa consume prints the records that precede a corrupt batch and then fails, but can resume from an offset after that batch', async () => {
  const { port } = await corrupted();
  for (const more of [[], ['--group', 'billing']]) {
    const { stdout, stderr, code } = await cli(port, [
      'consume',
      'orders',
      '--offset',
      'earliest',
      '--count',
      '3',
      ...more,
    ]);
    expect({ stdout, code }).toEqual({ stdout: 'pay 001\n', code: 1 });
    expect(stderr).toContain(ERROR);
  }
  const after = await cli(port, ['consume', 'orders', '--partition', '0', '--offset', '2', '--count', '1']);
  expect(after.stdout).toBe('pay 002\n');
});

test('HTTP and the embedded API report a corrupt batch', async () => {
  const broker = await corrupted();
  await expect(broker.records('orders')).rejects.toThrow(ERROR);
  const response = await fetch(`${broker.httpUrl}/consume?topic=orders&offset=1`);
  expect(await response.json()).toMatchObject({ error: 'CORRUPT_MESSAGE', detail: expect.stringContaining(ERROR) });
});

async function get(url: string, accept = 'application/json'): Promise<string> {
  return (await fetch(url, { headers: { accept } })).text();
}

/** Returns the frames up to the first error or the last record. */
async function overWebSocket({ httpUrl }: EmbeddedBroker, query: string): Promise<string> {
  const client = await Client.open(`${httpUrl}/topics/orders/consume/ws?${query}`);
  client.send({ type: 'permit', count: 3 });
  return JSON.stringify(await client.until((frame) => /corrupt|pay 002/.test(JSON.stringify(frame))));
}

async function overRestProxy({ httpUrl }: EmbeddedBroker): Promise<string> {
  const headers = { 'content-type': 'application/vnd.kafka.v2+json' };
  const post = (path: string, body: object) =>
    fetch(`${httpUrl}/consumers/billing${path}`, { method: 'POST', headers, body: JSON.stringify(body) });
  await post('', { name: 'a', format: 'binary' });
  await post('/instances/a/assignments', { partitions: [{ topic: 'orders', partition: 0 }] });
  await post('/instances/a/positions', { offsets: [{ topic: 'orders', partition: 0, offset: 1 }] });
  const url = `${httpUrl}/consumers/billing/instances/a/records?timeout=30000`;
  return get(url, 'application/vnd.kafka.binary.v2+json');
}

async function registerSchemas({ schemaRegistryUrl }: EmbeddedBroker): Promise<void> {
  await registryAt(schemaRegistryUrl)('POST /subjects/a/versions', avro([{ name: 'a', type: 'int', doc: 'pay 100' }]));
}

interface Reader {
  readonly name: string;
  readonly read: (broker: EmbeddedBroker) => Promise<string>;
  readonly topic?: string;
  readonly write?: typeof writeOrders;
}

test.each<Reader>([
  { name: 'a WebSocket consumer', read: (broker) => overWebSocket(broker, 'offset=earliest') },
  { name: 'a WebSocket group member', read: (broker) => overWebSocket(broker, 'offset=earliest&group=billing') },
  { name: 'a search', read: ({ httpUrl }) => get(`${httpUrl}/consume?topic=orders&offset=1&search=pay`) },
  { name: 'the REST Proxy', read: overRestProxy },
  {
    name: 'the schema registry',
    topic: '_schemas',
    write: registerSchemas,
    read: ({ schemaRegistryUrl }) => get(`${schemaRegistryUrl}/subjects/a/versions/1`),
  },
])('$name reports a corrupt batch instead of serving it', async ({ read, topic = 'orders', write }) => {
  const response = await read(await corrupted(pay900, topic, write));
  expect(response).toContain(`corrupt record batch in ${topic}-0`);
  expect(response).not.toContain('pay 900');
  expect(response).not.toContain(btoa('pay 900'));
});

test('a corrupt base offset is detected even though the batch checksum does not cover it', async () => {
  const broker = await corrupted((bytes) => bytes.writeBigInt64BE(2n, bytes.length / 3));
  await expect(broker.records('orders')).rejects.toThrow(ERROR);
});

test('a queue stops before a corrupt message until the loss is accepted, and dead-letters nothing', async () => {
  const broker = await corrupted();
  const queue = broker.queue('orders', { startAt: 'earliest', attempts: 2, deadLetterTopic: 'dlq.orders' });
  const handled: string[] = [];
  queue.process((message) => handled.push(message.text())).on('warning', () => {});
  await eventually(() => expect(handled).toEqual(['pay 001']));
  await acceptCorruption(broker);
  await eventually(() => expect(handled).toEqual(['pay 001', 'pay 002']));
  expect(await broker.records('dlq.orders')).toEqual([]);
});

/** Waits until `samsa cluster` reports the corrupt batch, and follows its advice. */
async function acceptCorruption({ port }: EmbeddedBroker): Promise<void> {
  const stdout = expect.stringContaining('orders-0: records are corrupt at offset 1');
  await eventually(async () => expect(await cli(port, ['cluster'])).toMatchObject({ code: 1, stdout }));
  expect(await cli(port, ['cluster', 'accept-loss', 'orders', '--yes'])).toMatchObject({ code: 0 });
}

test.each([
  ['from memory', ''],
  ['with sendfile', ' '.repeat(200_000)],
])('kafkajs, which verifies nothing, stops before a corrupt batch that would be sent %s', async (_, padding) => {
  const broker = await corrupted(pay900, 'orders', (first) => writeOrders(first, padding));
  const kafka = new Kafka({ brokers: [`127.0.0.1:${broker.port}`], logLevel: logLevel.NOTHING });
  const consumer = kafka.consumer({ groupId: 'billing', maxWaitTimeInMs: 100 });
  onTestFinished(() => consumer.disconnect());
  const received: string[] = [];
  await consumer.subscribe({ topic: 'orders', fromBeginning: true });
  await consumer.run({ eachMessage: async ({ message }) => void received.push(String(message.value).trim()) });
  await eventually(() => expect(received).not.toEqual([]));
  expect(received).toEqual(['pay 001']);
  await acceptCorruption(broker);
  await eventually(() => expect(received).toEqual(['pay 001', 'pay 002']));
});

test('a coordinator does not load its state from a corrupt batch', async () => {
  const settings = { 'offsets.topic.num.partitions': '1' };
  const { broker, directory, stop } = await startTestBroker(settings);
  const client = broker.localClient();
  await client.produce('orders', [{ value: 'a' }]);
  await commitOffsets(client.cluster, 'pay 100', [{ topic: 'orders', partition: 0, offset: 1 }]);
  await stop();
  await change(join(directory, '__consumer_offsets-0', SEGMENT), pay900);
  const lines: string[] = [];
  await startTestBroker(settings, directory, lines);
  await eventually(() => expect(lines.join()).toContain('failed to load a coordinator partition'));
});

test('an HTTP worker gets an error instead of an empty response while a corrupt batch stops its queue', async () => {
  const { httpUrl } = await corrupted();
  await eventually(async () => {
    const response = await fetch(`${httpUrl}/queues/orders/receive?wait=100`, { method: 'POST' });
    expect(await response.json()).toMatchObject({ error: 'CORRUPT_MESSAGE', detail: expect.stringContaining(ERROR) });
  });
});
