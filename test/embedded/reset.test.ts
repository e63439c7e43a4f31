import { mkdtemp, readdir, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { resolve } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { ConfigResourceType } from '../../protocol/constants.ts';
import { ErrorCode } from '../../protocol/errors.ts';
import { buildBatch } from '../../protocol/records/builder.ts';
import { API_VERSIONS } from '../../protocol/schema/18-api-versions.ts';
import {
  getTelemetrySubscriptionsRequest,
  getTelemetrySubscriptionsResponse,
} from '../../protocol/schema/71-get-telemetry-subscriptions.ts';
import { SHARE_GROUP_HEARTBEAT } from '../../protocol/schema/76-share-group-heartbeat.ts';
import { SHARE_FETCH } from '../../protocol/schema/78-share-fetch.ts';
import { DESCRIBE_SHARE_GROUP_OFFSETS } from '../../protocol/schema/90-describe-share-group-offsets.ts';
import { launchCluster } from '../../src/embedded/cluster/launch-cluster.ts';
import { launchBroker } from '../../src/embedded/launch-broker.ts';
import { type EmbeddedBroker, type StartBrokerOptions, startBroker } from '../../src/index.ts';
import * as api from '../support/apis.ts';
import { StoppedClock } from '../support/clocks.ts';
import { RawClient } from '../support/raw-client.ts';
import { NEVER_MS } from '../support/timeouts.ts';

async function started(options?: StartBrokerOptions): Promise<EmbeddedBroker> {
  const broker = await startBroker(options);
  onTestFinished(() => broker.close());
  return broker;
}

async function connected({ port }: Pick<EmbeddedBroker, 'port'>): Promise<RawClient> {
  const client = await RawClient.connect(port);
  onTestFinished(() => client.close());
  return client;
}

function batch(value: string): Buffer {
  return buildBatch([{ timestamp: 1, key: null, value: Buffer.from(value) }]);
}

async function produceTo(client: RawClient, name: string, value = 'x'): Promise<number> {
  const topicData = [{ name, partitionData: [{ index: 0, records: batch(value) }] }];
  const { responses } = await client.request(api.produce, 7, { acks: -1, timeoutMs: NEVER_MS, topicData });
  return responses[0]!.partitionResponses[0]!.errorCode;
}

/** Makes the metadata disk fail, which is fatal for the broker. */
async function failDisk(broker: EmbeddedBroker): Promise<void> {
  await broker.createTopic('t');
  broker.faults.inject({ refuseWrites: 'EIO' });
  await broker.produce('t', { value: 'a' }).catch(() => {});
  await broker.failed;
}

const text = (messages: readonly { value: Buffer | null }[]) => messages.map(({ value }) => String(value));

describe('reset', () => {
  test('recreates the initial topics even if another client requests them concurrently', async () => {
    const broker = await started({ topics: { orders: 3 } });
    const client = await connected(broker);
    const partitions = async () => {
      const { topics } = await client.request(api.metadata, 12, {
        topics: [{ name: 'orders' }],
        allowAutoTopicCreation: true,
      });
      return topics[0]!.partitions.length;
    };
    for (let round = 0; round < 50; round++) {
      await broker.produce('orders', { value: 'a' });
      const asked: Promise<unknown>[] = [];
      const reset = broker.reset();
      let isDone = false;
      void reset.finally(() => {
        isDone = true;
      });
      while (!isDone) {
        asked.push(partitions(), produceTo(client, 'orders'));
        await new Promise((resolve) => setImmediate(resolve));
      }
      await reset;
      await Promise.all(asked);
      expect(await partitions()).toBe(3);
    }
  });

  test('recreates the topic of a producer that knows only its ID from several resets ago', async () => {
    const broker = await started();
    const client = await connected(broker);
    await broker.createTopic('t');
    const { topicId } = await broker.getTopicMetadata('t');
    await broker.reset();
    await broker.createTopic('t');
    await broker.reset();

    const topicData = [{ topicId, partitionData: [{ index: 0, records: batch('x') }] }];
    await client.request(api.produce, 13, { acks: -1, timeoutMs: NEVER_MS, topicData });
    expect(await broker.topics()).toEqual(['t']);
  });

  test.each([
    ['apache-kafka-java', ErrorCode.NOT_LEADER_OR_FOLLOWER],
    ['kgo', ErrorCode.UNKNOWN_TOPIC_ID],
  ])('gives a fetch of %s by an old topic ID the error %i', async (clientSoftwareName, errorCode) => {
    const broker = await started({ topics: { t: 1 } });
    const client = await connected(broker);
    await client.request(API_VERSIONS, 3, { clientSoftwareName, clientSoftwareVersion: '1' });
    const { topicId } = await broker.getTopicMetadata('t');
    await broker.reset();

    const topics = [{ topicId, partitions: [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1000 }] }];
    const full = await client.request(api.fetch, 13, { sessionEpoch: 0, topics });
    const incremental = await client.request(api.fetch, 13, { sessionId: full.sessionId, sessionEpoch: 1 });
    expect([full, incremental]).toMatchObject(Array(2).fill({ responses: [{ partitions: [{ errorCode }] }] }));
  });

  test('does not allow producers to auto-create a topic that is explicitly deleted after the reset', async () => {
    const broker = await started();
    const client = await connected(broker);
    await broker.createTopic('t');
    await broker.reset();
    await broker.createTopic('t');
    await broker.deleteTopic('t');
    expect(await produceTo(client, 't')).toBe(3);
    expect(await broker.topics()).toEqual([]);
  });

  test('auto-creates a topic in the first request after it, even if the topic had been deleted', async () => {
    const broker = await started();
    const client = await connected(broker);
    await broker.createTopic('kept');
    await broker.createTopic('deleted');
    await broker.deleteTopic('deleted');
    await broker.reset();
    const wanted = { topics: [{ name: 'kept' }, { name: 'deleted' }], allowAutoTopicCreation: true };
    const { topics } = await client.request(api.metadata, 12, wanted);
    expect(topics.map(({ errorCode }) => errorCode)).toEqual([0, 0]);
  });

  test('preserves the order of records that a connection sends while their topic is being recreated', async () => {
    const broker = await started();
    const client = await connected(broker);
    await broker.createTopic('t');
    for (let round = 0; round < 10; round++) {
      await broker.reset();
      const values = Array.from({ length: 50 }, (_, i) => `${i}`);
      const responses: Promise<number>[] = [];
      for (const value of values) {
        responses.push(produceTo(client, 't', value));
        for (let turns = 0; turns < round; turns++) await new Promise((resolve) => setImmediate(resolve));
      }
      expect(await Promise.all(responses)).toEqual(values.map(() => 0));
      expect(text(await broker.records('t'))).toEqual(values);
    }
  });

  test('frees the files of the topics that it removes, and of those that the test has deleted', async () => {
    const directory = await mkdtemp(resolve(tmpdir(), 'samsa-reset-'));
    onTestFinished(() => rm(directory, { recursive: true }));
    await using broker = await startBroker({ storage: { directory } });
    for (const topic of ['orders', 'orders-deleted']) await broker.produce(topic, { value: 'tea' });
    await broker.deleteTopic('orders-deleted');
    const ofOrders = async () => (await readdir(directory)).filter((name) => name.startsWith('orders'));
    expect(await ofOrders()).toHaveLength(2);

    await broker.reset();
    expect(await ofOrders()).toEqual([]);
  });

  test('forgets client instances that subscribed to metrics before the reset', async () => {
    const broker = await started();
    const client = await connected(broker);
    const configs = [{ name: 'metrics', configOperation: 0, value: '*' }];
    await client.request(api.incrementalAlterConfigs, 1, {
      resources: [{ resourceType: ConfigResourceType.CLIENT_METRICS, resourceName: 'all', configs }],
    });
    const subscriptions = [getTelemetrySubscriptionsRequest, getTelemetrySubscriptionsResponse] as const;
    const clientInstanceId = 'AAAAAAAAAAAAAAAAAAAAKw';
    const ask = async () => (await client.request(subscriptions, 0, { clientInstanceId })).errorCode;
    expect(await ask()).toBe(0);
    // Expect THROTTLING_QUOTA_EXCEEDED, because the request is repeated before the push interval has elapsed.
    expect(await ask()).toBe(89);
    await broker.reset();
    expect(await ask()).toBe(0);
  });

  test('runs sequentially when it is called concurrently with other resets and with close()', async () => {
    const broker = await started();
    const { port } = broker;
    await failDisk(broker);
    const first = broker.reset();
    const second = broker.reset();
    const closed = broker.close();
    await Promise.all([first, second, closed]);
    await expect(RawClient.connect(port)).rejects.toThrow('ECONNREFUSED');
    await expect(broker.reset()).rejects.toThrow('the broker is closed');
  });

  test('restarts a broker whose disk has failed, on the same ports as before', async () => {
    const configs = {
      listeners: 'FIRST://127.0.0.1:0,SECOND://127.0.0.1:0',
      'listener.security.protocol.map': 'FIRST:PLAINTEXT,SECOND:PLAINTEXT,CONTROLLER:PLAINTEXT',
      'inter.broker.listener.name': 'SECOND',
    };
    const broker = await started({ configs });
    const ports = async () => {
      const { brokers } = await broker.client.metadata([]);
      return [broker.bootstrapServers, ...brokers.map(({ port }) => port)];
    };
    const before = await ports();
    await failDisk(broker);
    await broker.reset();
    expect(await ports()).toEqual(before);
    await broker.produce('t', { value: 'a' });
  });
});

describe('reset with connected consumers', () => {
  const UNKNOWN_MEMBER_ID = 25;
  const groupId = 'billing';
  /** A reset gives up on a consumer that takes seconds to react. On this clock, it never does. */
  const consumerClock = new StoppedClock();
  async function started(): Promise<EmbeddedBroker> {
    const broker = await launchBroker({ consumerClock });
    onTestFinished(() => broker.close());
    return broker;
  }
  const join = (client: RawClient) =>
    client.request(api.joinGroup, 3, {
      groupId,
      sessionTimeoutMs: 1_800_000,
      rebalanceTimeoutMs: NEVER_MS,
      memberId: '',
      protocolType: 'test',
      protocols: [{ name: 'range', metadata: Buffer.alloc(0) }],
    });

  /** Joins the group, and looks up its offsets for `orders`, as a consumer does after its assignment. */
  async function member(address: string) {
    const client = await connected({ port: Number(address.split(':')[1]) });
    await expect
      .poll(async () => (await client.request(api.findCoordinator, 2, { key: groupId, keyType: 0 })).errorCode)
      .toBe(0);
    const { memberId, generationId } = await join(client);
    const identity = { groupId, memberId, generationId };
    expect((await client.request(api.syncGroup, 2, { ...identity, assignments: [] })).errorCode).toBe(0);
    await client.request(api.offsetFetch, 5, { groupId, topics: [{ name: 'orders', partitionIndexes: [0] }] });
    return { client, identity };
  }

  test.each([
    ['broker', () => launchBroker({ consumerClock })],
    ['cluster', () => launchCluster({ brokers: 1, consumerClock })],
  ])('of a %s keeps the data until a member rejoins, and then starts it at offset 0', async (_, start) => {
    const broker = await start();
    onTestFinished(() => broker.close());
    await broker.createTopic('orders', { numPartitions: 2 });
    await broker.produce('other', { value: 'a' });
    await broker.produce('orders', { value: 'tea' });
    await broker.committedOffsets(groupId);
    const { client, identity } = await member(broker.bootstrapServers);

    const reset = broker.reset();
    await expect.poll(async () => (await client.request(api.heartbeat, 2, identity)).errorCode).toBe(UNKNOWN_MEMBER_ID);
    expect(text(await broker.records('orders'))).toEqual(['tea']);
    await Promise.all([join(client), reset]);

    expect(await broker.topics()).toEqual(['orders']);
    expect(await broker.records('orders')).toEqual([]);
    expect(await broker.committedOffsets(groupId)).toEqual([
      { topic: 'orders', partition: 0, offset: 0 },
      { topic: 'orders', partition: 1, offset: 0 },
    ]);
  });

  test('of a cluster does not lower the leader epoch of a consumed topic, which librdkafka would ignore', async () => {
    const cluster = await launchCluster({ brokers: 1, topics: { orders: 1 }, consumerClock });
    onTestFinished(() => cluster.close());
    const leaderEpoch = async () => (await cluster.getTopicMetadata('orders')).partitions[0]!.leaderEpoch;
    await cluster.restart(1);
    await cluster.produce('orders', { value: 'tea' });
    await cluster.committedOffsets(groupId);
    const before = await leaderEpoch();
    expect(before).toBeGreaterThan(0);
    const { client, identity } = await member(cluster.bootstrapServers);

    const reset = cluster.reset();
    await expect.poll(async () => (await client.request(api.heartbeat, 2, identity)).errorCode).toBe(UNKNOWN_MEMBER_ID);
    await Promise.all([join(client), reset]);
    expect(await leaderEpoch()).toBe(before);
    expect(await cluster.produce('orders', { value: 'milk' })).toMatchObject({ offset: 0 });
  });

  test('fails one fetch of a member in each partition, which makes kafkajs rejoin before its heartbeat', async () => {
    const broker = await started();
    await broker.createTopic('orders');
    await broker.committedOffsets(groupId);
    const { client } = await member(broker.bootstrapServers);
    const topics = [{ topic: 'orders', partitions: [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1024 }] }];
    const partitionError = async () =>
      (await client.request(api.fetch, 11, { topics })).responses[0]?.partitions[0]?.errorCode;

    const reset = broker.reset();
    // 6 is NOT_LEADER_OR_FOLLOWER.
    await expect.poll(partitionError).toBe(6);
    expect(await partitionError()).toBe(0);
    await Promise.all([client.close(), reset]);
  });

  test('ends a fetch that waits for more bytes, and keeps the data until its consumer has reacted', async () => {
    const clock = new StoppedClock();
    const broker = await launchBroker({ consumerClock: clock });
    onTestFinished(() => broker.close());
    await broker.produce('orders', { value: 'tea' });
    const client = await connected(broker);
    const arrival = broker.faults.inject({ api: 'Fetch', count: 1, callback: () => {} });
    const topics = [{ topic: 'orders', partitions: [{ partition: 0, fetchOffset: 1, partitionMaxBytes: 1024 }] }];
    const waiting = client.request(api.fetch, 12, { maxWaitMs: NEVER_MS, minBytes: 100, topics });
    await arrival.whenFired();
    await broker.records('orders');
    await clock.advance(5_000);

    const reset = broker.reset();
    expect((await waiting).responses[0]?.partitions[0]).toMatchObject({ errorCode: 0, highWatermark: 1 });
    expect(text(await broker.records('orders'))).toEqual(['tea']);
    await Promise.all([client.close(), reset]);
  });

  test('keeps the data until a share consumer fetches again, and then starts its group at offset 0', async () => {
    const broker = await started();
    await broker.produce('orders', { value: 'tea' });
    await broker.committedOffsets(groupId);
    const coordinator = await connected(broker);
    const leader = await connected(broker);
    const identity = { groupId, memberId: 'a-member' };
    const heartbeat = (memberEpoch: number) =>
      coordinator.request(SHARE_GROUP_HEARTBEAT, 1, { ...identity, memberEpoch, subscribedTopicNames: ['orders'] });
    const fetch = (shareSessionEpoch: number) => leader.request(SHARE_FETCH, 1, { ...identity, shareSessionEpoch });
    const { memberEpoch } = await heartbeat(0);
    await fetch(0);

    const reset = broker.reset();
    const evicted = heartbeat(memberEpoch);
    expect(text(await broker.records('orders'))).toEqual(['tea']);
    await Promise.all([fetch(1), reset]);

    expect((await evicted).errorCode).toBe(UNKNOWN_MEMBER_ID);
    const { groups } = await coordinator.request(DESCRIBE_SHARE_GROUP_OFFSETS, 0, {
      groups: [{ groupId, topics: null }],
    });
    expect(groups[0]!.topics).toMatchObject([{ topicName: 'orders', partitions: [{ startOffset: 0 }] }]);
  });

  test('leaves nothing behind for a member that disconnects instead of rejoining', async () => {
    const broker = await started();
    await broker.createTopic('orders');
    await broker.committedOffsets(groupId);
    const { client } = await member(broker.bootstrapServers);
    await Promise.all([broker.reset(), client.close()]);
    expect(await broker.topics()).toEqual([]);
    expect(await broker.committedOffsets(groupId)).toEqual([]);
  });
});

describe('a permanent disk failure', () => {
  test('is reported by broker.failed, and every later call rejects with the reason', async () => {
    const broker = await started();
    const client = await connected(broker);
    await broker.createTopic('t');
    let failure: Error | undefined;
    const failed = broker.failed.then((error) => {
      failure = error;
    });
    await broker.produce('t', { value: 'a' });
    expect(failure).toBeUndefined();
    await failDiskOf(broker);
    await failed;
    expect(failure?.message).toContain(`the log directory ${resolve('/samsa')}, which holds the metadata log, failed`);
    expect(causes(failure)).toContainEqual(expect.stringContaining('EIO'));
    for (const call of [
      broker.produce('t', { value: 'b' }),
      broker.records('t'),
      broker.consume('t'),
      broker.createTopic('u'),
      broker.topics(),
      broker.stream('t').next(),
      broker.client.metadata(null),
    ]) {
      await expect(call).rejects.toThrow(failure!.message);
    }
    // Other clients still get a response: Kafka's error for an offline log directory.
    expect(await produceTo(client, 't')).toBe(56);
    const { topics } = await client.request(api.createTopics, 7, {
      topics: [{ name: 'u', numPartitions: 1, replicationFactor: 1 }],
      timeoutMs: NEVER_MS,
    });
    expect(topics).toMatchObject([{ errorCode: 56 }]);
    await broker.reset();
    await broker.produce('t', { value: 'c' });
    expect(text(await broker.records('t'))).toEqual(['c']);
    let isFailedAgain = false;
    void broker.failed.then(() => {
      isFailedAgain = true;
    });
    await broker.produce('t', { value: 'd' });
    expect(isFailedAgain).toBe(false);
  });
});

/** Returns the message of an error, followed by the messages of its chain of causes. */
function causes(failure: unknown): string[] {
  return failure instanceof Error ? [failure.message, ...causes(failure.cause)] : [];
}

async function failDiskOf(broker: EmbeddedBroker): Promise<void> {
  broker.faults.inject({ refuseWrites: 'EIO' });
  await broker.produce('t', { value: 'a' }).catch(() => {});
}
