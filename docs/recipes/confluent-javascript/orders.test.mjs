import assert from 'node:assert/strict';
import { after, beforeEach, test } from 'node:test';
import confluent from '@confluentinc/kafka-javascript';
import { startBroker } from 'samsa-kafka';

const broker = await startBroker({ topics: { orders: 1 } });
beforeEach(() => broker.reset());
after(() => broker.close());

const kafka = new confluent.KafkaJS.Kafka({ kafkaJS: { brokers: [broker.bootstrapServers] } });

test('an order is stored once, although its acknowledgement is lost', async () => {
  const fault = broker.faults.inject({ api: 'Produce', topic: 'orders', after: true, disconnect: true, count: 1 });
  const producer = kafka.producer({ kafkaJS: { idempotent: true } });
  await producer.connect();
  try {
    await producer.send({ topic: 'orders', messages: [{ value: 'tea' }] });
  } finally {
    await producer.disconnect();
  }

  assert.equal(fault.fired, 1);
  assert.equal((await broker.records('orders')).length, 1);
});

test('an order is billed, and its offset is committed', async () => {
  const bills = [];
  const consumer = kafka.consumer({ kafkaJS: { groupId: 'billing', fromBeginning: true } });
  await consumer.connect();
  try {
    await consumer.subscribe({ topics: ['orders'] });
    await consumer.run({ eachMessage: async ({ message }) => bills.push(String(message.value)) });
    await broker.produce('orders', { value: 'milk' });
    await broker.waitFor(() => assert.deepEqual(bills, ['milk']), { timeout: 30_000 });
  } finally {
    await consumer.disconnect();
  }

  assert.equal((await broker.committedOffsets('billing'))[0].offset, 1);
});
