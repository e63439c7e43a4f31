/** A test waits for no timer that the broker can end. Here those timers never fire, so a wait is a hang. */
import kafkajs from 'kafkajs';
import { expect, onTestFinished, test } from 'vitest';
import { DESCRIBE_GROUPS } from '../../protocol/schema/15-describe-groups.ts';
import { API_VERSIONS } from '../../protocol/schema/18-api-versions.ts';
import { CONSUMER_GROUP_HEARTBEAT } from '../../protocol/schema/68-consumer-group-heartbeat.ts';
import { STREAMS_GROUP_HEARTBEAT } from '../../protocol/schema/88-streams-group-heartbeat.ts';
import { launchCluster } from '../../src/embedded/cluster/launch-cluster.ts';
import { launchBroker } from '../../src/embedded/launch-broker.ts';
import type { ClusterBroker, EmbeddedBroker, EmbeddedCluster } from '../../src/index.ts';
import * as api from '../support/apis.ts';
import { StoppedClock } from '../support/clocks.ts';
import { RawClient } from '../support/raw-client.ts';
import { NEVER_MS, POLL_TIMEOUT_MS } from '../support/timeouts.ts';

const groupId = 'billing';
const topics = { orders: 1 };

async function connected(broker: EmbeddedBroker): Promise<RawClient> {
  const client = await RawClient.connect(broker.port);
  onTestFinished(() => client.close());
  await broker.committedOffsets(groupId);
  return client;
}

/** Starts a kafkajs consumer, and returns the list to which it adds each value. */
async function consuming(broker: EmbeddedBroker | EmbeddedCluster, received: string[] = [], config = {}) {
  const kafka = new kafkajs.Kafka({ brokers: broker.addresses, logLevel: kafkajs.logLevel.NOTHING });
  const consumer = kafka.consumer({ groupId, ...config });
  await consumer.subscribe({ topic: 'orders', fromBeginning: true });
  await consumer.run({ eachMessage: async ({ message }) => void received.push(String(message.value)) });
  return { received, [Symbol.asyncDispose]: () => consumer.disconnect() };
}

test.each([
  ['broker', () => launchBroker({ topics, consumerClock: new StoppedClock() })],
  ['cluster', () => launchCluster({ topics, brokers: 1, consumerClock: new StoppedClock() })],
])('each reset of a %s takes kafkajs along without a timeout or a backoff', async (_, start) => {
  await using broker = await start();
  await using application = await consuming(broker);
  const { received } = application;

  for (const orders of [['a'], ['b', 'c', 'd'], ['e', 'f'], ['g']]) {
    await broker.reset();
    received.length = 0;
    await broker.produce(
      'orders',
      orders.map((value) => ({ value })),
    );
    await broker.waitForConsumerGroup(groupId, POLL_TIMEOUT_MS);
    expect(received).toEqual(orders);
    // kafkajs sleeps after this error.
    expect(broker.trace({ api: 'JoinGroup' }).map(({ error }) => error)).not.toContain('UNKNOWN_MEMBER_ID');
  }
});

test.each([
  // kafkajs sleeps this long for each broker that leads none of its partitions.
  { members: 1, partitions: 1, config: { maxWaitTimeInMs: 200 } },
  { members: 1, partitions: 3 },
  { members: 2, partitions: 6 },
])(
  'after each reset of a cluster, $members kafkajs members handle each record of $partitions partitions once',
  async ({ members, partitions, config }) => {
    await using cluster = await launchCluster({ topics: { orders: partitions } });
    await using applications = new AsyncDisposableStack();
    const received: string[] = [];
    for (let started = 0; started < members; started++) applications.use(await consuming(cluster, received, config));
    const describe = ({ client }: ClusterBroker) => client.request(DESCRIBE_GROUPS, 5, { groups: [groupId] });

    for (const test of ['a', 'b', 'c']) {
      await cluster.reset();
      received.length = 0;
      const orders = Array.from({ length: 6 }, (_, at) => ({ partition: at % partitions, value: test + at }));
      await cluster.produce('orders', orders);
      await cluster.waitForConsumerGroup(groupId, POLL_TIMEOUT_MS);

      const responses = await Promise.all(cluster.brokers.map(describe));
      expect(responses.flatMap(({ groups }) => groups[0]!.members)).toHaveLength(members);
      expect(received.toSorted()).toEqual(orders.map(({ value }) => value));
      // kafkajs drops its positions at each join, so a second one could repeat a record.
      expect(cluster.trace({ api: 'SyncGroup' })).toHaveLength(members);
    }
  },
);

test('a reset does not wait for the old ID of a member that has expired and rejoined', async () => {
  await using broker = await launchBroker({ topics, consumerClock: new StoppedClock() });
  const client = await connected(broker);
  const timeouts = { sessionTimeoutMs: 1_800_000, rebalanceTimeoutMs: NEVER_MS };
  const protocols = [{ name: 'range', metadata: Buffer.alloc(0) }];
  const join = () => client.request(api.joinGroup, 3, { groupId, ...timeouts, protocolType: 'test', protocols });
  const heartbeat = async ({ memberId, generationId }: { memberId: string; generationId: number }) =>
    (await client.request(api.heartbeat, 2, { groupId, memberId, generationId })).errorCode;
  const UNKNOWN_MEMBER_ID = 25;

  const first = await join();
  await broker.expireMembers(groupId, { wait: false });
  expect(await heartbeat(first)).toBe(UNKNOWN_MEMBER_ID);
  const second = await join();

  const reset = broker.reset();
  await expect.poll(() => heartbeat(second)).toBe(UNKNOWN_MEMBER_ID);
  await Promise.all([join(), reset]);
});

const fetchAt = (client: RawClient, fetchOffset: number, maxWaitMs: number) => {
  const partitions = [{ partition: 0, fetchOffset, partitionMaxBytes: 1024 }];
  return client.request(api.fetch, 12, { maxWaitMs, minBytes: 1, topics: [{ topic: 'orders', partitions }] });
};

test('the fetch after a record returns long before the cap, however long the earlier ones waited', async () => {
  await using broker = await launchBroker({ topics, configs: { 'samsa.fetch.max.wait.ms': NEVER_MS } });
  const client = await connected(broker);
  // Without a restart, 20 doublings would exceed the cap.
  for (let offset = 0; offset < 20; offset++) {
    const { responses } = await fetchAt(client, offset, 2 * NEVER_MS);
    expect(responses[0]?.partitions[0]).toMatchObject({ errorCode: 0, highWatermark: offset });
    await broker.produce('orders', { value: 'tea' });
  }
});

test('a fetch whose wait is not capped waits for its record, and a reset ends it', async () => {
  const configs = { 'samsa.fetch.max.wait.ms': NEVER_MS };
  await using broker = await launchBroker({ topics, configs, consumerClock: new StoppedClock() });
  const client = await connected(broker);
  const waiting = fetchAt(client, 0, NEVER_MS);
  await broker.clock.advance(60_000);
  await broker.produce('orders', { value: 'tea' });
  expect((await waiting).responses[0]?.partitions[0]?.highWatermark).toBe(1);

  const arrival = broker.faults.inject({ api: 'Fetch', count: 1, callback: () => {} });
  const next = fetchAt(client, 1, NEVER_MS);
  await arrival.whenFired();
  await broker.records('orders');
  const reset = broker.reset();
  expect((await next).responses[0]?.partitions[0]?.errorCode).toBe(0);
  await Promise.all([client.close(), reset]);
});

test.each([
  ['apache-kafka-java', 100],
  ['librdkafka', 2_000],
])('%s gets a KIP-848 heartbeat interval of %i ms', async (clientSoftwareName, intervalMs) => {
  await using broker = await launchBroker({ topics });
  const client = await connected(broker);
  await client.request(API_VERSIONS, 3, { clientSoftwareName, clientSoftwareVersion: '1' });
  const member = { groupId, memberId: 'a-member', rebalanceTimeoutMs: NEVER_MS, topicPartitions: [] };
  const response = await client.request(CONSUMER_GROUP_HEARTBEAT, 1, { ...member, subscribedTopicNames: [] });
  expect(response).toMatchObject({ errorCode: 0, heartbeatIntervalMs: intervalMs });
});

test('Kafka Streams gets a heartbeat interval of 100 ms in a streams group', async () => {
  await using broker = await launchBroker({ topics });
  const client = await connected(broker);
  await client.request(API_VERSIONS, 3, { clientSoftwareName: 'apache-kafka-java', clientSoftwareVersion: '1' });
  const topology = { epoch: 0, subtopologies: [{ subtopologyId: '0', sourceTopics: ['orders'] }] };
  const tasks = { activeTasks: [], standbyTasks: [], warmupTasks: [] };
  const member = { groupId, memberId: 'a-member', processId: 'a-process', rebalanceTimeoutMs: NEVER_MS };
  const response = await client.request(STREAMS_GROUP_HEARTBEAT, 0, { ...member, ...tasks, topology });
  expect(response).toMatchObject({ errorCode: 0, heartbeatIntervalMs: 100 });
});
