/** Measures the waits of kafkajs for `waits.ts`. */
import kafkajs from 'kafkajs';
import { startBroker } from '../../src/index.ts';

const ROUNDS = Number(process.env.ROUNDS);

await using broker = await startBroker({ topics: { orders: 2 } });
broker.waitTimeoutMs = 30_000;
const kafka = new kafkajs.Kafka({ brokers: broker.addresses, logLevel: kafkajs.logLevel.NOTHING });

async function startMember() {
  const consumer = kafka.consumer(broker.consumerConfig('kafkajs', { groupId: 'billing' }));
  const member = { partitions: 0, close: () => consumer.disconnect() };
  consumer.on(consumer.events.GROUP_JOIN, ({ payload }) => {
    member.partitions = payload.memberAssignment.orders?.length ?? 0;
  });
  await consumer.subscribe({ topic: 'orders', fromBeginning: true });
  await consumer.run({ eachMessage: async () => {} });
  return member;
}

async function measure<T>(wait: string, work: () => Promise<T>): Promise<T> {
  const startedAt = performance.now();
  const result = await work();
  console.log(`wait;kafkajs;${wait};${performance.now() - startedAt}`);
  return result;
}

const until = (condition: () => boolean) => broker.waitFor(condition, { interval: 1 });

const first = await startMember();
for (let round = 0; round < ROUNDS; round++) {
  await broker.produce('orders', { value: 'tea' });
  await measure('commit', () => broker.waitForConsumerGroup('billing'));

  const second = await measure('join', async () => {
    const member = await startMember();
    await until(() => member.partitions === 1 && first.partitions === 1);
    return member;
  });
  await second.close();
  await measure('takeover', () => until(() => first.partitions === 2));

  await broker.assertNoFindings();
  await measure('reset', () => broker.reset());
  await broker.produce('orders', { value: 'milk' });
  await broker.waitForConsumerGroup('billing');
}
await first.close();
