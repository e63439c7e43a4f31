/** 100 tests, each on a freshly reset broker, as in the README example. */
import { startBroker } from 'samsa-kafka';
import { afterAll, beforeEach, expect, test } from 'vitest';

const broker = await startBroker();
beforeEach(() => broker.reset());
afterAll(() => broker.close());

test.each(Array.from({ length: 100 }, (_, i) => i))('greeting %i is the only record in its topic', async (i) => {
  await broker.produce('greetings', { key: 'en', value: `Hello, ${i}` });
  const messages = await broker.consume('greetings', { partition: 0, offset: 0, maxMessages: 2 });
  expect(messages.map(({ value }) => String(value))).toEqual([`Hello, ${i}`]);
});
