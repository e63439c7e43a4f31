import kafkajs from 'kafkajs';
import { expect, onTestFinished, test } from 'vitest';
import { startBroker } from '../../src/index.ts';
import * as api from '../support/apis.ts';
import { RawClient } from '../support/raw-client.ts';

test.for([
  ['consumer', false],
  ['producer', true],
] as const)('a group waits for a missing topic only if a consumer has looked it up: %s', async ([, isProducer]) => {
  const broker = await startBroker({ topics: { orders: 1 }, configs: { 'auto.create.topics.enable': 'false' } });
  onTestFinished(() => broker.close());
  const kafka = new kafkajs.Kafka({ clientId: 'app', brokers: broker.addresses, logLevel: kafkajs.logLevel.NOTHING });
  const consumer = kafka.consumer({ groupId: 'billing', maxWaitTimeInMs: 100 });
  onTestFinished(() => consumer.disconnect());
  await consumer.subscribe({ topic: 'orders', fromBeginning: true });
  await consumer.run({ eachMessage: async () => {} });

  // librdkafka names a missing topic only in its Metadata requests.
  const client = await RawClient.connect(broker.port);
  onTestFinished(() => client.close());
  await client.request(api.apiVersions, 3, { clientSoftwareName: 'librdkafka', clientSoftwareVersion: '2' }, 'app');
  const topics = [{ name: 'orders' }, { name: 'refunds' }];
  await client.request(api.metadata, 9, { topics, allowAutoTopicCreation: isProducer }, 'app');
  await broker.createTopic('refunds');
  await broker.waitForConsumerGroup('billing');

  await broker.produce('refunds', { value: 'refund' });
  const outcome = await broker
    .waitForConsumerGroup('billing', isProducer ? undefined : 1000)
    .then(() => 'done', String);
  expect(outcome).toMatch(isProducer ? /^done$/ : /has not read all of refunds-0/);
});
