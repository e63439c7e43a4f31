import { once } from 'node:events';
import { connect } from 'node:net';
import { afterAll, afterEach, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { AclOperation, ResourceType } from '../../../protocol/acls.ts';
import { KafkaError } from '../../../protocol/errors.ts';
import {
  shareGroupDescribeRequest,
  shareGroupDescribeResponse,
} from '../../../protocol/schema/77-share-group-describe.ts';
import * as jobCounts from '../../../src/client/share/job-counts.ts';
import { ShareSession } from '../../../src/client/share/share-session.ts';
import { type EmbeddedBroker, startBroker } from '../../../src/index.ts';
import { Admission } from '../../../src/services/http/server/admission.ts';
import { cli } from '../../cli/commands/support.ts';
import { eventually } from '../../support/eventually.ts';
import { HTTP_NEVER_MS, POLL_TIMEOUT_MS } from '../../support/timeouts.ts';
import { ALICE, allowAlice, ask, BOB, startSasl, WITH_ACLS } from './logins.ts';
import { callOn, LONG_WAITS, metric, startHttp } from './support.ts';
import { Client } from './websocket-client.ts';

let broker: EmbeddedBroker;
beforeAll(async () => {
  // Use a long heartbeat interval, so that WebSockets survive when the clock is advanced.
  const configs = { ...LONG_WAITS, 'http.listeners': 'http://127.0.0.1:0', 'http.stream.heartbeat.ms': 600_000 };
  broker = await startBroker({ topics: { jobs: 1 }, configs });
});
afterEach(() => broker.reset());
afterAll(() => broker.close());

const get = (path: string) => callOn(broker.httpUrl, 'GET', path);
const post = (path: string, body?: object) => callOn(broker.httpUrl, 'POST', `/queues/jobs/${path}`, body);
const add = (...values: string[]) =>
  broker.produce(
    'jobs',
    values.map((value) => ({ value })),
  );
const receive = async (query = '') => (await post(`receive${query}`)).body.messages;
/**
 * Long-polls for messages. Without `wait`, a slow broker may return an empty response before it has loaded the
 * partition.
 */
const awaitMessages = (max = 1) => receive(`?max=${max}&wait=${HTTP_NEVER_MS}`);
const settle = ({ receipt }: { receipt: string }, outcome?: string) =>
  post('acknowledge', { receipts: [receipt], outcome });

test('a fetch asks for a limited number of records, however many its requests want', async () => {
  const fetch = vi.spyOn(ShareSession.prototype, 'fetch');
  onTestFinished(() => fetch.mockRestore());
  await add('a');
  await settle((await awaitMessages(10_000))[0]);
  expect(Math.max(...fetch.mock.calls.map(([, maxRecords]) => maxRecords))).toBeLessThanOrEqual(4096);
});

test('deleting a queue removes the queue settings but keeps the other configs of its share group', async () => {
  const ownConfigs = async () => (await cli(broker.port, ['config', 'get', 'group', 'jobs'])).stdout;
  await cli(broker.port, ['config', 'set', 'group', 'jobs', 'share.session.timeout.ms=50000']);
  await post('settings', { attempts: 3, retryDelayMs: 100, deadLetterTopic: 'dlq.jobs' });
  await receive();
  expect(await ownConfigs()).toContain('share.delivery.count.limit');
  // The HTTP server's share consumer leaves its group after 10 s without requests.
  await broker.clock.advance(10_000);
  await expect.poll(async () => (await callOn(broker.httpUrl, 'DELETE', '/groups/jobs')).status).toBe(204);
  expect(await ownConfigs()).toMatch(/^share\.session\.timeout\.ms=50000 .*\n$/);
});

test("deleting a share group leaves the group's configs in place, unless the group was set up as a queue", async () => {
  await receive();
  await cli(broker.port, ['config', 'unset', 'group', 'jobs', 'share.isolation.level']);
  await broker.clock.advance(10_000);
  await expect.poll(async () => (await callOn(broker.httpUrl, 'DELETE', '/groups/jobs')).status).toBe(204);
  expect((await cli(broker.port, ['config', 'get', 'group', 'jobs'])).stdout).toContain(
    'share.auto.offset.reset=earliest',
  );
});

describe('receiving messages, acknowledging them and extending their locks', () => {
  test('the first receive request returns each existing message exactly once, without waiting', async () => {
    await broker.produce('jobs', { key: 'k', value: '{"a":1}', headers: { h: 'v' }, timestamp: broker.clock.now() });
    await add('b', 'c');
    const startMs = performance.now();
    const received = await receive('?format=json');
    // A fetch waits up to 500 ms for the state of a new queue to load, so an empty response is acceptable only after
    // 500 ms.
    const mayBeEmpty = received.length === 0 && performance.now() - startMs >= 500;
    const [first] = mayBeEmpty ? await receive(`?format=json&wait=${HTTP_NEVER_MS}`) : received;
    expect(first).toMatchObject({
      topic: 'jobs',
      partition: 0,
      offset: 0,
      key: 'k',
      value: { json: { a: 1 } },
      headers: { h: 'v' },
      deliveryCount: 1,
    });
    expect(first.lockMs).toBeGreaterThan(10_000);
    expect(await receive('?max=10')).toMatchObject([{ value: 'b' }, { value: 'c' }]);
    expect(await receive()).toEqual([]);
    expect(await settle(first)).toMatchObject({ status: 200, body: { results: [{ receipt: first.receipt }] } });
    expect(await settle(first)).toMatchObject({ status: 409, body: { error: 'INVALID_RECORD_STATE' } });
    expect((await get('/groups')).body.groups).toMatchObject([{ group: 'jobs', type: 'share', members: 1, lag: 2 }]);
  });

  test('each waiting long-poll request receives one message when a message is added or released', async () => {
    const waiting = [awaitMessages(), awaitMessages(), awaitMessages()];
    await add('a', 'b');
    const [first] = await Promise.race(waiting);
    await settle(first, 'release');
    const all = (await Promise.all(waiting)).flat().map(({ value, deliveryCount }) => `${value} ${deliveryCount}`);
    expect(all.sort()).toEqual(['a 1', 'b 1', `${first.value} 2`].sort());
  });

  test('a lock expires unless it is extended, and the receipt for the expired lock cannot be used to acknowledge the redelivered message', async () => {
    await add('kept', 'dropped');
    const [kept, dropped] = await awaitMessages(2);
    await broker.clock.advance(15_000);
    expect((await post('extend', { receipts: [kept.receipt] })).body.results[0].lockMs).toBeGreaterThan(20_000);
    await broker.clock.advance(15_000);
    expect(await awaitMessages(2)).toMatchObject([{ value: 'dropped', deliveryCount: 2 }]);
    const { body } = await post('acknowledge', { receipts: [dropped.receipt, kept.receipt] });
    expect(body.results).toEqual([
      expect.objectContaining({ error: 'INVALID_RECORD_STATE' }),
      { receipt: kept.receipt },
    ]);
    expect((await get('/queues/jobs')).body).toMatchObject({ waiting: 0, inFlight: 1, retrying: 1 });
  });

  test('the messages of a compressed batch can be delivered across several requests', async () => {
    await post('settings', { retryDelayMs: 0 });
    await broker.produce(
      'jobs',
      ['a', 'b', 'c', 'd'].map((value) => ({ value })),
      { compression: 'gzip' },
    );
    const [a, , c] = await awaitMessages(3);
    await Promise.all([settle(a, 'release'), settle(c, 'release')]);
    const values: string[] = [];
    while (values.length < 3) for (const { value } of await awaitMessages(3)) values.push(value);
    expect(values).toEqual(['a', 'c', 'd']);
  });

  test('an idle worker leaves the group, after which the queue can be reset', async () => {
    await add('a');
    await settle((await awaitMessages())[0]);
    const reset = () => callOn(broker.httpUrl, 'POST', '/groups/jobs/offsets', { to: 'earliest' });
    expect((await reset()).body.error).toBe('NON_EMPTY_GROUP');
    await broker.clock.advance(10_000);
    await expect.poll(async () => (await reset()).body.offsets).toMatchObject([{ topic: 'jobs', partition: 0, to: 0 }]);
    expect(await awaitMessages()).toMatchObject([{ value: 'a', deliveryCount: 1 }]);
  });

  test('invalid requests get descriptive errors', async () => {
    const told = async (response: ReturnType<typeof post>) =>
      `${(await response).status} ${(await response).body.detail}`;
    expect(await told(callOn(broker.httpUrl, 'POST', '/queues/mail/receive'))).toBe(
      "404 there is no topic mail: create it, or name the queue's topics with ?topic=",
    );
    expect(await told(settle({ receipt: 'null' }))).toBe('400 "null" is not the receipt of a received message');
    expect(await told(settle({ receipt: `7.${'A'.repeat(22)}` }))).toMatch(/^400 the receipt is from broker 7/);
    expect(await told(post('settings', { deadLetterTopic: 'dead' }))).toMatch(/^400 .*use dlq.dead$/);
    expect(await told(get('/queues/jobs'))).toBe('404 group jobs not found');
    await callOn(broker.httpUrl, 'POST', '/groups/jobs/offsets', { to: 'earliest', topic: 'jobs' });
    expect(await told(post('receive'))).toMatch(/^409 jobs is already a group of another type/);
  });
});

describe('queue state', () => {
  test('counts waiting, in-flight and retrying messages, even after all workers have left', async () => {
    await post('settings', { attempts: 4, retryDelayMs: 60_000 });
    await add('done', 'failing', 'running', 'waiting', 'waiting too');
    const [done, failing, running] = await awaitMessages(3);
    // Prevent the retry topic from being created. The broker then delays the message itself, as it does for other share
    // consumers.
    broker.faults.inject({ api: 'CreateTopics', error: 'TOPIC_AUTHORIZATION_FAILED', optional: true });
    await Promise.all([settle(done), settle(failing, 'release')]);
    expect((await get('/queues/jobs')).body).toMatchObject({
      waiting: 2,
      inFlight: 1,
      delayed: 1,
      retrying: 1,
      attempts: 4,
      lockMs: 30_000,
      deadLetterTopic: 'dlq.jobs',
      workers: [{ clientId: 'http', inFlight: 1 }],
      partitions: [{ topic: 'jobs', partition: 0, waiting: 2, inFlight: 1 }],
      deliveredOften: [{ offset: 1, deliveryCount: 1, state: 'delayed' }],
    });
    expect((await cli(broker.port, ['group', 'describe', 'jobs'])).stdout.split('\n').slice(1, 5)).toEqual([
      expect.stringMatching(/^\d+ \w+ behind/),
      'TOPIC  PARTITION  OFFSET  WAITING  IN-FLIGHT  RETRYING',
      expect.stringMatching(/^jobs +0 +[01] +2 +1 +1$/),
      'offset 1 of jobs-0 is still unacknowledged after 1 attempt',
    ]);
    await settle(running);
    await broker.clock.advance(70_000);
    await expect
      .poll(async () => (await get('/queues/jobs')).body)
      .toMatchObject({
        waiting: 3,
        inFlight: 0,
        workers: [],
        deliveredOften: [{ offset: 1, deliveryCount: 1, state: 'waiting', dueMs: null }],
      });
  });

  test('reports a message as delayed while it is waiting to be retried', async () => {
    await post('settings', { retryDelayMs: 60_000 });
    await add('failing');
    await settle((await awaitMessages())[0], 'release');
    const counts = { waiting: 0, inFlight: 0, delayed: 1, retrying: 1 };
    expect((await get('/queues/jobs')).body).toMatchObject(counts);
    await expect.poll(async () => (await get('/groups')).body.groups).toMatchObject([{ group: 'jobs', queue: counts }]);
    expect(JSON.parse((await cli(broker.port, ['queue', 'list', '--json'])).stdout)).toEqual([
      { queue: 'jobs', waiting: 0, active: 0, delayed: 1, dead: 0, retrying: 1 },
    ]);
    expect((await cli(broker.port, ['group', 'describe', 'jobs'])).stdout).toContain('1 record being retried');
  });

  test('lists a retry at its original position while it is scheduled, due and in flight, with its original age', async () => {
    await post('settings', { retryDelayMs: 600_000 });
    await add('first', 'second');
    for (const message of await awaitMessages(2)) await settle(message, 'release');
    const listed = async () => (await get('/queues/jobs')).body.deliveredOften.toSorted(byOffset);
    const byOffset = (a: { offset: number }, b: { offset: number }) => a.offset - b.offset;
    const both = (job: object) => [0, 1].map((offset) => ({ topic: 'jobs', partition: 0, offset, ...job }));
    expect(await listed()).toEqual(both({ deliveryCount: 1, state: 'delayed', dueMs: expect.any(Number) }));

    await broker.clock.advance(900_000);
    await expect.poll(listed).toEqual(both({ deliveryCount: 1, state: 'waiting', dueMs: null }));

    const retried = await awaitMessages(2);
    expect(await listed()).toMatchObject(both({ deliveryCount: 2, state: 'inFlight' }));
    const { offsets } = (await get('/groups/jobs?timeLag=true')).body;
    expect(offsets.at(-1).timeLagMs).toBeGreaterThanOrEqual(900_000);

    await settle(retried[1]);
    expect(await listed()).toMatchObject([{ offset: retried[0].offset }]);
  });

  test('a reset leaves out the retry topic, unless it is named', async () => {
    await post('settings', { retryDelayMs: 60_000 });
    await add('failing');
    await settle((await awaitMessages())[0], 'release');
    await broker.clock.advance(70_000);
    await settle((await awaitMessages())[0]);

    const topicsOf = async (scope: object): Promise<string[]> => {
      const reset = { to: 'earliest', preview: true, ...scope };
      const { body } = await callOn(broker.httpUrl, 'POST', '/groups/jobs/offsets', reset);
      return body.offsets.map(({ topic }: { topic: string }) => topic);
    };
    expect((await get('/groups/jobs')).body.offsets).toMatchObject([{ topic: 'jobs' }, { topic: 'samsa.retry.jobs' }]);
    expect(await topicsOf({})).toEqual(['jobs']);
    expect(await topicsOf({ topic: 'samsa.retry.jobs' })).toEqual(['samsa.retry.jobs']);
  });

  test('reports scheduled messages as delayed', async () => {
    await add('now');
    await awaitMessages();
    await broker.produce('jobs', { value: 'later', delayMs: 600_000 });
    expect((await get('/queues/jobs')).body).toMatchObject({ waiting: 0, inFlight: 1, delayed: 1, retrying: 0 });
  });

  test('a retry that cannot restore the headers succeeds with a warning', async () => {
    await post('settings', { deadLetterTopic: 'dlq.jobs' });
    await add('v');
    await settle((await awaitMessages())[0], 'reject');
    await broker.waitForRecords('dlq.jobs', 1, POLL_TIMEOUT_MS);
    // These letters are like Apache Kafka's, and their original does not exist.
    const origin = { group: 'jobs', topic: 'jobs', partition: '0', offset: '9' };
    const headers = Object.entries(origin).map(([key, value]) => ({ key: `__dlq.errors.${key}`, value }));
    await broker.produce('dlq.jobs', Array(2).fill({ headers, value: 'v' }));
    expect(await post('dead-letters/retry', { ids: ['0:1'] })).toMatchObject({
      status: 200,
      body: { count: 1, warning: expect.stringContaining("0:1 was retried without the original's headers") },
    });
    expect(await cli(broker.port, ['queue', 'retry', 'jobs', '--all'])).toMatchObject({
      code: 0,
      stdout: '2 dead letters retried\n',
      stderr: expect.stringContaining("warning: dead letter 0:2 was retried without the original's headers"),
    });
  });

  test('a dead letter is republished with its headers, but a forged dead letter is not republished', async () => {
    await post('settings', { deadLetterTopic: 'dlq.jobs' });
    await broker.produce('jobs', { key: 'k', value: 'v', headers: { h: 'original' } });
    await broker.produce('secrets', { value: 'other' });
    await post('acknowledge', { receipts: [(await awaitMessages())[0].receipt], outcome: 'reject', error: 'busy' });
    const [letter] = await broker.waitForRecords('dlq.jobs', 1, POLL_TIMEOUT_MS);
    expect((await get('/queues/jobs')).body).toMatchObject({ deadLetterTopic: 'dlq.jobs', deadLetters: 1 });
    expect((await get('/queues/jobs/dead-letters')).body).toMatchObject({
      next: null,
      deadLetters: [{ id: '0:0', topic: 'jobs', value: 'v', headers: { h: 'original' }, error: 'busy' }],
    });
    expect((await post('dead-letters/retry', {})).status).toBe(400);
    expect((await post('dead-letters/retry', { ids: ['0:0'] })).body).toEqual({ count: 1 });
    expect((await get('/queues/jobs')).body.deadLetters).toBe(0);
    const [again] = await awaitMessages();
    expect([again.key, again.value, again.headers, again.deliveryCount]).toEqual(['k', 'v', { h: 'original' }, 1]);
    await broker.produce('dlq.jobs', { headers: { ...letter!.headers, '__dlq.errors.topic': 'secrets' } });
    for (const id of ['0:1', '0:9', '9:0']) expect((await post('dead-letters/retry', { ids: [id] })).status).toBe(404);
    const samsa = async (...args: string[]) => (await cli(broker.port, ['queue', ...args])).stdout;
    expect(await samsa('dead-letters', 'jobs')).toMatch(/\n0:1 .* busy\n$/);
    expect(await samsa('discard', 'jobs', '--all')).toBe('1 dead letter discarded\n');
    expect(await samsa('list')).toMatch(/\njobs +0 +1 +0 +0 +1\n$/);
    const denied = new KafkaError('GROUP_AUTHORIZATION_FAILED', 'denied');
    const counts = vi.spyOn(jobCounts, 'countAllJobs').mockRejectedValueOnce(denied);
    onTestFinished(() => counts.mockRestore());
    expect(await cli(broker.port, ['queue', 'list'])).toMatchObject({
      stdout: expect.stringMatching(/\njobs +- +- +- +- +-\n$/),
      stderr: 'samsa: cannot count the records of queue jobs: denied\n',
    });
  });
});

test.each([
  ['GET', 'dead-letters', undefined],
  ['POST', 'dead-letters/retry', { all: true }],
  ['POST', 'dead-letters/discard', { all: true }],
])('%s %s counts towards http.max.in.flight.bytes while it runs', async (method, path, body) => {
  const grow = vi.fn(() => false);
  const { admit } = Admission.prototype;
  const spy = vi.spyOn(Admission.prototype, 'admit').mockImplementation(function (this: Admission, ...args) {
    return { ...admit.apply(this, args), grow };
  });
  onTestFinished(() => spy.mockRestore());
  expect((await callOn(broker.httpUrl, method, `/queues/jobs/${path}`, body)).status).toBe(503);
  expect(grow).toHaveBeenCalledWith(16 * 1024 * 1024);
});

describe('a WebSocket worker', () => {
  const connect = (query = '') => Client.open(`${broker.httpUrl}/queues/jobs/ws${query}`);

  test('receives one message for each permit that it grants, and its messages are released when it disconnects', async () => {
    await add('a', 'b', 'c');
    const client = await connect();
    client.send({ type: 'permit', count: 2 });
    const [ready, a, b] = await client.next(3);
    expect([ready, a, b]).toMatchObject([{ type: 'ready' }, { type: 'message', value: 'a' }, { value: 'b' }]);
    client.send({ type: 'extend', receipt: b.receipt });
    expect(await client.next()).toMatchObject([{ type: 'extended', receipt: b.receipt }]);
    client.send({ type: 'acknowledge', receipt: a.receipt }, { type: 'acknowledge', receipt: a.receipt });
    expect(await client.next(2)).toMatchObject([
      { type: 'acknowledged' },
      { type: 'refused', problem: { status: 409 } },
    ]);
    expect(await awaitMessages()).toMatchObject([{ value: 'c', deliveryCount: 1 }]);
    client.socket.terminate();
    expect(await awaitMessages()).toMatchObject([{ value: 'b', deliveryCount: 2 }]);
  });

  test("shares a limit on the records per fetch with its client's other workers", async () => {
    const clients = await Promise.all(Array.from({ length: 40 }, () => connect()));
    await Promise.all(clients.map((client) => client.next()));
    const fetch = vi.spyOn(ShareSession.prototype, 'fetch');
    onTestFinished(() => fetch.mockRestore());
    clients[0]!.send({ type: 'permit', count: 500 });
    await vi.waitFor(() => expect(fetch).toHaveBeenCalled(), { timeout: POLL_TIMEOUT_MS });
    expect(clients.length * fetch.mock.calls[0]![1]).toBeLessThanOrEqual(16_384);
  });

  test('can release a message so that it is redelivered after a delay', async () => {
    await add('a');
    const client = await connect();
    client.send({ type: 'permit', count: 1 });
    const [, { receipt }] = await client.next(2);
    client.send({ type: 'acknowledge', receipt, outcome: 'release', delayMs: 3_600_000 });
    expect(await client.next()).toMatchObject([{ type: 'acknowledged' }]);
    expect(await broker.queue('jobs').counts()).toMatchObject({ delayed: 1 });
    client.socket.terminate();
  });

  test('receives an error for an invalid frame or a missing topic', async () => {
    const client = await connect();
    await client.next();
    client.send({ type: 'acknowledge', receipt: 'r', outcome: 'done' });
    const [[code], [frame]] = await Promise.all([once(client.socket, 'close'), client.next()]);
    expect([code, frame.problem.detail]).toEqual([1008, 'outcome must be one of accept, release, reject, not "done"']);
    expect(await (await connect('?topic=none')).next()).toMatchObject([{ type: 'problem', problem: { status: 404 } }]);
  });
});

test('queues enforce authentication and ACLs, and a receipt is valid only for the user who received it', async () => {
  const http = await startSasl({ ...WITH_ACLS, 'share.coordinator.state.topic.num.partitions': '1' });
  const as = (user: string | undefined, path: string, body = {}) => ask(http, `/queues/jobs/${path}`, user, body);
  await ask(http, '/produce', BOB, { topic: 'jobs', records: [{ value: 'a' }, { value: 'b' }] });
  const [ofBob] = (await as(BOB, 'receive?wait=30000')).body.messages;
  expect((await as(undefined, 'receive')).status).toBe(401);
  await allowAlice(http, [[ResourceType.TOPIC, 'jobs', AclOperation.DESCRIBE]]);
  expect((await as(ALICE, 'receive')).body.error).toBe('GROUP_AUTHORIZATION_FAILED');
  expect((await ask(http, '/queues/jobs', ALICE)).status).toBe(403);
  await allowAlice(http, [[ResourceType.GROUP, 'jobs', AclOperation.READ]]);
  expect((await as(ALICE, 'receive')).body.error).toBe('TOPIC_AUTHORIZATION_FAILED');
  await allowAlice(http, [[ResourceType.TOPIC, 'jobs', AclOperation.READ]]);
  expect((await as(ALICE, 'receive?wait=30000')).body.messages).toMatchObject([{ value: 'b' }]);
  expect((await ask(http, '/queues/jobs', ALICE)).body).toMatchObject({ inFlight: 2, attempts: null });
  expect((await as(ALICE, 'settings', { attempts: 2 })).status).toBe(403);
  expect((await as(ALICE, 'acknowledge', { receipts: [ofBob.receipt] })).status).toBe(409);
  expect((await as(BOB, 'acknowledge', { receipts: [ofBob.receipt] })).status).toBe(200);
});

test('requests rejected because of http.max.in.flight.bytes do not count as delivery attempts', async () => {
  const http = await startHttp({
    'http.max.in.flight.bytes': '20000',
    'share.coordinator.state.topic.num.partitions': '1',
    'offsets.topic.num.partitions': '1',
  });
  await http.call('POST', '/produce', { topic: 'jobs', value: 'x'.repeat(5000) });
  const heldBytes = () => metric(http, 'samsa_http_in_flight_bytes');
  const upload = connect(http.httpPort, '127.0.0.1');
  upload.write(
    'POST /produce HTTP/1.1\r\nhost: localhost\r\ncontent-type: application/json\r\ncontent-length: 15000\r\n\r\n',
  );
  await expect.poll(heldBytes).toBeGreaterThanOrEqual(15_000);
  // Try more times than the queue's delivery attempt limit.
  for (let count = 0; count < 6; count++) {
    expect((await http.call('POST', '/queues/jobs/receive?wait=30000')).status).toBe(503);
  }
  upload.destroy();
  await expect.poll(heldBytes).toBe(0);
  expect((await http.call('POST', '/queues/jobs/receive?wait=30000')).body.messages).toMatchObject([
    { deliveryCount: 1 },
  ]);
});

test('a request that waits for messages releases its http.max.in.flight.requests slot', async () => {
  const http = await startHttp({ ...LONG_WAITS, 'http.max.in.flight.requests': '1' });
  const client = http.broker.localClient({});
  await client.createTopics([{ name: 'jobs', numPartitions: 1, replicationFactor: 1 }]);
  const waiting = http.call('POST', `/queues/jobs/receive?wait=${HTTP_NEVER_MS}`);
  // The request starts waiting once its consumer has joined the group.
  const describeGroup = [shareGroupDescribeRequest, shareGroupDescribeResponse] as const;
  const members = async () => (await client.request(describeGroup, 1, { groupIds: ['jobs'] })).groups[0]!.members;
  await eventually(async () => expect(await members()).toHaveLength(1));
  expect((await http.call('GET', '/topics')).status).toBe(200);
  await client.produce('jobs', [{ value: 'a' }]);
  expect((await waiting).body.messages).toMatchObject([{ value: 'a' }]);
});

test.for([
  { name: 'is reserved', topic: 'dlq.tickets.resolved', detail: "end with '.resolved'" },
  { name: 'leaves no room for .resolved', topic: 'dlq.'.padEnd(241, 'x'), detail: 'at most 240' },
])('a dead-letter topic whose name $name is refused before it is created', async ({ topic, detail }) => {
  const http = await startHttp();
  const { status, body } = await http.call('POST', '/queues/jobs/settings', { deadLetterTopic: topic });
  expect([status, body.detail]).toEqual([400, expect.stringContaining(detail)]);
  expect((await http.call('GET', `/consume?topic=${topic}`)).status).toBe(404);
});
