/** Common steps with kafkajs. Each one connects and disconnects its own client. */
import assert from 'node:assert/strict';
import type { Admin, IResourceConfigEntry, Kafka, KafkaMessage, ProducerConfig, ProducerRecord } from 'kafkajs';
import { fresh } from '../../harness/random.ts';
import { until } from '../../harness/wait.ts';
import { codecOf, recordAt, recordCount, verify } from '../records.ts';
import { COMPRESSION } from './codecs.ts';

export async function withAdmin<T>(kafka: Kafka, work: (admin: Admin) => Promise<T>): Promise<T> {
  const admin = kafka.admin();
  await admin.connect();
  try {
    return await work(admin);
  } finally {
    await admin.disconnect();
  }
}

export async function newTopic(kafka: Kafka, numPartitions = 1, configEntries: IResourceConfigEntry[] = []) {
  const topic = fresh('kafkajs');
  await withAdmin(kafka, async (admin) => {
    assert.equal(
      await admin.createTopics({ topics: [{ topic, numPartitions, configEntries }], waitForLeaders: false }),
      true,
    );
  });
  return topic;
}

export async function send(kafka: Kafka, batch: ProducerRecord, options: ProducerConfig = {}) {
  const producer = kafka.producer(options);
  await producer.connect();
  try {
    return await producer.send(batch);
  } finally {
    await producer.disconnect();
  }
}

/** Reads the first `count` messages of a topic, using a new group. */
export async function readFrom(kafka: Kafka, topic: string, count: number, groupId = fresh('reader')) {
  // Shorten the fetch wait. A consumer cannot disconnect until its in-flight fetch returns, which by default takes 5 s
  // when there are no records.
  const consumer = kafka.consumer({ groupId, maxWaitTimeInMs: 100 });
  const messages: KafkaMessage[] = [];
  await consumer.connect();
  await consumer.subscribe({ topics: [topic], fromBeginning: true });
  await consumer.run({ eachMessage: async ({ message }) => void messages.push(message) });
  await until(`${count} messages of ${topic}`, () => messages.length >= count);
  await consumer.disconnect();
  assert.equal(messages.length, count);
  return messages;
}

/** Creates a topic, and writes the records of `records.ts` to it. */
export async function produceRecords(kafka: Kafka, topic: string): Promise<void> {
  await withAdmin(kafka, (admin) => admin.createTopics({ topics: [{ topic, numPartitions: 1 }] }));
  const producer = kafka.producer();
  await producer.connect();
  const messages = Array.from({ length: recordCount }, (_, offset) => {
    const { key, value, headers, timestamp } = recordAt(topic, offset);
    return { key, value, headers: Object.fromEntries(headers), timestamp: String(timestamp), partition: 0 };
  });
  const compression = COMPRESSION[codecOf(topic)];
  for (let start = 0; start < recordCount; start += 40) {
    await producer.send({ topic, compression, messages: messages.slice(start, start + 40) });
  }
  await producer.disconnect();
}

/** Verifies that a topic has the records of `records.ts`. */
export async function consumeRecords(kafka: Kafka, topic: string): Promise<void> {
  for (const [offset, message] of (await readFrom(kafka, topic, recordCount)).entries()) {
    assert.equal(Number(message.offset), offset);
    const { key, value, timestamp, headers = {} } = message;
    verify(topic, offset, { key, value, timestamp: Number(timestamp), headers: Object.entries(headers) });
  }
}

/** Verifies that the first produce creates its topic. */
export async function produceToUnknownTopic(kafka: Kafka): Promise<void> {
  const topic = fresh('kafkajs-auto');
  const messages = ['a', 'b', 'c'].map((value) => ({ key: value, value }));
  await send(kafka, { topic, messages }, { allowAutoTopicCreation: true });
  await readFrom(kafka, topic, messages.length);
}
