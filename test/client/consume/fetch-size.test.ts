import { expect, test } from 'vitest';
import type { LocalClient } from '../../../src/client/local/local-client.ts';
import type { Message } from '../../../src/client/messages.ts';
import { SystemClock } from '../../../src/common/platform/clock.ts';
import { openTopic } from '../../../src/services/http/consume/open-reader.ts';
import { startTestBroker } from '../../support/test-broker.ts';
import { type Before, watchedClient } from '../../support/watched-client.ts';

const MAX_BYTES = 1024 * 1024;

/** Creates a topic whose partitions each have `batches` batches of ten messages. */
async function filled(partitions: number, batches: number, valueBytes: number): Promise<LocalClient> {
  const { broker } = await startTestBroker({ 'num.partitions': String(partitions) });
  const client = broker.localClient();
  const messages = Array.from({ length: 10 * partitions }, (_, at): Message => {
    return { value: 'x'.repeat(valueBytes), partition: at % partitions };
  });
  for (let batch = 0; batch < batches; batch++) await client.produce('t', messages);
  return client;
}

/** Reads a page of up to 50 messages, and returns it with the size limit of each fetch. */
async function page(client: LocalClient, offset: string, onFetch: Before = () => undefined) {
  const sizes: number[] = [];
  watchedClient(client, (request, body) => {
    if (request !== 'FetchRequest') return undefined;
    sizes.push(Reflect.get(body, 'maxBytes'));
    return onFetch(request, body);
  });
  const { reader } = await openTopic(
    't',
    { offset, isolation: 'read_committed' },
    { client, clock: new SystemClock() },
  );
  const messages = await reader.read({ maxMessages: 50, maxBytes: MAX_BYTES, maxWaitMs: 0, rotation: 0 });
  return { messages, sizes, reader };
}

test.each([
  ['one partition', 1, 40],
  ['several partitions with a large backlog', 4, 60],
])('a page of small messages from %s takes one small fetch', async (_name, partitions, batches) => {
  const { messages, sizes, reader } = await page(await filled(partitions, batches, 500), 'earliest');
  expect(messages).toHaveLength(50);
  expect(await reader.hasMore()).toBe(true);
  expect(sizes).toEqual([64 * 1024]);
});

test('a page of large messages is full, also from the middle of a batch', async () => {
  const { messages, sizes } = await page(await filled(1, 20, 4000), '5');
  expect(messages.map(({ offset }) => offset)).toEqual(Array.from({ length: 50 }, (_, at) => 5 + at));
  expect(sizes).toHaveLength(2);
});

test('a page never takes more than the byte limit', async () => {
  const { messages, sizes } = await page(await filled(1, 6, 40_000), 'earliest');
  expect(messages).toHaveLength(20);
  expect(sizes).toEqual([64 * 1024, MAX_BYTES]);
});

test('every partition of a small topic has its share of a page', async () => {
  const { messages } = await page(await filled(3, 20, 500), 'earliest');
  expect(messages.map(({ partition }) => partition)).toEqual(Array.from({ length: 50 }, (_, at) => at % 3));
});

test('the messages of the first fetch are returned if the larger one is throttled', async () => {
  const throttled = { errorCode: 0, throttleTimeMs: 1, responses: [] };
  const { messages } = await page(await filled(1, 20, 4000), 'earliest', (_request, body) =>
    Reflect.get(body, 'maxBytes') > 64 * 1024 ? Promise.resolve(throttled) : undefined,
  );
  expect(messages).toHaveLength(10);
});
