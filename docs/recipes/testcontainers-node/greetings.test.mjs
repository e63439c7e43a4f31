import assert from 'node:assert/strict';
import { test } from 'node:test';
import { KafkaContainer } from '@testcontainers/kafka';
import { Kafka } from 'kafkajs';

test('a greeting comes back', async (t) => {
  const container = await new KafkaContainer('samsa-testcontainers:8.0.0').start();
  const kafka = new Kafka({ brokers: [`${container.getHost()}:${container.getMappedPort(9093)}`] });
  const producer = kafka.producer();
  const consumer = kafka.consumer({ groupId: 'readers' });
  t.after(async () => {
    await Promise.all([producer.disconnect(), consumer.disconnect()]);
    await container.stop();
  });

  await producer.connect();
  await producer.send({ topic: 'greetings', messages: [{ value: 'Hello' }] });
  await consumer.subscribe({ topic: 'greetings', fromBeginning: true });
  const { message } = await new Promise((resolve) => consumer.run({ eachMessage: async (each) => resolve(each) }));
  assert.equal(String(message.value), 'Hello');
});
