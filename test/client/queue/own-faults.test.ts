/** A fault in one worker or caller must not affect other messages. */
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { afterAll, afterEach, beforeAll, expect, onTestFinished, test } from 'vitest';
import { type EmbeddedBroker, type Message, startBroker } from '../../../src/index.ts';
import { produceEach } from '../../../src/services/http/produce-each.ts';
import { startTestBroker } from '../../support/test-broker.ts';
import { POLL_TIMEOUT_MS } from '../../support/timeouts.ts';

const QUEUE = pathToFileURL(join(import.meta.dirname, '../../../dist/queue/index.js'));
const COMPACTED = { configs: { 'cleanup.policy': 'compact' } };

let broker: EmbeddedBroker;
beforeAll(async () => {
  broker = await startBroker();
});
afterEach(() => broker.reset());
afterAll(() => broker.close());

test.each([
  ['snappy', 'snappy'],
  ['zstd', '@bokuweb/zstd-wasm'],
] as const)(
  'a worker that cannot load the %s codec stops with an error without using up a delivery attempt',
  async (compression, name) => {
    await broker.produce('jobs', { value: 'x'.repeat(100) }, { compression });
    const program = `
    const Module = require('node:module');
    const resolve = Module._resolveFilename;
    Module._resolveFilename = (name, ...rest) => resolve(name === '${name}' ? 'not-installed' : name, ...rest);
    delete require('node:zlib').zstdCompressSync;
    import('${QUEUE}').then(({ queue }) => queue('jobs', { brokers: '${broker.bootstrapServers}' }).process(() => {}));`;
    const ended = await new Promise((resolve) => {
      execFile(process.execPath, ['-e', program], { timeout: POLL_TIMEOUT_MS }, (error, _, stderr) =>
        resolve({ code: error?.code, stderr }),
      );
    });
    expect(ended).toEqual({ code: 1, stderr: expect.stringContaining(`the npm package ${name} does not load`) });
    const [message] = await once(
      broker.queue('jobs').process(() => {}),
      'completed',
    );
    expect(message.deliveryCount).toBe(1);
  },
);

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
