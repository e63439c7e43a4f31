import { expect, onTestFinished, test } from 'vitest';
import type { ConsumedMessage } from '../../../src/client/messages.ts';
import { dlqHeader } from '../../../src/client/share/dead-letter-log.ts';
import { fromRetry, retryTopicOf, toRetry } from '../../../src/client/share/retry-topic.ts';
import { startBroker } from '../../../src/index.ts';

test('the retry topic name is valid for any queue name, and different queues get different retry topics', () => {
  expect(retryTopicOf('emails')).toBe('samsa.retry.emails');
  const topics = ['a.b', 'a_b', 'a b', 'a/b', 'x'.repeat(300), 'x'.repeat(301)].map(retryTopicOf);
  for (const topic of topics) expect(topic).toMatch(/^[a-zA-Z0-9._-]{1,249}$/);
  expect(new Set(topics.map((topic) => topic.replaceAll('.', '_'))).size).toBe(topics.length);
});

test('a worker receives a message from the retry topic as a redelivery of the original message', async () => {
  const broker = await startBroker();
  onTestFinished(() => broker.close());
  const headers = [{ key: 'source', value: Buffer.from('shop') }];
  const original = {
    topic: 'emails',
    partition: 3,
    offset: 17,
    timestamp: 5,
    key: null,
    value: Buffer.from('tea'),
    headers,
  };
  await broker.produce('samsa.retry.emails', toRetry(original, 2));

  const message = await new Promise((resolve) => broker.queue('emails', { startAt: 'latest' }).process(resolve));

  expect(message).toMatchObject({ topic: 'emails', partition: 3, offset: 17, timestamp: 5, deliveryCount: 3 });
  expect(message).toHaveProperty('headers', { source: Buffer.from('shop') });
});

test('a header that is too long to be a topic name stays a header, where it counts toward memory limits', () => {
  const message = { partition: 0, offset: 0, timestamp: 0, key: null, value: null, headers: [] };
  const stored = (topic: string): ConsumedMessage => ({
    ...message,
    topic: 'samsa.retry.emails',
    headers: (toRetry({ ...message, topic }, 1).headers as { key: string; value: string }[]).map(({ key, value }) => ({
      key,
      value: Buffer.from(value),
    })),
  });
  expect(fromRetry(stored('x'.repeat(249))).deliveries).toBe(1);
  expect(fromRetry(stored('x'.repeat(250)))).toEqual({ message: stored('x'.repeat(250)), deliveries: 0 });
});

test("a forged dead letter's headers are cut before they become text, which no memory limit counts", () => {
  const headers = [{ key: '__dlq.errors.topic', value: Buffer.alloc(1_000_000, 'x') }];
  const letter = { topic: 'dlq', partition: 0, offset: 0, timestamp: 0, key: null, value: null, headers };
  expect(dlqHeader(letter, 'topic')!.length).toBeLessThan(10_000);
});
