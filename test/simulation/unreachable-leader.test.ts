/**
 * Tests brokers that can reach the controller but not each other. Node 4 is the only controller, and hosts no replicas.
 */
import { expect, it, vi } from 'vitest';
import { ErrorCode } from '../../protocol/errors.ts';
import { batch } from '../broker/log/fixture.ts';
import * as api from '../support/apis.ts';
import { BrokerCluster, CLIENT, imageOf, SOON_MS } from './broker-cluster.ts';

/**
 * The failover must happen sooner than `replica.lag.time.max.ms`, after which the leader would be the only in-sync
 * replica.
 */
const FAILOVER_MS = 12_000;
const CLOSED_PORT = 1;

/** Starts a cluster with the topic `orders`, which has one partition for each of the given replica assignments. */
function cluster(...assignments: number[][]) {
  return clusterWith({}, assignments);
}

async function clusterWith(settings: Record<string, string>, assignments: number[][]) {
  const world = new BrokerCluster(1);
  await world.boot([1, 2, 3, 4], [4], { 'leader.imbalance.check.interval.seconds': '5', ...settings });
  const client = world.newClient();
  const topic = {
    name: 'orders',
    numPartitions: -1,
    replicationFactor: -1,
    assignments: assignments.map((brokerIds, partitionIndex) => ({ partitionIndex, brokerIds })),
  };
  await world.finish((await world.finish(client.broker(4))).send(api.createTopics, { topics: [topic] }));
  await world.run(1000);
  const partitions = () => [...imageOf(world.nodes.at(-1)!).topicsByName.get('orders')!.partitions.values()];
  const leaders = () => partitions().map(({ leader }) => leader);
  const epochs = () => partitions().map(({ leaderEpoch }) => leaderEpoch);
  /** Writes to partition 0 with acks=all. */
  const produce = async (value: string) => {
    const topicData = [{ name: 'orders', partitionData: [{ index: 0, records: batch([value]) }] }];
    const leader = await world.finish(client.broker(leaders()[0]!));
    const request = { acks: -1, timeoutMs: 1000, topicData };
    const { responses } = await world.finish(leader.send(api.produce, request, { maxVersion: 12 }));
    return responses[0]!.partitionResponses[0]!;
  };
  /** Rejects connections in one direction, like a firewall. Returns a function that removes the rule. */
  const block = (from: number, to: number): (() => void) => {
    const host = world.network.host(`node${from}`);
    const connect = host.connect.bind(host);
    const spy = vi.spyOn(host, 'connect').mockImplementation((options, onConnect) => {
      return connect(options.host === `node${to}` ? { ...options, port: CLOSED_PORT } : options, onConnect);
    });
    world.network.reset(`node${from}`, `node${to}`);
    return () => spy.mockRestore();
  };
  return { world, client, partitions, leaders, epochs, produce, block };
}

it('an in-sync replica replaces a leader that is cut off from its followers', async () => {
  const { world, leaders, epochs, produce } = await cluster([1, 2, 3], [2, 3, 1], [3, 1, 2]);
  await produce('kept');
  for (const other of ['node2', 'node3']) world.network.cut('node1', other);
  await world.until('another broker leads', () => leaders()[0] !== 1, FAILOVER_MS);
  await world.run(100);
  expect(await produce('next')).toMatchObject({ errorCode: ErrorCode.NONE, baseOffset: 1 });
  await world.run(SOON_MS);
  expect(epochs()).toEqual([1, 0, 0]);
  world.network.heal();
  await world.until('the preferred replica leads again', () => leaders()[0] === 1, 2 * SOON_MS);
});

it('a deposed leader that is cut off from the controller does not make consumers reset their offsets', async () => {
  const { world, client, leaders, produce } = await cluster([1, 2, 3]);
  const oldLeader = await world.finish(client.broker(1));
  const fetchError = async () => {
    const topics = [{ topic: 'orders', partitions: [{ partition: 0, fetchOffset: 1, partitionMaxBytes: 1000 }] }];
    const response = oldLeader.send(api.fetch, { maxWaitMs: 0, minBytes: 1, topics }, { maxVersion: 12 });
    return (await world.finish(response)).responses[0]!.partitions[0]!.errorCode;
  };
  await world.run(SOON_MS);
  expect(await fetchError()).toBe(ErrorCode.OFFSET_OUT_OF_RANGE);
  world.network.cut('node1', 'node4');
  await world.until('another broker leads', () => leaders()[0] !== 1, FAILOVER_MS);
  await world.run(100);
  expect(await produce('first')).toMatchObject({ errorCode: ErrorCode.NONE, baseOffset: 0 });
  expect(await fetchError()).toBe(ErrorCode.NOT_LEADER_OR_FOLLOWER);
});

it('a broker that can fetch from other brokers but cannot accept connections regains leadership only once it accepts connections again', async () => {
  const { world, partitions, leaders, epochs, block } = await cluster([1, 2, 3]);
  const rules = [block(2, 1), block(3, 1)];
  await world.until('another broker leads', () => leaders()[0] !== 1, FAILOVER_MS);
  await world.run(SOON_MS);
  expect(partitions()[0]!.isr).toContain(1);
  expect(epochs()).toEqual([1]);
  for (const remove of rules) remove();
  await world.until('the preferred replica leads again', () => leaders()[0] === 1, SOON_MS);
});

it('a follower does not wait for a fetch that its leader received before a power failure', async () => {
  // Without a fetch session, the follower sends nothing while a fetch is pending, so it never gets a TCP reset.
  const settings = { 'max.incremental.fetch.session.cache.slots': '0' };
  const { world, leaders, produce } = await clusterWith(settings, [[1, 2]]);
  await produce('kept');
  await world.run(100);
  const leader = world.machines[0]!;
  leader.losePower();
  world.network.reset(CLIENT, leader.name);
  await world.until('the follower leads', () => leaders()[0] === 2, FAILOVER_MS);
  world.start(leader);
  await world.until('the preferred replica leads again', () => leaders()[0] === 1, FAILOVER_MS);
  await world.run(100);
  expect(await produce('next')).toMatchObject({ errorCode: ErrorCode.NONE, baseOffset: 1 });
});

it('an isolated follower causes no leader change', async () => {
  const { world, epochs } = await cluster([1, 3, 2], [2, 3, 1]);
  for (const other of ['node1', 'node2']) world.network.cut('node3', other);
  await world.run(SOON_MS);
  expect(epochs()).toEqual([0, 0]);
});

it('leaders do not change if all brokers are isolated from each other', async () => {
  const { world, epochs } = await cluster([1, 2, 3], [2, 3, 1], [3, 1, 2]);
  world.network.cut('node1', 'node2');
  world.network.cut('node1', 'node3');
  world.network.cut('node2', 'node3');
  await world.run(SOON_MS);
  expect(epochs()).toEqual([0, 0, 0]);
});
