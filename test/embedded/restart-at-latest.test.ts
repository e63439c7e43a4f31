import kafkajs from 'kafkajs';
import { expect, onTestFinished, test } from 'vitest';
import { startBroker } from '../../src/index.ts';
import { eventually } from '../support/eventually.ts';

const records = (length: number) => Array.from({ length }, () => ({ value: 'tea' }));

test.for([
  ['the same topic', false, /skipped 4 records of orders-0 \(offsets 3 to 6\)/],
  ['a re-created topic', true, /skipped the 7 records already in orders/],
] as const)('a group that restarts at the latest offset of %s is told what it has skipped', async ([, isNew, text]) => {
  const broker = await startBroker({ topics: { orders: 1 } });
  onTestFinished(() => broker.close());
  const kafka = new kafkajs.Kafka({ clientId: 'app', brokers: broker.addresses, logLevel: kafkajs.logLevel.NOTHING });
  const runUntilReported = async (expected: RegExp): Promise<void> => {
    const consumer = kafka.consumer({ groupId: 'billing', maxWaitTimeInMs: 100 });
    onTestFinished(() => consumer.disconnect());
    await consumer.subscribe({ topic: 'orders' });
    await consumer.run({ eachMessage: async () => {} });
    await eventually(async () => {
      expect((await broker.findings()).map((finding) => finding.text)).toEqual([expect.stringMatching(expected)]);
    });
    await consumer.disconnect();
  };

  await broker.produce('orders', records(3));
  await runUntilReported(/skipped the 3 records/);
  if (isNew) {
    await broker.deleteTopic('orders');
    await broker.createTopic('orders');
  }
  await broker.produce('orders', records(isNew ? 7 : 4));
  await runUntilReported(text);
});
