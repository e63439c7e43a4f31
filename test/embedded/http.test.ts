import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import {
  Broker,
  type EmbeddedBroker,
  type Logger,
  loadBrokerConfig,
  type StartBrokerOptions,
  serveHttp,
  silentLogger,
  startBroker,
} from '../../src/index.ts';
import * as api from '../support/apis.ts';
import { POLL_TIMEOUT_MS } from '../support/timeouts.ts';

const HTTP = { 'http.listeners': 'http://127.0.0.1:0' };

async function started(options: StartBrokerOptions = { configs: HTTP }): Promise<EmbeddedBroker> {
  const broker = await startBroker(options);
  onTestFinished(() => broker.close());
  return broker;
}

async function post(url: string, path: string, body: object, headers: Record<string, string> = {}) {
  const response = await fetch(`${url}${path}`, {
    method: 'POST',
    headers: { 'content-type': 'application/json', ...headers },
    body: JSON.stringify(body),
  });
  return { status: response.status, body: await response.json() };
}

const text = (messages: readonly { value: Buffer | null }[]) => messages.map(({ value }) => String(value));

/** Creates a logger that records each message, prefixed with the logger's name. */
function remembering(): { readonly logger: Logger; readonly lines: string[] } {
  const lines: string[] = [];
  const make = (name: unknown): Logger => {
    const add = (_fields: object, message: string): void => void lines.push(`${name}: ${message}`);
    return {
      debug: add,
      info: add,
      warn: add,
      error: add,
      child: (fields) => make(Reflect.get(fields, 'logger') ?? name),
    };
  };
  return { logger: make('samsa'), lines };
}

describe('an embedded broker with http.listeners', () => {
  test('serves the same topics over HTTP', async () => {
    const broker = await started();
    expect(broker.httpUrl).toMatch(/^http:\/\/127\.0\.0\.1:[1-9]\d*$/);
    expect((await post(broker.httpUrl, '/produce', { topic: 't', value: 'Hello' })).status).toBe(200);
    expect(text(await broker.records('t'))).toEqual(['Hello']);
    expect(await (await fetch(`${broker.httpUrl}/metrics`)).text()).toContain('kafka_log_log_logendoffset{topic="t"');
    const { httpUrl } = broker;
    await broker.close();
    await expect(fetch(httpUrl)).rejects.toThrow();
  });

  test('reading httpUrl throws an error with a hint if HTTP is disabled, and startup fails if the HTTP port is in use', async () => {
    const broker = await started({});
    expect(() => broker.httpUrl).toThrow("start with the option configs: { 'http.listeners'");
    const { httpUrl } = await started();
    await expect(startBroker({ configs: { 'http.listeners': httpUrl } })).rejects.toThrow('the port is in use');
  });

  test.each([{ error: 'NOT_LEADER_OR_FOLLOWER' }, { error: 'KAFKA_STORAGE_ERROR' }, { disconnect: true }] as const)(
    'a request that failed with %o succeeds on retry',
    async (effect) => {
      const broker = await started();
      const produceOnce = (value: string) =>
        post(broker.httpUrl, '/produce', { topic: 't', value }, { 'idempotency-key': value });
      await produceOnce('a');
      broker.faults.inject({ api: 'Produce', ...effect, count: 1 });
      expect((await produceOnce('b')).status).toBeGreaterThanOrEqual(500);
      for (const value of ['b', 'c']) expect((await produceOnce(value)).status).toBe(200);
      expect(text(await broker.records('t'))).toEqual(['a', 'b', 'c']);
    },
  );

  test('reset clears idempotency keys and consumer instances but keeps connections open', async () => {
    const broker = await started();
    const once = { 'idempotency-key': 'k' };
    const produceOnce = () => post(broker.httpUrl, '/produce', { topic: 't', value: 'a' }, once);
    const instance = { name: 'i', format: 'json' };
    const v2 = { 'content-type': 'application/vnd.kafka.v2+json', accept: 'application/vnd.kafka.v2+json' };
    const createInstance = () => post(broker.httpUrl, '/consumers/g', instance, v2);
    await produceOnce();
    await produceOnce();
    expect(text(await broker.records('t'))).toEqual(['a']);
    expect((await createInstance()).status).toBe(200);
    expect((await createInstance()).status).toBe(409);
    await post(broker.httpUrl, '/consumers/g/instances/i/subscription', { topics: ['t'] }, v2).catch(() => {});

    await broker.reset();
    expect(await broker.records('t')).toEqual([]);
    expect((await produceOnce()).status).toBe(200);
    expect(text(await broker.records('t'))).toEqual(['a']);
    expect((await createInstance()).status).toBe(200);
  });

  test('a broker that is replaced after a disk failure keeps the same HTTP address', async () => {
    const broker = await started();
    const { httpUrl } = broker;
    await broker.createTopic('t');
    broker.faults.inject({ refuseWrites: 'EIO' });
    await broker.produce('t', { value: 'a' }).catch(() => {});
    await broker.failed;
    expect((await post(httpUrl, '/produce', { topic: 't', value: 'b' })).status).toBeGreaterThanOrEqual(500);
    await broker.reset();
    expect(broker.httpUrl).toBe(httpUrl);
    expect((await post(httpUrl, '/produce', { topic: 't', value: 'c' })).status).toBe(200);
    expect(text(await broker.records('t'))).toEqual(['c']);
  });

  test('samsa.http is a broker logger whose level can be changed at runtime', async () => {
    const { logger, lines } = remembering();
    const broker = await started({ configs: HTTP, logger });
    const ofRequests = () => lines.filter((line) => line === 'samsa.http: HTTP request completed').length;
    const set = (value: string) =>
      broker.client.request(api.incrementalAlterConfigs, 1, {
        resources: [
          { resourceType: 8, resourceName: '1', configs: [{ name: 'samsa.http', configOperation: 0, value }] },
        ],
      });
    await fetch(`${broker.httpUrl}/health`);
    expect(ofRequests()).toBe(0);
    expect((await set('DEBUG')).responses).toMatchObject([{ errorCode: 0 }]);
    await fetch(`${broker.httpUrl}/health`);
    await broker.waitFor(() => ofRequests() === 1, POLL_TIMEOUT_MS);
    await broker.reset();
    await fetch(`${broker.httpUrl}/health`);
    await fetch(`${broker.httpUrl}/ready`);
    expect(ofRequests()).toBe(1);
  });
});

test('serveHttp starts an HTTP server for a Broker only if HTTP is configured', async () => {
  const directory = await mkdtemp(join(tmpdir(), 'samsa-http-'));
  onTestFinished(() => rm(directory, { recursive: true, force: true }));
  const set = [`log.dirs=${directory}`, 'listeners=PLAINTEXT://127.0.0.1:0'];
  const { config } = loadBrokerConfig({ set: [...set, 'http.listeners=http://127.0.0.1:0'] });
  const broker = await Broker.start({ config, logger: silentLogger });
  onTestFinished(() => broker.stop());
  expect(await serveHttp({ config: loadBrokerConfig({ set }).config, broker })).toBeNull();
  const http = await serveHttp({ config, broker });
  const [{ port } = { port: 0 }] = http!.listeners;
  expect((await fetch(`http://127.0.0.1:${port}/ready`)).status).toBe(200);
  await http!.stop();
});
