import { expect, onTestFinished, test, vi } from 'vitest';
import { BatchView } from '../../../protocol/records/batch.ts';
import { buildBatch } from '../../../protocol/records/builder.ts';
import { readPart } from '../../../src/client/consume/scan.ts';
import { keptBytes } from '../../../src/client/messages.ts';
import * as configs from '../../../src/client/resources/configs.ts';
import { decodedBytes, readResolved } from '../../../src/client/share/dead-letter-log.ts';
import { deadLetterPage, listDeadLetters } from '../../../src/client/share/dead-letters.ts';
import { jobRetention } from '../../../src/client/share/job-retention.ts';
import { Lock } from '../../../src/client/share/lock.ts';
import { Receivers } from '../../../src/client/share/receivers.ts';
import { alterShareOffsets } from '../../../src/client/share/share-offsets.ts';
import { ShareSession } from '../../../src/client/share/share-session.ts';
import { FairPool } from '../../../src/common/collections/fair-pool.ts';
import { SystemClock } from '../../../src/common/platform/clock.ts';
import { inlineRecords } from '../../../src/common/records/inline.ts';
import { MessageMemory, messagePool, reserveTogether } from '../../../src/services/http/messages/message-memory.ts';
import { holdLocked } from '../../../src/services/http/queues/shared-consumers.ts';
import { ConsumerInstances } from '../../../src/services/http/rest-proxy/v2/consumer-instances.ts';
import * as api from '../../support/apis.ts';
import { HTTP_NEVER_MS, NEVER_MS } from '../../support/timeouts.ts';
import { LONG_WAITS, sharedHttp, type TestHttp } from './support.ts';
import { Client } from './websocket-client.ts';

const startHttp = sharedHttp();
const LARGE = 'x'.repeat(100_000);
const RECEIVE = `/queues/t/receive?wait=${HTTP_NEVER_MS}`;
const RECORDS = '/consumers/g/instances/c/records?timeout=30000';

/** Creates topic `t` with one compressed batch for each value. */
async function holding(values: readonly string[], settings = {}): Promise<TestHttp> {
  const locks = {
    'group.share.max.record.lock.duration.ms': '3600000',
    'group.share.record.lock.duration.ms': '3600000',
  };
  const http = await startHttp({ ...LONG_WAITS, ...locks, 'http.stream.heartbeat.ms': String(NEVER_MS), ...settings });
  await http.call('POST', '/topics', { name: 't' });
  const client = await http.connect();
  for (const value of values) {
    const record = { timestamp: Date.now(), key: null, value: Buffer.from(value), headers: [] };
    const partitionData = [{ index: 0, records: buildBatch([record], { compression: 'gzip' }) }];
    await client.request(api.produce, 9, { acks: -1, timeoutMs: NEVER_MS, topicData: [{ name: 't', partitionData }] });
  }
  onTestFinished(() => void vi.restoreAllMocks());
  return http;
}

/** Lets another client use the server's pool. Only an empty pool has room for a gigabyte. */
async function otherClient(http: TestHttp) {
  const created = vi.spyOn(ConsumerInstances.prototype, 'create');
  await http.call('POST', '/consumers/other', {});
  // Clearing the consumer's empty memory reveals its pool.
  const take = vi.spyOn(FairPool.prototype, 'take');
  created.mock.calls[0]![1].memory.clear();
  const memory = new MessageMemory(take.mock.contexts[0] as FairPool, 'other', new SystemClock());
  onTestFinished(() => memory.close());
  const isEmpty = (): boolean => {
    const fits = memory.grow(2 ** 30);
    memory.clear();
    return fits;
  };
  await expect.poll(isEmpty).toBe(true);
  return { isEmpty, fill: () => memory.grow(2 ** 30), leave: () => memory.clear() };
}

/** Repeats a request until it has messages, and adds them to `received`. */
async function poll(http: TestHttp, method: string, path: string, received: unknown[]): Promise<void> {
  while (received.length < 2) {
    const { status, body } = await http.call(method, path);
    expect([200, 503]).toContain(status);
    if (status === 200) received.push(...(body.messages ?? body));
  }
}

async function overSocket(http: TestHttp, path: string, received: unknown[]): Promise<void> {
  const client = await Client.open(http.url + path);
  client.send({ type: 'permit', count: 2 });
  while (received.length < 2) received.push((await client.until(({ type }) => type === 'message')).at(-1));
  client.socket.terminate();
}

/** Each reader receives two messages, and then lets go of them. */
const READERS: Record<string, (http: TestHttp, received: { receipt?: string }[]) => Promise<unknown>> = {
  async 'server-sent events'({ url }, received) {
    let events = '';
    const { body } = await fetch(`${url}/topics/t/stream?offset=earliest`);
    for await (const text of body!.pipeThrough(new TextDecoderStream())) {
      events += text;
      received.splice(0, 2, ...[...events.matchAll(/^data: (.*)\n/gm)].map(([, json]) => JSON.parse(json!)));
      if (received.length === 2) return;
    }
  },
  'a WebSocket consumer': (http, all) => overSocket(http, '/topics/t/consume/ws?offset=earliest', all),
  'a WebSocket group member': (http, all) => overSocket(http, '/topics/t/consume/ws?offset=earliest&group=g', all),
  'a WebSocket worker': (http, all) => overSocket(http, '/queues/t/ws', all),
  async 'an HTTP worker'(http, received) {
    await poll(http, 'POST', RECEIVE, received);
    await http.call('POST', '/queues/t/acknowledge', { receipts: received.map(({ receipt }) => receipt) });
  },
  async 'a REST Proxy consumer'(http, received) {
    await http.call('POST', '/consumers/g', { name: 'c', 'auto.offset.reset': 'earliest' });
    await http.call('POST', '/consumers/g/instances/c/assignments', { partitions: [{ topic: 't', partition: 0 }] });
    await poll(http, 'GET', RECORDS, received);
  },
};

test.for(Object.keys(READERS))('%s gets a large message only once there is memory for it', async (name) => {
  const http = await holding(['small', LARGE]);
  const other = await otherClient(http);
  other.fill();
  const grow = vi.spyOn(MessageMemory.prototype, 'grow');
  const received: { receipt?: string; deliveryCount?: number }[] = [];
  const reading = READERS[name]!(http, received);
  await expect.poll(() => received.length > 0 && grow.mock.results.some(({ value }) => !value)).toBe(true);
  expect(received).toMatchObject([{ offset: 0 }]);
  other.leave();
  await reading;
  expect(received).toMatchObject([{ offset: 0 }, { offset: 1 }]);
  expect(received[1]!.deliveryCount ?? 1).toBe(1);
  await expect.poll(other.isEmpty).toBe(true);
});

test('a locked message is charged until it is acknowledged', async () => {
  const http = await holding([LARGE]);
  const other = await otherClient(http);
  const [{ receipt }] = (await http.call('POST', RECEIVE)).body.messages;
  expect(other.isEmpty()).toBe(false);
  await http.call('POST', '/queues/t/acknowledge', { receipts: [receipt] });
  expect(other.isEmpty()).toBe(true);
});

test("one client's workers hold about 10,000 locks, however small the messages are", () => {
  const pool = messagePool(0);
  const message = { topic: 't', partition: 0, offset: 0, timestamp: 0, key: null, value: null, headers: [] };
  // `holdLocked` uses nothing else of a lock.
  const lock = { onFree() {}, releaseUnused() {} } as Partial<Lock> as Lock;
  const hold = () =>
    holdLocked(
      Array(4000).fill({ message, lock, deliveryCount: 1 }),
      new MessageMemory(pool, 'mallory', new SystemClock()),
    ).length;
  const held = hold() + hold() + hold();
  expect(held).toBeGreaterThan(9000);
  expect(held).toBeLessThan(11_000);
});

test('messages that arrive for a request that has gone are released at once', async () => {
  const http = await holding(['a']);
  const { fetch: fetchShare } = ShareSession.prototype;
  const add = vi.spyOn(Receivers.prototype, 'add');
  let isKept: Promise<boolean> | undefined;
  vi.spyOn(ShareSession.prototype, 'fetch').mockImplementation(async function (this: ShareSession, ...args) {
    const fetched = await fetchShare.apply(this, args);
    if (fetched.deliveries.length === 0 || isKept !== undefined) return fetched;
    const receivers = add.mock.contexts[0] as Receivers;
    for (const receiver of receivers.all) receiver.resolve([]);
    isKept = new Promise((resolve) => setImmediate(() => resolve(receivers.hasUnclaimed)));
    return fetched;
  });
  expect((await http.call('POST', RECEIVE)).body.messages).toEqual([]);
  expect(await isKept).toBe(false);
  expect((await http.call('POST', RECEIVE)).body.messages).toMatchObject([{ value: 'a', deliveryCount: 1 }]);
});

test("a WebSocket consumer's message is charged until it is acknowledged", async () => {
  const http = await holding([LARGE]);
  const other = await otherClient(http);
  const client = await Client.consume(`${http.url}/topics/t/consume/ws?offset=earliest&ack=true`);
  client.send({ type: 'permit', count: 1 });
  await client.next();
  expect(other.isEmpty()).toBe(false);
  client.send({ type: 'ack', id: '0:0' });
  await expect.poll(other.isEmpty).toBe(true);
});

test('a worker decompresses about 4 MiB per fetch, and the other messages lose no attempt', async () => {
  const http = await holding(Array(7).fill('x'.repeat(1_000_000)));
  const first = (await http.call('POST', `${RECEIVE}&max=7`)).body.messages;
  expect(first).toHaveLength(5);
  expect((await http.call('POST', RECEIVE)).body.messages).toMatchObject([{ offset: 5, deliveryCount: 1 }]);
});

test('a worker decodes about 8,000 headers per fetch', async () => {
  const http = await holding([]);
  const job = { timestamp: Date.now(), key: null, value: null, headers: Array(5000).fill({ key: '', value: null }) };
  const partitionData = [{ index: 0, records: buildBatch(Array(6).fill(job), { compression: 'gzip' }) }];
  const client = await http.connect();
  await client.request(api.produce, 9, { acks: -1, timeoutMs: NEVER_MS, topicData: [{ name: 't', partitionData }] });
  expect((await http.call('POST', `${RECEIVE}&max=6`)).body.messages.length).toBe(2);
});

test('a page ends where its JSON would exceed http.max.in.flight.bytes', async () => {
  const http = await holding(Array(3).fill('\0'.repeat(100_000)), { 'http.max.in.flight.bytes': '1000000' });
  const { body } = await http.call('GET', '/consume?topic=t');
  expect([body.messages.length, body.next.offset, body.more]).toEqual([1, '0:1', true]);
});

test('a receipt that is repeated in one request is extended once', async () => {
  const http = await holding(['a']);
  const [{ receipt }] = (await http.call('POST', RECEIVE)).body.messages;
  const acknowledge = vi.spyOn(ShareSession.prototype, 'acknowledge');
  expect((await http.call('POST', '/queues/t/extend', { receipts: Array(5).fill(receipt) })).status).toBe(200);
  expect(acknowledge).toHaveBeenCalledTimes(1);
});

test('empty headers are charged as objects, and the broker never decodes more than 10,000 of them', () => {
  const record = { timestamp: 0, key: null, value: null, headers: Array(10_001).fill({ key: '', value: null }) };
  expect(keptBytes({ ...record, topic: 't', partition: 0, offset: 0 })).toBeGreaterThan(2_000_000);
  expect(() => inlineRecords(new BatchView(buildBatch([record]))).next()).toThrow('more than 10000 headers');
});

test('clients that have filled the pool do not keep a large message from another', () => {
  const pool = messagePool(0);
  for (const stalled of ['a', 'b', 'c'].map((client) => new MessageMemory(pool, client, new SystemClock()))) {
    while (stalled.grow(2 ** 20));
  }
  const other = new MessageMemory(pool, 'other', new SystemClock());
  expect([other.grow(2 ** 23), other.grow(2 ** 23)]).toEqual([true, false]);
});

/** Writes 12 dead letters of queue `t`, each of which takes 18 KB in its batch and over 2 MB once it is decoded. */
async function withHeavyLetters() {
  const http = await holding([]);
  await http.call('POST', '/queues/t/settings', { deadLetterTopic: 'dlq.t' });
  const headers = [
    ...Array(9000).fill({ key: '', value: Buffer.alloc(0) }),
    { key: '__dlq.errors.group', value: Buffer.from('t') },
    { key: 'samsa-dlq-timestamp', value: Buffer.from('0') },
  ];
  const client = http.broker.localClient({});
  onTestFinished(() => client.close());
  for (let count = 0; count < 12; count++) await client.produce('dlq.t', [{ partition: 0, headers }]);
  return client.cluster;
}

test('a page of dead letters is limited by their decoded size', async () => {
  const cluster = await withHeavyLetters();
  expect((await deadLetterPage(cluster, 't', { limit: 1000 })).letters.length).toBeLessThanOrEqual(3);
  expect(await listDeadLetters(cluster, 't', { limit: 1000 })).toHaveLength(12);
});

test("a dead letter's topic and error count toward the memory of its page", async () => {
  const http = await holding([], { 'http.max.in.flight.bytes': String(16 * 1024 ** 2) });
  await http.call('POST', '/queues/t/settings', { deadLetterTopic: 'dlq.t' });
  // JSON needs six characters for each of these, so 1,000 letters would take 36 MB.
  const text = '\x01'.repeat(3000);
  const headers = { '__dlq.errors.group': 't', '__dlq.errors.topic': text, 'samsa-dlq-error': text };
  const entries = Object.entries({ ...headers, 'samsa-dlq-timestamp': '0' });
  const letter = { partition: 0, headers: entries.map(([key, value]) => ({ key, value: Buffer.from(value) })) };
  const client = http.broker.localClient({});
  onTestFinished(() => client.close());
  for (let count = 0; count < 10; count++) await client.produce('dlq.t', Array(100).fill(letter));
  const { status, body } = await http.call('GET', '/queues/t/dead-letters?limit=1000');
  expect(status).toBe(200);
  expect(JSON.stringify(body).length).toBeLessThan(16 * 1024 ** 2);
});

/** Writes 20 letters without a copy, which name a missing record in each partition of the queue's topic. */
async function withBareLetters() {
  const http = await holding([]);
  await http.call('POST', '/topics', { name: 'wide', partitions: 20 });
  await http.call('POST', '/queues/t/settings', { deadLetterTopic: 'dlq.t' });
  const client = http.broker.localClient({});
  onTestFinished(() => client.close());
  const origins = Array.from({ length: 20 }, (_, partition) => ({ topic: 'wide', partition, offset: 0 }));
  await alterShareOffsets(client.cluster, 't', origins);
  const letters = origins.map((origin) => ({
    partition: 0,
    headers: Object.entries({ group: 't', ...origin }).map(([key, value]) => ({
      key: `__dlq.errors.${key}`,
      value: `${value}`,
    })),
  }));
  await client.produce('dlq.t', letters);
  return client.cluster;
}

/** Returns a function that gives the most calls that were made in one event loop iteration. */
function busiestIteration(spied: { mock: { calls: unknown[] } }): () => number {
  let most = 0;
  let before = 0;
  const note = (): number => {
    most = Math.max(most, spied.mock.calls.length - before);
    before = spied.mock.calls.length;
    return most;
  };
  const watch = (): void => {
    note();
    timer = setImmediate(watch);
  };
  let timer = setImmediate(watch);
  onTestFinished(() => clearImmediate(timer));
  return note;
}

test('looking up the originals of dead letters yields to the event loop', async () => {
  const cluster = await withBareLetters();
  const metadata = vi.spyOn(cluster, 'metadata');
  const busiest = busiestIteration(metadata);
  expect((await listDeadLetters(cluster, 't', {})).length).toBe(20);
  expect(metadata.mock.calls.length).toBeGreaterThanOrEqual(20);
  expect(busiest()).toBeLessThan(10);
});

test("looking up the retention of a queue's topics yields to the event loop", async () => {
  const cluster = await withBareLetters();
  const busiest = busiestIteration(vi.spyOn(configs, 'describeConfigs'));
  await jobRetention(cluster, 'new', Array(20).fill('wide'));
  expect(busiest()).toBeLessThan(10);
});

test('a page of dead letters ends when looking up their originals takes long', async () => {
  const cluster = await withBareLetters();
  const metadata = vi.spyOn(cluster, 'metadata');
  const { clock } = cluster.ports;
  const monotonic = clock.monotonic.bind(clock);
  const lookups = () => metadata.mock.calls.filter(([topics]) => topics?.includes('wide')).length;
  vi.spyOn(clock, 'monotonic').mockImplementation(() => monotonic() + (lookups() >= 5 ? 5000 : 0));
  const { letters, next } = await deadLetterPage(cluster, 't', {});
  expect(letters.length).toBeLessThanOrEqual(5);
  expect(next).toBe(letters.at(-1)!.id);
  expect(await listDeadLetters(cluster, 't', {})).toHaveLength(20);
});

test("one read of a queue's retry or dead-letter topic decodes about 8,000 headers", async () => {
  const read = await readPart(await withHeavyLetters(), { topic: 'dlq.t', partition: 0, offset: 0 }, {});
  expect([read.messages.length, read.nextOffset]).toEqual([1, 1]);
  expect(decodedBytes(read)).toBeGreaterThan(2_000_000);
});

test('the event loop runs while resolved dead letters are compared with each partition', async () => {
  const http = await holding([]);
  await http.call('POST', '/topics', { name: 'dlq.t', partitions: 20 });
  await http.call('POST', '/topics', { name: 'dlq.t.resolved', partitions: 1 });
  const client = http.broker.localClient({});
  onTestFinished(() => client.close());
  const bounds = Array.from({ length: 20 }, () => [0, 0] as const);
  const keys = bounds.map((_, partition) => JSON.stringify({ queue: 't', topicId: 'A'.repeat(22), partition }));
  await client.produce(
    'dlq.t.resolved',
    keys.map((key) => ({ key, value: '[]' })),
  );
  let turns = 0;
  const count = (): void => {
    turns++;
    next = setImmediate(count);
  };
  let next: NodeJS.Immediate = setImmediate(count);
  onTestFinished(() => clearImmediate(next));
  const log = { queue: 't', topic: 'dlq.t', topicId: 'B'.repeat(22), isReadCommitted: true, startsAtEarliest: true };
  await readResolved(client.cluster, { ...log, bounds });
  expect(turns).toBeGreaterThanOrEqual(20);
});

test('a receipt that is repeated in one request is acknowledged once', async () => {
  const http = await holding(['a']);
  const [{ receipt }] = (await http.call('POST', RECEIVE)).body.messages;
  const settle = vi.spyOn(Lock.prototype, 'settle');
  const { body } = await http.call('POST', '/queues/t/acknowledge', { receipts: Array(5).fill(receipt) });
  expect(body.results).toEqual(Array(5).fill({ receipt }));
  expect(settle).toHaveBeenCalledTimes(1);
});

test('an unexpected exception in one of several acknowledgements fails the request', async () => {
  const http = await holding(['a', 'b']);
  const received: { receipt?: string }[] = [];
  await poll(http, 'POST', RECEIVE, received);
  vi.spyOn(Lock.prototype, 'settle').mockRejectedValueOnce(new TypeError('a bug'));
  const receipts = received.map(({ receipt }) => receipt);
  expect((await http.call('POST', '/queues/t/acknowledge', { receipts })).status).toBe(500);
});

test('the messages of a page are copied only if they would keep much more memory than their own', () => {
  const fetched = Buffer.alloc(100_000);
  const isCopied = (count: number): boolean => {
    const messages = Array.from({ length: count }, (_, offset) => {
      const value = fetched.subarray(1000 * offset, 1000 * (offset + 1));
      return { topic: 't', partition: 0, offset, timestamp: 0, key: null, value, headers: [] };
    });
    reserveTogether(messages, new MessageMemory(messagePool(0), 'client', new SystemClock()));
    return messages.every(({ value }) => value.buffer !== fetched.buffer);
  };
  expect([isCopied(100), isCopied(10)]).toEqual([false, true]);
});
