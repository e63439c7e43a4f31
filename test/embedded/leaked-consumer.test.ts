/** A consumer that a failed test has left running must not make the next tests fail, or must be named if it does. */
import kafkajs from 'kafkajs';
import { afterAll, beforeAll, beforeEach, describe, expect, onTestFinished, test } from 'vitest';
import { type EmbeddedBroker, type EmbeddedCluster, startBroker, startCluster } from '../../src/index.ts';
import { NEVER_MS, POLL_TIMEOUT_MS } from '../support/timeouts.ts';

const EXISTS = { error: 'TOPIC_ALREADY_EXISTS' };

describe.each([
  ['broker', () => startBroker()],
  ['cluster', () => startCluster()],
])('after a reset of a %s with a leaked consumer', (_, start) => {
  let samsa: EmbeddedBroker | EmbeddedCluster;
  let kafka: kafkajs.Kafka;
  let leaked: kafkajs.Consumer;
  const received: string[] = [];

  beforeAll(async () => {
    samsa = await start();
    samsa.waitTimeoutMs = POLL_TIMEOUT_MS;
    const timeouts = { connectionTimeout: NEVER_MS, requestTimeout: NEVER_MS };
    const logLevel = kafkajs.logLevel.NOTHING;
    kafka = new kafkajs.Kafka({ clientId: 'leaked', brokers: samsa.addresses, logLevel, ...timeouts });
    await samsa.createTopic('payments');
    leaked = kafka.consumer({ groupId: 'billing', maxWaitTimeInMs: 100 });
    await leaked.subscribe({ topic: 'payments' });
    await leaked.run({ eachMessage: async ({ message }) => void received.push(String(message.value)) });
  });
  beforeEach(async () => {
    await samsa.waitFor(() => samsa.trace({ api: 'Fetch' }).length > 0);
    await samsa.reset();
    received.length = 0;
  });
  afterAll(async () => {
    await leaked.disconnect();
    await samsa.close();
  });

  test('a timeout names the consumer and the first reset that it has survived', async () => {
    await samsa.produce('payments', { value: 'tea' });
    await samsa.waitForConsumerGroup('billing');
    await expect(samsa.waitFor(() => false, 0)).rejects.toThrow(
      'Client leaked has survived reset 1, and holds payments-0 in group billing.',
    );
  });

  test('its topic can be created once, with configs, and the consumer receives the records', async () => {
    await expect(samsa.createTopic('payments', { configs: { 'retention.ms': 'soon' } })).rejects.toMatchObject({
      error: 'INVALID_CONFIG',
    });
    await samsa.createTopic('payments', { configs: { 'cleanup.policy': 'compact' } });
    await expect(samsa.createTopic('payments')).rejects.toMatchObject(EXISTS);
    await samsa.produce('payments', { key: 'ada', value: 'tea' });
    await samsa.compact('payments');
    await samsa.waitFor(() => expect(received).toEqual(['tea']));
  });

  test('its topic exists once a test has written to it', async () => {
    await samsa.produce('payments', { value: 'tea' });
    await expect(samsa.createTopic('payments')).rejects.toMatchObject(EXISTS);
    expect(await samsa.records('payments')).toHaveLength(1);
  });

  test('a client can create its topic with another size', async () => {
    const admin = kafka.admin();
    onTestFinished(() => admin.disconnect());
    const topics = [{ topic: 'payments', numPartitions: 3 }];
    expect(await admin.createTopics({ topics, validateOnly: true, waitForLeaders: false })).toBe(true);
    expect((await samsa.getTopicMetadata('payments')).partitions).toHaveLength(1);
    expect(await admin.createTopics({ topics })).toBe(true);
    await samsa.waitFor(async () => expect((await samsa.getTopicMetadata('payments')).partitions).toHaveLength(3));
  });
});
