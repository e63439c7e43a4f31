/**
 * Backs the rules for kafkajs in docs/reference/client-bugs.md. Each failure, duplicate and loss comes from a bug in
 * kafkajs 2.2.4: if a later version fails such a test, drop the rule.
 */
import { Kafka, logLevel, type Message, Partitioners, type ProducerConfig, type Sender } from 'kafkajs';
import { afterAll, beforeEach, describe, expect, onTestFinished, test } from 'vitest';
import { startCluster } from '../../src/index.ts';
import { eventually } from '../support/eventually.ts';
import { NEVER_MS } from '../support/timeouts.ts';

const topic = 'orders';
const PARTITIONS = [0, 1, 2];

const cluster = await startCluster({ brokers: 3, topics: { [topic]: PARTITIONS.length } });
beforeEach(() => cluster.reset());
afterAll(() => cluster.close());

/** What an election does to a batch that has been replicated, but not yet acknowledged. */
const STORED_BUT_FAILED = { api: 'Produce', after: true, error: 'NOT_LEADER_OR_FOLLOWER' } as const;

async function connect(config: ProducerConfig = {}) {
  const kafka = new Kafka({
    brokers: cluster.addresses,
    logLevel: logLevel.NOTHING,
    connectionTimeout: NEVER_MS,
    requestTimeout: NEVER_MS,
    retry: { retries: Number.MAX_SAFE_INTEGER, maxRetryTime: 100 },
  });
  const producer = kafka.producer({
    idempotent: true,
    createPartitioner: Partitioners.DefaultPartitioner,
    ...config,
  });
  onTestFinished(() => producer.disconnect());
  await producer.connect();
  return producer;
}

const send = (sender: Sender, ...messages: Message[]) => sender.send({ topic, messages, timeout: NEVER_MS });

const keyed = (value: string): Message => ({ key: 'ada', value });

async function stored(): Promise<string[]> {
  const records = await cluster.records(topic);
  return records.map(({ value }) => String(value));
}

/** Returns a producer whose send of `tea` has failed, although the record was stored. */
async function failedProducer() {
  const producer = await connect({ retry: { retries: 1 } });
  const fault = cluster.faults.inject(STORED_BUT_FAILED);
  await expect(send(producer, keyed('tea'))).rejects.toThrow('not the leader');
  fault.remove();
  return producer;
}

const OUT_OF_ORDER = 'out of order sequence number';

/** Returns the values whose sends have succeeded. */
async function sendAtOnce(sender: Sender, ...values: string[]): Promise<string[]> {
  const results = await Promise.allSettled(values.map((value) => send(sender, keyed(value))));
  return values.filter((_, at) => results[at]!.status === 'fulfilled');
}

describe('a kafkajs send that reuses the sequence numbers of other records fails', () => {
  test('if sends overlap, and the producer can continue', async () => {
    const producer = await connect({ maxInFlightRequests: 1 });
    cluster.faults.inject({ ...STORED_BUT_FAILED, count: 1 });

    const sent = await sendAtOnce(producer, 'tea', 'jam');
    await send(producer, keyed('milk'));

    expect(sent).toHaveLength(1);
    expect(await stored()).toEqual([...sent, 'milk']);
  });

  test('if sends overlap in a transaction', async () => {
    const producer = await connect({ transactionalId: 'shop', maxInFlightRequests: 1 });
    const transaction = await producer.transaction();
    cluster.faults.inject({ ...STORED_BUT_FAILED, count: 1 });

    expect(await sendAtOnce(transaction, 'tea', 'jam')).toHaveLength(1);
    await transaction.abort();
  });

  test('if a retry has moved a record without a key to another partition, and so duplicated it', async () => {
    const producer = await connect();
    cluster.faults.inject({ ...STORED_BUT_FAILED, count: 1 });

    for (const value of ['tea', 'milk']) await send(producer, { value });
    await expect(send(producer, { value: 'sugar' })).rejects.toThrow(OUT_OF_ORDER);

    expect((await stored()).sort()).toEqual(['milk', 'tea', 'tea']);
  });

  test('after a failed send, until that one is repeated', async () => {
    const producer = await failedProducer();
    await producer.disconnect();
    await producer.connect();

    await expect(send(producer, keyed('jam'))).rejects.toThrow(OUT_OF_ORDER);
    await send(producer, keyed('tea'));
    await send(producer, keyed('jam'));

    expect(await stored()).toEqual(['tea', 'jam']);
  });

  test('if it repeats a failed send of an aborted transaction', async () => {
    const producer = await connect({ transactionalId: 'shop', retry: { retries: 1 } });
    const aborted = await producer.transaction();
    const fault = cluster.faults.inject(STORED_BUT_FAILED);
    await expect(send(aborted, keyed('tea'))).rejects.toThrow('not the leader');
    fault.remove();
    await aborted.abort();

    const next = await producer.transaction();

    await expect(send(next, keyed('tea'))).rejects.toThrow(OUT_OF_ORDER);
    await next.abort();
  });
});

describe('a kafkajs producer loses an acknowledged record', () => {
  test.each([true, false])('if one send has several partitions (idempotent: %s)', async (idempotent) => {
    const leaders = await Promise.all(PARTITIONS.map((partition) => cluster.leaderOf(topic, partition)));
    expect(new Set(leaders).size).toBe(3);
    const producer = await connect({ idempotent });
    let responses = 0;
    producer.on(producer.events.REQUEST, ({ payload }) => {
      if (payload.apiName === 'Produce') responses++;
    });
    const barrier = cluster.faults.inject({ api: 'Produce', topic, partition: 0, barrier: true, count: 1 });

    const sending = send(producer, ...PARTITIONS.map((partition) => ({ partition, value: `to ${partition}` })));
    await barrier.whenFired();
    await eventually(() => expect(responses).toBe(2));
    await cluster.kill(leaders[0]!);
    await sending;

    expect((await stored()).sort()).toEqual(['to 1', 'to 2']);
  });
});

test('after a failed send, a kafkajs producer is stuck on batches of another size', async () => {
  const producer = await failedProducer();
  const sendTwo = () => send(producer, keyed('milk'), keyed('sugar'));

  await expect(sendTwo()).rejects.toThrow(OUT_OF_ORDER);
  await expect(sendTwo()).rejects.toThrow(OUT_OF_ORDER);
});

describe('a kafkajs producer that awaits each send to one partition stores each record once', () => {
  test('through errors, lost responses and the death of the leader', async () => {
    const producer = await connect();
    await send(producer, keyed('bread'));
    const [first] = await cluster.waitForRecords(topic);

    cluster.faults.inject({ ...STORED_BUT_FAILED, count: 2 });
    await send(producer, keyed('tea'), keyed('milk'));

    cluster.faults.inject({ api: 'Produce', after: true, disconnect: true, count: 1 });
    await send(producer, keyed('sugar'));

    const barrier = cluster.faults.inject({ api: 'Produce', after: true, barrier: true, count: 1 });
    const sending = send(producer, keyed('jam'));
    await barrier.whenFired();
    await cluster.kill(await cluster.leaderOf(topic, first!.partition));
    await sending;
    await send(producer, keyed('butter'));

    expect(await stored()).toEqual(['bread', 'tea', 'milk', 'sugar', 'jam', 'butter']);
  });

  test('if it is replaced after a failed send', async () => {
    await failedProducer();

    await send(await connect(), keyed('milk'));

    expect(await stored()).toEqual(['tea', 'milk']);
  });
});
