import { CompressionTypes, Kafka, logLevel, Partitioners } from 'kafkajs';
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import { type EmbeddedBroker, startBroker, startCluster } from '../../../src/index.ts';
import { POLL_TIMEOUT_MS } from '../../support/timeouts.ts';

const HOUR_MS = 3_600_000;
const LATER = { 'samsa-delay-ms': String(HOUR_MS) };

let broker: EmbeddedBroker;
beforeAll(async () => {
  broker = await startBroker();
});
afterEach(() => broker.reset());
afterAll(() => broker.close());

const valuesIn = async (from: Pick<EmbeddedBroker, 'consume'>, topic: string) =>
  (await from.consume(topic)).map(({ value }) => String(value));
const eventually = (topic: string, from: Pick<EmbeddedBroker, 'consume'> = broker) =>
  expect.poll(() => valuesIn(from, topic), { timeout: POLL_TIMEOUT_MS });

test('delayed messages are delivered in order of due time and never early, and cancelled messages are not delivered', async () => {
  const jobs = broker.queue<number>('jobs');
  const last = await jobs.add(3, { at: new Date(broker.clock.now() + 3 * HOUR_MS) });
  const cancelled = await jobs.add(2, { delayMs: HOUR_MS });
  await jobs.add(1, { delayMs: HOUR_MS });
  expect((await jobs.add(0)).offset).toBe(0);
  expect([await jobs.cancel(cancelled.id!), await jobs.cancel(cancelled.id!)]).toEqual([true, false]);
  expect(await valuesIn(broker, 'jobs')).toEqual(['0']);
  await broker.clock.advance(2 * HOUR_MS);
  await eventually('jobs').toEqual(['0', '1']);
  await broker.clock.advance(HOUR_MS);
  await eventually('jobs').toEqual(['0', '1', '3']);
  expect(await jobs.cancel(last.id!)).toBe(false);
});

test('a recreated topic does not receive messages scheduled for the deleted topic', async () => {
  await broker.produce('jobs', { value: 'old', delayMs: HOUR_MS });
  await broker.deleteTopic('jobs');
  await broker.produce('jobs', { value: 'new', delayMs: 2 * HOUR_MS });
  await broker.clock.advance(2 * HOUR_MS);
  await eventually('jobs').toEqual(['new']);
});

test('a Kafka producer can schedule records with a header, including in mixed batches and transactions', async () => {
  await broker.createTopic('orders');
  const kafka = new Kafka({ brokers: [`127.0.0.1:${broker.port}`], logLevel: logLevel.NOTHING });
  const options = { transactionalId: 'shop', idempotent: true, createPartitioner: Partitioners.DefaultPartitioner };
  const producer = kafka.producer(options);
  await producer.connect();
  const aborted = await producer.transaction();
  await aborted.send({ topic: 'orders', messages: [{ value: 'aborted', headers: LATER }] });
  await aborted.abort();
  const committed = await producer.transaction();
  const messages = [{ value: 'later', headers: LATER }, { value: 'now' }];
  await committed.send({ topic: 'orders', messages, compression: CompressionTypes.GZIP });
  await committed.send({ topic: 'orders', messages: [{ value: 'next' }] });
  await committed.commit();
  await producer.disconnect();
  await eventually('orders').toEqual(['now', 'next']);
  await broker.clock.advance(HOUR_MS);
  await eventually('orders').toEqual(['now', 'next', 'later']);
});

test('an invalid schedule header is rejected', async () => {
  await expect(broker.produce('jobs', { value: 'v', headers: { 'samsa-delay-ms': 'soon' } })).rejects.toThrow(
    /samsa-delay-ms must be text with a number of milliseconds/,
  );
});

test('delayed messages survive a restart of every broker, and are delivered exactly once', async () => {
  const cluster = await startCluster({ brokers: 3 });
  try {
    const values = Array.from({ length: 100 }, (_, n) => String(n).padEnd(1000));
    await cluster.produce(
      'jobs',
      values.map((value) => ({ value, delayMs: HOUR_MS })),
    );
    for (const node of cluster.brokers) await cluster.restart(node);
    await cluster.clock.advance(HOUR_MS);
    await eventually('jobs', cluster).toEqual(values);
  } finally {
    await cluster.close();
  }
});

test('the error for a delay that is too long states the upper bound', async () => {
  await expect(broker.produce('jobs', { value: 'v', delayMs: 1e15 })).rejects.toThrow(
    'delayMs must be a number of milliseconds from 0 to 999999999999999, not 1000000000000000',
  );
});
