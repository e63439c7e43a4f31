import { mkdtemp, readdir, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { AclOperation, AclPermission, PatternType, ResourceType } from '../../protocol/acls.ts';
import { ErrorCode } from '../../protocol/errors.ts';
import { apis } from '../../protocol/index.ts';
import { buildBatch } from '../../protocol/records/builder.ts';
import { writeAssignment, writeSubscription } from '../../src/client/groups/consumer-protocol.ts';
import { SystemClock } from '../../src/common/platform/clock.ts';
import { type EmbeddedBroker, type StartBrokerOptions, startBroker } from '../../src/index.ts';
import * as api from '../support/apis.ts';
import { fetch, findCoordinator, metadata, offsetCommit, offsetFetch } from '../support/apis.ts';
import { RawClient } from '../support/raw-client.ts';
import { NEVER_MS, POLL_TIMEOUT_MS } from '../support/timeouts.ts';
import { loopIterations } from '../support/turns.ts';

async function started(options?: StartBrokerOptions): Promise<EmbeddedBroker> {
  const broker = await startBroker(options);
  onTestFinished(() => broker.close());
  return broker;
}

async function connected(broker: EmbeddedBroker): Promise<RawClient> {
  const client = await RawClient.connect(broker.port);
  onTestFinished(() => client.close());
  return client;
}

/** Returns options that make the next `waitFor` time out after this many failed attempts, however long they take. */
function timeoutAfter(attempts: number) {
  let left = attempts;
  // Use unusual delays so that the timers of `waitFor` can be distinguished from all other timers.
  const options = { timeout: NEVER_MS + 1, interval: 1.25 };
  const { after } = SystemClock.prototype;
  let expire = (): void => {};
  const spy = vi.spyOn(SystemClock.prototype, 'after').mockImplementation((delayMs, callback) => {
    if (delayMs === options.timeout) expire = callback;
    else if (delayMs === options.interval && --left === 0) {
      spy.mockRestore();
      expire();
    }
    return after(delayMs, callback);
  });
  onTestFinished(() => spy.mockRestore());
  return options;
}

const text = (messages: readonly { value: Buffer | null }[]) => messages.map(({ value }) => String(value));

describe('embedded broker', () => {
  test('accepts clients on its port and shares topics with its built-in client', async () => {
    const broker = await started();
    expect(broker.bootstrapServers).toBe(`127.0.0.1:${broker.port}`);
    expect(await broker.produce('t', { key: 'k', value: 'a' })).toMatchObject({ partition: 0, offset: 0 });
    const client = await connected(broker);
    const { topics } = await client.request(metadata, 12, { topics: [{ name: 't' }] });
    expect(topics).toMatchObject([{ name: 't', errorCode: 0 }]);
    const response = await client.request(fetch, 12, {
      topics: [{ topic: 't', partitions: [{ partition: 0, partitionMaxBytes: 1_000 }] }],
    });
    expect(response.responses[0]!.partitions[0]!.highWatermark).toBe(1);
  });

  test('twenty brokers can run concurrently in one process, each with its own port and topics', {
    tags: 'long',
  }, async () => {
    const brokers = await Promise.all(Array.from({ length: 20 }, () => started()));
    expect(new Set(brokers.map(({ port }) => port)).size).toBe(20);
    await Promise.all(brokers.map((broker, i) => broker.produce('t', { value: `${i}` })));
    const all = await Promise.all(brokers.map((broker) => broker.records('t')));
    expect(all.map((records) => text(records))).toEqual(brokers.map((_, i) => [`${i}`]));
  });

  test('is closed at the end of its scope if it is declared with `await using`', async () => {
    let port = 0;
    {
      await using broker = await startBroker();
      ({ port } = broker);
    }
    await expect(RawClient.connect(port)).rejects.toThrow('ECONNREFUSED');
  });

  test('accepts Kafka configs, and rejects invalid ones in the same way as Kafka', async () => {
    const broker = await started({ configs: { 'num.partitions': 3, 'auto.create.topics.enable': false } });
    await expect(broker.produce('t', { value: 'a' })).rejects.toMatchObject({ error: 'UNKNOWN_TOPIC_OR_PARTITION' });
    await broker.createTopic('t');
    expect((await broker.getTopicMetadata('t')).partitions).toHaveLength(3);
    expect(await broker.topics()).toEqual(['t']);
    await expect(broker.createTopic('t')).rejects.toMatchObject({ error: 'TOPIC_ALREADY_EXISTS' });
    await expect(startBroker({ configs: { 'num.partitions': 'many' } })).rejects.toThrow('num.partitions');
  });

  test('a persistent directory keeps its data, and a temporary one is removed on close', async () => {
    const directory = await mkdtemp(join(tmpdir(), 'samsa-embedded-'));
    onTestFinished(() => rm(directory, { recursive: true, force: true }));
    const first = await started({ storage: { directory } });
    await first.produce('t', { value: 'kept' });
    await first.close();
    expect(await readdir(directory)).toContain('t-0');
    const second = await started({ storage: { directory } });
    expect(text(await second.records('t'))).toEqual(['kept']);

    const temporary = await started({ storage: 'temporary' });
    await temporary.produce('t', { value: 'a' });
    expect(text(await temporary.records('t'))).toEqual(['a']);
  });

  test('consume returns each message once, from the given offset and up to the limit', async () => {
    const broker = await started();
    await broker.produce(
      't',
      ['a', 'b', 'c', 'd'].map((value) => ({ value })),
    );
    expect(text(await broker.consume('t'))).toEqual(['a', 'b', 'c', 'd']);
    expect(text(await broker.consume('t', { offset: 1, maxMessages: 2 }))).toEqual(['b', 'c']);
    expect(await broker.consume('t', { offset: 'latest' })).toEqual([]);
    await expect(broker.consume('t', { offset: 9 })).rejects.toMatchObject({ error: 'OFFSET_OUT_OF_RANGE' });
  });

  test('consume() and records() can read topics of any size', { tags: 'long' }, async () => {
    const broker = await started();
    const total = 200_000;
    await broker.produce(
      't',
      Array.from({ length: total }, () => ({ value: null })),
      { compression: 'gzip' },
    );
    const messages = await broker.consume('t', { maxMessages: Number.POSITIVE_INFINITY });
    expect([messages.length, messages.at(-1)?.offset]).toEqual([total, total - 1]);
    expect(await broker.records('t')).toHaveLength(total);
  });

  test('reports the advertised address of its first client listener as its own address', async () => {
    const protocols = { 'listener.security.protocol.map': 'CONTROLLER:PLAINTEXT,A:PLAINTEXT,B:PLAINTEXT' };
    const both = await started({
      configs: {
        ...protocols,
        listeners: 'CONTROLLER://127.0.0.1:0,A://:0,B://127.0.0.1:0',
        'controller.listener.names': 'CONTROLLER',
        'advertised.listeners': 'A://localhost:0,B://127.0.0.1:0',
        'inter.broker.listener.name': 'B',
      },
    });
    expect(both.bootstrapServers).toBe(`localhost:${both.port}`);
    const { topics } = await (await connected(both)).request(metadata, 12, { topics: [{ name: 't' }] });
    expect(topics).toMatchObject([{ name: 't' }]);
    const everywhere = { listeners: 'PLAINTEXT://0.0.0.0:0', 'advertised.listeners': 'PLAINTEXT://localhost:0' };
    const ofAll = await started({ configs: everywhere });
    expect(ofAll.bootstrapServers).toBe(`localhost:${ofAll.port}`);
    const six = await started({ configs: { listeners: 'PLAINTEXT://[::1]:0' } });
    expect(six.bootstrapServers).toBe(`[::1]:${six.port}`);
  });

  test('caps the wait time of fetch requests so that consumers disconnect quickly, but honours the full maxWaitMs of consume()', async () => {
    const broker = await started();
    await broker.createTopic('t');
    const client = await connected(broker);
    const open = client.request(fetch, 12, {
      maxWaitMs: NEVER_MS,
      minBytes: 1,
      topics: [{ topic: 't', partitions: [{ partition: 0, partitionMaxBytes: 1_000 }] }],
    });
    expect((await open).responses[0]!.partitions[0]!.highWatermark).toBe(0);

    const waiting = broker.consume('t', { maxWaitMs: NEVER_MS });
    await broker.clock.advance(10_000);
    await broker.produce('t', { value: 'a' });
    expect(text(await waiting)).toEqual(['a']);
    const inVain = broker.consume('t', { offset: 1, maxWaitMs: 10_000 });
    await broker.clock.advance(10_000);
    expect(await inVain).toEqual([]);
  });

  test('a stream yields new messages, and return() ends it while it is waiting', async () => {
    const broker = await started();
    await broker.produce('t', { value: 'a' });
    const stream = broker.stream('t');
    expect((await stream.next()).value).toMatchObject({ offset: 0 });
    const next = stream.next();
    await broker.produce('t', { value: 'b' });
    expect(String((await next).value.value)).toBe('b');
    const waiting = stream.next();
    await stream.return();
    expect(await waiting).toEqual({ done: true, value: undefined });
  });

  test('aborting the signal ends a stream', async () => {
    const broker = await started();
    await broker.produce('t', [{ value: 'a' }, { value: 'b' }]);
    const controller = new AbortController();
    const seen: string[] = [];
    for await (const { value } of broker.stream('t', { signal: controller.signal })) {
      seen.push(String(value));
      if (seen.length === 2) controller.abort();
    }
    expect(seen).toEqual(['a', 'b']);
  });

  test('reset and close end all open streams', async () => {
    const broker = await started();
    await broker.produce('t', { value: 'a' });
    const waiting = broker.stream('t');
    await waiting.next();
    const atReset = [waiting.next(), broker.stream('t', { offset: 'latest' }).next()];
    await broker.reset();
    expect(await Promise.all(atReset)).toEqual(atReset.map(() => ({ done: true, value: undefined })));

    await broker.produce('t', { value: 'b' });
    const seen: string[] = [];
    const reading = (async () => {
      for await (const { value } of broker.stream('t')) seen.push(String(value));
    })();
    await broker.waitFor(() => seen.length === 1, POLL_TIMEOUT_MS);
    await broker.close();
    await reading;
    expect(seen).toEqual(['b']);
  });

  test('a closed broker leaves no timers that would keep the process alive', async () => {
    const pending = new Set<Error>();
    const { after } = SystemClock.prototype;
    const spied = vi.spyOn(SystemClock.prototype, 'after').mockImplementation((delayMs, callback) => {
      const origin = new Error(`a timer of ${delayMs} ms`);
      const fire = (): void => {
        pending.delete(origin);
        callback();
      };
      const timer = after.call(new SystemClock(), delayMs, fire);
      pending.add(origin);
      return {
        cancel() {
          pending.delete(origin);
          timer.cancel();
        },
      };
    });
    onTestFinished(() => spied.mockRestore());
    const broker = await started();
    await broker.produce('t', { value: 'a' });
    await broker.reset();
    expect(pending.size).toBeGreaterThan(0);
    await broker.close();
    expect([...pending].map(({ stack }) => stack)).toEqual([]);
  });

  test('calls on a closed broker fail with a descriptive error', async () => {
    const broker = await started();
    const waiting = expect(broker.waitFor(() => false, NEVER_MS)).rejects.toThrow('the broker is closed');
    await broker.close();
    await waiting;
    await expect(broker.produce('t', { value: 'a' })).rejects.toThrow('the broker is closed');
    await expect(broker.records('t')).rejects.toThrow('the broker is closed');
    expect(() => broker.stream('t')).toThrow('the broker is closed');
  });

  test('misspelt options and wrong types are rejected with an explanation', async () => {
    // Bypass the type checker, as a plain JavaScript caller would.
    const start: (options: object) => Promise<EmbeddedBroker> = startBroker;
    await expect(start({ config: {} })).rejects.toThrow(
      'startBroker has no option config; it has storage, port, configs',
    );
    await expect(start({ storage: 'disk' })).rejects.toThrow(
      "storage must be 'memory', 'temporary' or { directory }, not disk",
    );
    const broker = await started();
    const create: (name: string, options: object) => Promise<void> = broker.createTopic.bind(broker);
    await expect(create('t', { partitions: 3 })).rejects.toThrow('createTopic has no option partitions');
    const consume: (name: string, options: object) => Promise<unknown> = broker.consume.bind(broker);
    await expect(consume('t', { max: 3 })).rejects.toThrow('consume has no option max; it has partition, offset');
    const stream: (name: string, options: object) => unknown = broker.stream.bind(broker);
    expect(() => stream('t', { from: 3 })).toThrow('stream has no option from');
    const produce: (name: string, message: object, options?: object) => Promise<unknown> = broker.produce.bind(broker);
    await expect(produce('t', { vlaue: 'a' })).rejects.toThrow('a message has no field vlaue');
    await expect(produce('t', { value: 'a' }, { ack: 1 })).rejects.toThrow('Did you mean acks?');
    expect(await broker.topics()).toEqual([]);
  });

  test('the error for a misspelt option or config name suggests the correct one', async () => {
    const start: (options: object) => Promise<EmbeddedBroker> = startBroker;
    await expect(start({ config: {} })).rejects.toThrow('Did you mean configs?');
    await expect(start({ storage: { directory: '/none', directroy: '/none' } })).rejects.toThrow(
      'storage has no option directroy; it has directory. Did you mean directory?',
    );
    // @ts-expect-error: a misspelled key
    await expect(startBroker({ configs: { 'num.partition': 3 } })).rejects.toThrow(
      'num.partition cannot be set: there is no such configuration key. Did you mean num.partitions?',
    );
    // @ts-expect-error: a key that Kafka has removed
    await expect(startBroker({ configs: { port: 9092 } })).rejects.toThrow('Use listeners=PLAINTEXT://host:port.');
    const broker = await started({ configs: { 'listener.name.plaintext.ssl.client.auth': 'none' } });
    const create: (name: string, options: object) => Promise<void> = broker.createTopic.bind(broker);
    await expect(create('t', { partitions: 3 })).rejects.toThrow('Did you mean numPartitions?');
    // @ts-expect-error: a misspelled key
    await expect(broker.createTopic('t', { configs: { 'retention.msec': 1 } })).rejects.toMatchObject({
      error: 'INVALID_CONFIG',
      message: "Topics have no config 'retention.msec'. Did you mean retention.ms?",
    });
  });

  test('consumed headers are returned as an object in which a repeated key maps to an array', async () => {
    const broker = await started();
    const given = [
      ['a', '1'],
      ['b', null],
      ['a', '2'],
      ['__proto__', '3'],
    ] as const;
    await broker.produce('t', { headers: given.map(([key, value]) => ({ key, value })) });
    const headers = { a: [Buffer.from('1'), Buffer.from('2')], b: null, ['__proto__']: Buffer.from('3') };
    expect((await broker.records('t'))[0]!.headers).toStrictEqual(headers);
    expect((await broker.stream('t').next()).value.headers).toStrictEqual(headers);
  });

  test('consumed messages can be produced again unchanged', async () => {
    const broker = await started();
    await broker.produce('t', [{ key: 'k', value: 'a', headers: { h: ['1', '2'] } }]);
    await broker.produce('copy', await broker.records('t'));
    const [copy] = await broker.records('copy');
    expect(copy).toEqual({ ...(await broker.records('t'))[0], topic: 'copy' });
  });

  test('accepts a logger that has info() instead of log(), and rejects one that has neither', async () => {
    const others = { debug() {}, warn() {}, error() {} };
    const info = vi.fn();
    await started({ logger: { ...others, info } });
    expect(info).toHaveBeenCalledWith(expect.any(String), expect.any(Object));
    // @ts-expect-error: a method is missing
    await expect(started({ logger: others })).rejects.toThrow('logger must have a log() or info() method');
  });

  test('can log to the console, or to any logger with the same interface', async () => {
    const lines: [level: string, message: string, fields: unknown][] = [];
    const write = (level: string) => (message: string, fields?: object) => void lines.push([level, message, fields]);
    const logger = { debug: write('debug'), log: write('log'), warn: write('warn'), error: write('error') };
    // @ts-expect-error: a key of another vendor's broker
    const broker = await started({ logger, configs: { 'confluent.support.metrics.enable': false } });
    expect(lines[0]).toEqual(['warn', expect.stringContaining('confluent.support.metrics.enable'), {}]);
    expect(lines).toContainEqual(['log', expect.any(String), expect.objectContaining({ logger: expect.any(String) })]);
    await broker.close();

    const log = vi.spyOn(console, 'log').mockImplementation(() => {});
    onTestFinished(() => log.mockRestore());
    await started({ logger: console });
    expect(log).toHaveBeenCalled();
  });

  test('creates the topics given in its options, and leaves topics that already exist in its data directory unchanged', async () => {
    const directory = await mkdtemp(join(tmpdir(), 'samsa-embedded-'));
    onTestFinished(() => rm(directory, { recursive: true, force: true }));
    const compacted = { configs: { 'cleanup.policy': 'compact' } };
    const first = await started({ storage: { directory }, topics: { orders: 3, customers: compacted } });
    expect(await first.topics()).toEqual(['customers', 'orders']);
    expect((await first.getTopicMetadata('orders')).partitions).toHaveLength(3);
    await first.close();
    const second = await started({ storage: { directory }, topics: { orders: 1 } });
    expect((await second.getTopicMetadata('orders')).partitions).toHaveLength(3);

    // @ts-expect-error: a misspelled key
    await expect(startBroker({ topics: { orders: { configs: { 'cleanup.polcy': 'x' } } } })).rejects.toThrow(
      'Did you mean cleanup.policy?',
    );
    await expect(startBroker({ topics: { 'no/name': 1 } })).rejects.toMatchObject({ error: 'INVALID_TOPIC_EXCEPTION' });
    const start: (options: object) => Promise<EmbeddedBroker> = startBroker;
    await expect(start({ topics: ['orders'] })).rejects.toThrow('as in { orders: 3 }, not ["orders"]');
  });

  test('client.request accepts an API definition from the exported apis list', async () => {
    const broker = await started({ topics: { orders: 3 } });
    const createPartitions = apis.find(({ request }) => request.name === 'CreatePartitionsRequest')!;
    const topics = [{ name: 'orders', count: 6, assignments: null }];
    expect(await broker.client.request(createPartitions, 3, { topics })).toMatchObject({ results: [{ errorCode: 0 }] });
    expect((await broker.getTopicMetadata('orders')).partitions).toHaveLength(6);
  });

  test('topic configs accept numbers and booleans, like broker configs', async () => {
    const broker = await started();
    await broker.createTopic('t', { configs: { 'max.message.bytes': 100, preallocate: false } });
    await expect(broker.produce('t', { value: 'a'.repeat(200) })).rejects.toMatchObject({ error: 'MESSAGE_TOO_LARGE' });
  });

  test('waitFor resolves with the value, and its timeout error names the condition', async () => {
    const broker = await started();
    const found = broker.waitFor(() => broker.getTopicMetadata('t'), POLL_TIMEOUT_MS);
    await broker.produce('t', { value: 'a' });
    expect(await found).toMatchObject({ name: 't' });
    await expect(broker.waitFor(() => false, { timeout: 20 })).rejects.toThrow('() => false');
  });

  test('waitForRecords resolves with all records once enough have arrived, and its timeout error reports how many it found', async () => {
    const broker = await started();
    const found = broker.waitForRecords('t', 2, POLL_TIMEOUT_MS);
    await broker.produce('t', { value: 'a' });
    await broker.produce('t', { value: 'b' });
    expect(text(await found)).toEqual(['a', 'b']);
    await expect(broker.waitForRecords('t', 3, timeoutAfter(1))).rejects.toThrow('t has 2 of 3 messages');
  });

  test('committedOffsets returns the offsets of a group, or an empty list for an unknown group', async () => {
    const broker = await started();
    expect(await broker.committedOffsets('g')).toEqual([]);
    const client = await connected(broker);
    await broker.createTopic('t', { numPartitions: 2 });
    await client.request(findCoordinator, 3, { key: 'g', keyType: 0 });
    expect(await broker.committedOffsets('g')).toEqual([]);
    const partitions = [{ partitionIndex: 1, committedOffset: 5 }];
    await client.request(offsetCommit, 7, {
      groupId: 'g',
      generationIdOrMemberEpoch: -1,
      topics: [{ name: 't', partitions }],
    });
    expect(await broker.committedOffsets('g')).toEqual([{ topic: 't', partition: 1, offset: 5 }]);
    expect(await broker.committedOffsets('other')).toEqual([]);
  });

  test('waitForConsumerGroup resolves once the group has caught up on all of its assigned partitions', {
    tags: 'long',
  }, async () => {
    const broker = await started({ topics: { t: 2 } });
    const client = await connected(broker);
    await broker.produce('t', [
      { partition: 1, value: 'a' },
      { partition: 1, value: 'b' },
    ]);
    const caughtUp = broker.waitForConsumerGroup('g', POLL_TIMEOUT_MS);
    await client.request(findCoordinator, 3, { key: 'g', keyType: 0 });
    const protocols = [{ name: 'range', metadata: writeSubscription(['t']) }];
    const joining = { groupId: 'g', sessionTimeoutMs: NEVER_MS, rebalanceTimeoutMs: 30_000, protocolType: 'consumer' };
    const { memberId, generationId } = await client.request(api.joinGroup, 3, { ...joining, protocols });
    const assignment = writeAssignment([0, 1].map((partition) => ({ topic: 't', partition })));
    const member = { groupId: 'g', generationId, memberId };
    await client.request(api.syncGroup, 2, { ...member, assignments: [{ memberId, assignment }] });
    const commit = (committedOffset: number) =>
      client.request(offsetCommit, 7, {
        groupId: 'g',
        generationIdOrMemberEpoch: generationId,
        memberId,
        topics: [{ name: 't', partitions: [{ partitionIndex: 1, committedOffset }] }],
      });
    const notYet = (reason: string) =>
      expect(broker.waitForConsumerGroup('g', timeoutAfter(1))).rejects.toThrow(reason);
    await notYet('group g has not read all of t-1: nothing is committed, the end offset is 2');
    await commit(1);
    await notYet('group g has not read all of t-1: 1 is committed, the end offset is 2');
    await commit(2);
    expect(await caughtUp).toEqual([{ topic: 't', partition: 1, offset: 2 }]);
  });

  test('waitFor rechecks its condition after each append and topic creation, without waiting for a timer', async () => {
    const broker = await started();
    const noTimers = vi.spyOn(SystemClock.prototype, 'after').mockReturnValue({ cancel: () => {} });
    onTestFinished(() => noTimers.mockRestore());
    const made = broker.waitFor(async () => (await broker.topics()).length === 2);
    await broker.createTopic('t');
    await broker.createTopic('u');
    await made;
    const found = broker.waitForRecords('t', 2);
    await broker.produce('t', { value: 'a' });
    await broker.produce('t', { value: 'b' });
    expect(text(await found)).toEqual(['a', 'b']);
  });

  test('waitFor times out even if its callback hangs or changes the broker state on every call', async () => {
    const broker = await started();
    await expect(broker.waitFor(() => new Promise(() => {}), { timeout: 20 })).rejects.toThrow('within 20 ms');
    let asked = 0;
    const turns = loopIterations();
    const writing = broker.waitFor(() => {
      asked++;
      void broker.produce('t', { value: 'a' });
      return false;
    }, timeoutAfter(3));
    await expect(writing).rejects.toThrow('the callback still returned false after');
    expect(asked).toBe(3);
    expect(asked).toBeLessThanOrEqual(turns() + 1);
    await broker.produce('t', { value: 'last' });
  });

  test.each([
    ['waitFor', (broker: EmbeddedBroker) => broker.waitFor.bind(broker)],
    ['vi.waitFor (for comparison)', () => vi.waitFor],
  ])('%s retries while its callback throws or rejects', async (_, waiterOf) => {
    const waitFor = waiterOf(await started());
    let calls = 0;
    await waitFor(() => expect(++calls).toBe(3), POLL_TIMEOUT_MS);
    expect(calls).toBe(3);
    const rejecting = async () => {
      if (++calls < 6) throw new Error(`call ${calls}`);
      return calls;
    };
    expect(await waitFor(rejecting, POLL_TIMEOUT_MS)).toBe(6);
    const lasting = () => Promise.reject(new Error(`call ${++calls}`));
    await expect(waitFor(lasting, 20)).rejects.toThrow('call');
    expect(await waitFor(() => 0)).toBe(0);
  });

  test('waitFor rejects with the last error that its callback threw', async () => {
    const broker = await started();
    let calls = 0;
    const failing = () => Promise.reject(new Error(`call ${++calls}`));
    await expect(broker.waitFor(failing, timeoutAfter(3))).rejects.toThrow('call 3');
  });

  test('waitFor also detects changes outside the broker', async () => {
    const broker = await started();
    let isDone = false;
    const found = broker.waitFor(() => isDone, POLL_TIMEOUT_MS);
    setImmediate(() => {
      isDone = true;
    });
    expect(await found).toBe(true);
  });

  test('reset removes topics, groups and config overrides but keeps connections open', async () => {
    const broker = await started();
    const client = await connected(broker);
    await broker.produce('t', { value: 'a' });
    const commit = async () => {
      await client.request(findCoordinator, 3, { key: 'g', keyType: 0 });
      return client.request(offsetFetch, 7, { groupId: 'g', topics: [{ name: 't', partitionIndexes: [0] }] });
    };
    await commit();
    await client.request(offsetCommit, 7, {
      groupId: 'g',
      generationIdOrMemberEpoch: -1,
      topics: [{ name: 't', partitions: [{ partitionIndex: 0, committedOffset: 1 }] }],
    });
    expect((await commit()).topics[0]!.partitions[0]!.committedOffset).toBe(1);

    await broker.reset();
    expect(await broker.topics()).toEqual([]);
    expect(await broker.records('t')).toEqual([]);
    expect((await commit()).topics[0]!.partitions[0]!.committedOffset).toBe(-1);
    expect(await broker.produce('t', { value: 'anew' })).toMatchObject({ offset: 0 });
    await broker.reset();
    await broker.reset();
  });

  test('reset removes ACLs, quotas, SCRAM users, config overrides and log levels', async () => {
    const configs = {
      'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
      'allow.everyone.if.no.acl.found': true,
    };
    const broker = await started({ configs });
    const { client } = broker;
    const inPlace = async () => {
      const anything = { resourceTypeFilter: ResourceType.ANY, resourceNameFilter: null, principalFilter: null };
      const acls = await client.request(api.describeAcls, 3, {
        ...anything,
        hostFilter: null,
        patternTypeFilter: PatternType.ANY,
        operation: AclOperation.ANY,
        permissionType: AclPermission.ANY,
      });
      const quotas = await client.request(api.describeClientQuotas, 1, { components: [], strict: false });
      const users = await client.request(api.describeUserScramCredentials, 0, { users: null });
      const described = await client.request(api.describeConfigs, 4, {
        resources: [
          { resourceType: 4, resourceName: '', configurationKeys: null },
          { resourceType: 4, resourceName: '1', configurationKeys: ['log.retention.ms'] },
          { resourceType: 8, resourceName: '1', configurationKeys: ['samsa.network'] },
        ],
      });
      return {
        acls: acls.resources,
        quotas: quotas.entries ?? [],
        users: users.results,
        configs: described.results.map((result) => result.configs.map(({ name, value }) => [name, value])),
      };
    };
    const asNew = await inPlace();
    expect(asNew).toMatchObject({ acls: [], quotas: [], users: [] });

    const acl = { resourceType: ResourceType.CLUSTER, resourceName: 'kafka-cluster', operation: AclOperation.ALL };
    const aclEntry = { ...acl, principal: 'User:ANONYMOUS', host: '*', permissionType: AclPermission.ALLOW };
    const topicEntry = {
      ...aclEntry,
      resourceType: ResourceType.TOPIC,
      resourceName: 't',
      operation: AclOperation.READ,
    };
    await client.request(api.createAcls, 3, {
      creations: [aclEntry, topicEntry].map((each) => ({ ...each, resourcePatternType: PatternType.LITERAL })),
    });
    await client.request(api.alterClientQuotas, 1, {
      entries: [
        {
          entity: [{ entityType: 'client-id', entityName: null }],
          ops: [{ key: 'producer_byte_rate', value: 1_000, remove: false }],
        },
      ],
      validateOnly: false,
    });
    const upsertion = { name: 'alice', mechanism: 1, iterations: 4096, salt: Buffer.from('salt') };
    await client.request(api.alterUserScramCredentials, 0, {
      deletions: [],
      upsertions: [{ ...upsertion, saltedPassword: Buffer.alloc(32) }],
    });
    const set = (name: string, value: string) => ({ name, configOperation: 0, value });
    await client.request(api.incrementalAlterConfigs, 1, {
      resources: [
        { resourceType: 4, resourceName: '', configs: [set('log.retention.ms', '1'), set('min.insync.replicas', '2')] },
        { resourceType: 4, resourceName: '1', configs: [set('log.retention.ms', '2')] },
        { resourceType: 8, resourceName: '1', configs: [set('samsa.network', 'DEBUG')] },
      ],
    });
    const changed = await inPlace();
    expect(changed.acls).toHaveLength(2);
    expect([changed.quotas.length, changed.users.length]).toEqual([1, 1]);
    expect(changed.configs).toEqual([
      expect.arrayContaining([
        ['log.retention.ms', '1'],
        ['min.insync.replicas', '2'],
      ]),
      [['log.retention.ms', '2']],
      [['samsa.network', 'DEBUG']],
    ]);

    await broker.reset();
    expect(await inPlace()).toEqual(asNew);
    await broker.produce('t', { value: 'a' });
  });

  test('a consumer that keeps running during a reset must rediscover its coordinator before it can fetch committed offsets', async () => {
    const broker = await started();
    const client = await connected(broker);
    await client.request(findCoordinator, 4, { coordinatorKeys: ['g'] });
    await broker.reset();
    const { errorCode } = await client.request(offsetFetch, 7, { groupId: 'g', topics: null });
    expect(errorCode).toBe(ErrorCode.NOT_COORDINATOR);
  });

  test('a producer that keeps running during a reset recreates its topic when it next sends a record', async () => {
    const broker = await started();
    const client = await connected(broker);
    const records = buildBatch([{ timestamp: 1, key: null, value: Buffer.from('x') }]);
    const produceTo = async (name: string) => {
      const body = { acks: -1, timeoutMs: NEVER_MS, topicData: [{ name, partitionData: [{ index: 0, records }] }] };
      const { responses } = await client.request(api.produce, 7, body);
      return responses[0]!.partitionResponses[0]!.errorCode;
    };
    await broker.produce('t', { value: 'a' });
    await broker.reset();
    expect(await Promise.all([produceTo('t'), produceTo('t'), produceTo('other')])).toEqual([0, 0, 3]);
    expect(text(await broker.records('t'))).toEqual(['x', 'x']);
    // A topic that is explicitly deleted is not recreated, so producing to it fails with UNKNOWN_TOPIC_OR_PARTITION, as
    // in Kafka.
    await broker.deleteTopic('t');
    expect(await produceTo('t')).toBe(3);
  });

  test('advancing the clock expires old records', async () => {
    const broker = await started({ configs: { 'log.retention.check.interval.ms': 60_000 } });
    await broker.createTopic('t', { configs: { 'retention.ms': '3600000' } });
    await broker.produce('t', { value: 'old' });
    const beforeMs = broker.clock.now();
    await broker.clock.advance(2 * 3_600_000);
    expect(broker.clock.now() - beforeMs).toBeGreaterThanOrEqual(2 * 3_600_000);
    await broker.waitFor(async () => (await broker.records('t')).length === 0, POLL_TIMEOUT_MS);
    await expect(broker.clock.advance(-1)).rejects.toThrow('cannot advance the clock by -1 ms');
  });
});
