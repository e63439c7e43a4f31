import { Kafka, logLevel } from 'kafkajs';
import { describe, expect, onTestFinished, test } from 'vitest';
import { buildBatch } from '../../protocol/records/builder.ts';
import { SHARE_FETCH } from '../../protocol/schema/78-share-fetch.ts';
import { type EmbeddedBroker, startBroker, startCluster } from '../../src/index.ts';
import * as api from '../support/apis.ts';
import { RawClient } from '../support/raw-client.ts';
import { NEVER_MS, POLL_TIMEOUT_MS } from '../support/timeouts.ts';

const NOT_LEADER = { error: 'NOT_LEADER_OR_FOLLOWER' } as const;
const records = buildBatch([{ timestamp: Date.now(), key: null, value: Buffer.from('x') }]);

async function started(): Promise<{ broker: EmbeddedBroker; client: RawClient }> {
  const broker = await startBroker({ topics: { a: 2, b: 1 } });
  broker.waitTimeoutMs = POLL_TIMEOUT_MS;
  onTestFinished(() => broker.close());
  const client = await RawClient.connect(broker.port);
  onTestFinished(() => client.close());
  return { broker, client };
}

/** A request's list of topics, for the partitions a-0, a-1 and b-0. */
const allTopics = <T>(entry: (partition: number) => T) => [
  { name: 'a', partitions: [entry(0), entry(1)] },
  { name: 'b', partitions: [entry(0)] },
];

/** The error code of each partition. Fails if the response lists a topic twice. */
function errorsOf(topics: readonly { name: string; partitions: { partitionIndex: number; errorCode: number }[] }[]) {
  expect(new Set(topics.map(({ name }) => name)).size).toBe(topics.length);
  return Object.fromEntries(
    topics.flatMap(({ name, partitions }) =>
      partitions.map((each) => [`${name}-${each.partitionIndex}`, each.errorCode]),
    ),
  );
}

async function produceToAll(client: RawClient, clientId?: string) {
  const topicData = allTopics((index) => ({ index, records })).map(({ name, partitions }) => ({
    name,
    partitionData: partitions,
  }));
  const { responses } = await client.request(api.produce, 9, { acks: -1, timeoutMs: NEVER_MS, topicData }, clientId);
  return errorsOf(
    responses.map(({ name, partitionResponses }) => ({
      name,
      partitions: partitionResponses.map(({ index, errorCode }) => ({ partitionIndex: index, errorCode })),
    })),
  );
}

async function commitAll(client: RawClient, groupId: string) {
  await client.request(api.findCoordinator, 4, { keyType: 0, coordinatorKeys: [groupId] });
  const topics = allTopics((partitionIndex) => ({ partitionIndex, committedOffset: 1 }));
  const request = { groupId, generationIdOrMemberEpoch: -1, memberId: '', topics };
  return errorsOf((await client.request(api.offsetCommit, 8, request)).topics);
}

const stored = async (broker: EmbeddedBroker): Promise<string[]> =>
  [...(await broker.records('a')), ...(await broker.records('b'))].map((each) => `${each.topic}-${each.partition}`);

describe('selectors', () => {
  test('an error for one topic spares the other topics of the request', async () => {
    const { broker, client } = await started();
    broker.faults.inject({ topic: 'a', ...NOT_LEADER });
    expect(await produceToAll(client)).toEqual({ 'a-0': 6, 'a-1': 6, 'b-0': 0 });
    expect(await stored(broker)).toEqual(['b-0']);
    const { topics } = await client.request(api.metadata, 12, { topics: [{ name: 'a' }, { name: 'b' }] });
    expect(Object.fromEntries(topics.map(({ name, errorCode }) => [name, errorCode]))).toEqual({ a: 6, b: 0 });
  });

  test('errors for different partitions combine, and after: true writes the records first', async () => {
    const { broker, client } = await started();
    broker.faults.inject({ topic: 'a', partition: 1, ...NOT_LEADER });
    broker.faults.inject({ topic: 'b', after: true, error: 'REQUEST_TIMED_OUT' });
    expect(await produceToAll(client)).toEqual({ 'a-0': 0, 'a-1': 6, 'b-0': 7 });
    expect(await stored(broker)).toEqual(['a-0', 'b-0']);
  });

  test('an error for one topic spares the other topics of a request for the controller', async () => {
    const { broker, client } = await started();
    broker.faults.inject({ api: 'CreateTopics', topic: 'c', error: 'POLICY_VIOLATION' });
    broker.faults.inject({ api: 'DeleteTopics', topic: 'a', error: 'POLICY_VIOLATION' });
    const topics = ['c', 'd'].map((name) => ({ name, numPartitions: 1, replicationFactor: 1 }));
    await client.request(api.createTopics, 7, { topics, timeoutMs: NEVER_MS });
    await client.request(api.deleteTopics, 5, { topicNames: ['a', 'b'], timeoutMs: NEVER_MS });
    expect(await broker.topics()).toEqual(['a', 'd']);
  });

  test('a fault selects a group, and a partition within its commit', async () => {
    const { broker, client } = await started();
    broker.faults.inject({ group: 'g', topic: 'a', partition: 0, error: 'OFFSET_METADATA_TOO_LARGE' });
    expect(await commitAll(client, 'other')).toEqual({ 'a-0': 0, 'a-1': 0, 'b-0': 0 });
    expect(await commitAll(client, 'g')).toEqual({ 'a-0': 12, 'a-1': 0, 'b-0': 0 });
    expect(await broker.committedOffsets('g')).toHaveLength(2);
  });

  test('a fault selects a transactional ID', async () => {
    const { broker, client } = await started();
    broker.faults.inject({ transactionalId: 'tx', error: 'TRANSACTIONAL_ID_AUTHORIZATION_FAILED' });
    const errorFor = async (key: string) =>
      (await client.request(api.findCoordinator, 3, { keyType: 1, key })).errorCode;
    expect([await errorFor('other'), await errorFor('tx')]).toEqual([0, 53]);
  });

  test('a topic matches the incremental fetches of a session, which do not name it', async () => {
    const { broker, client } = await started();
    const topics = allTopics((partition) => ({ partition, partitionMaxBytes: 1000 })).map(({ name, partitions }) => ({
      topic: name,
      partitions,
    }));
    const { sessionId } = await client.request(api.fetch, 12, { sessionEpoch: 0, topics });
    await produceToAll(client);
    broker.faults.inject({ topic: 'a', partition: 1, count: 1, ...NOT_LEADER });
    const fetched = async (sessionEpoch: number) => {
      const { responses } = await client.request(api.fetch, 12, { sessionId, sessionEpoch });
      return errorsOf(responses.map(({ topic, partitions }) => ({ name: topic, partitions })));
    };
    expect(await fetched(1)).toEqual({ 'a-0': 0, 'a-1': 6, 'b-0': 0 });
    expect(await fetched(2)).toEqual({ 'a-0': 0, 'a-1': 0, 'b-0': 0 });
  });

  test('a share fetch is selected by the partitions of its session', async () => {
    const { broker, client } = await started();
    const { topicId } = (await client.request(api.metadata, 12, { topics: [{ name: 'b' }] })).topics[0]!;
    const fetch = (shareSessionEpoch: number, topics: { topicId: string; partitions: object[] }[] = []) =>
      client.request(SHARE_FETCH, 1, { groupId: 'workers', memberId: 'm', shareSessionEpoch, topics });
    await fetch(0, [{ topicId, partitions: [{ partitionIndex: 0 }] }]);
    broker.faults.inject({ api: 'ShareFetch', topic: 'a', optional: true, disconnect: true });
    expect((await fetch(1)).errorCode).toBe(0);
    broker.faults.inject({ api: 'ShareFetch', topic: 'b', disconnect: true });
    await expect(fetch(2)).rejects.toThrow('connection closed');
  });

  test('hasRecords skips empty fetch responses', async () => {
    const { broker, client } = await started();
    broker.faults.inject({ api: 'Fetch', after: true, hasRecords: true, disconnect: true });
    const topics = [{ topic: 'b', partitions: [{ partition: 0, partitionMaxBytes: 1000 }] }];
    await client.request(api.fetch, 12, { topics });
    await produceToAll(client);
    await expect(client.request(api.fetch, 12, { topics })).rejects.toThrow('connection closed');
  });

  async function failures(client: RawClient, requests: number): Promise<number[]> {
    const failed: number[] = [];
    for (let n = 1; n <= requests; n++) if ((await produceToAll(client))['b-0'] !== 0) failed.push(n);
    return failed;
  }

  test('nth counts every matching request, even one that another fault affects', async () => {
    const { broker, client } = await started();
    broker.faults.inject({ api: 'Produce', nth: 2, ...NOT_LEADER });
    broker.faults.inject({ api: 'Produce', nth: 4, count: 2, ...NOT_LEADER });
    expect(await failures(client, 7)).toEqual([2, 4, 5]);
  });

  test('probability selects the same requests for the same seed', async () => {
    const { broker, client } = await started();
    const withSeed = async (seed: number): Promise<number[]> => {
      const fault = broker.faults.inject({ api: 'Produce', probability: 0.25, seed, ...NOT_LEADER });
      return failures(client, 100).finally(() => fault.remove());
    };
    const first = await withSeed(1);
    expect(first.length).toBeGreaterThan(10);
    expect(first.length).toBeLessThan(40);
    expect(await withSeed(1)).toEqual(first);
    expect(await withSeed(2)).not.toEqual(first);
  });
});

describe('holding requests', () => {
  test('a callback runs before the request is handled, or with after: true before it is acknowledged', async () => {
    const { broker, client } = await started();
    const seen: unknown[] = [];
    const callback = async (request: object) => seen.push(request, (await stored(broker)).length);
    broker.faults.inject({ api: 'Produce', nth: 1, callback });
    await produceToAll(client, 'app');
    broker.faults.inject({ api: 'Produce', after: true, callback });
    await produceToAll(client, 'app');
    const request = { api: 'Produce', clientId: 'app' };
    expect(seen).toEqual([request, 0, request, 6]);
  });

  test('a failed callback lets the request proceed, and fails verify()', async () => {
    const { broker, client } = await started();
    broker.faults.inject({ api: 'Produce', callback: () => Promise.reject(new Error('wrong total')) });
    expect((await produceToAll(client))['b-0']).toBe(0);
    expect(() => broker.faults.verify()).toThrow('failed: Error: wrong total');
  });

  test('release() resumes or drops the held requests, and the barrier stays', async () => {
    const { broker, client } = await started();
    const barrier = broker.faults.inject({ api: 'Produce', barrier: true });
    const first = produceToAll(client);
    await barrier.whenFired();
    expect(barrier.held).toBe(1);
    barrier.release();
    await first;
    const second = produceToAll(client);
    await barrier.whenFired(2);
    barrier.release({ disconnect: true });
    await expect(second).rejects.toThrow('connection closed');
    expect(await stored(broker)).toHaveLength(3);
  });
});

describe('a fault that never fired', () => {
  test.each([
    [{ api: 'Produce', clientId: 'biling' }, 'had the clientId biling; they had billing. Did you mean billing?'],
    [{ api: 'Produce', topic: 'a', partition: 2 }, 'had the partition a-2; they had a-0, a-1, b-0.'],
    [{ api: 'EndTxn' }, 'No client sent EndTxn'],
    [{ api: 'Produce', nth: 2 }, '1 request matched, but none was affected'],
  ] as const)('%j is reported once, with the reason, even after it was removed', async (target, reason) => {
    const { broker, client } = await started();
    const fault = broker.faults.inject({ ...target, disconnect: true });
    await produceToAll(client, 'billing');
    fault.remove();
    expect(() => broker.faults.verify()).toThrow(reason);
    broker.faults.verify();
  });

  test('fails reset() and close() after they have done their work, unless it is optional', async () => {
    const { broker } = await started();
    broker.faults.inject({ disconnect: true, optional: true });
    await broker.reset();
    await broker.produce('b', { value: 'old' });
    broker.faults.inject({ disconnect: true });
    await expect(broker.reset()).rejects.toThrow('never fired');
    expect(await stored(broker)).toEqual([]);
    broker.faults.inject({ disconnect: true });
    await expect(broker.close()).rejects.toThrow('never fired');
    expect(broker.isRunning).toBe(false);
  });

  test('on one broker of a cluster fails the cluster', async () => {
    const cluster = await startCluster({ brokers: 1 });
    onTestFinished(() => cluster.close());
    cluster.brokers[0]!.faults.inject({ api: 'EndTxn', disconnect: true });
    await expect(cluster.reset()).rejects.toThrow('never fired');
  });
});

describe('scenarios', () => {
  const retry = { initialRetryTime: 10, maxRetryTime: 100, retries: 1000 };
  const kafkaOf = ({ addresses }: EmbeddedBroker) =>
    new Kafka({
      brokers: addresses,
      logLevel: logLevel.NOTHING,
      connectionTimeout: NEVER_MS,
      requestTimeout: NEVER_MS,
      retry,
    });

  /** Starts a consumer of `b`, and resolves once it has committed two records. */
  async function consuming(broker: EmbeddedBroker) {
    const consumer = kafkaOf(broker).consumer({ groupId: 'g', heartbeatInterval: 20, sessionTimeout: NEVER_MS });
    const seen = { values: [] as string[], memberIds: [] as string[] };
    consumer.on(consumer.events.GROUP_JOIN, ({ payload }) => void seen.memberIds.push(payload.memberId));
    onTestFinished(() => consumer.disconnect());
    await broker.produce('b', [{ value: 'tea' }, { value: 'milk' }]);
    await consumer.subscribe({ topic: 'b', fromBeginning: true });
    await consumer.run({ eachMessage: async ({ message }) => void seen.values.push(String(message.value)) });
    await expect.poll(() => broker.committedOffsets('g')).toMatchObject([{ offset: 2 }]);
    return seen;
  }

  test('redeliver() makes a connected consumer receive records again', async () => {
    const { broker } = await started();
    const seen = await consuming(broker);
    await broker.redeliver('g', { offset: 1, timeout: POLL_TIMEOUT_MS });
    await expect.poll(() => seen.values).toEqual(['tea', 'milk', 'milk']);
  });

  test('rebalance() makes a member rejoin under its ID, and expireMembers() under a new one', async () => {
    const { broker } = await started();
    const { memberIds, values } = await consuming(broker);
    await broker.rebalance('g', { timeout: POLL_TIMEOUT_MS });
    expect(broker.trace({ api: 'SyncGroup' })).toHaveLength(2);
    await expect.poll(() => memberIds).toEqual([memberIds[0], memberIds[0]]);
    await broker.expireMembers('g', { timeout: POLL_TIMEOUT_MS });
    await expect.poll(() => new Set(memberIds).size).toBe(2);
    expect(values).toEqual(['tea', 'milk']);
  });

  test('rebalance() makes a member of a consumer group revoke a partition, and then returns it', async () => {
    const { broker, client } = await started();
    await client.request(api.findCoordinator, 4, { keyType: 0, coordinatorKeys: ['g'] });
    const member = { groupId: 'g', memberId: 'm', rebalanceTimeoutMs: NEVER_MS, subscribedTopicNames: ['a'] };
    let state = { memberEpoch: 0, topicPartitions: [] as { topicId: string; partitions: number[] }[] };
    const counts: number[] = [];
    const heartbeat = async (): Promise<number[]> => {
      const { memberEpoch, assignment } = await client.request(api.consumerGroupHeartbeat, 1, { ...member, ...state });
      state = { memberEpoch, topicPartitions: assignment?.topicPartitions ?? state.topicPartitions };
      const count = state.topicPartitions[0]?.partitions.length ?? 0;
      if (count !== (counts.at(-1) ?? 0)) counts.push(count);
      return counts;
    };
    await expect.poll(heartbeat).toEqual([2]);
    const rebalanced = broker.rebalance('g', { timeout: POLL_TIMEOUT_MS });
    await expect.poll(heartbeat).toEqual([2, 1, 2]);
    await rebalanced;
  });

  test.each(['rebalance', 'expireMembers', 'redeliver'] as const)(
    '%s() in a callback does not wait for the member whose request is held',
    async (scenario) => {
      const { broker } = await started();
      const { memberIds } = await consuming(broker);
      const callback = () => broker[scenario]('g', { timeout: NEVER_MS });
      broker.faults.inject({ api: 'OffsetCommit', group: 'g', count: 1, callback });
      await broker.produce('b', { value: 'water' });
      await expect.poll(() => memberIds).toHaveLength(2);
      broker.faults.verify();
    },
  );

  test('expireMembers() does not wait for a kafkajs handler to return', async () => {
    const { broker } = await started();
    const consumer = kafkaOf(broker).consumer({ groupId: 'g', sessionTimeout: NEVER_MS });
    onTestFinished(() => consumer.disconnect());
    await broker.produce('b', { value: 'tea' });
    let expired: Promise<void> | undefined;
    await consumer.subscribe({ topic: 'b', fromBeginning: true });
    await consumer.run({ eachMessage: () => (expired ??= broker.expireMembers('g', { timeout: 7_000 })) });
    await expect.poll(() => expired !== undefined).toBe(true);
    await expired;
  });

  test('a rebalance that is not waited for is reported if it times out, and a reset ends one that is', async () => {
    const { broker, client } = await started();
    await broker.committedOffsets('g');
    const member = { memberId: 'm', memberEpoch: 0, rebalanceTimeoutMs: NEVER_MS, topicPartitions: [] };
    await client.request(api.consumerGroupHeartbeat, 1, { groupId: 'g', subscribedTopicNames: ['a'], ...member });
    await client.close();

    await broker.rebalance('g', { wait: false, timeout: 1_000 });
    const problem = await broker.waitFor(() => {
      try {
        broker.faults.verify();
        return false;
      } catch (failure) {
        return String(failure);
      }
    });
    expect(problem).toContain('cannot rebalance group g within 1000 ms: its members have not revoked their partitions');

    const ended = broker.rebalance('g', { timeout: NEVER_MS }).catch((failure: unknown) => failure);
    await broker.reset();
    expect(await ended).toBeInstanceOf(Error);
  });

  test('a scenario that can have no effect is an error', async () => {
    const { broker } = await started();
    await broker.produce('b', { value: 'tea' });
    await broker.transaction((tx) => tx.commitOffsets('g', [{ topic: 'b', partition: 0, offset: 1 }]));
    await expect(broker.expireMembers('g')).rejects.toMatchObject({ code: 'NO_EFFECT' });
    await expect(broker.redeliver('g', { topic: 'a' })).rejects.toThrow('there is no record in a');
    await expect(broker.redeliver('g', { topic: 'b', offset: 1 })).rejects.toThrow('no record from offset 1 in b');
  });

  test('fenceProducer() aborts the open transaction, and its producer cannot commit', async () => {
    const { broker } = await started();
    const producer = kafkaOf(broker).producer({ transactionalId: 'tx', transactionTimeout: 900_000, retry });
    onTestFinished(() => producer.disconnect());
    await producer.connect();
    const transaction = await producer.transaction();
    await transaction.send({ topic: 'b', messages: [{ value: 'aborted' }] });
    await broker.fenceProducer('tx');
    await expect(transaction.commit()).rejects.toMatchObject({ type: 'INVALID_PRODUCER_EPOCH' });
    await broker.produce('b', { value: 'later' });
    expect((await broker.waitForRecords('b')).map(({ value }) => String(value))).toEqual(['later']);
  });

  test('a misspelled group or transactional ID is an error', async () => {
    const { broker } = await started();
    for (const scenario of ['redeliver', 'rebalance', 'expireMembers'] as const) {
      await expect(broker[scenario]('nobody')).rejects.toMatchObject({ error: 'GROUP_ID_NOT_FOUND' });
    }
    await expect(broker.fenceProducer('nobody')).rejects.toMatchObject({ error: 'TRANSACTIONAL_ID_NOT_FOUND' });
  });
});
