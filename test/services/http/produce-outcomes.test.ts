/** Tests that no produce API reports a record as not written when it may have been. */
import { afterAll, beforeEach, expect, test } from 'vitest';
import { startBroker } from '../../../src/index.ts';

const broker = await startBroker({ configs: { 'http.listeners': 'http://127.0.0.1:0' } });
afterAll(() => broker.close());
beforeEach(async () => {
  await broker.reset();
  await broker.createTopic('t', { numPartitions: 3, configs: { 'max.message.bytes': 1000 } });
});

const TOO_LARGE = 'x'.repeat(2000);
const stored = async () => (await broker.records('t')).map(({ value }) => String(value)).sort();

function timeOutAfterAppend(): void {
  broker.faults.inject({ api: 'Produce', topic: 't', partition: 1, error: 'REQUEST_TIMED_OUT', after: true, count: 1 });
}

async function post(path: string, body: object, headers: Record<string, string> = {}) {
  const response = await fetch(`${broker.httpUrl}${path}`, {
    method: 'POST',
    headers: { 'content-type': 'application/json', ...headers },
    body: JSON.stringify(body),
  });
  const isRecognized = response.headers.has('idempotency-recognized');
  return { status: response.status, isRecognized, body: JSON.parse(await response.text()) };
}

/** Produces each value to the partition with the same index. */
async function produce(values: readonly string[], key?: string) {
  const records = values.map((value, partition) => ({ value, partition }));
  const headers = key === undefined ? {} : { 'idempotency-key': key };
  const { status, isRecognized, body } = await post('/produce', { topic: 't', records, ordered: true }, headers);
  return { status, isRecognized, outcomes: body.offsets?.map(({ outcome }: { outcome: string }) => outcome) };
}

test('a rejection in one partition does not hide a timeout in another', async () => {
  timeOutAfterAppend();

  expect(await produce([TOO_LARGE, 'b'])).toMatchObject({ status: 504, outcomes: ['rejected', 'unknown'] });
  expect(await stored()).toEqual(['b']);
});

test('a request whose records are all rejected gets a client error', async () => {
  expect(await produce([TOO_LARGE, TOO_LARGE])).toMatchObject({ status: 413, outcomes: ['rejected', 'rejected'] });
  expect(await stored()).toEqual([]);
});

test('an unknown outcome is never a client error', async () => {
  broker.faults.inject({ api: 'Produce', error: 'REQUEST_TIMED_OUT', after: true, count: 1 });
  await produce(['a'], 'forbidden');
  broker.faults.inject({ api: 'Produce', error: 'TOPIC_AUTHORIZATION_FAILED', count: 1 });

  expect(await produce(['a'], 'forbidden')).toEqual({ status: 503, isRecognized: true, outcomes: ['unknown'] });
  expect(await stored()).toEqual(['a']);
});

test('a retry with the same key resolves the unknown outcomes', async () => {
  timeOutAfterAppend();
  const values = [TOO_LARGE, 'b', 'c'];

  const first = await produce(values, 'mixed');
  const second = await produce(values, 'mixed');

  expect(first).toEqual({ status: 207, isRecognized: false, outcomes: ['rejected', 'unknown', 'written'] });
  expect(second).toEqual({ status: 207, isRecognized: true, outcomes: ['rejected', 'written', 'written'] });
  expect(await stored()).toEqual(['b', 'c']);
});

test('records that a retry with the same key would send are not reported as rejected', async () => {
  await broker.createTopic('large');
  broker.faults.inject({ api: 'Produce', error: 'REQUEST_TIMED_OUT', after: true, count: 1 });
  // Each record gets its own batch.
  const records = ['a', 'b'].map((letter) => ({ value: letter.repeat(400 * 1024) }));

  const { body } = await post('/produce', { topic: 'large', records }, { 'idempotency-key': 'queued' });

  expect(body.offsets).toMatchObject([{ outcome: 'unknown' }, { outcome: 'unknown' }]);
});

test('the REST Proxy v2 says which record may have been written', async () => {
  timeOutAfterAppend();
  const records = [TOO_LARGE, 'b'].map((value, partition) => ({ value, partition }));

  const { body } = await post('/topics/t', { records }, { 'content-type': 'application/vnd.kafka.json.v2+json' });

  expect(body.offsets).toMatchObject([
    { error_code: 1, error: expect.not.stringContaining('may have been written') },
    { error_code: 2, error: expect.stringContaining('may have been written') },
  ]);
});

test('the REST Proxy v3 says which record may have been written', async () => {
  timeOutAfterAppend();
  const clusters = await fetch(`${broker.httpUrl}/v3/clusters`);
  const [{ cluster_id: clusterId }] = JSON.parse(await clusters.text()).data;
  const entries = [TOO_LARGE, 'b'].map((data, at) => ({
    id: `${at}`,
    partition_id: at,
    value: { type: 'STRING', data },
  }));

  const { body } = await post(`/v3/clusters/${clusterId}/topics/t/records:batch`, { entries });

  expect(body.failures).toMatchObject([
    { message: expect.not.stringContaining('may have been written') },
    { error_code: 50_003, message: expect.stringContaining('may have been written') },
  ]);
});
