/**
 * Tests `samsa start --test` the way a wrapper library in another language would use it: only through the line that it
 * prints when it is ready, and through its sockets.
 */
import { spawn } from 'node:child_process';
import { EventEmitter, once } from 'node:events';
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { get, type IncomingMessage } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { PassThrough, type Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { afterAll, beforeAll, beforeEach, describe, expect, onTestFinished, test } from 'vitest';
import { controlRoutes } from '../../src/cli/test-mode/control-routes.ts';
import { runTestMode, type TestModeOptions } from '../../src/cli/test-mode/test-mode.ts';
import { startBroker } from '../../src/index.ts';
// Preload the modules that test mode imports lazily, because compiling them during a test is slow.
import '../../src/embedded/cluster/launch-cluster.ts';
import '../../src/services/http/server/http-server.ts';
import * as api from '../support/apis.ts';
import { isWindows } from '../support/platform.ts';
import { RawClient } from '../support/raw-client.ts';

const ROOT = join(import.meta.dirname, '..', '..');
const MAIN = join(ROOT, 'dist', 'cli', 'main.js');
const LOG_DIR = join(tmpdir(), `samsa-is-not-there-${process.pid}`);
const LONG = { timeoutMs: 60_000 };

async function readyLine(stdout: Readable) {
  const [line] = await once(createInterface(stdout), 'line');
  return JSON.parse(line);
}

function clientOf(url: string) {
  return async (operation: string, body?: object) => {
    const [method, path] = operation.split(' ') as [string, string];
    const json = { headers: { 'content-type': 'application/json' }, body: JSON.stringify(body) };
    const response = await fetch(url + path, { method, ...(body === undefined ? {} : json) });
    const content = await response.text();
    return { status: response.status, body: content === '' ? undefined : JSON.parse(content) };
  };
}

/** Runs test mode in this process for the enclosing `describe`, with a reset before each test. */
function inTestMode(options: Partial<TestModeOptions>) {
  const signals = Object.assign(new EventEmitter(), { exit: () => {} });
  const running = { ready: JSON.parse('{}'), call: clientOf(''), http: clientOf('') };
  let exitCode: Promise<number>;
  beforeAll(async () => {
    const stdout = new PassThrough();
    const stderr = new PassThrough().resume();
    exitCode = runTestMode({ env: {}, parentPid: 0, stdout, stderr, signals, ...options });
    running.ready = await readyLine(stdout);
    running.call = clientOf(running.ready.controlUrl);
    running.http = clientOf(running.ready.httpUrl);
  });
  beforeEach(async () => expect((await running.call('POST /reset')).status).toBe(204));
  afterAll(async () => {
    signals.emit('SIGTERM');
    expect(await exitCode).toBe(0);
  });
  return running;
}

const valuesOf = ({ body }: { body: { records: { value: unknown }[] } }) => body.records.map(({ value }) => value);

describe('test mode with a single broker', () => {
  const samsa = inTestMode({ set: [`log.dirs=${LOG_DIR}`] });
  const produce = (...records: object[]) => samsa.call('POST /topics/orders/records', { records });
  const HELLO = { topic: 'greetings', value: 'Hello' };

  test('hands out client configs, without a heartbeat interval where the broker chooses it', async () => {
    const classic = await samsa.call('GET /client-configs/librdkafka/consumer');
    const address = { 'bootstrap.servers': samsa.ready.bootstrapServers };
    expect(classic.body).toMatchObject({ ...address, 'heartbeat.interval.ms': 25 });

    const newer = await samsa.call('GET /client-configs/librdkafka/consumer?groupProtocol=consumer');
    expect(newer.body).toEqual({ ...classic.body, 'heartbeat.interval.ms': undefined, 'group.protocol': 'consumer' });

    const refused = await samsa.call('GET /client-configs/librdkafka/streams');
    expect(refused).toMatchObject({ status: 400, body: { code: 'INVALID_ARGUMENT' } });
  });

  test('decodes records, takes an offset as a string, and rounds no config value', async () => {
    const records = [{ value: { json: 5 } }, { value: { json: 6 } }];
    await samsa.call('POST /topics/orders/records', { records, valueSchema: { schema: '"long"' } });
    expect(valuesOf(await samsa.call('GET /topics/orders/records?decode=true'))).toEqual(['5', '6']);
    const read = await samsa.call('POST /topics/orders/consume', { offset: '1', decode: true, format: 'json' });
    expect(read.body.records).toMatchObject([{ value: { json: 6 }, valueSchema: { subject: 'orders-value' } }]);

    const rounded = await samsa.call('POST /topics', { name: 'old', configs: { 'retention.ms': 2 ** 53 } });
    expect(rounded.body.detail).toContain('configs.retention.ms must be a string');
  });

  test('prints a startup line with the loopback addresses that it chose, and Kafka clients can connect to them', async () => {
    const url = expect.stringMatching(/^http:\/\/127\.0\.0\.1:\d+$/);
    const { bootstrapServers } = samsa.ready;
    const urls = { httpUrl: url, schemaRegistryUrl: url };
    expect(samsa.ready).toMatchObject({ controlVersion: 1, pid: process.pid, controlUrl: url, ...urls });
    expect(samsa.ready.brokers).toEqual([{ nodeId: 1, address: bootstrapServers, isRunning: true, ...urls }]);
    expect((await samsa.call('GET /')).body).toEqual(samsa.ready);
    const client = await RawClient.connect(Number(bootstrapServers.split(':')[1]));
    onTestFinished(() => client.close());
    const { brokers } = await client.request(api.metadata, 12, { topics: [] });
    expect(brokers.map(({ host, port }) => `${host}:${port}`)).toEqual([bootstrapServers]);
  });

  test('removes all data on a reset, and writes nothing to disk', async () => {
    await produce({ value: 'tea' });
    expect(existsSync(LOG_DIR)).toBe(false);
    expect((await samsa.call('GET /topics')).body).toEqual({ topics: ['orders'] });
    await samsa.call('POST /reset');
    expect((await samsa.call('GET /topics')).body).toEqual({ topics: [] });
    expect((await produce({ value: 'tea' })).body.records).toMatchObject([{ partition: 0, offset: 0 }]);
  });

  test('preserves the bytes, headers and timestamps of records', async () => {
    const record = { key: { base64: '/wA=' }, headers: { a: ['1', null], b: 'x' }, timestamp: 1_700_000_000_000 };
    await produce({ ...record, value: { json: { total: 3 } } }, { key: null, value: null });
    expect((await samsa.call('GET /topics/orders/records')).body.records).toMatchObject([
      { ...record, topic: 'orders', partition: 0, offset: 0, value: '{"total":3}' },
      { offset: 1, key: null, value: null },
    ]);
    expect(valuesOf(await samsa.call('GET /topics/orders/records?format=json'))[0]).toEqual({ json: { total: 3 } });
    expect(valuesOf(await samsa.call('POST /topics/orders/consume', { offset: 1 }))).toEqual([null]);
  });

  test('can encode records with a schema', async () => {
    const body = { records: [{ value: { json: 250 } }], valueSchema: { schema: { type: 'int' } } };
    expect((await samsa.call('POST /topics/orders/records', body)).status).toBe(200);
    const { id } = (await samsa.http('GET /subjects/orders-value/versions/1')).body;
    // The magic byte, the schema ID, and 250 as a zigzag varint.
    const base64 = Buffer.of(0, 0, 0, 0, id, 0xf4, 0x03).toString('base64');
    expect(valuesOf(await samsa.call('GET /topics/orders/records?format=base64'))).toEqual([{ base64 }]);
  });

  test('can create, describe and delete topics', async () => {
    await samsa.call('POST /topics', { name: 'orders', numPartitions: 2, configs: { 'retention.ms': 5_000 } });
    expect((await samsa.call('GET /topics/orders')).body.partitions).toMatchObject([
      { partition: 0, leader: 1 },
      { partition: 1, isr: [1] },
    ]);
    expect((await samsa.call('POST /topics', { name: 'orders' })).status).toBe(409);
    expect((await samsa.call('DELETE /topics/orders')).status).toBe(204);
    expect((await samsa.call('GET /topics/orders')).body.error).toBe('UNKNOWN_TOPIC_OR_PARTITION');
  });

  test('marks a wait that timed out before its first check had finished', async () => {
    const barrier = { api: 'Metadata', clientId: 'samsa-embedded', barrier: true, optional: true };
    const fault = (await samsa.call('POST /faults', barrier)).body;
    const unchecked = await samsa.call('POST /topics/orders/wait', { timeoutMs: 1 });
    await samsa.call(`DELETE /faults/${fault.id}`);
    expect(unchecked).toMatchObject({ status: 504, body: { code: 'NOT_CHECKED' } });
    const checked = await samsa.call(`POST /faults/${fault.id}/wait`, { times: 1000, timeoutMs: 1 });
    expect([checked.status, checked.body.code]).toEqual([504, undefined]);
  });

  test('responds to a request to wait for records with those records, or with an explanation if the wait times out', async () => {
    const waiting = samsa.call('POST /topics/orders/wait', { count: 2, ...LONG });
    await produce({ value: 'tea' });
    await produce({ value: 'milk' });
    expect(valuesOf(await waiting)).toEqual(['tea', 'milk']);
    const fault = (await samsa.call('POST /faults', { api: 'Produce', disconnect: true, optional: true })).body;
    expect(await samsa.call(`POST /faults/${fault.id}/wait`, { timeoutMs: 1 })).toMatchObject({
      status: 504,
      body: { error: 'REQUEST_TIMED_OUT', detail: expect.stringContaining('fired 0 of 1 times') },
    });
  });

  test('commits the records and offsets of a transaction together, or aborts both', async () => {
    await produce({ value: 'tea' });
    const offset = { topic: 'orders', partition: 0, offset: 1 };
    const invoice = (value: string) => ({
      records: [{ topic: 'invoices', value }],
      offsets: [{ group: 'billing/eu', ...offset }],
    });
    await samsa.call('POST /transactions', { ...invoice('aborted'), abort: true });
    expect((await samsa.call('GET /groups/billing%2Feu/offsets')).body).toEqual({ offsets: [] });
    await samsa.call('POST /transactions', invoice('committed'));
    expect((await samsa.call('POST /groups/billing%2Feu/wait', LONG)).body).toEqual({ offsets: [offset] });
    expect(valuesOf(await samsa.call('POST /topics/invoices/wait', LONG))).toEqual(['committed']);
    const all = await samsa.call('POST /topics/invoices/consume', { isolation: 'read_uncommitted' });
    expect(valuesOf(all)).toEqual(['aborted', 'committed']);
  });

  test("a request to wait for a queue to drain fails while a message remains, and returns the queue's counts once the queue is empty", async () => {
    await produce({ value: 'tea' });
    const { body } = await samsa.http('POST /queues/orders/receive?wait=30000');
    expect((await samsa.call('POST /queues/orders/wait', { timeoutMs: 1 })).body.error).toBe('REQUEST_TIMED_OUT');
    await samsa.http('POST /queues/orders/acknowledge', { receipts: [body.messages[0].receipt] });
    const drained = await samsa.call('POST /queues/orders/wait', LONG);
    expect(drained.body).toEqual({ waiting: 0, active: 0, delayed: 0, dead: 0 });
  });

  test('can send any Kafka request to the broker', async () => {
    await produce({ value: 'tea' }, { value: 'milk' });
    const body = { topics: [{ name: 'orders', partitions: [{ partitionIndex: 0, offset: '1' }] }], timeoutMs: 30_000 };
    const response = await samsa.call('POST /requests', { api: 'DeleteRecords', version: 2, body });
    expect(response.body.topics[0].partitions).toMatchObject([{ lowWatermark: '1', errorCode: 0 }]);
  });

  test('applies an injected fault to the given number of client requests, and never to the control interface', async () => {
    const fault = { api: 'Produce', error: 'TOPIC_AUTHORIZATION_FAILED', count: 1 };
    const { body } = await samsa.call('POST /faults', { ...fault, topic: null });
    expect(body).toEqual({ id: body.id, fired: 0, held: 0, fault, request: null });
    expect((await produce({ value: 'tea' })).status).toBe(200);
    expect((await samsa.http('POST /produce', HELLO)).body.error).toBe('TOPIC_AUTHORIZATION_FAILED');
    expect((await samsa.call(`GET /faults/${body.id}`)).body.fired).toBe(1);
    expect((await samsa.http('POST /produce', HELLO)).status).toBe(200);

    await samsa.call('POST /faults', { api: 'Produce', disconnect: true });
    expect(await samsa.call('POST /reset')).toMatchObject({
      status: 400,
      body: { detail: expect.stringContaining('never fired') },
    });
    expect((await samsa.http('POST /produce', HELLO)).status).toBe(200);
    expect((await samsa.call(`GET /faults/${body.id}`)).status).toBe(404);
  });

  test('releases the requests of a barrier, and verifies that faults have fired', async () => {
    const { id } = (await samsa.call('POST /faults', { api: 'Produce', barrier: true })).body;
    await samsa.call('POST /faults', { group: 'nobody', disconnect: true });
    const produced = samsa.http('POST /produce', HELLO);
    const { body } = await samsa.call(`POST /faults/${id}/wait`, LONG);
    expect(body).toMatchObject({ held: 1, request: { api: 'Produce' } });
    expect((await samsa.call(`POST /faults/${id}/release`)).status).toBe(204);
    expect((await produced).status).toBe(200);
    expect((await samsa.call('POST /faults/verify')).body.detail).toContain('had the group nobody');
    expect((await samsa.call('POST /faults/verify')).status).toBe(204);
  });

  test('runs named scenarios, and rejects unknown names', async () => {
    const offsets = [{ group: 'billing', topic: 'orders', partition: 0, offset: 2 }];
    await produce({ value: 'tea' }, { value: 'milk' });
    await samsa.call('POST /transactions', { offsets });
    expect((await samsa.call('POST /groups/billing/redeliver', { offset: 1 })).status).toBe(204);
    expect((await samsa.call('GET /groups/billing/offsets')).body.offsets).toMatchObject([{ offset: 1 }]);
    const expired = await samsa.call('POST /groups/billing/expire', { wait: false, timeoutMs: 1_000 });
    expect(expired).toMatchObject({ status: 400, body: { code: 'NO_EFFECT' } });
    for (const path of ['groups/x/redeliver', 'groups/x/rebalance', 'groups/x/expire', 'producers/x/fence']) {
      expect((await samsa.call(`POST /${path}`)).status, path).toBe(404);
    }
  });

  test('resumes the requests that a barrier has blocked once the barrier is removed', async () => {
    const { id } = (await samsa.call('POST /faults', { api: 'Produce', barrier: true })).body;
    const produced = samsa.http('POST /produce', HELLO);
    expect((await samsa.call(`POST /faults/${id}/wait`, LONG)).body.fired).toBe(1);
    expect(valuesOf(await samsa.call('GET /topics/greetings/records'))).toEqual([]);
    expect((await samsa.call(`DELETE /faults/${id}`)).status).toBe(204);
    expect((await produced).status).toBe(200);
  });

  test("can advance the broker's clock, and returns to real time on a reset", async () => {
    const before = (await samsa.call('GET /clock')).body.now;
    expect((await samsa.call('POST /clock/advance', { ms: 60_000 })).body.now).toBeGreaterThanOrEqual(before + 60_000);
    await samsa.call('POST /reset');
    expect((await samsa.call('GET /clock')).body.now).toBeLessThanOrEqual(Date.now());
  });

  test.each([
    ['POST /faults', { api: 'Prodcue', disconnect: true }, /Prodcue.*Did you mean Produce/],
    ['POST /topics/orders/wait', { timeout: 5 }, /no field timeout.*timeoutMs/],
    ['POST /clock/advance', { ms: 'soon' }, /ms must be an integer below 2\^53, not 'soon'/],
    ['POST /topics/orders/records', { records: [{ value: 3 }] }, /records\[0\]\.value must be a string/],
    ['POST /topics/orders/records', {}, /records must be a list, but is missing/],
    ['POST /topics/orders/records', { records: [], acks: 2 }, /acks must be one of -1, 1, not 2/],
    ['POST /topics/orders/records', { records: [{}], valueSchema: { id: 'x' } }, /valueSchema\.id must be an integer/],
    ['POST /topics/orders/wait', { count: 'many' }, /count must be a number/],
    ['POST /topics/orders/wait', { timeoutMs: '1s' }, /timeoutMs must be a number/],
    ['POST /topics', { numPartitions: 2 }, /name must be a string, but is missing/],
    ['POST /transactions', { offsets: [{ group: 'g' }] }, /offsets\[0\] must be/],
    ['POST /findings/verify', { strict: 'yes' }, /strict must be true or false/],
    ['GET /trace?after=x', undefined, /after must be an integer/],
    ['GET /topics/orders/partitions/first/leader', undefined, /partition must be an integer/],
    ['POST /requests', { api: 'Metadata', version: 99 }, /invalid Metadata request/],
    ['POST /brokers/1/kill', undefined, /--brokers 3/],
  ])('responds to %s with an explanation if the body %j is invalid', async (operation, body, detail) => {
    expect(await samsa.call(operation, body)).toMatchObject({
      status: 400,
      body: { error: 'INVALID_REQUEST', detail: expect.stringMatching(detail) },
    });
  });

  test.each([
    { origin: 'https://example.com' },
    { host: 'example.com' },
    { host: 'evil.local:8083' },
    { host: 'evil' },
    { 'sec-fetch-site': 'cross-site' },
  ])('rejects a request that comes from a web page: %j', async (headers) => {
    const response = await new Promise<IncomingMessage>((resolve) => get(samsa.ready.controlUrl, { headers }, resolve));
    expect(response.resume().statusCode).toBe(403);
  });

  test("does not expose the control routes on the broker's HTTP API", async () => {
    for (const path of ['/reset', '/test/reset']) expect((await samsa.http(`POST ${path}`)).status).toBe(404);
  });
});

describe('test mode with a cluster', () => {
  const samsa = inTestMode({ brokers: 3 });
  const produce = (value: string) => samsa.call('POST /topics/orders/records', { records: [{ value }] });
  const leader = async () => (await samsa.call('GET /topics/orders/partitions/0/leader?timeoutMs=60000')).body;

  test('keeps the records when the leader is killed, and restarts the killed broker on a reset', async () => {
    await produce('tea');
    const { nodeId, address } = await leader();
    const killed = await samsa.call(`POST /brokers/${nodeId}/kill`);
    expect(killed.body).toMatchObject({ nodeId, isRunning: false, httpUrl: null });
    await expect(RawClient.connect(Number(address.split(':')[1]))).rejects.toThrow(/ECONNREFUSED/);
    expect((await leader()).nodeId).not.toBe(nodeId);
    await produce('milk');
    expect(valuesOf(await samsa.call('POST /topics/orders/wait', { count: 2, ...LONG }))).toEqual(['tea', 'milk']);
    await samsa.call('POST /reset');
    expect((await samsa.call('GET /')).body).toEqual(samsa.ready);
  });

  test('replaces a leader that is isolated from the other brokers', { tags: 'long' }, async () => {
    await produce('tea');
    const { nodeId } = await leader();
    await samsa.call(`POST /brokers/${nodeId}/isolate`, { fromClients: true });
    expect((await leader()).nodeId).not.toBe(nodeId);
    expect((await samsa.call('POST /heal')).status).toBe(204);
  });

  test('can inject a fault into a single broker', async () => {
    const fault = { api: 'ListGroups', clientId: 'samsa-embedded', error: 'COORDINATOR_LOAD_IN_PROGRESS', nodeId: 2 };
    await samsa.call('POST /faults', fault);
    const errorAt = async (nodeId: number) =>
      (await samsa.call('POST /requests', { api: 'ListGroups', version: 4, nodeId })).body.errorCode;
    expect([await errorAt(1), await errorAt(2)]).toEqual([0, 14]);
    await samsa.call('DELETE /faults');
    expect(await errorAt(2)).toBe(0);
    expect((await samsa.call('POST /brokers/4/kill')).status).toBe(404);
  });
});

describe('the test mode process', () => {
  test('exits and removes its data when its parent is killed with SIGKILL', async ({ skip }) => {
    skip(isWindows, 'needs a POSIX shell as the parent');
    const home = mkdtempSync(join(tmpdir(), 'samsa-parent-'));
    onTestFinished(() => rmSync(home, { recursive: true, force: true }));
    // The application's own variables, such as KAFKA_HOST, do not configure the broker.
    const env = { ...process.env, TMPDIR: home, KAFKA_HOST: 'localhost' };
    const command = [process.execPath, MAIN, 'start', '--test', '--storage', 'temporary'];
    const parent = spawn('/bin/sh', ['-c', '"$@"; :', 'sh', ...command], { env, stdio: ['ignore', 'pipe', 'inherit'] });
    const { pid } = await readyLine(parent.stdout);
    onTestFinished(() => void (parent.stdout.closed || process.kill(pid, 'SIGKILL')));
    expect(readdirSync(home)).toHaveLength(1);
    parent.kill('SIGKILL');
    // The broker inherited the pipe, so the pipe closes only when the broker has exited.
    await once(parent.stdout, 'close');
    expect(readdirSync(home)).toEqual([]);
  });

  test('prints only the ready line, and exits with code 0 after POST /shutdown', async () => {
    const child = spawn(process.execPath, [MAIN, 'start', '--test', '--set', 'samsa.log.level=info']);
    onTestFinished(() => void child.kill('SIGKILL'));
    const closed = once(child, 'close');
    const logs = text(child.stderr);
    const chunks: Buffer[] = [];
    child.stdout.on('data', (chunk) => chunks.push(chunk));
    const ready = await readyLine(child.stdout);
    expect((await clientOf(ready.controlUrl)('POST /shutdown')).status).toBe(204);
    expect(await closed).toEqual([0, null]);
    expect(chunks.join('')).toBe(`${JSON.stringify(ready)}\n`);
    expect(await logs).toContain('"level":"info"');
  });

  test('exits with code 1 after a signal if a fault never fired', async () => {
    const stdout = new PassThrough();
    const stderr = new PassThrough();
    const signals = Object.assign(new EventEmitter(), { exit: () => {} });
    const exitCode = runTestMode({ env: {}, parentPid: 0, stdout, stderr, signals });
    await clientOf((await readyLine(stdout)).controlUrl)('POST /faults', { api: 'EndTxn', disconnect: true });
    signals.emit('SIGTERM');
    expect(await exitCode).toBe(1);
    expect(String(stderr.read())).toContain('never fired');
  });

  test('reports a misspelled config on stderr, with exit code 2', async () => {
    const stdout = new PassThrough();
    const stderr = new PassThrough();
    const signals = Object.assign(new EventEmitter(), { exit: () => {} });
    expect(await runTestMode({ env: {}, parentPid: 0, stdout, stderr, signals, set: ['num.partition=3'] })).toBe(2);
    expect(stdout.read()).toBeNull();
    expect(String(stderr.read())).toMatch(/^samsa: num\.partition .*num\.partitions/);
  });
});

test('docs/reference/control-routes.md lists every control route and its fields, and no others', async () => {
  await using target = await startBroker();
  const rows = readFileSync(join(ROOT, 'docs', 'reference', 'control-routes.md'), 'utf8').matchAll(
    /^\| `([A-Z]+ \/.*?)` \|(.*?)\|/gm,
  );
  const documented = new Map(
    Array.from(rows, ([, operation, fields]) => [operation, fields!.match(/(?<=`)\w+(?=`)/g)]),
  );
  const routes = controlRoutes({ target, status: () => ({}), stop: () => {} });
  expect([...documented.keys()].sort()).toEqual(routes.map(({ operation }) => operation).sort());
  for (const { operation, fields } of routes) {
    if (fields !== null) expect(documented.get(operation) ?? [], operation).toEqual(fields);
  }
});
