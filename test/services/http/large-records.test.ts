import { expect, onTestFinished, test } from 'vitest';
import { buildBatch } from '../../../protocol/records/builder.ts';
import { startBroker } from '../../../src/index.ts';
import * as api from '../../support/apis.ts';
import { linesLogger } from '../../support/lines-logger.ts';
import { HTTP_NEVER_MS, NEVER_MS, POLL_TIMEOUT_MS } from '../../support/timeouts.ts';
import { callOn, LONG_WAITS, startHttp } from './support.ts';
import { Client } from './websocket-client.ts';

const LARGE = 'x'.repeat(5_000_000);

async function withLargeRecord(configs: Record<string, number>, compression: 'none' | 'gzip') {
  const broker = await startBroker({ configs: { ...configs, 'http.listeners': 'http://127.0.0.1:0' } });
  onTestFinished(() => broker.close());
  await broker.createTopic('t', { numPartitions: 1, configs: { 'max.message.bytes': 6_000_000 } });
  await broker.produce('t', { value: LARGE }, { compression });
  return broker.httpUrl;
}

test.each(['none', 'gzip'] as const)(
  'a record that its topic accepts can be exported, and read over a WebSocket, with compression %s',
  async (compression) => {
    const url = await withLargeRecord({}, compression);

    const { body } = await callOn(url, 'GET', '/consume?topic=t&raw=true');
    expect(body.messages[0].value === LARGE).toBe(true);
    const client = await Client.consume(`${url}/topics/t/consume/ws?offset=earliest`);
    client.send({ type: 'permit', count: 1 });
    const [frame] = await client.next();
    expect(frame.value === LARGE).toBe(true);
  },
);

test("a limit for reading that is set wins over the topic's limit", async () => {
  const url = await withLargeRecord({ 'http.consume.max.record.bytes': 4_194_304 }, 'none');
  expect((await callOn(url, 'GET', '/consume?topic=t')).status).toBe(413);
});

test('a record that is too large when decompressed is rejected with its offset, and adjacent records remain readable', async () => {
  const http = await startHttp({ 'http.consume.max.record.bytes': '100000' });
  await http.call('POST', '/topics', { name: 't', partitions: 1 });
  const values = [Buffer.from('before'), Buffer.alloc(2_000_000), Buffer.from('after')];
  const records = buildBatch(
    values.map((value) => ({ timestamp: Date.now(), key: null, value })),
    { compression: 'gzip' },
  );
  const topicData = [{ name: 't', partitionData: [{ index: 0, records }] }];
  await (await http.connect()).request(api.produce, 9, { acks: -1, timeoutMs: NEVER_MS, topicData });
  const read = (offset: number) => http.call('GET', `/consume?topic=t&offset=${offset}`);
  expect((await read(0)).body).toMatchObject({ messages: [{ value: 'before' }], more: true });
  expect(await read(1)).toMatchObject({
    status: 413,
    body: { detail: expect.stringMatching(/offset 1 .*http\.consume\.max\.record\.bytes/) },
  });
  expect((await read(2)).body.messages).toMatchObject([{ value: 'after' }]);
});

test('a job that is too large for an HTTP worker is logged, and its dead letter has the reason', async () => {
  const lines: string[] = [];
  const configs = { ...LONG_WAITS, 'http.listeners': 'http://127.0.0.1:0', 'http.consume.max.record.bytes': 100_000 };
  const broker = await startBroker({ topics: { jobs: 1 }, configs, logger: linesLogger(lines) });
  onTestFinished(() => broker.close());
  await callOn(broker.httpUrl, 'POST', '/queues/jobs/settings', { attempts: 2, deadLetterTopic: 'dlq.jobs' });
  const records = buildBatch([{ timestamp: Date.now(), key: null, value: Buffer.alloc(200_000) }], {
    compression: 'gzip',
  });
  const topicData = [{ name: 'jobs', partitionData: [{ index: 0, records }] }];
  await broker.client.request(api.produce, 9, { acks: -1, timeoutMs: NEVER_MS, topicData });
  callOn(broker.httpUrl, 'POST', `/queues/jobs/receive?wait=${HTTP_NEVER_MS}`).catch(() => {});
  await broker.waitForRecords('dlq.jobs', 1, POLL_TIMEOUT_MS);
  const reason = /offset 0 has \d+ bytes, more than http\.consume\.max\.record\.bytes/;
  expect(lines.filter((line) => reason.test(line))).toHaveLength(1);
  expect(await broker.queue('jobs').deadLetters()).toMatchObject([{ error: expect.stringMatching(reason) }]);
});
