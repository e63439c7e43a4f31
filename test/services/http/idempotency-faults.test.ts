/**
 * The rule for idempotency keys: within the window, a repeat is stored once and gets a true outcome, and no key costs
 * unbounded memory. Each HTTP server has its own memory, so a second one on the same broker stands for another node, or
 * for the first after a restart.
 */
import * as fc from 'fast-check';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { KafkaError } from '../../../protocol/errors.ts';
import { loadBrokerConfig } from '../../../src/broker/config/load-broker-config.ts';
import { createFacade } from '../../../src/broker/node/create-facade.ts';
import type { BrokerFacade } from '../../../src/broker/node/facade.ts';
import { SystemClock } from '../../../src/common/platform/clock.ts';
import { silentLogger } from '../../../src/common/platform/logging/logger.ts';
import { HttpServer } from '../../../src/services/http/server/http-server.ts';
import { NEVER_MS } from '../../support/timeouts.ts';
import { addPartitions, startHttp } from './support.ts';

/** What happens to a write: it succeeds, is lost, or succeeds while its response is lost. */
type Fate = 'ok' | 'lost' | 'unacknowledged';

async function start(settings: Record<string, string> = {}) {
  const http = await startHttp(settings);
  /** The fates of the next writes: to the key topic, to a partition, or a commit. */
  const fates: Fate[] = [];
  let shiftMs = 0;

  async function withFate<T>(write: () => Promise<T>, error: KafkaError): Promise<T> {
    const fate = fates.shift() ?? 'ok';
    if (fate === 'lost') throw error;
    const result = await write();
    if (fate === 'unacknowledged') throw error;
    return result;
  }

  const { idempotencyTopic } = http.broker;
  const { open } = idempotencyTopic;
  const appends = vi.fn((append: () => Promise<number>) =>
    withFate(append, new KafkaError('BROKER_NOT_AVAILABLE', 'lost')),
  );
  idempotencyTopic.open = (...listeners) => {
    const partition = open(...listeners);
    const append = partition.append.bind(partition);
    partition.append = (records) => appends(() => append(records));
    return partition;
  };

  async function newServer(more: Record<string, string> = {}) {
    const all = { 'http.listeners': 'http://127.0.0.1:0', ...settings, ...more };
    const { config } = loadBrokerConfig({ set: Object.entries(all).map(([key, value]) => `${key}=${value}`) });
    const facade = createFacade(http.broker, config);
    const localClient: BrokerFacade['localClient'] = (options) => {
      const client = facade.localClient(options);
      const request = client.request.bind(client);
      client.request = (api, version, body, ...rest) => {
        const send = () => request(api, version, body, ...rest);
        const isWrite = 'topicData' in body || ('committed' in body && body.committed === true);
        // The client does not retry this error by itself.
        return isWrite ? withFate(send, new KafkaError('UNKNOWN_SERVER_ERROR', 'lost')) : send();
      };
      return client;
    };
    const system = new SystemClock();
    const clock = Object.assign(new SystemClock(), {
      now: () => system.now() + shiftMs,
      monotonic: () => system.monotonic() + shiftMs,
    });
    const broker = { ...facade, localClient };
    const server = await HttpServer.start({ config, broker, clock, logger: silentLogger });
    onTestFinished(() => server.stop());

    return async (path: string, key: string, body: object) => {
      const response = await fetch(`http://127.0.0.1:${server.listeners[0]!.port}${path}`, {
        method: 'POST',
        headers: { 'content-type': 'application/json', 'idempotency-key': key },
        body: JSON.stringify(body),
      });
      const isReplayed = response.headers.has('idempotency-replayed');
      return { status: response.status, isReplayed, body: JSON.parse(await response.text()) };
    };
  }

  const create = (name: string, partitions = 1, configs = {}) =>
    http.call('POST', '/topics', { name, partitions, configs });
  const stored = async (topic: string): Promise<{ partition: number; offset: number; value: unknown }[]> =>
    (await http.call('GET', `/consume?topic=${topic}&max=1000`)).body.messages;
  const advance = (ms: number): void => {
    shiftMs += ms;
  };
  return { http, fates, appends, newServer, create, stored, advance };
}

test('whichever writes are lost, and whichever servers it reaches, a request is stored once where it says', async () => {
  const { http, fates, newServer, create, stored } = await start();
  const servers = [await newServer(), await newServer()];
  const scenarios = fc.record({
    path: fc.constantFrom('/produce', '/transaction'),
    recordKeys: fc.array(fc.option(fc.string({ maxLength: 2 })), { minLength: 1, maxLength: 8 }),
    // A request needs several batches per partition.
    isLimited: fc.boolean(),
    rounds: fc.array(
      fc.record({
        fates: fc.array(fc.constantFrom<Fate>('ok', 'ok', 'lost', 'unacknowledged'), { maxLength: 5 }),
        concurrent: fc.array(fc.constantFrom(0, 1), { minLength: 1, maxLength: 2 }),
        grows: fc.boolean(),
      }),
      { minLength: 1, maxLength: 3 },
    ),
  });

  let runs = 0;
  const property = fc.asyncProperty(scenarios, async ({ path, recordKeys, isLimited, rounds }) => {
    const topic = `t-${runs++}`;
    let partitions = 2;
    await create(topic, partitions, isLimited ? { 'max.message.bytes': 200 } : {});
    const records = recordKeys.map((key, at) => ({ key, value: `${at}`.padEnd(100) }));
    const bodyOf = (sent: object[]) =>
      path === '/produce' ? { topic, records: sent } : { records: sent.map((each) => ({ topic, ...each })) };
    const body = bodyOf(records);
    const otherBody = bodyOf([0, 1].map((partition) => ({ partition, value: 'other' })));

    const responses = [];
    for (const [number, round] of rounds.entries()) {
      fates.push(...round.fates);
      responses.push(...(await Promise.all(round.concurrent.map((at) => servers[at]!(path, topic, body)))));
      fates.length = 0;
      // Other requests take any producers that were released, and must not disturb this one.
      for (const [at, post] of servers.entries()) {
        const other = await post(path, `${topic} ${number} ${at}`, otherBody);
        expect(other.status).toBe(200);
      }
      if (round.grows) await addPartitions(http, topic, ++partitions);
    }
    const last = await servers[0]!(path, topic, body);

    expect(last.status).toBe(200);
    expect(await servers[1]!(path, topic, body)).toEqual({ ...last, isReplayed: true });
    const found = (await stored(topic)).filter(({ value }) => value !== 'other');
    expect(found.map(({ value }) => value).sort()).toEqual(records.map(({ value }) => value));
    for (const { status, body: response } of [...responses, last]) {
      expect(status < 400 || status >= 500, `status ${status}`).toBe(true);
      for (const [at, { outcome, partition, offset }] of (response.offsets ?? []).entries()) {
        expect(outcome).not.toBe('rejected');
        if (outcome === 'written') {
          expect(found).toContainEqual(expect.objectContaining({ partition, offset, value: records[at]!.value }));
        }
      }
    }
  });
  await fc.assert(property, { numRuns: 40 });
});

describe.each([
  { when: 'the response was stored', firstFates: [] },
  { when: 'only the plan was stored', firstFates: ['ok', 'ok', 'lost'] },
] as const)('after a restart, if $when, a repeat gets the original outcome', ({ firstFates }) => {
  test('although the subject has a new schema version', async () => {
    const { http, fates, newServer, create, stored } = await start();
    await create('orders');
    const register = async (...fields: object[]) => {
      const schema = JSON.stringify({
        type: 'record',
        name: 'Order',
        fields: [{ name: 'id', type: 'int' }, ...fields],
      });
      expect((await http.call('POST', '/subjects/orders-value/versions', { schema })).status).toBe(200);
    };
    const body = { topic: 'orders', value: { json: { id: 1 } }, valueSchema: { subject: 'orders-value' } };
    await register();
    fates.push(...firstFates);
    const first = await (await newServer())('/produce', 'k', body);
    await register({ name: 'note', type: 'string', default: '' });

    const repeat = await (await newServer())('/produce', 'k', body);

    expect(repeat).toEqual({ status: 200, isReplayed: firstFates.length === 0, body: first.body });
    expect(await stored('orders')).toHaveLength(1);
  });

  test('although its fields are in another order', async () => {
    const { fates, newServer, create, stored } = await start();
    await create('t');
    fates.push(...firstFates);
    const first = await (await newServer())('/produce', 'k', { topic: 't', records: [{ key: 'a', value: 'b' }] });

    const repeat = await (await newServer())('/produce', 'k', { records: [{ value: 'b', key: 'a' }], topic: 't' });

    expect([repeat.status, repeat.body]).toEqual([200, first.body]);
    expect(await stored('t')).toHaveLength(1);
  });

  test('for a delayed record', async () => {
    const { fates, newServer, create } = await start();
    await create('t');
    const body = { topic: 't', value: 'a', delayMs: NEVER_MS };
    fates.push(...firstFates);
    const first = await (await newServer())('/produce', 'k', body);

    const repeat = await (await newServer())('/produce', 'k', body);

    expect(first.body.offsets).toMatchObject([{ scheduleId: expect.any(String) }]);
    expect(repeat.body).toEqual(first.body);
  });
});

test('a repeated transaction is stored once although the restarted server has run other transactions', async () => {
  const { fates, newServer, create, stored } = await start();
  await create('t');
  const bodyWith = (value: string) => ({ records: [{ topic: 't', value }] });
  // The records, the plan, the commit and its repetition succeed.
  fates.push('ok', 'ok', 'ok', 'ok', 'lost');
  const first = await (await newServer())('/transaction', 'k', bodyWith('mine'));
  const restarted = await newServer();
  await restarted('/transaction', 'other', bodyWith('other'));

  expect(await restarted('/transaction', 'k', bodyWith('mine'))).toEqual(first);
  expect((await stored('t')).map(({ value }) => value)).toEqual(['mine', 'other']);
});

test('a restarted server aborts the transaction that it left open, and a repeat runs it again', async () => {
  const { fates, newServer, create, stored } = await start({
    'transaction.abort.timed.out.transaction.cleanup.interval.ms': String(NEVER_MS),
  });
  await create('t');
  const values = async () => (await stored('t')).map(({ value }) => value);
  const body = { records: [{ topic: 't', value: 'interrupted' }] };
  const post = await newServer();
  // The records and the plan are written, but not the commit.
  fates.push('ok', 'ok', 'lost');
  expect((await post('/transaction', 'k', body)).status).not.toBe(200);
  await post('/produce', 'other', { topic: 't', value: 'later' });
  expect(await values()).toEqual([]);

  const restarted = await newServer();
  await expect.poll(values).toEqual(['later']);
  expect((await restarted('/transaction', 'k', body)).status).toBe(200);
  expect(await values()).toEqual(['later', 'interrupted']);
});

test('a key cannot be used for both routes', async () => {
  const { newServer, create } = await start();
  await create('t');
  await (await newServer())('/transaction', 'k', { records: [{ topic: 't', value: 'a' }] });

  expect((await (await newServer())('/produce', 'k', { topic: 't', value: 'a' })).status).toBe(422);
});

describe('memory', () => {
  const THREE_KEYS = { 'http.idempotence.max.bytes': String(3 * 160) };

  test('partitions remember one producer for any number of consecutive requests, which take two appends each', async () => {
    const { http, appends, newServer, create } = await start();
    await create('t', 3);
    const post = await newServer();
    const records = [0, 1, 2].map((partition) => ({ partition, value: 'x' }));

    for (let key = 0; key < 30; key++) await post('/produce', `${key}`, { topic: 't', records });

    for (const partition of [0, 1, 2]) {
      const { log } = http.broker.replicas.get({ topic: 't', partition });
      expect([log.logEndOffset, log.producers.size]).toEqual([30, 1]);
    }
    expect(appends).toHaveBeenCalledTimes(60);
  });

  test('at the limit, new keys get 429 and old ones are kept until they expire, also after a restart', async () => {
    const { http, newServer, create, stored, advance } = await start(THREE_KEYS);
    await create('t');
    const body = { topic: 't', value: 'x' };
    const original = await newServer();
    for (const key of ['a', 'b', 'c']) await original('/produce', key, body);

    const post = await newServer();
    advance(14 * 60_000);
    expect(await post('/produce', 'd', body)).toMatchObject({
      status: 429,
      body: { detail: expect.stringContaining('http.idempotence.max.bytes') },
    });
    expect(await post('/produce', 'a', body)).toMatchObject({ status: 200, isReplayed: true });
    expect(http.broker.problems()).toEqual([expect.stringContaining('3 of at most 3 idempotency keys')]);
    expect(await stored('t')).toHaveLength(3);

    advance(60_000);
    for (const key of ['d', 'a']) {
      expect(await post('/produce', key, body)).toMatchObject({ status: 200, isReplayed: false });
    }
    expect(await original('/produce', 'a', body)).toMatchObject({
      isReplayed: true,
      body: { offsets: [{ offset: 4 }] },
    });
  });
});

test("a window that outlasts the topic's retention is refused with the fix", async () => {
  const { newServer, create } = await start();
  await create('t');
  await (await newServer())('/produce', 'a', { topic: 't', value: 'x' });
  const post = await newServer({ 'http.idempotence.ms': '3600000' });

  expect(await post('/produce', 'b', { topic: 't', value: 'x' })).toMatchObject({
    status: 503,
    body: { detail: expect.stringContaining('samsa config set topic __idempotency_keys retention.ms=3600000') },
  });
});
