/** Tests that one client's delayed messages cannot take the event loop, memory or a scheduler partition from others. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { ErrorCode, type ErrorName, KafkaError } from '../../../protocol/errors.ts';
import { buildBatch } from '../../../protocol/records/builder.ts';
import { RecordCursor } from '../../../protocol/records/record-cursor.ts';
import { SCHEDULER_REQUEST_OFFSET } from '../../../protocol/samsa/scheduling.ts';
import { DESCRIBE_DELAYED_MESSAGES } from '../../../protocol/samsa/schema/describe-delayed-messages.ts';
import { TransactionVerifier } from '../../../src/broker/log/admission/transaction-verifier.ts';
import { DiskSpace } from '../../../src/broker/log/directories/disk-space.ts';
import { Partition } from '../../../src/broker/replication/partition.ts';
import { MessageScheduler } from '../../../src/broker/scheduler/message-scheduler.ts';
import { schedulerRecordSerde } from '../../../src/broker/scheduler/records.ts';
import { RequestQueue } from '../../../src/broker/scheduler/request-queue.ts';
import { SchedulerClient } from '../../../src/broker/scheduler/scheduler-client.ts';
import { SchedulerShard } from '../../../src/broker/scheduler/scheduler-shard.ts';
import { BytePool } from '../../../src/common/async/byte-pool.ts';
import { TimeBudget } from '../../../src/common/async/time-budget.ts';
import { AdjustableClock } from '../../../src/common/platform/adjustable-clock.ts';
import { startBroker } from '../../../src/index.ts';
import * as api from '../../support/apis.ts';
import { RawClient } from '../../support/raw-client.ts';
import { SimulatedClock } from '../../support/simulated-clock.ts';
import { NEVER_MS, POLL_TIMEOUT_MS } from '../../support/timeouts.ts';

const HOUR_MS = 3_600_000;
const BASE_OFFSETS = [0, SCHEDULER_REQUEST_OFFSET];
const PLAIN = { timestamp: 1000, key: null, value: null };
const DELAYED = { ...PLAIN, headers: [{ key: 'samsa-delay-ms', value: Buffer.from(String(HOUR_MS)) }] };

/** Starts a broker whose scheduler is loaded, and has one message for `jobs`. */
async function start() {
  const broker = await startBroker();
  onTestFinished(() => broker.close());
  onTestFinished(() => void vi.restoreAllMocks());
  await broker.createTopic('jobs');
  await broker.produce('jobs', { value: 'first', delayMs: 100 * HOUR_MS });
  const connect = async () => {
    const client = await RawClient.connect(broker.port);
    onTestFinished(() => client.close());
    return client;
  };
  /** Sends one request on a new connection, and resolves with its distinct error codes. */
  const produce = async (batches: readonly Buffer[], transactionalId: string | null = null) => {
    const topicData = [{ name: 'jobs', partitionData: batches.map((records) => ({ index: 0, records })) }];
    const request = { transactionalId, acks: 1, timeoutMs: NEVER_MS, topicData };
    const { responses } = await (await connect()).request(api.produce, 9, request);
    return [...new Set(responses[0]!.partitionResponses.map(({ errorCode }) => errorCode))];
  };
  return { broker, connect, produce };
}

/** Returns a function that reports the highest increase of `count` in one iteration of the event loop. */
function mostPerIteration(count: () => number): () => number {
  let most = 0;
  let before = 0;
  const look = (): void => {
    most = Math.max(most, count() - before);
    before = count();
    timer = setImmediate(look);
  };
  let timer = setImmediate(look);
  onTestFinished(() => clearImmediate(timer));
  return () => Math.max(most, count() - before);
}

test.each(BASE_OFFSETS)(
  'the batches of a request are not all split in one event loop iteration (base offset %i)',
  async (baseOffset) => {
    const { produce } = await start();
    // Only splitting checks the header keys, once per scheduled record.
    const checked = vi.spyOn(RecordCursor.prototype, 'hasUtf8HeaderKeys', 'get');
    const most = mostPerIteration(() => checked.mock.calls.length);
    const batch = buildBatch(Array(100).fill({ ...DELAYED, value: Buffer.alloc(1000) }), { baseOffset });
    expect(await produce(Array(8).fill(batch))).toEqual([ErrorCode.NONE]);
    expect(checked).toHaveBeenCalledTimes(800);
    expect(most()).toBeLessThanOrEqual(200);
  },
);

test.each(BASE_OFFSETS)(
  'batches reach the scheduler a few at a time, in order (base offset %i)',
  async (baseOffset) => {
    const { broker, produce } = await start();
    const { handle } = MessageScheduler.prototype;
    let bytes = 0;
    let mostBytes = 0;
    vi.spyOn(MessageScheduler.prototype, 'handle').mockImplementation(function (this: MessageScheduler, at, request) {
      const size = request.batch?.length ?? 0;
      bytes += size;
      mostBytes = Math.max(mostBytes, bytes);
      return handle.call(this, at, request).finally(() => {
        bytes -= size;
      });
    });
    const headers = [{ key: 'samsa-deliver-at', value: Buffer.from(String(broker.clock.now() + HOUR_MS)) }];
    const sizes = Array.from({ length: 30 }, (_, i) => [300_000, 10, 20_000][i % 3]! + i);
    const batches = sizes.map((size) => buildBatch([{ ...PLAIN, value: Buffer.alloc(size), headers }], { baseOffset }));
    expect(await produce(batches)).toEqual([ErrorCode.NONE]);
    expect(mostBytes).toBeLessThan(600_000);
    await broker.clock.advance(HOUR_MS);
    const delivered = await broker.waitForRecords('jobs', sizes.length, POLL_TIMEOUT_MS);
    expect(delivered.map(({ value }) => value!.length)).toEqual(sizes);
  },
);

test('no delayed batch is refused while the scheduler is slow', async () => {
  const { broker, produce } = await start();
  let resume = (): void => {};
  const slow = new Promise<void>((resolve) => {
    resume = resolve;
  });
  vi.spyOn(SchedulerClient.prototype, 'request').mockImplementation(() => slow.then(() => 0));
  const batch = buildBatch([{ ...DELAYED, value: Buffer.alloc(1_000_000) }]);
  // The last batch shows when the log has seen all the others.
  const errors = produce([...Array(60).fill(batch), buildBatch([PLAIN])]);
  await broker.waitForRecords('jobs', 1, POLL_TIMEOUT_MS);
  resume();
  expect(await errors).toEqual([ErrorCode.NONE]);
});

test('a compressed batch is charged for its delayed records until they are stored', async () => {
  const { produce } = await start();
  const leased = vi.spyOn(BytePool.prototype, 'lease');
  const heldBytes = () => (leased.mock.contexts[0] as BytePool).heldBytes;
  const whileStoring: number[] = [];
  vi.spyOn(SchedulerClient.prototype, 'request').mockImplementation(async () => whileStoring.push(heldBytes()));
  const batch = buildBatch([{ ...DELAYED, value: Buffer.alloc(900_000) }], { compression: 'gzip' });
  expect(await produce([batch])).toEqual([ErrorCode.NONE]);
  expect([whileStoring[0]! > 800_000, heldBytes()]).toEqual([true, 0]);
});

test("a count waits in its client's queue", async () => {
  const client = await (await start()).connect();
  const request = { topics: [{ name: 'jobs', partitionIndexes: [0] }] };
  const count = async () => (await client.request(DESCRIBE_DELAYED_MESSAGES, 0, request)).topics[0]!.partitions[0];
  const queued = vi.spyOn(RequestQueue.prototype, 'inOrder');
  expect(await count()).toMatchObject({ errorCode: ErrorCode.NONE, count: 1 });
  expect(queued.mock.calls.map(([{ owner }]) => owner)).toEqual([expect.stringContaining('127.0.0.1')]);
});

test("a request for a deleted topic does not hold up its client's later ones", async () => {
  const { broker, connect, produce } = await start();
  const handle = vi.spyOn(MessageScheduler.prototype, 'handle');
  handle.mockRejectedValue(new KafkaError('COORDINATOR_LOAD_IN_PROGRESS', 'loading'));
  const batch = buildBatch([{ ...DELAYED, value: Buffer.alloc(300_000) }], { baseOffset: SCHEDULER_REQUEST_OFFSET });
  const errors = produce([batch]);
  await vi.waitFor(() => expect(handle).toHaveBeenCalled(), { timeout: POLL_TIMEOUT_MS });
  await (await connect()).request(api.deleteTopics, 5, { topicNames: ['jobs'], timeoutMs: NEVER_MS });
  expect(await errors).not.toContain(ErrorCode.NONE);
  handle.mockRestore();
  await broker.createTopic('jobs');
  expect(await produce([batch])).toEqual([ErrorCode.NONE]);
});

test('a transaction that ends while it is being verified does not unload the scheduler partition', async () => {
  const { connect, produce } = await start();
  const client = await connect();
  const transactionalId = 'shop';
  await client.request(api.findCoordinator, 3, { key: transactionalId, keyType: 1 });
  const init = () => client.request(api.initProducerId, 2, { transactionalId, transactionTimeoutMs: 600_000 });
  await expect.poll(init, { timeout: POLL_TIMEOUT_MS }).toMatchObject({ errorCode: ErrorCode.NONE });
  const { producerId, producerEpoch } = await init();
  const reverted = vi.spyOn(SchedulerShard.prototype, 'onReverted');
  const ended = vi.spyOn(MessageScheduler.prototype, 'endTransaction');
  const { verify } = TransactionVerifier.prototype;
  vi.spyOn(TransactionVerifier.prototype, 'verify').mockImplementationOnce(async function (
    this: TransactionVerifier,
    request,
  ) {
    const errors = await verify.call(this, request);
    await client.request(api.endTxn, 5, { transactionalId, producerId, producerEpoch, committed: false });
    await vi.waitFor(() => expect(ended).toHaveResolved(), { timeout: POLL_TIMEOUT_MS });
    return errors;
  });
  const producer = { producerId, producerEpoch, baseSequence: 0, isTransactional: true };
  const batch = buildBatch([DELAYED], { ...producer, baseOffset: SCHEDULER_REQUEST_OFFSET });
  expect(await produce([batch], transactionalId)).toEqual([ErrorCode.INVALID_PRODUCER_EPOCH]);
  expect(reverted).not.toHaveBeenCalled();
});

test('a transaction that stored nothing does not keep the next one in its epoch from being delivered', async () => {
  const { broker, connect, produce } = await start();
  const client = await connect();
  const transactionalId = 'shop';
  await client.request(api.findCoordinator, 3, { key: transactionalId, keyType: 1 });
  const init = () => client.request(api.initProducerId, 2, { transactionalId, transactionTimeoutMs: 600_000 });
  await expect.poll(init, { timeout: POLL_TIMEOUT_MS }).toMatchObject({ errorCode: ErrorCode.NONE });
  const { producerId, producerEpoch } = await init();
  const ended = vi.spyOn(MessageScheduler.prototype, 'endTransaction');
  // The second transaction repeats a batch, which is verified but not stored. EndTxn v3 keeps the epoch.
  for (const [index, baseSequence] of [0, 0, 1].entries()) {
    const producer = { producerId, producerEpoch, baseSequence, isTransactional: true };
    const batch = buildBatch([DELAYED], { ...producer, baseOffset: SCHEDULER_REQUEST_OFFSET });
    expect(await produce([batch], transactionalId)).toEqual([ErrorCode.NONE]);
    const end = () => client.request(api.endTxn, 3, { transactionalId, producerId, producerEpoch, committed: true });
    await expect.poll(end, { timeout: POLL_TIMEOUT_MS }).toMatchObject({ errorCode: ErrorCode.NONE });
    await vi.waitFor(() => expect(ended).toHaveResolvedTimes(index + 1), { timeout: POLL_TIMEOUT_MS });
  }
  await broker.clock.advance(HOUR_MS);
  expect(await broker.waitForRecords('jobs', 2, POLL_TIMEOUT_MS)).toHaveLength(2);
});

/** Initializes the transactional ID `shop` as a client that keeps its epoch between transactions. */
async function oldProducer(client: RawClient) {
  const transactionalId = 'shop';
  await client.request(api.findCoordinator, 3, { key: transactionalId, keyType: 1 });
  const init = () => client.request(api.initProducerId, 2, { transactionalId, transactionTimeoutMs: 600_000 });
  await expect.poll(init, { timeout: POLL_TIMEOUT_MS }).toMatchObject({ errorCode: ErrorCode.NONE });
  const { producerId, producerEpoch } = await init();
  const add = async () => {
    const { resultsByTopicV3AndBelow } = await client.request(api.addPartitionsToTxn, 3, {
      v3AndBelowTransactionalId: transactionalId,
      v3AndBelowProducerId: producerId,
      v3AndBelowProducerEpoch: producerEpoch,
      v3AndBelowTopics: [{ name: 'jobs', partitions: [0] }],
    });
    expect(resultsByTopicV3AndBelow[0]!.resultsByPartition[0]!.partitionErrorCode).toBe(ErrorCode.NONE);
  };
  return {
    header: { producerId, producerEpoch, baseSequence: 0, isTransactional: true },
    /** Resolves once the previous transaction has completed, and the next one includes `jobs`. */
    begin: () => vi.waitFor(add, { timeout: POLL_TIMEOUT_MS }),
    end: (committed: boolean) =>
      client.request(api.endTxn, 3, { transactionalId, producerId, producerEpoch, committed }),
  };
}

test.each(['request', 'response', 'write'] as const)(
  'a delayed message of an aborted transaction does not join the next one (late %s)',
  async (late) => {
    const { broker, connect, produce } = await start();
    const { header, begin, end } = await oldProducer(await connect());
    await begin();
    let isAborted = false;
    const reach = async (step: typeof late): Promise<void> => {
      if (step !== late || isAborted) return;
      isAborted = true;
      await end(false);
      await begin();
    };
    const { verify } = TransactionVerifier.prototype;
    vi.spyOn(TransactionVerifier.prototype, 'verify').mockImplementation(async function (
      this: TransactionVerifier,
      ...args
    ) {
      // Only the scheduler adds a partition for this client.
      if (args[0].mayAdd) await reach('request');
      const errors = await verify.apply(this, args);
      if (args[0].mayAdd) await reach('response');
      return errors;
    });
    const { handle } = MessageScheduler.prototype;
    vi.spyOn(MessageScheduler.prototype, 'handle').mockImplementation(async function (this: MessageScheduler, ...args) {
      if (args[1].batch !== null) await reach('write');
      return handle.apply(this, args);
    });
    expect(await produce([buildBatch([PLAIN, DELAYED], header)], 'shop')).toEqual([ErrorCode.INVALID_TXN_STATE]);
    expect(await end(true)).toMatchObject({ errorCode: ErrorCode.NONE });
    expect(await broker.queue('jobs').counts()).toMatchObject({ delayed: 1 });
  },
);

test('another transactional ID cannot add delayed messages to an open transaction', async () => {
  const { connect, produce } = await start();
  const { header } = await oldProducer(await connect());
  const send = (baseSequence: number, transactionalId: string) => {
    const batch = buildBatch([DELAYED], { ...header, baseSequence, baseOffset: SCHEDULER_REQUEST_OFFSET });
    return produce([batch], transactionalId);
  };
  expect(await send(0, 'shop')).toEqual([ErrorCode.NONE]);
  expect(await send(1, 'evil')).toEqual([ErrorCode.INVALID_PRODUCER_ID_MAPPING]);
  expect(await send(1, 'shop')).toEqual([ErrorCode.NONE]);
});

test('while the disk is full, new messages wait and cancellations still work', async () => {
  const { broker, produce } = await start();
  const jobs = broker.queue('jobs');
  const { id } = await jobs.add(1, { delayMs: HOUR_MS });
  const isFull = vi.spyOn(DiskSpace.prototype, 'isFull', 'get').mockReturnValue(true);
  const handle = vi.spyOn(MessageScheduler.prototype, 'handle');
  const errors = produce([buildBatch([DELAYED], { baseOffset: SCHEDULER_REQUEST_OFFSET })]);
  await vi.waitFor(() => expect(handle).toHaveBeenCalled(), { timeout: POLL_TIMEOUT_MS });
  await expect(handle.mock.results[0]!.value).rejects.toThrow('nearly full');
  expect(await jobs.cancel(id!)).toBe(true);
  isFull.mockRestore();
  expect(await errors).toEqual([ErrorCode.NONE]);
  expect(await jobs.counts()).toMatchObject({ delayed: 2 });
});

test('messages that are due together are not all read, or removed, in one event loop iteration', async () => {
  const { broker } = await start();
  await broker.createTopic('wide', { numPartitions: 20 });
  const messages = Array.from({ length: 1000 }, (_, i) => ({ value: 'a', partition: i % 20, delayMs: HOUR_MS }));
  // A log that has been read before caches its tail, and then a delivery does not wait for the disk.
  await broker.produce(
    'wide',
    messages.slice(0, 20).map((message) => ({ ...message, delayMs: 1 })),
  );
  await broker.waitForRecords('wide', 20, POLL_TIMEOUT_MS);
  await expect.poll(() => broker.queue('wide').counts(), { timeout: POLL_TIMEOUT_MS }).toMatchObject({ delayed: 0 });
  await broker.produce('wide', messages);
  /** Makes a turn's 10 ms last for at most 50 messages, on any machine. */
  const work = (): void => {
    for (const endMs = performance.now() + 0.2; performance.now() < endMs;);
  };
  let read = 0;
  let removed = 0;
  const { decode } = schedulerRecordSerde;
  vi.spyOn(schedulerRecordSerde, 'decode').mockImplementation((key, value) => {
    work();
    read++;
    return decode(key, value);
  });
  const { replay } = SchedulerShard.prototype;
  vi.spyOn(SchedulerShard.prototype, 'replay').mockImplementation(function (this: SchedulerShard, ...args) {
    work();
    if (args[2].kind === 'message') removed++;
    replay.apply(this, args);
  });
  // No time passes while the clock is advanced, so the deliveries wait until that is over.
  const waiting: (() => void)[] = [];
  const { reader } = SchedulerShard.prototype;
  const readers = vi.spyOn(SchedulerShard.prototype, 'reader');
  readers.mockImplementation(function (this: SchedulerShard) {
    const { read, release } = reader.call(this);
    const together = new Promise<void>((resolve) => waiting.push(resolve));
    return { read: (offset) => together.then(() => read(offset)), release };
  });
  const mostRead = mostPerIteration(() => read);
  const mostRemoved = mostPerIteration(() => removed);
  const timersFired = vi.spyOn(AdjustableClock.prototype, 'advance');
  const advanced = broker.clock.advance(HOUR_MS);
  await timersFired.mock.results[0]!.value;
  await expect.poll(() => waiting.length, { timeout: POLL_TIMEOUT_MS }).toBe(20);
  readers.mockRestore();
  for (const resume of waiting) resume();
  await advanced;
  await expect.poll(() => removed, { timeout: POLL_TIMEOUT_MS }).toBe(1000);
  expect(mostRead()).toBeLessThanOrEqual(250);
  expect(mostRemoved()).toBeLessThanOrEqual(250);
});

test('expired receipts are not all removed in one event loop iteration', async () => {
  const { broker, produce } = await start();
  const header = { baseOffset: SCHEDULER_REQUEST_OFFSET, producerEpoch: 0, baseSequence: 0 };
  const batches = Array.from({ length: 1200 }, (_, i) => buildBatch([DELAYED], { ...header, producerId: 5000 + i }));
  expect(await produce(batches)).toEqual([ErrorCode.NONE]);
  const replay = vi.spyOn(SchedulerShard.prototype, 'replay');
  const removed = () => replay.mock.calls.filter(([, , { kind, value }]) => kind === 'receipts' && !value).length;
  const most = mostPerIteration(removed);
  await broker.deleteTopic('jobs');
  await expect.poll(() => broker.clock.advance(60_000).then(removed)).toBeGreaterThanOrEqual(1200);
  expect(most()).toBeLessThanOrEqual(1000);
});

test.each([false, true])(
  'no batch is acknowledged ahead of a refused one whose delayed records are missing (transactional: %s)',
  async (isTransactional) => {
    const { broker, connect } = await start();
    const { header, begin } = await oldProducer(await connect());
    if (isTransactional) await begin();
    const first = buildBatch([PLAIN, DELAYED], { ...header, isTransactional });
    const second = buildBatch([PLAIN], { ...header, isTransactional, baseSequence: 2 });
    const send = async (client: RawClient, records: Buffer) => {
      const topicData = [{ name: 'jobs', partitionData: [{ index: 0, records }] }];
      const request = { transactionalId: isTransactional ? 'shop' : null, acks: 1, timeoutMs: NEVER_MS, topicData };
      return (await client.request(api.produce, 9, request)).responses[0]!.partitionResponses[0]!.errorCode;
    };
    const refuseFirst = async (): Promise<RawClient> => {
      const client = await connect();
      vi.spyOn(Partition.prototype, 'startAppend').mockImplementationOnce(() => {
        throw new KafkaError('REQUEST_TIMED_OUT', 'refused');
      });
      expect(await send(client, first)).toBe(ErrorCode.REQUEST_TIMED_OUT);
      return client;
    };
    vi.spyOn(SchedulerClient.prototype, 'request').mockRejectedValueOnce(new KafkaError('REQUEST_TIMED_OUT', 'down'));
    await expect(send(await connect(), first)).rejects.toThrow('connection closed');
    expect(await send(await refuseFirst(), second)).toBe(ErrorCode.NOT_ENOUGH_REPLICAS);
    const inOrder = await refuseFirst();
    expect([await send(inOrder, first), await send(inOrder, second)]).toEqual([ErrorCode.NONE, ErrorCode.NONE]);
    expect(await broker.queue('jobs').counts()).toMatchObject({ delayed: 2 });
  },
);

/** Connects an idempotent producer. `send` writes one record, and resolves with the error code. */
async function idempotentProducer(name = 'jobs') {
  const { broker, connect } = await start();
  const client = await connect();
  const send = async (baseSequence: number, producerEpoch = 0, producerId = 7) => {
    const records = buildBatch([PLAIN], { producerId, producerEpoch, baseSequence });
    const topicData = [{ name, partitionData: [{ index: 0, records }] }];
    const { responses } = await client.request(api.produce, 9, { acks: -1, timeoutMs: NEVER_MS, topicData });
    return responses[0]!.partitionResponses[0]!.errorCode;
  };
  const refuse = async (baseSequence: number, error: ErrorName = 'REQUEST_TIMED_OUT', producerEpoch = 0) => {
    vi.spyOn(Partition.prototype, 'startAppend').mockImplementationOnce(() => {
      throw new KafkaError(error, 'refused');
    });
    expect(await send(baseSequence, producerEpoch)).toBe(ErrorCode[error]);
  };
  return { broker, send, refuse };
}

const { NONE, NOT_ENOUGH_REPLICAS } = ErrorCode;

test.each([0, 1])('no batch is accepted ahead of the retry of the first one in epoch %i', async (epoch) => {
  const { send, refuse } = await idempotentProducer();
  if (epoch > 0) expect(await send(0)).toBe(NONE);
  for (let attempt = 0; attempt < 2; attempt++) {
    await refuse(0, 'NOT_LEADER_OR_FOLLOWER', epoch);
    expect(await send(0, 0, 8)).toBe(NONE);
    expect([await send(1, epoch), await send(2, epoch)]).toEqual([NOT_ENOUGH_REPLICAS, NOT_ENOUGH_REPLICAS]);
  }
  expect([await send(0, epoch), await send(1, epoch), await send(2, epoch)]).toEqual([NONE, NONE, NONE]);
});

test('a batch waits for a retry even if the batch in between was refused for good', async () => {
  const { send, refuse } = await idempotentProducer();
  await refuse(0);
  await refuse(1, 'MESSAGE_TOO_LARGE');
  expect(await send(2)).toBe(NOT_ENOUGH_REPLICAS);
});

test('no batch is accepted ahead of one that arrived before its partition existed', async () => {
  const { broker, send } = await idempotentProducer('new');
  expect(await send(0)).toBe(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION);
  await broker.createTopic('new');
  expect([await send(1), await send(0), await send(1)]).toEqual([NOT_ENOUGH_REPLICAS, NONE, NONE]);
});

test('no batch is accepted ahead of one that arrived while its topic was being recreated', async () => {
  const { broker, send, refuse } = await idempotentProducer();
  await refuse(0);
  expect(await send(0)).toBe(NONE);
  await broker.deleteTopic('jobs');
  expect(await send(1)).toBe(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION);
  await broker.createTopic('jobs');
  expect([await send(2), await send(1), await send(2)]).toEqual([NOT_ENOUGH_REPLICAS, NONE, NONE]);
});

test('a producer that abandons a refused batch is not blocked', async () => {
  const { send, refuse } = await idempotentProducer();
  // A partition that has never had a record insists on sequence 0 (see first-sequence.test.ts).
  expect(await send(0, 0, 8)).toBe(NONE);
  await refuse(0);
  expect([await send(1), await send(1), await send(2)]).toEqual([NOT_ENOUGH_REPLICAS, NONE, NONE]);
  await refuse(3);
  expect([await send(0, 1), await send(1, 1)]).toEqual([NONE, NONE]);
});

test('a cancellation without a producer ID fails if its outcome is unknown', async () => {
  const { broker, produce } = await start();
  const { id } = await broker.queue('jobs').add(1, { delayMs: HOUR_MS });
  const { handle } = MessageScheduler.prototype;
  const handled = vi.spyOn(MessageScheduler.prototype, 'handle');
  handled.mockImplementationOnce(async function (this: MessageScheduler, ...args) {
    await handle.apply(this, args);
    throw new KafkaError('NOT_COORDINATOR', 'the leader has changed');
  });
  const headers = [{ key: 'samsa-cancel', value: Buffer.from(id!.split(':')[2]!) }];
  const batch = buildBatch([{ ...PLAIN, headers }], { baseOffset: SCHEDULER_REQUEST_OFFSET });
  expect(await produce([batch])).toEqual([ErrorCode.REQUEST_TIMED_OUT]);
});

test("a long transactional ID counts toward its owner's window", async () => {
  const queue = new RequestQueue(new TimeBudget(new SimulatedClock()));
  const request = { owner: 'mallory', batch: null, transactionalId: 'x'.repeat(30_000) };
  let running = 0;
  let most = 0;
  const work = async (): Promise<void> => {
    most = Math.max(most, ++running);
    await new Promise((resolve) => setImmediate(resolve));
    running--;
  };
  await Promise.all(Array.from({ length: 10 }, () => queue.inOrder(request, 0, work)));
  expect(most).toBe(2);
});
