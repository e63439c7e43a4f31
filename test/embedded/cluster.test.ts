import { once } from 'node:events';
import { connect } from 'node:net';
import { afterAll, beforeEach, expect, onTestFinished, test } from 'vitest';
import { describeQuorumRequest, describeQuorumResponse } from '../../protocol/schema/55-describe-quorum.ts';
import { startCluster } from '../../src/index.ts';
import * as api from '../support/apis.ts';
import { RawClient } from '../support/raw-client.ts';

const cluster = await startCluster({ topics: { orders: 2 } });
beforeEach(() => cluster.reset());
afterAll(() => cluster.close());

async function connected(address: string): Promise<RawClient> {
  const client = await RawClient.connect(Number(address.split(':')[1]));
  onTestFinished(() => client.close());
  return client;
}

async function brokersSeenBy(address: string): Promise<string[]> {
  const { brokers } = await (await connected(address)).request(api.metadata, 12, { topics: [] });
  return brokers.map(({ host, port }) => `${host}:${port}`).sort();
}

const text = (messages: readonly { value: Buffer | null }[]) => messages.map(({ value }) => String(value));

test('clients see all brokers whichever broker they connect to, and topics have three replicas', async () => {
  expect(cluster.bootstrapServers.split(',')).toEqual(cluster.addresses);
  for (const address of cluster.addresses) expect(await brokersSeenBy(address)).toEqual([...cluster.addresses].sort());
  const { partitions } = await cluster.getTopicMetadata('orders');
  expect(partitions.map(({ replicaNodes }) => [...replicaNodes].sort())).toEqual([
    [1, 2, 3],
    [1, 2, 3],
  ]);
});

test('a topic auto-created by one broker is immediately usable on every broker', async () => {
  for (const { client, nodeId } of cluster.brokers) {
    const body = { keyType: 0, coordinatorKeys: [`group of ${nodeId}`] };
    const { coordinators } = await client.request(api.findCoordinator, 4, body);
    expect(coordinators).toMatchObject([{ errorCode: 0 }]);
    const name = `topic-of-${nodeId}`;
    const { topics } = await client.request(api.metadata, 12, { topics: [{ name }], allowAutoTopicCreation: true });
    expect(topics).toMatchObject([{ errorCode: 0, name }]);
  }
});

test('every broker reports a deleted topic as unknown, but auto-creates one that reset() has removed', async () => {
  const clients = await Promise.all(cluster.addresses.map(connected));
  const ask = async (at: number, name: string, allowAutoTopicCreation = true) => {
    const body = { topics: [{ name }], allowAutoTopicCreation };
    return (await clients[at]!.request(api.metadata, 12, body)).topics[0]!.errorCode;
  };
  const indexes = [0, 1, 2];
  for (const at of indexes) await ask(at, `topic-${at}`);
  await cluster.reset();
  for (const at of indexes) expect(await ask(at, `topic-${at}`)).toBe(0);

  for (const at of indexes) {
    await cluster.deleteTopic(`topic-${at}`);
    await expect.poll(() => ask(at, `topic-${at}`, false)).toBe(3);
    expect(await ask(at, `topic-${at}`)).toBe(3);
  }
});

test('reset() works after all brokers were killed', async () => {
  await cluster.produce('orders', { value: 'tea' });
  for (const broker of cluster.brokers) await cluster.kill(broker);
  await cluster.reset();
  expect(cluster.brokers.map(({ isRunning }) => isRunning)).toEqual([true, true, true]);
  expect(await cluster.records('orders')).toEqual([]);
});

test('acknowledged messages are not lost when the leader is killed, and the killed broker restarts on the same port', async () => {
  await cluster.produce('orders', { value: 'tea', partition: 0 });
  const leader = await cluster.leaderOf('orders');
  await cluster.kill(leader);
  expect(leader.isRunning).toBe(false);
  expect((await cluster.client.metadata([])).brokers).toHaveLength(2);
  await expect(cluster.kill(leader)).rejects.toMatchObject({ code: 'NO_EFFECT' });
  await expect(connected(leader.address)).rejects.toThrow('ECONNREFUSED');
  await cluster.produce('orders', { value: 'milk', partition: 0 });
  expect((await cluster.leaderOf('orders')).nodeId).not.toBe(leader.nodeId);
  expect(text(await cluster.records('orders'))).toEqual(['tea', 'milk']);
  await cluster.start(leader);
  expect(await brokersSeenBy(leader.address)).toHaveLength(3);
});

test('a broker that shuts down gracefully hands over partition leadership and the active controller role', async () => {
  const controller = await cluster.activeController();
  await cluster.stop(controller);
  expect((await cluster.activeController()).nodeId).not.toBe(controller.nodeId);
  await cluster.createTopic('new', { replicationFactor: 2 });
  for (const partition of [0, 1]) await cluster.produce('orders', { value: 'tea', partition });
  expect(await cluster.records('orders')).toHaveLength(2);
});

test('a broker stops even if a client never closes its end of a connection', async () => {
  const { nodeId, address } = cluster.brokers[0]!;
  const socket = connect({ host: '127.0.0.1', port: Number(address.split(':').at(-1)), allowHalfOpen: true });
  onTestFinished(() => void socket.destroy());
  // Send an ApiVersions v0 request. Its response proves that the broker has accepted the connection.
  socket.write(Buffer.from('0000000a0012000000000001ffff', 'hex'));
  await once(socket, 'data');
  await cluster.stop(nodeId);
  expect(cluster.brokers[0]?.isRunning).toBe(false);
});

test('other brokers take over the partitions of an isolated broker, which later rejoins', async () => {
  const isolated = await cluster.leaderOf('orders');
  await cluster.isolate(isolated);
  const partition = async () =>
    (await cluster.getTopicMetadata('orders')).partitions.find((each) => each.partitionIndex === 0);
  expect((await partition())?.isrNodes).not.toContain(isolated.nodeId);
  await cluster.produce('orders', { value: 'tea', partition: 0 });
  expect((await cluster.leaderOf('orders')).nodeId).not.toBe(isolated.nodeId);
  await cluster.heal(isolated);
  expect((await partition())?.isrNodes).toContain(isolated.nodeId);
  await expect(cluster.heal(isolated)).rejects.toMatchObject({ code: 'NO_EFFECT' });
  expect(text(await cluster.records('orders'))).toEqual(['tea']);
});

test('blocking the process for longer than the session timeout causes no failover', async () => {
  const epochs = async () => {
    const topics = [{ topicName: '__cluster_metadata', partitions: [{ partitionIndex: 0 }] }];
    const quorum = await cluster.client.request([describeQuorumRequest, describeQuorumResponse], 1, { topics });
    const { partitions } = await cluster.getTopicMetadata('orders');
    return [...quorum.topics[0]!.partitions, ...partitions].map(({ leaderEpoch }) => leaderEpoch);
  };
  const before = await epochs();
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1_500);
  // Creating a topic acts as a barrier: the controller commits it only if the quorum is healthy, and only after any
  // changes caused by the pause.
  await cluster.createTopic('later');
  await cluster.produce('later', { value: 'tea' });
  expect(await epochs()).toEqual(before);
});

test('a cluster-wide fault fires on whichever broker receives the request, and a per-broker fault fires only on that broker', async () => {
  const fault = cluster.faults.inject({ api: 'Metadata', error: 'BROKER_NOT_AVAILABLE', count: 1 });
  const clients = await Promise.all(cluster.addresses.map(connected));
  await Promise.all(clients.map((client) => client.request(api.metadata, 12, { topics: [] })));
  expect(fault.fired).toBe(1);
  const own = cluster.brokers[1]!.faults.inject({ api: 'Metadata', disconnect: true });
  await clients[0]!.request(api.metadata, 12, { topics: [] });
  await expect(clients[1]!.request(api.metadata, 12, { topics: [] })).rejects.toThrow();
  expect(own.fired).toBe(1);
});

test('a killed broker may lose unflushed writes and recovers them from other replicas', async () => {
  const careless = await startCluster({ topics: { orders: 1 }, losesWrites: true });
  onTestFinished(() => careless.close());
  const values = Array.from({ length: 20 }, (_, index) => `${index}`);
  for (const value of values) await careless.produce('orders', { value });
  const leader = await careless.leaderOf('orders');
  await careless.kill(leader, { wait: false });
  await careless.start(leader);
  await careless.produce('orders', { value: 'last' });
  expect(text(await careless.records('orders'))).toEqual([...values, 'last']);
});
