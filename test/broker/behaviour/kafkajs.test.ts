/**
 * Tests the broker over TCP with an unmodified KafkaJS client. Other clients and longer scenarios are in
 * `compat-tests/`.
 */
import { Kafka, logLevel, Partitioners } from 'kafkajs';
import { expect, onTestFinished, test } from 'vitest';
import { freePort } from '../../../compat-tests/harness/ports.ts';
import { startTestBroker } from '../../support/test-broker.ts';
import { NEVER_MS } from '../../support/timeouts.ts';

const topic = 'orders';
const groupId = 'billing';

async function produce(kafka: Kafka, valuesByPartition: string[][]): Promise<void> {
  const producer = kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner });
  await producer.connect();
  const messages = valuesByPartition.flatMap((values, partition) => values.map((value) => ({ partition, value })));
  await producer.send({ topic, acks: -1, timeout: NEVER_MS, messages });
  await producer.disconnect();
}

/**
 * Joins the group, consumes `count` records while committing after each one, and then leaves. Returns the records as
 * `partition@offset value`.
 */
async function consume(kafka: Kafka, count: number): Promise<string[]> {
  const consumer = kafka.consumer({ groupId, sessionTimeout: NEVER_MS, maxWaitTimeInMs: 50 });
  onTestFinished(() => consumer.disconnect());
  await consumer.subscribe({ topic, fromBeginning: true });
  const records: string[] = [];
  await new Promise<void>((resolve, reject) => {
    consumer.on(consumer.events.CRASH, ({ payload }) => reject(payload.error));
    const running = consumer.run({
      autoCommit: false,
      eachMessage: async ({ partition, message: { offset, value } }) => {
        await consumer.commitOffsets([{ topic, partition, offset: String(Number(offset) + 1) }]);
        if (records.push(`${partition}@${offset} ${value}`) === count) resolve();
      },
    });
    running.catch(reject);
  });
  await consumer.disconnect();
  return records.sort();
}

test('a kafkajs consumer group resumes at its committed offsets after a broker restart', async () => {
  const address = `127.0.0.1:${await freePort()}`;
  const broker = await startTestBroker({
    listeners: `PLAINTEXT://${address}`,
    'num.partitions': '2',
    'group.initial.rebalance.delay.ms': '0',
  });
  const kafka = new Kafka({
    brokers: [address],
    logLevel: logLevel.NOTHING,
    connectionTimeout: NEVER_MS,
    requestTimeout: NEVER_MS,
  });
  const admin = kafka.admin();
  await admin.createTopics({ topics: [{ topic }], timeout: NEVER_MS, waitForLeaders: false });
  await admin.disconnect();

  await produce(kafka, [['a', 'b'], ['c']]);
  expect(await consume(kafka, 3)).toEqual(['0@0 a', '0@1 b', '1@0 c']);
  await produce(kafka, [['before the restart']]);

  await broker.restart();

  await produce(kafka, [[], ['after the restart']]);
  expect(await consume(kafka, 2)).toEqual(['0@2 before the restart', '1@1 after the restart']);
});
