/** Tests how delayed messages, retries and dead letters interact with quotas, limits, ACLs and unexpected headers. */
import { once } from 'node:events';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { expect, onTestFinished, test, vi } from 'vitest';
import { AclOperation, AclPermission, PatternType, ResourceType } from '../../../protocol/acls.ts';
import { ErrorCode, KafkaError } from '../../../protocol/errors.ts';
import { buildBatch } from '../../../protocol/records/builder.ts';
import { SCHEDULER_REQUEST_OFFSET } from '../../../protocol/samsa/scheduling.ts';
import { CoordinatorRuntime } from '../../../src/broker/coordinator/runtime/coordinator-runtime.ts';
import { ScheduleOperation } from '../../../src/broker/scheduler/decisions.ts';
import type { SchedulerRequest } from '../../../src/broker/scheduler/records.ts';
import { SchedulerShard } from '../../../src/broker/scheduler/scheduler-shard.ts';
import { SchedulerState } from '../../../src/broker/scheduler/scheduler-state.ts';
import type { LocalClient } from '../../../src/client/local/local-client.ts';
import { Producer } from '../../../src/client/produce/producer.ts';
import { queue } from '../../../src/client/queue/index.ts';
import { systemRandom } from '../../../src/common/platform/random.ts';
import { type EmbeddedBroker, Reject, Retry, startBroker } from '../../../src/index.ts';
import { expandingBatch } from '../../fuzz/corpus/sources.ts';
import * as api from '../../support/apis.ts';
import { RawClient } from '../../support/raw-client.ts';
import { NEVER_MS, POLL_TIMEOUT_MS } from '../../support/timeouts.ts';

const HOUR_MS = 3_600_000;

async function start(configs: Record<string, string> = {}): Promise<EmbeddedBroker> {
  const broker = await startBroker({ configs });
  onTestFinished(() => broker.close());
  await broker.createTopic('jobs');
  return broker;
}

test('retrying a message that has a cancel header does not cancel the retry of another message', async () => {
  const broker = await start();
  const jobs = broker.queue('jobs');
  const worker = jobs.process(() => Promise.reject(new Retry('later', { delayMs: HOUR_MS })));
  await Promise.all([once(worker, 'failed'), jobs.add(1)]);
  await Promise.all([once(worker, 'failed'), jobs.add(2, { headers: { 'samsa-cancel': '0' } })]);
  expect(await jobs.counts()).toMatchObject({ delayed: 2 });
});

async function produce(broker: EmbeddedBroker, records: Buffer, clientId?: string) {
  const client = await RawClient.connect(broker.port);
  onTestFinished(() => client.close());
  const topicData = [{ name: 'jobs', partitionData: [{ index: 0, records }] }];
  const response = await client.request(api.produce, 9, { acks: -1, timeoutMs: NEVER_MS, topicData }, clientId);
  const { errorCode } = response.responses[0]!.partitionResponses[0]!;
  return { errorCode, throttleTimeMs: response.throttleTimeMs };
}

function recordWith(headers: Record<string, string>) {
  const entries = Object.entries(headers).map(([key, value]) => ({ key, value: Buffer.from(value) }));
  return { timestamp: 1000, key: null, value: Buffer.alloc(100), headers: entries };
}

test('a record with a schedule header is dead-lettered without delay', async () => {
  // With this config, the broker stores the schedule header without acting on it, as a mirror or Apache Kafka would.
  const broker = await start({ 'samsa.log.check.compressed.records': 'false' });
  const record = recordWith({ 'samsa-delay-ms': String(HOUR_MS), trace: 'a' });
  await produce(broker, buildBatch([record], { compression: 'gzip' }));
  const jobs = broker.queue('jobs', { deadLetterTopic: 'dlq.jobs' });
  jobs.process(() => Promise.reject(new Reject('no'))).on('failed', () => {});
  expect(await broker.waitForQueue('jobs', POLL_TIMEOUT_MS)).toMatchObject({ dead: 1 });
  expect(await jobs.deadLetters()).toHaveLength(1);
});

test("one user's open transactions cannot hold any number of delayed messages", () => {
  const state = new SchedulerState();
  const target = { topicId: 'A'.repeat(22), partition: 0 };
  const value = { ...target, dueMs: 0, key: null, value: null, headers: [], owner: 'mallory' };
  for (let id = 0; id < 20_000; id++) state.replay(id, id % 2, { kind: 'message', key: { id }, value });
  const batch = buildBatch([recordWith({ 'samsa-delay-ms': '1' })]);
  const position = { producerEpoch: 0, baseSequence: 0 };
  const request = { ...target, ...position, batch, transactionalId: 't' };
  const schedule = (producerId: number, owner: string) => () =>
    new ScheduleOperation({ ...request, producerId, owner } as SchedulerRequest).step({
      state,
      nowMs: 0,
      random: systemRandom,
      heldMs: 0,
      refusal: null,
      refusalToResume: () => null,
    });
  expect(schedule(2, 'mallory')).toThrow('commit more often');
  expect(schedule(0, 'accomplice')).toThrow('commit more often');
  expect(schedule(2, 'alice')).not.toThrow();
  const batches = [{ ...position, count: 1, storedCount: 0, result: 50_000 }];
  const unfinished = { timestampMs: 0, owner: 'mallory', batches };
  state.replay(20_000, -1, { kind: 'receipts', key: { ...target, producerId: 3 }, value: unfinished });
  expect(schedule(3, 'mallory')).toThrow('commit more often');
  state.endTransaction(0, false);
  expect(schedule(2, 'mallory')).not.toThrow();
});

test('only its owner can continue a transaction that was open when the scheduler was loaded', () => {
  const state = new SchedulerState();
  const target = { topicId: 'A'.repeat(22), partition: 0 };
  const value = { ...target, dueMs: 0, key: null, value: null, headers: [], owner: 'alice' };
  state.replay(0, 7, { kind: 'message', key: { id: 1 }, value });
  const join = (transactionalId: string, owner: string) => () =>
    state.join({ producerId: 7, transactionalId, owner }, systemRandom);
  expect(join('evil', 'mallory')).toThrow('another user');
  expect(join('shop', 'alice')).not.toThrow();
  expect(join('shop', 'alice at another address')).not.toThrow();
});

test('the scheduler does not keep the long IDs of open transactions', () => {
  setFlagsFromString('--expose-gc');
  const collectGarbage = runInNewContext('gc') as () => void;
  const usedBytes = (): number => {
    collectGarbage();
    return process.memoryUsage().heapUsed;
  };
  const state = new SchedulerState();
  const join = (producerId: number) => {
    const transactionalId = Buffer.alloc(32_000, `${producerId} `).toString();
    return state.join({ producerId, transactionalId, owner: 'mallory' }, systemRandom);
  };
  const before = usedBytes();
  const tokens = Array.from({ length: 1000 }, (_, producerId) => join(producerId));
  // The IDs have 32 MB.
  expect(usedBytes() - before).toBeLessThan(16e6);
  expect(join(0)).toBe(tokens[0]);
});

test('a transaction ends in one scheduler partition per event loop iteration', async () => {
  const broker = await start();
  await broker.createTopic('wide', { numPartitions: 6 });
  const end = vi.spyOn(CoordinatorRuntime.prototype, 'endTransaction');
  const perIteration: number[] = [];
  const count = (): void => {
    if (end.mock.calls.length > 0) perIteration.push(end.mock.calls.length);
    end.mockClear();
    timer = setImmediate(count);
  };
  let timer = setImmediate(count);
  onTestFinished(() => {
    clearImmediate(timer);
    end.mockRestore();
  });
  const messages = Array.from({ length: 6 }, (_, partition) => ({ value: 'a', partition, delayMs: HOUR_MS }));
  await broker.transaction((tx) => tx.send('wide', messages));
  await expect.poll(() => perIteration.reduce((sum, ended) => sum + ended, 0)).toBeGreaterThan(1);
  expect(Math.max(...perIteration)).toBe(1);
});

test.each(['none', 'zstd'] as const)(
  'a scheduled record is refused if its header keys would change (%s)',
  async (compression) => {
    const broker = await start();
    const send = async (...key: number[]) => {
      // Two headers: the key without a value, and `samsa-delay-ms: 1`. Lengths are zigzag varints.
      const encodedHeaders = Buffer.from([4, 2 * key.length, ...key, 1, 28, ...Buffer.from('samsa-delay-ms'), 2, 0x31]);
      const batch = buildBatch([{ timestamp: 1000, key: null, value: null, encodedHeaders }], { compression });
      return (await produce(broker, batch)).errorCode;
    };
    expect([await send(0xff), await send(0xef, 0xbf, 0xbd)]).toEqual([ErrorCode.INVALID_RECORD, ErrorCode.NONE]);
  },
);

const LONG_QUOTA_WINDOW = { 'quota.window.num': '2', 'quota.window.size.seconds': '3600' };

/** Limits a client ID to 1 byte per second. */
function throttle({ client }: EmbeddedBroker, entityName: string) {
  const ops = [{ key: 'producer_byte_rate', value: 1, remove: false }];
  return client.request(api.alterClientQuotas, 1, {
    entries: [{ entity: [{ entityType: 'client-id', entityName }], ops }],
  });
}

test.each(['broker-gateway', 'broker-1'])(
  'a client cannot avoid throttling by using the client ID %s',
  async (clientId) => {
    const broker = await start(LONG_QUOTA_WINDOW);
    await throttle(broker, clientId);
    const batch = buildBatch(Array(100).fill(recordWith({})));
    expect((await produce(broker, batch, clientId)).throttleTimeMs).toBeGreaterThan(0);
  },
);

test.each([0, SCHEDULER_REQUEST_OFFSET])(
  "scheduled messages count towards the producer's quota (base offset %i)",
  async (baseOffset) => {
    const broker = await start(LONG_QUOTA_WINDOW);
    await throttle(broker, 'shop');
    const batch = buildBatch(Array(100).fill(recordWith({ 'samsa-delay-ms': String(HOUR_MS) })), { baseOffset });
    const { errorCode, throttleTimeMs } = await produce(broker, batch, 'shop');
    expect([errorCode, throttleTimeMs > 0]).toEqual([ErrorCode.NONE, true]);
  },
);

test('a client cannot schedule an unlimited number of messages by sending batches that look like duplicates', async () => {
  const broker = await start({ 'samsa.scheduler.max.messages': '40' });
  const send = async (baseSequence: number, headers: Record<string, string>) => {
    const batch = buildBatch(Array(30).fill(recordWith(headers)), { producerId: 7, producerEpoch: 0, baseSequence });
    return (await produce(broker, batch)).errorCode;
  };
  const later = { 'samsa-delay-ms': String(HOUR_MS) };
  expect([await send(0, {}), await send(30, {})]).toEqual([ErrorCode.NONE, ErrorCode.NONE]);
  expect(await send(0, later)).toBe(ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER);

  // Without the stored records, the broker cannot tell these batches from retries.
  const admin = await RawClient.connect(broker.port);
  onTestFinished(() => admin.close());
  const topics = [{ name: 'jobs', partitions: [{ partitionIndex: 0, offset: 60 }] }];
  await admin.request(api.deleteRecords, 2, { topics, timeoutMs: NEVER_MS });
  expect([await send(0, later), await send(30, later)]).toEqual([ErrorCode.NONE, ErrorCode.POLICY_VIOLATION]);
  expect(await broker.queue('jobs').counts()).toMatchObject({ delayed: 30 });
});

test.each([
  ['800', 'NONE'],
  ['600', 'POLICY_VIOLATION'],
] as const)('resuming a partly stored batch may exceed a limit of %s only so far (%s)', async (limit, error) => {
  const broker = await start({ 'samsa.scheduler.max.messages': limit });
  const { step } = ScheduleOperation.prototype;
  const steps = vi.spyOn(ScheduleOperation.prototype, 'step');
  onTestFinished(() => steps.mockRestore());
  // The first step stores 500 messages.
  steps.mockImplementationOnce(step).mockImplementationOnce(() => {
    throw new KafkaError('INVALID_TXN_STATE', 'interrupted');
  });
  const header = { baseOffset: SCHEDULER_REQUEST_OFFSET, producerId: 7, producerEpoch: 0, baseSequence: 0 };
  const batch = buildBatch(Array(1200).fill(recordWith({ 'samsa-delay-ms': String(HOUR_MS) })), header);
  expect((await produce(broker, batch)).errorCode).toBe(ErrorCode.INVALID_TXN_STATE);
  expect((await produce(broker, batch)).errorCode).toBe(ErrorCode[error]);
});

test.each([
  ['a later send', [1000, 1000]],
  ['a later send of another size', [1000, 10]],
  ['the next batch of the same send', [3000]],
])('a refused batch that is partly stored is not mistaken for %s', async (_, lengths) => {
  const broker = await start();
  const { step } = ScheduleOperation.prototype;
  const steps = vi.spyOn(ScheduleOperation.prototype, 'step');
  onTestFinished(() => steps.mockRestore());
  steps.mockImplementationOnce(step).mockImplementationOnce(() => {
    throw new KafkaError('POLICY_VIOLATION', 'no room for the rest');
  });
  const producer = new Producer((broker.client as LocalClient).cluster);
  const outcomes = [];
  for (const length of lengths) {
    outcomes.push(...(await producer.send('jobs', Array(length).fill({ value: Buffer.alloc(300), delayMs: HOUR_MS }))));
  }
  const refused = outcomes.filter(({ error }) => error?.error === 'POLICY_VIOLATION').length;
  const ids = outcomes.flatMap(({ id }) => id ?? []);
  expect([ids.length > 0, refused + ids.length]).toEqual([true, outcomes.length]);
  const firstStep = steps.mock.results[0]!.value as ReturnType<typeof step>;
  const stored = firstStep.records.filter(({ kind }) => kind === 'message').length;
  expect(await broker.queue('jobs').counts()).toMatchObject({ delayed: stored + ids.length });
});

test('a producer can schedule rarely among billions of ordinary records', () => {
  const state = new SchedulerState();
  const situation = { state, nowMs: 0, random: systemRandom, heldMs: 0, refusal: null, refusalToResume: () => null };
  const batch = buildBatch([recordWith({ 'samsa-delay-ms': '1' })]);
  const request = { topicId: 'A'.repeat(22), partition: 0, producerId: 7, producerEpoch: 0, owner: 'alice', batch };
  const schedule = (baseSequence: number): void => {
    const scheduling = new ScheduleOperation({ ...request, baseSequence, transactionalId: null } as SchedulerRequest);
    for (const record of scheduling.step(situation).records) state.replay(0, -1, record);
  };
  for (let i = 0; i < 40; i++) {
    // The second call is a retry.
    for (const _ of [1, 2]) schedule((i * 144_000_000) % 2 ** 31);
  }
  expect(state.index.size).toBe(40);
});

test('a scheduled record can have 1,000 headers, which are charged as objects', async () => {
  const broker = await start({ 'samsa.scheduler.max.bytes': '100000' });
  const send = async (count: number) => {
    const record = recordWith({ 'samsa-delay-ms': String(HOUR_MS) });
    const headers = [...record.headers, ...Array(count).fill({ key: '', value: null })];
    return (await produce(broker, buildBatch([{ ...record, headers }]))).errorCode;
  };
  const { MESSAGE_TOO_LARGE, NONE, POLICY_VIOLATION } = ErrorCode;
  expect([await send(1001), await send(1000), await send(1000)]).toEqual([MESSAGE_TOO_LARGE, NONE, POLICY_VIOLATION]);
});

test('cancellations under invented producer IDs leave room for other topics', async () => {
  const broker = await start({ 'samsa.scheduler.max.messages': '400' });
  await broker.createTopic('other');
  const delayed = await broker.produce('jobs', Array(60).fill({ value: 'a', delayMs: HOUR_MS }));
  for (const [at, { id }] of delayed.entries()) {
    const record = { ...recordWith({ 'samsa-cancel': id!.split(':')[2]! }), value: null };
    const batch = buildBatch([record], {
      baseOffset: SCHEDULER_REQUEST_OFFSET,
      producerId: 1000 + at,
      producerEpoch: 0,
      baseSequence: 0,
    });
    expect((await produce(broker, batch)).errorCode).toBe(ErrorCode.NONE);
  }
  expect(await broker.queue('jobs').counts()).toMatchObject({ delayed: 0 });
  await broker.produce('other', { value: 'a', delayMs: HOUR_MS });
});

/** Sets up the queue `jobs` for a user whose ACLs cover only the queue's group and topic. */
async function restrictedQueue(configs: Record<string, string> = {}) {
  const broker = await start({
    ...configs,
    listeners: 'SASL_PLAINTEXT://localhost:0',
    'sasl.enabled.mechanisms': 'PLAIN',
    'listener.name.sasl_plaintext.plain.sasl.jaas.config':
      'org.apache.kafka.common.security.plain.PlainLoginModule required user_alice="secret" user_bob="secret";',
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users': 'User:ANONYMOUS',
  });
  const allow = (resourceType: number, resourceName: string, operation: number = AclOperation.ALL, user = 'alice') => {
    const rule = { resourceType, resourceName, resourcePatternType: PatternType.LITERAL, operation };
    const creations = [{ ...rule, permissionType: AclPermission.ALLOW, principal: `User:${user}`, host: '*' }];
    return broker.client.request(api.createAcls, 3, { creations });
  };
  await allow(ResourceType.GROUP, 'jobs');
  await allow(ResourceType.TOPIC, 'jobs');
  const sasl = { mechanism: 'plain', username: 'alice', password: 'secret' } as const;
  const jobs = queue('jobs', { brokers: broker.bootstrapServers, sasl });
  onTestFinished(() => jobs.close({ force: true }));
  const queueOf = (username: string, name: string) => {
    const opened = queue(name, { brokers: broker.bootstrapServers, sasl: { ...sasl, username } });
    onTestFinished(() => opened.close({ force: true }));
    return opened;
  };
  return { broker, jobs, allow, sasl, queueOf };
}

test('scheduling and cancelling messages require only the Write permission on the target topic', async () => {
  const { broker, jobs, allow, sasl } = await restrictedQueue();
  expect(await jobs.cancel((await jobs.add(1, { delayMs: HOUR_MS })).id!)).toBe(true);
  const { id } = await broker.queue('payroll').add(1, { delayMs: HOUR_MS });
  await allow(ResourceType.TOPIC, 'payroll', AclOperation.READ);
  const payroll = queue('payroll', { brokers: broker.bootstrapServers, sasl });
  onTestFinished(() => payroll.close({ force: true }));
  const denied = { error: 'TOPIC_AUTHORIZATION_FAILED' };
  await expect(payroll.add(2, { delayMs: HOUR_MS })).rejects.toMatchObject(denied);
  await expect(payroll.add(3, { headers: { 'samsa-delay-ms': '1' } })).rejects.toMatchObject(denied);
  await expect(payroll.cancel(id!)).rejects.toMatchObject(denied);
  await expect(jobs.cancel(id!.replace('payroll', 'jobs'))).resolves.toBe(false);
  expect(await broker.queue('payroll').counts()).toMatchObject({ waiting: 0, delayed: 1 });
});

test("cancelling another user's message requires the Delete permission on its topic", async () => {
  const { jobs, allow, queueOf } = await restrictedQueue();
  await allow(ResourceType.TOPIC, 'jobs', AclOperation.WRITE, 'bob');
  const bobs = queueOf('bob', 'jobs');
  const [ofAlice, first, second] = await Promise.all(
    [jobs, bobs, bobs].map((each) => each.add(1, { delayMs: HOUR_MS })),
  );
  await expect(bobs.cancel(ofAlice!.id!)).rejects.toThrow(/another user has scheduled this message/);
  expect([await bobs.cancel(first!.id!), await jobs.cancel(second!.id!)]).toEqual([true, true]);
  expect(await jobs.counts()).toMatchObject({ delayed: 1 });
});

test.each([
  ['messages', '400', { delayMs: HOUR_MS }],
  ['messages', '400', { headers: { 'samsa-delay-ms': String(HOUR_MS) } }],
  ['bytes', '400000', { delayMs: HOUR_MS }],
])('one user cannot take all of samsa.scheduler.max.%s (%s, %j)', async (unit, limit, options) => {
  const { broker, allow, queueOf } = await restrictedQueue({ [`samsa.scheduler.max.${unit}`]: limit });
  for (const user of ['alice', 'bob']) await allow(ResourceType.TOPIC, '*', AclOperation.WRITE, user);
  const batch = Array(10).fill({ value: Buffer.alloc(1000), ...options });
  for (const name of ['a', 'b', 'c']) {
    await broker.createTopic(name);
    const flood = async (flooded = queueOf('alice', name)) => {
      for (let round = 0; round < 50; round++) await flooded.send(batch);
    };
    await expect(flood()).rejects.toThrow(`raise samsa.scheduler.max.${unit}`);
  }
  await queueOf('bob', 'a').send(batch);
});

test('delivered and cancelled messages no longer count toward the limits', async () => {
  const broker = await start({ 'samsa.scheduler.max.bytes': '3000' });
  const jobs = broker.queue('jobs');
  for (let round = 1; round <= 3; round++) {
    await jobs.cancel((await jobs.add('x'.repeat(1000), { delayMs: HOUR_MS })).id!);
    await jobs.add('x'.repeat(1000), { delayMs: 1 });
    await broker.waitForRecords('jobs', round, POLL_TIMEOUT_MS);
    await expect.poll(() => jobs.counts()).toMatchObject({ delayed: 0 });
  }
});

test.each([0, SCHEDULER_REQUEST_OFFSET])(
  'a message cannot be due in the year 9999 (base offset %i)',
  async (baseOffset) => {
    const broker = await start();
    const batch = buildBatch([recordWith({ 'samsa-deliver-at': '9999-01-01T00:00Z' })], { baseOffset });
    expect((await produce(broker, batch)).errorCode).toBe(ErrorCode.INVALID_RECORD);
  },
);

const LATER = [{ key: 'samsa-delay-ms', value: Buffer.from(String(HOUR_MS)) }];

test("compressed scheduled records count towards the producer's quota with their uncompressed size", async () => {
  const broker = await start(LONG_QUOTA_WINDOW);
  await throttle(broker, 'shop');
  // The quota allows 3,600 bytes in a window, and the batch has about 150.
  expect((await produce(broker, expandingBatch({}, 1), 'shop')).throttleTimeMs).toBe(0);
  expect((await produce(broker, expandingBatch({ headers: LATER }, 1), 'shop')).throttleTimeMs).toBeGreaterThan(0);
});

test('a compressed batch with scheduled records cannot expand to 16 MB', async () => {
  const { errorCode } = await produce(await start(), expandingBatch({ headers: LATER }));
  expect(errorCode).toBe(ErrorCode.MESSAGE_TOO_LARGE);
});

test.each([false, true])(
  'a large batch is stored in small steps, and later ones do not overtake it (transactional: %s)',
  async (isTransactional) => {
    const broker = await start();
    const replay = vi.spyOn(SchedulerShard.prototype, 'replay');
    onTestFinished(() => replay.mockRestore());
    const at = broker.clock.now() + HOUR_MS;
    const batches = [3000, 1].map((length, batch) =>
      Array.from({ length }, (_, i) => ({ value: `${batch}:${i}`, at })),
    );
    const client = await RawClient.connect(broker.port);
    onTestFinished(() => client.close());
    const record = recordWith({ 'samsa-deliver-at': String(at) });
    const partitionData = batches.map((batch) => ({
      index: 0,
      records: buildBatch(batch.map(({ value }) => ({ ...record, value: Buffer.from(value) }))),
    }));
    const perIteration: number[] = [];
    const count = (): void => {
      perIteration.push(replay.mock.calls.length);
      replay.mockClear();
      timer = setImmediate(count);
    };
    let timer = setImmediate(count);
    onTestFinished(() => clearImmediate(timer));
    await (isTransactional
      ? broker.transaction((tx) => Promise.all(batches.map((batch) => tx.send('jobs', batch))))
      : client.request(api.produce, 9, { acks: 1, timeoutMs: NEVER_MS, topicData: [{ name: 'jobs', partitionData }] }));
    clearImmediate(timer);
    expect(perIteration.filter((records) => records > 1000)).toEqual([]);
    await broker.clock.advance(HOUR_MS);
    const delivered = async () =>
      (await broker.consume('jobs', { maxMessages: 4000 })).map(({ value }) => String(value));
    await expect.poll(delivered, { timeout: POLL_TIMEOUT_MS }).toEqual(batches.flat().map(({ value }) => value));
  },
);

test('a request with many compressed delayed batches is accepted in full', async () => {
  const broker = await start();
  await broker.createTopic('wide', { numPartitions: 6 });
  const client = await RawClient.connect(broker.port);
  onTestFinished(() => client.close());
  // These batches expand to 250 KB, which is little enough to prepare all of them before the first is stored.
  const records = expandingBatch({ value: Buffer.alloc(250_000), headers: LATER }, 1);
  const partitionData = Array.from({ length: 80 }, (_, i) => ({ index: i % 6, records }));
  const topicData = [{ name: 'wide', partitionData }];
  const { responses } = await client.request(api.produce, 9, { acks: 1, timeoutMs: NEVER_MS, topicData });
  expect(responses[0]!.partitionResponses).toMatchObject(Array(80).fill({ errorCode: ErrorCode.NONE }));
});

test('reading __scheduled_messages requires both the ClusterAction and Read permissions', async () => {
  const { broker, jobs, allow, sasl } = await restrictedQueue();
  await jobs.add(1, { delayMs: HOUR_MS });
  const client = await RawClient.connect(broker.port);
  onTestFinished(() => client.close());
  await client.request(api.saslHandshake, 1, { mechanism: 'PLAIN' });
  await client.request(api.saslAuthenticate, 2, { authBytes: Buffer.from(`\0${sasl.username}\0${sasl.password}`) });
  const fetch = async () => {
    const topics = [{ topic: '__scheduled_messages', partitions: [{ partition: 0, partitionMaxBytes: 1000 }] }];
    return (await client.request(api.fetch, 12, { topics })).responses[0]!.partitions[0]!.errorCode;
  };
  await allow(ResourceType.TOPIC, '*');
  expect(await fetch()).toBe(ErrorCode.TOPIC_AUTHORIZATION_FAILED);
  await allow(ResourceType.CLUSTER, 'kafka-cluster', AclOperation.CLUSTER_ACTION);
  await expect.poll(fetch, { timeout: POLL_TIMEOUT_MS }).toBe(ErrorCode.NONE);
});

test("a queue's counts() method requires no permission on the retry topic", async () => {
  const { jobs } = await restrictedQueue();
  await jobs.add(1);
  expect(await jobs.counts()).toEqual({ waiting: 1, active: 0, delayed: 0, dead: 0 });
});

test('a queue worker that is granted access to the retry topic while it is running starts to receive its retries', async () => {
  const { jobs, allow } = await restrictedQueue();
  await allow(ResourceType.TOPIC, 'dlq.jobs', AclOperation.ALL);
  const seen: number[] = [];
  const worker = jobs.process(({ deliveryCount }) => {
    if (seen.push(deliveryCount) === 1) throw new Retry('again', { delayMs: 0 });
  });
  await worker.on('failed', () => {}).ready();
  await allow(ResourceType.TOPIC, 'samsa.retry.jobs');
  await jobs.add(1);
  await expect.poll(() => seen).toEqual([1, 2]);
});

test('the large ordinary and delayed records of one batch are both intact after its copy has been freed', async () => {
  const broker = await start();
  await broker.createTopic('mixed');
  const client = await RawClient.connect(broker.port);
  onTestFinished(() => client.close());
  const values = ['a', 'b'].map((letter) => letter.repeat(400_000));
  const records = buildBatch(
    values.map((value, at) => ({
      timestamp: broker.clock.now(),
      key: null,
      value: Buffer.from(value),
      headers: at === 0 ? [] : LATER,
    })),
  );
  const topicData = [{ name: 'mixed', partitionData: [{ index: 0, records }] }];
  await client.request(api.produce, 9, { acks: 1, timeoutMs: NEVER_MS, topicData });
  await broker.clock.advance(HOUR_MS);
  const delivered = async () => (await broker.consume('mixed')).map(({ value }) => String(value));
  await expect.poll(delivered, { timeout: POLL_TIMEOUT_MS }).toEqual(values);
});
