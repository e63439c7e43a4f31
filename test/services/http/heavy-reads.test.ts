/**
 * Tests the read limits of ADR 0125 by checking how much work a read does. How long other clients have to wait is
 * measured separately, by the `fairness` suite.
 */
import { connect } from 'node:net';
import { expect, onTestFinished, test, vi } from 'vitest';
import { buildBatch } from '../../../protocol/records/builder.ts';
import type { CompressionType } from '../../../protocol/records/compression.ts';
import type { NewRecord } from '../../../protocol/records/record.ts';
import { readRecords } from '../../../src/client/messages.ts';
import { ShareConsumer } from '../../../src/client/share/share-consumer.ts';
import { TimeBudget } from '../../../src/common/async/time-budget.ts';
import { SystemClock } from '../../../src/common/platform/clock.ts';
import { InlineExecutor } from '../../../src/common/platform/workers/executor.ts';
import { excerptsBy } from '../../../src/common/records/excerpt.ts';
import { Unpacker } from '../../../src/common/records/unpacker.ts';
import * as api from '../../support/apis.ts';
import { eventually } from '../../support/eventually.ts';
import { NEVER_MS } from '../../support/timeouts.ts';
import { sharedHttp, type TestHttp } from './support.ts';
import { Client } from './websocket-client.ts';

const startHttp = sharedHttp();

function record(value: string | Buffer, headerCount = 0): NewRecord {
  const headers = new Array(headerCount).fill({ key: 'h', value: null });
  return { timestamp: Date.now(), key: null, value: Buffer.from(value), headers };
}

/** Creates topic `t` with the same batch in each partition. */
async function holding(all: NewRecord[], partitions = 1, compression: CompressionType = 'gzip'): Promise<TestHttp> {
  const http = await startHttp();
  await http.call('POST', '/topics', { name: 't', partitions });
  const records = buildBatch(all, { compression });
  const topicData = [
    { name: 't', partitionData: Array.from({ length: partitions }, (_, index) => ({ index, records })) },
  ];
  await (await http.connect()).request(api.produce, 9, { acks: -1, timeoutMs: NEVER_MS, topicData });
  return http;
}

test.for(['none', 'gzip'] as const)(
  'a record with more than 10,000 headers is rejected (compression: %s)',
  async (compression) => {
    const http = await holding([record('most', 10_000), record('more', 10_001), record('after')], 1, compression);
    const read = (offset: number) => http.call('GET', `/consume?topic=t&offset=${offset}`);
    expect((await read(0)).body).toMatchObject({
      messages: [{ value: 'most', headers: { h: { length: 10_000 } } }],
      more: true,
    });
    expect(await read(1)).toMatchObject({
      status: 413,
      body: { detail: expect.stringContaining('offset 1 has 10001 headers') },
    });
    expect((await read(2)).body.messages).toMatchObject([{ value: 'after' }]);
  },
);

test('the newest record in a partition that has many records with headers is found without reading all the earlier records', async () => {
  const http = await holding(Array.from({ length: 20 }, (_, at) => record(`${at}`, 10_000)));
  const run = vi.spyOn(http.broker.executor, 'run');
  const { body } = await http.call('GET', '/consume?topic=t&order=newest&max=100');
  expect(body.messages[0].value).toBe('19');
  const excerpts = run.mock.calls.filter(([{ name }]) => name === 'excerpt');
  expect(excerpts[1]![1]).toMatchObject({ input: { fromOffset: 18 } });
  run.mockRestore();
});

test('all partitions in a read share one byte limit, and no partition is starved', async () => {
  const { broker } = await holding([record(Buffer.alloc(600_000))], 6);
  const client = broker.localClient({});
  const partitions = [0, 1, 2, 3, 4, 5].map((partition) => ({ topic: 't', partition, offset: 0 }));
  const read = async () => {
    const fetched = await client.fetch({ partitions, maxBytes: 100_000 });
    expect(fetched.map(({ nextOffset, messages }) => nextOffset - messages.length)).toEqual([0, 0, 0, 0, 0, 0]);
    return fetched.flatMap(({ messages }) => messages.map(({ partition }) => partition));
  };
  expect([await read(), await read(), await read()]).toEqual([
    [0, 1],
    [2, 3],
    [4, 5],
  ]);
});

test('a queue defers records that exceed the byte limit of one read to a later read, without counting a delivery attempt', async () => {
  const http = await holding(new Array(60).fill(record('', 10_000)));
  const consumer = new ShareConsumer(http.broker.localClient({}).cluster, { groupId: 'q', topics: ['t'] });
  const attempts = new Map<string, number>();
  for (let max = 60; attempts.size < 60; max = 2) {
    const deliveries = await consumer.receive({ max, waitMs: 20_000 });
    expect(deliveries.length).toBeLessThanOrEqual(Math.min(max, 52));
    for (const { message, deliveryCount } of deliveries) {
      attempts.set(`${message.partition}:${message.offset}`, deliveryCount);
    }
    await Promise.all(deliveries.map(({ lock }) => lock.settle('accept')));
  }
  await consumer.close();
  expect([...attempts.values()]).toEqual(new Array(60).fill(1));
});

test('unreadable records in a queue do not increase the delivery count of the record that follows them', async () => {
  const http = await holding([...new Array(5).fill(record('', 10_001)), record('innocent')]);
  const { body } = await http.call('POST', '/queues/t/receive?max=6&wait=20000');
  expect(body.messages).toMatchObject([{ value: 'innocent', deliveryCount: 1 }]);
});

test('an oversized record in an aborted transaction does not cause a read_committed read to fail', async () => {
  const http = await startHttp();
  await http.call('POST', '/topics', { name: 't' });
  const client = await http.connect();
  const transactionalId = 'x';
  await client.request(api.findCoordinator, 3, { key: transactionalId, keyType: 1 });
  const init = async () => {
    const response = await client.request(api.initProducerId, 4, { transactionalId, transactionTimeoutMs: 60_000 });
    expect(response.errorCode).toBe(0);
    return response;
  };
  const { producerId, producerEpoch } = await eventually(init);
  const records = buildBatch([record('', 10_001)], {
    producerId,
    producerEpoch,
    baseSequence: 0,
    isTransactional: true,
  });
  const topicData = [{ name: 't', partitionData: [{ index: 0, records }] }];
  await client.request(api.produce, 12, { transactionalId, acks: -1, timeoutMs: NEVER_MS, topicData });
  await http.broker.localClient({}).produce('t', [{ value: 'after' }]);
  await client.request(api.endTxn, 5, { transactionalId, producerId, producerEpoch, committed: false });
  const { body } = await http.call('GET', '/consume?topic=t&isolation=read_committed&wait=20000');
  expect(body.messages).toMatchObject([{ offset: 1, value: 'after' }]);
});

test('a worker thread receives only the bytes of the message that it processes, not the whole fetch response', async () => {
  const http = await holding(new Array(10).fill(record(Buffer.alloc(70_000, 'x'))));
  const run = vi.spyOn(http.broker.executor, 'run');
  expect((await http.call('GET', '/consume?topic=t')).body.messages).toHaveLength(10);
  const [, input] = run.mock.calls.find(([{ name }]) => name === 'message-text')!;
  expect(input).toHaveProperty('message.value.buffer.byteLength', 70_000);
  run.mockRestore();
});

test('a read decodes only one chunk of records per event loop iteration', async () => {
  let nowMs = 0;
  let turns = 0;
  /** A clock that advances so fast that every time slice expires after one step. */
  const clock = new (class extends SystemClock {
    override monotonic = () => nowMs++;
    override nextIteration(run: () => void): void {
      turns++;
      super.nextIteration(run);
    }
  })();
  const excerpt = excerptsBy(new InlineExecutor({ clock: new SystemClock() }))({
    client: 'test',
    signal: new AbortController().signal,
  });
  const unpacker = new Unpacker({ excerpt, timeBudget: new TimeBudget(clock) }, 2 ** 30);
  const wanted = { fromOffset: 0, maxRecords: 2 ** 30, maxBytes: 2 ** 30 };
  const read = async (stored: Buffer) => {
    const bytes = await unpacker.uncompressed(stored, wanted);
    turns = 0;
    return unpacker.run(readRecords({ bytes, fetchOffset: 0, maxMessages: 2 ** 30, abortedTransactions: null }));
  };
  expect((await read(buildBatch(new Array(30_000).fill(record('')), { compression: 'gzip' }))).nextOffset).toBe(20_000);
  expect((await read(buildBatch(new Array(9).fill(record('', 4999))))).nextOffset).toBe(4);
  const { records } = await read(Buffer.concat(new Array(30).fill(buildBatch([record('', 1000)]))));
  expect(records).toHaveLength(30);
  expect(turns).toBeGreaterThanOrEqual(30);
});

test('the conversion of a large message is cancelled when its client disconnects', async () => {
  const http = await holding([record('x'.repeat(100_000))], 1, 'none');
  const { executor } = http.broker;
  const run = executor.run.bind(executor);
  const socket = connect(http.httpPort, '127.0.0.1');
  let isCancelled = false;
  const spy = vi.spyOn(executor, 'run').mockImplementation((job, input, options) => {
    if (job.name !== 'message-text') return run(job, input, options);
    socket.resetAndDestroy();
    return new Promise((_, reject) => {
      options?.signal?.addEventListener('abort', () => {
        isCancelled = true;
        reject(options.signal?.reason);
      });
    });
  });
  onTestFinished(() => spy.mockRestore());
  socket.write('GET /consume?topic=t HTTP/1.1\r\nhost: localhost\r\n\r\n');
  await eventually(() => expect(isCancelled).toBe(true));
});

test('every API serializes large messages in a worker thread and small messages inline', async () => {
  const large = { text: 'é'.repeat(50_000) };
  const http = await holding([record('1'), record(JSON.stringify(large), 1)]);
  const run = vi.spyOn(http.broker.executor, 'run');
  const conversions = () =>
    run.mock.calls.splice(0).filter(([{ name }]) => ['message-text', 'rest-proxy-record'].includes(name)).length;
  const messages = [{ value: { json: 1 } }, { offset: 1, value: { json: large }, headers: { h: null } }];

  expect((await http.call('GET', '/consume?topic=t&format=json')).body).toMatchObject({ messages });
  expect(conversions()).toBe(1);
  expect((await http.call('POST', '/queues/t/receive?max=2&wait=20000&format=json')).body).toMatchObject({ messages });
  expect(conversions()).toBe(1);

  let events = '';
  const stream = await fetch(`${http.url}/topics/t/stream?offset=earliest&format=json`);
  for await (const text of stream.body!.pipeThrough(new TextDecoderStream())) {
    events += text;
    if (events.includes(JSON.stringify(large))) break;
  }
  expect(conversions()).toBe(1);

  for (const path of ['/topics/t/consume/ws?offset=earliest', '/queues/other/ws?topic=t']) {
    const client = await Client.open(`${http.url}${path}&format=json`);
    client.send({ type: 'permit', count: 2 });
    const frames = await client.until(({ offset }) => offset === 1);
    expect(frames.slice(-2)).toMatchObject(messages);
    expect(conversions()).toBe(1);
    client.socket.close();
  }

  await http.call('POST', '/consumers/g', { name: 'c', format: 'json', 'auto.offset.reset': 'earliest' });
  await http.call('POST', '/consumers/g/instances/c/assignments', { partitions: [{ topic: 't', partition: 0 }] });
  expect((await http.call('GET', '/consumers/g/instances/c/records?timeout=30000')).body).toMatchObject([
    { value: 1 },
    { value: large },
  ]);
  expect(conversions()).toBe(1);
});

test('the record size limit applies to uncompressed records, and large batches are walked in a worker thread', async () => {
  const http = await startHttp();
  await http.call('POST', '/topics', { name: 't', partitions: 1, configs: { 'max.message.bytes': '20000000' } });
  const connection = await http.connect();
  const run = vi.spyOn(http.broker.executor, 'run');
  onTestFinished(() => run.mockRestore());
  for (const all of [[record('before'), record(Buffer.alloc(17e6)), record('after')], [record('x'.repeat(3e6))]]) {
    const topicData = [{ name: 't', partitionData: [{ index: 0, records: buildBatch(all) }] }];
    await connection.request(api.produce, 9, { acks: -1, timeoutMs: NEVER_MS, topicData });
  }
  expect(run.mock.calls.filter(([{ name }]) => name === 'preparation')).toHaveLength(1);
  const read = (offset: number) => http.call('GET', `/consume?topic=t&max=1&offset=${offset}`);
  expect((await read(0)).body.messages).toMatchObject([{ value: 'before' }]);
  const { status, body } = await read(1);
  expect([status, body.detail]).toEqual([413, expect.stringContaining('http.consume.max.record.bytes')]);
  expect(run.mock.calls.find(([{ name }]) => name === 'excerpt')?.[2]).toMatchObject({ isLarge: true });
  expect((await read(2)).body.messages).toMatchObject([{ value: 'after' }]);
  expect((await read(3)).body.messages[0].value).toHaveLength(3e6);
});
