/** 100 tests of a program that uses kafkajs, each on a freshly reset broker. */
import kafkajs from 'kafkajs';
import { startBroker } from 'samsa-kafka';
import { afterAll, beforeEach, expect, test } from 'vitest';

const broker = await startBroker();
const kafka = new kafkajs.Kafka({ brokers: [broker.bootstrapServers], logLevel: kafkajs.logLevel.NOTHING });
const producer = kafka.producer({ createPartitioner: kafkajs.Partitioners.DefaultPartitioner });
await producer.connect();
beforeEach(() => broker.reset());
afterAll(async () => {
  await producer.disconnect();
  await broker.close();
});

test.each(Array.from({ length: 100 }, (_, i) => i))('order %i is the only record in its topic', async (i) => {
  await producer.send({ topic: 'orders', messages: [{ value: `${i}` }] });
  expect((await broker.records('orders')).map(({ value }) => String(value))).toEqual([`${i}`]);
});
