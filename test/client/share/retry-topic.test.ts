import { expect, onTestFinished, test } from 'vitest';
import { retryTopicOf, toRetry } from '../../../src/client/share/retry-topic.ts';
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
