import { describe, expect, test } from 'vitest';
import { startBroker, startCluster } from '../../../src/index.ts';
import { EventReader } from './event-reader.ts';
import { sharedHttp, type TestHttp } from './support.ts';
import { Client } from './websocket-client.ts';

const startHttp = sharedHttp();

const settings = { 'transaction.state.log.num.partitions': '1', 'offsets.topic.num.partitions': '1' };

const HTTP_CONFIGS = { 'http.listeners': 'http://127.0.0.1:0' };

const values = async ({ call }: TestHttp, topic: string, more = ''): Promise<string[]> => {
  const { body } = await call('GET', `/consume?topic=${topic}${more}`);
  return body.messages.map(({ value }: { value: string }) => value);
};

describe('POST /transaction', () => {
  test('the example in the OpenAPI document works as written', async () => {
    const http = await startHttp(settings);
    const { body: document } = await http.call('GET', '/openapi.json');
    const { example } = document.paths['/transaction'].post.requestBody.content['application/json'];
    for (const name of ['orders', 'bills', 'audit']) await http.call('POST', '/topics', { name, partitions: 1 });
    await http.call('POST', '/produce', { topic: 'orders', records: [{ value: 'tea' }, { value: 'milk' }] });
    const { status, body } = await http.call('POST', '/transaction', example);
    expect([status, body.offsets]).toMatchObject([
      200,
      [
        { partition: 0, offset: 0 },
        { partition: 0, offset: 0 },
      ],
    ]);
    expect(await values(http, 'bills')).toEqual(['12 EUR']);
    expect(await values(http, 'audit')).toEqual(['billed anna']);
    expect(await values(http, 'orders', '&group=billing')).toEqual(['milk']);
  });

  test('lets a consumer group process each message exactly once in a consume-and-commit loop', async () => {
    const http = await startHttp(settings);
    for (const name of ['orders', 'bills']) await http.call('POST', '/topics', { name, partitions: 2 });
    const records = Array.from({ length: 20 }, (_, i) => ({ value: `${i}`, partition: i % 2 }));
    await http.call('POST', '/produce', { topic: 'orders', records });
    for (let round = 0; round < 6; round++) {
      const { messages, next } = (await http.call('GET', '/consume?topic=orders&group=billing&max=4')).body;
      const bills = messages.map(({ value }: { value: string }) => ({ topic: 'bills', value }));
      const consumed = [{ group: 'billing', topic: 'orders', ...next }];
      const { status } = await http.call('POST', '/transaction', { records: bills, consumed });
      expect(status).toBe(200);
    }
    const billed = (await values(http, 'bills')).map(Number).sort((a, b) => a - b);
    expect(billed).toEqual(Array.from({ length: 20 }, (_, i) => i));
  });

  test('writes nothing visible to consumers if one record is rejected', async () => {
    const http = await startHttp(settings);
    for (const name of ['bills', 'audit']) await http.call('POST', '/topics', { name, partitions: 1 });
    const refused = await http.call('POST', '/transaction', {
      records: [
        { topic: 'bills', value: 'aborted' },
        { topic: 'audit', value: 'refused', partition: 7 },
      ],
    });
    expect([refused.status, refused.body.error]).toEqual([404, 'UNKNOWN_TOPIC_OR_PARTITION']);
    await http.call('POST', '/transaction', { records: [{ topic: 'bills', value: 'committed' }] });
    expect(await values(http, 'bills')).toEqual(['committed']);
    expect(await values(http, 'bills', '&isolation=read_uncommitted')).toEqual(['aborted', 'committed']);
  });

  test('fails immediately for a missing topic and writes nothing', async () => {
    const http = await startHttp({ ...settings, 'auto.create.topics.enable': 'false' });
    await http.call('POST', '/topics', { name: 'bills', partitions: 1 });
    const records = ['bills', 'missing'].map((topic) => ({ topic, value: 'v' }));
    const refused = await http.call('POST', '/transaction', { records });
    expect([refused.status, refused.body.error]).toEqual([404, 'UNKNOWN_TOPIC_OR_PARTITION']);
    expect(await values(http, 'bills', '&isolation=read_uncommitted')).toEqual([]);
  });

  test('rejects a commit from a group member that was fenced by a rebalance', async () => {
    const http = await startHttp(settings);
    for (const name of ['orders', 'bills']) await http.call('POST', '/topics', { name, partitions: 1 });
    await http.call('POST', '/produce', { topic: 'orders', records: [{ value: 'tea' }] });
    const socket = new Client(`${http.url}/topics/orders/consume/ws?group=billing&offset=earliest`);
    const [{ member, offset }] = await socket.next();
    const bill = (value: string, as: string) =>
      http.call('POST', '/transaction', {
        records: [{ topic: 'bills', value }],
        consumed: [{ group: 'billing', topic: 'orders', offset, member: as }],
      });
    const [generation, id] = member.split(/:(.*)/s);
    expect((await bill('late', `${Number(generation) - 1}:${id}`)).body.error).toBe('ILLEGAL_GENERATION');
    expect((await bill('foreign', `${generation}:other`)).body.error).toBe('UNKNOWN_MEMBER_ID');
    expect((await bill('in time', member)).status).toBe(200);
    expect((await bill('wrong', 'x')).body.detail).toContain('invalid member; use the value from');
    expect(await values(http, 'bills')).toEqual(['in time']);
  });

  test('is executed only once if it is retried with the same Idempotency-Key', async () => {
    const http = await startHttp(settings);
    await http.call('POST', '/topics', { name: 'bills', partitions: 1 });
    const post = () =>
      fetch(`${http.url}/transaction`, {
        method: 'POST',
        headers: { 'content-type': 'application/json', 'idempotency-key': 'k' },
        body: JSON.stringify({ records: [{ topic: 'bills', value: 'once' }] }),
      });
    const first = await post();
    const repeat = await post();
    expect(repeat.headers.get('idempotency-replayed')).toBe('true');
    expect(await repeat.json()).toEqual(await first.json());
    expect(await values(http, 'bills')).toEqual(['once']);
  });

  test('rejects malformed offsets with an explanation', async () => {
    const { call } = await startHttp(settings);
    await call('POST', '/topics', { name: 'orders', partitions: 1 });
    const commit = (more: object) =>
      call('POST', '/transaction', { records: [], consumed: [{ group: 'billing', topic: 'orders', ...more }] });
    expect((await commit({ offset: 7 })).body.detail).toContain('needs a partition and a numeric offset');
    expect((await commit({ offset: '0:4', partition: 0 })).body.detail).toContain(
      'needs a partition and a numeric offset',
    );
    expect((await commit({ offset: 'latest' })).body.detail).toContain('partition:offset');
    const consumed = await call('GET', '/consume?topic=orders&group=billing&offset=0:4');
    expect(consumed.body.detail).toContain('determines the offset');
    const missing = await commit({ partition: 7, offset: 1 });
    expect([missing.status, missing.body.error]).toEqual([404, 'UNKNOWN_TOPIC_OR_PARTITION']);
  });
});

describe('HTTP consumers', () => {
  test('receive only committed messages over event streams and WebSockets, including in a group', async () => {
    const { call, url } = await startHttp(settings);
    await call('POST', '/topics', { name: 'bills', partitions: 1 });
    const bill = (value: string, ...more: object[]) =>
      call('POST', '/transaction', { records: [{ topic: 'bills', value }, ...more] });
    expect((await bill('aborted', { topic: 'bills', value: 'refused', partition: 7 })).status).toBe(404);
    expect((await bill('committed')).status).toBe(200);

    const events = await EventReader.open(`${url}/topics/bills/stream?offset=earliest`);
    let event = await events.next();
    while (!event?.data) event = await events.next();
    expect(JSON.parse(event.data)).toMatchObject({ value: 'committed' });

    for (const query of ['offset=earliest', 'offset=earliest&group=readers']) {
      const consumer = await Client.consume(`${url}/topics/bills/consume/ws?${query}`);
      consumer.send({ type: 'permit', count: 1 });
      expect(await consumer.next()).toMatchObject([{ type: 'message', value: 'committed' }]);
    }
  });
});

test.each([
  ['one broker', () => startBroker({ configs: HTTP_CONFIGS })],
  ['a cluster', () => startCluster({ configs: HTTP_CONFIGS })],
])(
  'on %s, a group that polls a quiet topic keeps its offsets, and one that is only described loses them',
  async (_, start) => {
    await using broker = await start();
    await broker.createTopic('orders', { configs: { 'retention.ms': -1 } });
    await broker.produce('orders', { value: 'tea' });
    const get = async (path: string) => (await fetch(`${broker.httpUrl}${path}`)).json();
    // In a cluster, these groups have different coordinators.
    const polling = ['a', 'b', 'c'];
    const consumed = [...polling, 'idle'].map((group) => ({ group, topic: 'orders', offset: '0:1' }));
    const body = JSON.stringify({ records: [{ topic: 'orders', value: 'milk' }], consumed });
    await fetch(`${broker.httpUrl}/transaction`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body,
    });

    for (let day = 0; day <= 9; day += 3) {
      if (day > 0) await broker.clock.advance(3 * 86_400_000);
      await get('/groups/idle');
      for (const group of polling) {
        expect(await get(`/consume?topic=orders&group=${group}&wait=5000`)).toMatchObject({
          messages: [{ value: 'milk' }],
        });
      }
    }
    await expect.poll(() => broker.committedOffsets('idle')).toEqual([]);
  },
);
