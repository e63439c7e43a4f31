import { describe, expect, onTestFinished, test } from 'vitest';
import { ErrorCode, KafkaError } from '../../../protocol/errors.ts';
import { produceRequest, type produceResponse } from '../../../protocol/schema/00-produce.ts';
import type { Decoded } from '../../../protocol/schema/table.ts';
import type { LocalClient } from '../../../src/client/local/local-client.ts';
import { startCluster } from '../../../src/index.ts';
import { NEVER_MS } from '../../support/timeouts.ts';
import { callOn, sharedHttp, type TestHttp } from './support.ts';

const startHttp = sharedHttp();

interface Offsets {
  readonly offsets: readonly { readonly partition: number; readonly offset: number }[];
}

const isProduce = (api: Parameters<LocalClient['request']>[0]) =>
  Object.values(api).some(({ name }) => name === produceRequest.name);

/**
 * Lets appends to these partitions succeed, but makes the response look as if no follower had replicated the records.
 */
function leaveUnacknowledged(client: LocalClient, errors: ReadonlyMap<string, keyof typeof ErrorCode>): void {
  const request = client.request.bind(client);
  client.request = async (api, ...rest) => {
    const response = await request(api, ...rest);
    if (!isProduce(api)) return response;
    for (const { name, partitionResponses } of (response as unknown as Decoded<typeof produceResponse>).responses) {
      for (const each of partitionResponses) {
        const error = errors.get(`${name}-${each.index}`);
        if (error !== undefined) Object.assign(each, { errorCode: ErrorCode[error] });
      }
    }
    return response;
  };
}

describe('Idempotency-Key', () => {
  function produceWith(url: string, key: string, body: object, signal?: AbortSignal): Promise<Response> {
    return fetch(`${url}/produce`, {
      method: 'POST',
      headers: { 'content-type': 'application/json', 'idempotency-key': key },
      body: JSON.stringify(body),
      ...(signal === undefined ? {} : { signal }),
    });
  }
  const lengthOf = async ({ call }: { call: TestHttp['call'] }): Promise<number> =>
    (await call('GET', '/topics/t')).body.partitions.reduce(
      (sum: number, { latest }: { latest: number }): number => sum + latest,
      0,
    );

  test('a retry receives the original response, and nothing is appended twice', async () => {
    const http = await startHttp();
    await http.call('POST', '/topics', { name: 't', partitions: 1 });
    const body = { topic: 't', records: [{ value: 'a' }, { value: 'b' }] };
    // Send the request twice concurrently, then retry it once more after both have completed.
    const [first, second] = await Promise.all([produceWith(http.url, 'k1', body), produceWith(http.url, 'k1', body)]);
    const third = await produceWith(http.url, 'k1', body);
    const responses = await Promise.all([first!, second!, third].map((each) => each.json()));
    expect(responses[1]).toEqual(responses[0]);
    expect(responses[2]).toEqual(responses[0]);
    expect(third.status).toBe(200);
    expect(third.headers.get('idempotency-replayed')).toBe('true');
    expect(third.headers.get('content-type')).toMatch(/^application\/json/);
    expect(await lengthOf(http)).toBe(2);
    await produceWith(http.url, 'k2', body);
    expect(await lengthOf(http)).toBe(4);
  });

  test('a retry of a partially written request receives the same response', async () => {
    const http = await startHttp();
    await http.call('POST', '/topics', { name: 't', partitions: 1 });
    const body = { topic: 't', records: [{ value: 'a' }, { value: 'b', partition: 7 }] };
    const first = await produceWith(http.url, 'k', body);
    const second = await produceWith(http.url, 'k', body);
    expect([first.status, second.status]).toEqual([207, 207]);
    expect(await second.json()).toEqual(await first.json());
    expect(await lengthOf(http)).toBe(1);
  });

  test('a key cannot be reused for a different request', async () => {
    const http = await startHttp();
    await http.call('POST', '/topics', { name: 't', partitions: 1 });
    await produceWith(http.url, 'k', { topic: 't', value: 'a' });
    const other = await produceWith(http.url, 'k', { topic: 't', value: 'b' });
    expect(other.status).toBe(422);
    expect(await other.json()).toMatchObject({ status: 422, error: 'INVALID_REQUEST' });
    expect(await lengthOf(http)).toBe(1);
  });

  test('a failed request can be retried with the same key', async () => {
    const http = await startHttp({ 'auto.create.topics.enable': 'false' });
    expect((await produceWith(http.url, 'k', { topic: 't', value: 'a' })).status).toBe(404);
    await http.call('POST', '/topics', { name: 't', partitions: 1 });
    expect((await produceWith(http.url, 'k', { topic: 't', value: 'a' })).status).toBe(200);
  });

  test.each([
    ['REQUEST_TIMED_OUT', 504],
    ['NOT_ENOUGH_REPLICAS_AFTER_APPEND', 503],
    ['NOT_LEADER_OR_FOLLOWER', 503],
    ['KAFKA_STORAGE_ERROR', 503],
    ['UNKNOWN_SERVER_ERROR', 500],
  ] as const)('a request that is retried after %s is appended only once', async (error, status) => {
    const errors = new Map<string, keyof typeof ErrorCode>();
    const http = await startHttp({}, { onClient: (client) => leaveUnacknowledged(client, errors) });
    await http.call('POST', '/topics', { name: 't', partitions: 2 });
    await produceWith(http.url, 'before', { topic: 't', value: '', partition: 0 });
    for (const partition of ['t-0', 't-1']) errors.set(partition, error);
    const records = [{ value: 'a' }, { value: 'b', partition: 0 }, { value: 'c', partition: 1 }];
    const first = await produceWith(http.url, 'k', { topic: 't', records });
    expect(first.status).toBe(status);
    expect(await first.json()).toMatchObject({ error });
    expect(await lengthOf(http)).toBe(4);
    errors.delete('t-0');
    errors.set('t-1', 'NOT_ENOUGH_REPLICAS');
    const second = await produceWith(http.url, 'k', { topic: 't', records });
    expect(second.status).toBe(207);
    errors.clear();
    const third = await produceWith(http.url, 'k', { topic: 't', records });
    expect([third.status, third.headers.get('idempotency-replayed')]).toEqual([200, null]);
    const { offsets }: Offsets = JSON.parse(await third.text());
    const { messages } = (await http.call('GET', '/consume?topic=t')).body;
    const valueAt = (at: Offsets['offsets'][number]) =>
      messages.find(({ partition, offset }: typeof at) => partition === at.partition && offset === at.offset)?.value;
    expect(offsets.map(valueAt)).toEqual(['a', 'b', 'c']);
    const fourth = await produceWith(http.url, 'k', { topic: 't', records });
    expect(fourth.headers.get('idempotency-replayed')).toBe('true');
    expect(await fourth.json()).toEqual({ offsets });
    expect(await lengthOf(http)).toBe(4);
    // The same records under a different key are appended again.
    expect((await produceWith(http.url, 'k2', { topic: 't', records })).status).toBe(200);
    expect(await lengthOf(http)).toBe(7);
  });

  test('a request that is retried after the connection to the broker has closed is appended only once', async () => {
    let produces = 0;
    const onClient = (client: LocalClient): void => {
      const request = client.request.bind(client);
      client.request = async (api, ...rest) => {
        const response = await request(api, ...rest);
        if (isProduce(api) && ++produces === 2) throw new KafkaError('NETWORK_EXCEPTION', 'closed');
        return response;
      };
    };
    const http = await startHttp({}, { onClient });
    await http.call('POST', '/topics', { name: 't', partitions: 1 });
    // Each record gets its own batch.
    const records = ['a', 'b', 'c'].map((letter) => ({ value: letter.repeat(400 * 1024) }));
    const first = await produceWith(http.url, 'k', { topic: 't', records });
    expect(first.status).toBe(207);
    expect(JSON.parse(await first.text()).offsets).toMatchObject([
      { offset: 0 },
      { error: 'NETWORK_EXCEPTION' },
      { error: 'NETWORK_EXCEPTION' },
    ]);
    const second = await produceWith(http.url, 'k', { topic: 't', records });
    expect(JSON.parse(await second.text()).offsets).toMatchObject([{ offset: 0 }, { offset: 1 }, { offset: 2 }]);
    expect(await lengthOf(http)).toBe(3);
  });

  test('a rejected write does not affect later requests', async () => {
    const errors = new Map<string, keyof typeof ErrorCode>([['t-0', 'OUT_OF_ORDER_SEQUENCE_NUMBER']]);
    const http = await startHttp({}, { onClient: (client) => leaveUnacknowledged(client, errors) });
    await http.call('POST', '/topics', { name: 't', partitions: 1 });
    await produceWith(http.url, '1', { topic: 't', value: 'a' });
    errors.clear();
    expect((await produceWith(http.url, '2', { topic: 't', value: 'b', partition: 7 })).status).toBe(404);
    expect((await produceWith(http.url, '3', { topic: 't', value: 'c' })).status).toBe(200);
    expect(await lengthOf(http)).toBe(2);
  });

  test('a retry is stored once through another broker, and after all brokers have crashed', async () => {
    const cluster = await startCluster({ brokers: 2, configs: { 'http.listeners': 'http://127.0.0.1:0' } });
    onTestFinished(() => cluster.close());
    await cluster.createTopic('t', { numPartitions: 8 });
    await cluster.createTopic('small', { configs: { 'max.message.bytes': 200 } });
    const bodies = [
      { topic: 't', records: [{ value: 'no key' }, { key: 'k', value: 'key' }, { value: 'later', delayMs: NEVER_MS }] },
      // Each record needs its own batch, and they are more than a producer may have in flight.
      { topic: 'small', records: Array(20).fill({ value: 'x'.repeat(100) }) },
    ];
    const sendTo = async (at: number, key: string) => {
      const responses = await Promise.all(
        bodies.map((body, i) => produceWith(cluster.brokers[at]!.httpUrl, key + i, body)),
      );
      const results = await Promise.all(responses.map(async (each) => JSON.parse(await each.text())));
      const places = results.map(({ offsets = [] }) => offsets);
      return { statuses: responses.map(({ status }) => status), places };
    };

    await expect.poll(() => sendTo(0, 'k')).toMatchObject({ statuses: [200, 200] });
    const first = await sendTo(0, 'k');
    await expect.poll(() => sendTo(1, 'k')).toEqual(first);
    for (const broker of cluster.brokers) await cluster.kill(broker);
    await Promise.all(cluster.brokers.map((broker) => cluster.start(broker)));
    await expect.poll(() => sendTo(0, 'k')).toEqual(first);

    await expect.poll(() => sendTo(0, 'other')).toMatchObject({ statuses: [200, 200] });
    expect((await sendTo(0, 'other')).places[1][0]).toMatchObject({ offset: 20 });
  });

  test('a retry succeeds after a restart although its record has been deleted', async () => {
    const cluster = await startCluster({ brokers: 1, configs: { 'http.listeners': 'http://127.0.0.1:0' } });
    onTestFinished(() => cluster.close());
    await cluster.createTopic('t');
    const broker = cluster.brokers[0]!;
    const send = () => produceWith(broker.httpUrl, 'k', { topic: 't', value: 'a' });
    expect((await send()).status).toBe(200);
    expect((await callOn(broker.httpUrl, 'DELETE', '/topics/t/messages')).status).toBe(200);
    await cluster.restart(broker);

    const retry = await send();
    expect([retry.status, await retry.json()]).toMatchObject([200, { offsets: [{ offset: 0 }] }]);
  });

  test('a retry is deduplicated even if the client disconnected while the records were being written', {
    tags: 'long',
  }, async () => {
    const http = await startHttp();
    // Each batch is repeatedly rejected and split, so the write takes a while.
    await http.call('POST', '/topics', { name: 't', partitions: 1, configs: { 'max.message.bytes': 200 } });
    const body = { topic: 't', records: Array.from({ length: 1000 }, () => ({ value: 'x'.repeat(100) })) };
    const gone = new AbortController();
    const first = produceWith(http.url, 'k', body, gone.signal).catch(() => {});
    while ((await lengthOf(http)) === 0);
    gone.abort();
    await first;
    const second = await produceWith(http.url, 'k', body);
    expect([second.status, second.headers.get('idempotency-replayed')]).toEqual([200, 'true']);
    expect(await lengthOf(http)).toBe(1000);
  });
});
