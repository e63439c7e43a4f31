/** Checks that an error caused by one worker or caller does not affect other messages. */
import { afterAll, afterEach, beforeAll, expect, onTestFinished, test } from 'vitest';
import { type EmbeddedBroker, type Message, startBroker } from '../../../src/index.ts';
import { produceEach } from '../../../src/services/http/produce/produce-each.ts';
import { startTestBroker } from '../../support/test-broker.ts';

const COMPACTED = { configs: { 'cleanup.policy': 'compact' } };

let broker: EmbeddedBroker;
beforeAll(async () => {
  broker = await startBroker();
});
afterEach(() => broker.reset());
afterAll(() => broker.close());

test.each<[string, unknown]>([
  ['a NaN partition', { key: 'k', partition: Number.NaN }],
  ['a fractional partition', { key: 'k', partition: 0.5 }],
  ['a string as the partition', { key: 'k', partition: '0' }],
  ['a partition outside the int32 range', { key: 'k', partition: 2 ** 40 }],
  ['a timestamp outside the int64 range', { key: 'k', timestamp: 1e300 }],
  ['a timestamp that the broker rejects', { key: 'k', timestamp: Date.UTC(2200, 0) }],
  ['a header without a key', { key: 'k', headers: [{ value: 'v' }] }],
  ['no key for a compacted topic', { value: 'v' }],
  ['a null message', null],
])('a send with %s fails without affecting other sends', async (_, invalid) => {
  await broker.createTopic('jobs', COMPACTED);
  const jobs = broker.queue('jobs');
  // The first message is sent in its own request, and the rest share the next one.
  const messages = [{ key: 'a' }, { key: 'b' }, invalid as Message, { key: 'c' }];
  const results = await Promise.allSettled(messages.map((message) => jobs.send(message)));
  expect(results).toMatchObject([
    { value: { offset: 0 } },
    { value: { offset: 1 } },
    { status: 'rejected' },
    { value: { offset: 2 } },
  ]);
});

test('mutating a message after send() does not change what is written', async () => {
  const jobs = broker.queue('jobs');
  const message = { value: '' };
  const sends = ['a', 'b', 'c'].map((value) => jobs.send(Object.assign(message, { value })));
  await Promise.all(sends);
  expect((await broker.consume('jobs')).map(({ value }) => String(value))).toEqual(['a', 'b', 'c']);
});

test('a rejected record from an HTTP stream or WebSocket does not fail other records', async () => {
  const client = (await startTestBroker()).broker.localClient();
  onTestFinished(() => client.close());
  await client.createTopics([{ name: 'jobs', ...COMPACTED }]);
  expect(await produceEach(client, 'jobs', [{ key: 'a' }, { value: 'no key' }, { key: 'b' }])).toMatchObject([
    { offset: 0, error: null },
    { error: { error: 'INVALID_RECORD' } },
    { offset: 1, error: null },
  ]);
});

test('a handler that modifies its message does not change the retry', async () => {
  const jobs = broker.queue('jobs', { retryDelayMs: 1, attempts: 2 });
  await jobs.send({ key: 'key', value: 'value', headers: { name: 'header' } });
  const retried = await new Promise((resolve) => {
    jobs
      .process(({ key, value, headers, deliveryCount }) => {
        const buffers = [key, value, headers.name] as Buffer[];
        if (deliveryCount === 2) return resolve(buffers.map(String));
        for (const buffer of buffers) buffer.fill('x');
        throw new Error('failed');
      })
      .on('failed', () => {});
  });
  expect(retried).toEqual(['key', 'value', 'header']);
});

test.each([Object.create(null), { name: Symbol('name'), message: Object.create(null) }])(
  'a thrown value that cannot be converted to text fails the attempt (%#)',
  async (thrown) => {
    const jobs = broker.queue('jobs');
    await jobs.send({ value: 'a' });
    const event = await new Promise((resolve) => {
      jobs
        .process(() => Promise.reject(thrown))
        .on('failed', () => resolve('failed'))
        .on('lost', () => resolve('lost'));
    });
    expect(event).toBe('failed');
  },
);
