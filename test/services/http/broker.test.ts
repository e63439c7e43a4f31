import { setImmediate } from 'node:timers/promises';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import packageJson from '../../../package.json' with { type: 'json' };
import { AclOperation, CLUSTER_NAME, ResourceType } from '../../../protocol/acls.ts';
import { LogManager } from '../../../src/broker/log/directories/log-manager.ts';
import { Traffic } from '../../../src/broker/replication/traffic.ts';
import { TimeHistogram } from '../../../src/common/metrics/time-histogram.ts';
import { startBroker } from '../../../src/index.ts';
import { History } from '../../../src/services/http/observability/history.ts';
import { SimulatedClock } from '../../support/simulated-clock.ts';
import { HTTP_NEVER_MS, NEVER_MS, POLL_TIMEOUT_MS } from '../../support/timeouts.ts';
import { ALICE, allowAlice, ask, startSasl, WITH_ACLS } from './logins.ts';
import { LONG_WAITS, sharedHttp } from './support.ts';

const startHttp = sharedHttp();

test("GET /broker returns the broker's addresses and log directories", async () => {
  const { call, port, httpPort, directory, broker } = await startHttp();
  await call('POST', '/topics', { name: 't', partitions: 2 });
  await call('POST', '/produce', { topic: 't', value: 'x' });
  const { status, body } = await call('GET', '/broker');
  expect(status).toBe(200);
  expect(body).toMatchObject({
    id: 1,
    clusterId: broker.clusterId,
    version: packageJson.version,
    roles: ['broker', 'controller'],
    listeners: [{ name: 'PLAINTEXT', protocol: 'PLAINTEXT', address: `127.0.0.1:${port}` }],
    http: [`http://127.0.0.1:${httpPort}`],
    // The batch header takes 61 bytes, and the record takes 8 bytes.
    logDirs: [{ path: directory, usedBytes: 61 + 8, partitions: 2, error: null }],
  });
  expect(Math.abs(body.startedMs - Date.now())).toBeLessThan(600_000);
  const [{ totalBytes, usableBytes }] = body.logDirs;
  expect(totalBytes).toBeGreaterThanOrEqual(usableBytes);
  expect(usableBytes).toBeGreaterThan(0);
});

test('a produce succeeds while another one is auto-creating its topic', async () => {
  const broker = await startBroker();
  onTestFinished(() => broker.close());
  let second: Promise<unknown> | undefined;
  const opening = vi.spyOn(LogManager.prototype, 'getOrCreate');
  onTestFinished(() => opening.mockRestore());
  opening.mockImplementationOnce(async function (this: LogManager, ...args) {
    // The topic is in the metadata by now, but has no log. A produce that does not wait fails within a few iterations.
    second = broker.produce('t', { value: 'second' }).catch((error: unknown) => error);
    for (let iteration = 0; iteration < 100; iteration++) await setImmediate();
    return this.getOrCreate(...args);
  });
  await broker.produce('t', { value: 'first' });
  expect(await second).not.toBeInstanceOf(Error);
  expect(await broker.records('t')).toHaveLength(2);
});

describe('the metrics history', () => {
  test('contains the rates and latencies of the last hour, sampled every ten seconds', async () => {
    const clock = new SimulatedClock(0);
    const traffic = new Traffic();
    const produceTimes = new TimeHistogram();
    const fetchTimes = new TimeHistogram();
    const history = new History({ traffic, produceTimes, fetchTimes }, clock);
    expect(history.columns()).toMatchObject({ intervalMs: 10_000, seconds: [], messagesIn: [] });
    Object.assign(traffic, { messagesIn: 50, bytesIn: 1000, bytesOut: 20 });
    // Of 100 requests, 98 take less than 1 ms and the other two take 90 ms.
    for (let at = 0; at < 98; at++) produceTimes.took(0.9);
    for (let at = 0; at < 2; at++) produceTimes.took(90);
    await clock.advance(10_000);
    traffic.messagesIn += 10;
    await clock.advance(10_000);
    expect(history.columns()).toMatchObject({
      seconds: [10, 20],
      messagesIn: [5, 1],
      bytesIn: [100, 0],
      bytesOut: [2, 0],
      // The latency of the second-slowest request is estimated by interpolation, as the middle of the 50–100 ms bucket.
      produceMs: [75, null],
      fetchMs: [null, null],
    });
    await clock.advance(3_600_000);
    const columns = Object.values(history.columns()).filter((column) => Array.isArray(column));
    expect(columns.map(({ length }) => length)).toEqual(Array(8).fill(360));
    expect(history.columns().seconds.at(-1)).toBe(3_620);
    history.close();
    await clock.advance(60_000);
    expect(history.columns().seconds.at(-1)).toBe(3_620);
  });

  test('keeps sampling even if memory usage cannot be measured because the process has run out of file descriptors', async () => {
    const clock = new SimulatedClock(0);
    const activity = { traffic: new Traffic(), produceTimes: new TimeHistogram(), fetchTimes: new TimeHistogram() };
    const history = new History(activity, clock);
    const measure = vi.spyOn(process.memoryUsage, 'rss').mockImplementation(() => {
      throw new Error('EMFILE: too many open files, uv_resident_set_memory');
    });
    onTestFinished(() => measure.mockRestore());
    await clock.advance(10_000);
    expect(history.columns()).toMatchObject({ seconds: [10], residentBytes: [0] });
  });

  test('excludes the time that fetches spend waiting for messages', async () => {
    const configs = { 'http.listeners': 'http://127.0.0.1:0', 'samsa.fetch.max.wait.ms': NEVER_MS, ...LONG_WAITS };
    const broker = await startBroker({ configs, topics: { t: 1 } });
    onTestFinished(() => broker.close());
    const get = async (path: string) => (await fetch(`${broker.httpUrl}${path}`)).text();
    const waiting = get(`/consume?topic=t&wait=${HTTP_NEVER_MS}`);
    const isWaiting = async () => /purgatorysize\{delayedoperation="Fetch"\} 1$/m.test(await get('/metrics'));
    await broker.waitFor(isWaiting, POLL_TIMEOUT_MS);
    await broker.clock.advance(180_000);
    await broker.produce('t', { value: 'x' });
    expect(JSON.parse(await waiting).messages).toHaveLength(1);
    await broker.clock.advance(10_000);
    const { messagesIn, produceMs, fetchMs } = JSON.parse(await get('/broker/history'));
    for (const column of [messagesIn, produceMs, fetchMs]) {
      const highest = Math.max(...column);
      expect(highest).toBeGreaterThan(0);
      expect(highest).toBeLessThan(100_000);
    }
  });
});

test('/broker and /broker/history require DESCRIBE on the cluster when ACLs are enforced', async () => {
  const http = await startSasl(WITH_ACLS);
  const seen = async () => {
    const responses = await Promise.all(['/broker', '/broker/history'].map((path) => ask(http, path, ALICE)));
    return responses.map(({ status, body }) => [status, body.error]);
  };
  expect(await seen()).toEqual(Array(2).fill([403, 'CLUSTER_AUTHORIZATION_FAILED']));
  await allowAlice(http, [[ResourceType.CLUSTER, CLUSTER_NAME, AclOperation.DESCRIBE]]);
  expect(await seen()).toEqual(Array(2).fill([200, undefined]));
});
