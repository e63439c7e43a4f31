/** Tests replication between three real brokers in virtual time. */
import { expect, it } from 'vitest';
import { ErrorCode, errorName } from '../../protocol/errors.ts';
import { batches } from '../../protocol/records/batch.ts';
import type { PartitionRegistration } from '../../src/broker/metadata/image/image.ts';
import { throwIfFailed } from '../../src/client/errors.ts';
import { Producer } from '../../src/client/produce/producer.ts';
import { MemoryFileSystem } from '../../src/common/platform/files/memory-file-system.ts';
import { batch } from '../broker/log/fixture.ts';
import * as api from '../support/apis.ts';
import { BrokerCluster, imageOf, type Node, SOON_MS, UNFLUSHED } from './broker-cluster.ts';

const IDS = [1, 2, 3];
const MIB = 1024 * 1024;
const LOG = '/data/orders-0/00000000000000000000.log';

/** Starts three brokers, each of which has a replica of the topic `orders`. */
async function replicated(seed: number, settings: Readonly<Record<string, string>> = {}, diskBytes?: number) {
  const world = new BrokerCluster(seed);
  world.diskBytes = diskBytes;
  await world.boot(IDS, IDS, settings);
  const configs = { 'min.insync.replicas': '2' };
  const created = await world.finish(world.createTopic(world.nodes[0]!, 'orders', 3, configs));
  expect(created.errorCode).toBe(ErrorCode.NONE);
  const client = world.newClient();

  /** A partition's registration, according to the most up-to-date broker. */
  const registration = (index = 0): PartitionRegistration => {
    const images = world.nodes.map(imageOf).sort((a, b) => b.offset - a.offset);
    return images[0]!.topicsByName.get('orders')!.partitions.get(index)!;
  };
  const leader = (index = 0) => world.nodes.find(({ id }) => id === registration(index).leader)!;
  const produce = (value: string, acks = -1, index = 0) =>
    client.retrying(async () => {
      const partitionData = [{ index, records: batch([value]) }];
      const request = { acks, timeoutMs: 30_000, topicData: [{ name: 'orders', partitionData }] };
      const place = { topic: 'orders', partition: index };
      const [leaderId] = await client.leadersOf([place]);
      const { responses } = await client.toLeader(leaderId!, [place], api.produce, request, { maxVersion: 12 });
      const response = responses[0]!.partitionResponses[0]!;
      if (response.errorCode !== ErrorCode.NONE) client.forgetLeader('orders', index);
      throwIfFailed(response);
      return response.baseOffset;
    });
  const logs = async () => {
    const files = await world.finish(Promise.all(world.machines.map(({ disk }) => disk.readFile(LOG))));
    return files.map((bytes) => bytes.toString('hex'));
  };
  return { world, client, registration, leader, produce, logs };
}

it('an acks=all write needs only one additional follower fetch to complete, and all replicas end up byte-identical', async () => {
  const { world, produce, logs } = await replicated(1, UNFLUSHED);
  await world.finish(produce('first'));
  for (const value of ['a', 'b', 'c']) {
    const startMs = world.time.monotonic();
    await world.finish(produce(value));
    // Four network hops of at most 2 ms each: the request, the replicated records, the next fetch and the response.
    expect(world.time.monotonic() - startMs).toBeLessThan(9);
  }
  const [first, second, third] = await logs();
  expect(first).not.toBe('');
  expect([second, third]).toEqual([first, first]);
});

it('another replica becomes leader after a crash, and the old leader truncates records that the others lack', async () => {
  const { world, registration, leader, produce, logs } = await replicated(2);
  await world.finish(produce('kept'));
  const old = leader();
  const others = world.nodes.filter(({ id }) => id !== old.id);
  for (const { machine } of others) {
    world.network.cut(old.machine.name, machine.name);
    world.network.reset(old.machine.name, machine.name);
  }
  await world.finish(produce('lost', 1));
  old.machine.kill();
  world.network.heal();
  expect(await world.finish(produce('next'))).toBe(1);
  expect(registration().leader).not.toBe(old.id);
  world.start(old.machine);
  await world.until('it is in sync again', () => registration().isr.length === 3, 2 * SOON_MS);
  expect(await world.finish(produce('last'))).toBe(2);
  const [first, second, third] = await logs();
  expect([second, third]).toEqual([first, first]);
  expect(Buffer.from(first!, 'hex').toString('latin1')).not.toContain('lost');
});

it('a graceful shutdown loses no acknowledged records and does not delay producers', async () => {
  const { world, registration, leader, produce } = await replicated(3, UNFLUSHED);
  await world.finish(produce('a'));
  const { id, broker, machine } = leader();
  const stopped = broker.stop();
  const startMs = world.time.monotonic();
  expect(await world.finish(produce('b'))).toBe(1);
  expect(world.time.monotonic() - startMs).toBeLessThan(1000);
  await world.finish(stopped);
  machine.kill();
  expect(registration().isr).not.toContain(id);
  expect(await world.finish(produce('c'))).toBe(2);
});

it('a follower that cannot reach the leader leaves the ISR, and rejoins when it can', async () => {
  const { world, registration, leader, produce } = await replicated(4);
  // Pick a leader that is not the controller. A follower that is cut off from the controller would be fenced before it
  // could fall behind.
  const index = [0, 1, 2].find((each) => leader(each) !== world.controller)!;
  await world.finish(produce('a', -1, index));
  const { id, machine } = leader(index);
  const follower = world.nodes.find((node) => node.id !== id && node !== world.controller)!;
  world.network.cut(machine.name, follower.machine.name);
  const startMs = world.time.monotonic();
  await world.time.finish(produce('b', -1, index), 60_000);
  // The leader removes the follower from the ISR after replica.lag.time.max.ms. It checks for lagging followers twice
  // in each such period.
  expect(world.time.monotonic() - startMs).toBeGreaterThan(29_000);
  expect(registration(index).isr).not.toContain(follower.id);
  expect(registration(index).leader).toBe(id);
  world.network.heal();
  await world.until('the follower is in sync again', () => registration(index).isr.length === 3, 2 * SOON_MS);
});

it('batches that follow a rejected batch get a retriable error rather than a sequence error, which would make librdkafka write duplicates', async () => {
  const { world, client, registration, leader, fill } = await withSmallDisks(5);
  const index = [0, 1, 2].find((each) => leader(each) === world.controller)!;
  const { id, machine } = leader(index);
  const send = async (baseSequence: number) => {
    const records = batch([`${baseSequence}`], { producerId: 7, producerEpoch: 0, baseSequence });
    const topicData = [{ name: 'orders', partitionData: [{ index, records }] }];
    const request = { acks: -1, timeoutMs: 60_000, topicData };
    const places = [{ topic: 'orders', partition: index }];
    const sent = client.toLeader(id, places, api.produce, request, { maxVersion: 12 });
    const { errorCode, baseOffset } = (await world.finish(sent)).responses[0]!.partitionResponses[0]!;
    return errorCode === ErrorCode.NONE ? baseOffset : errorName(errorCode);
  };
  await world.finish(client.leadersOf([{ topic: 'orders', partition: index }]));
  expect(await send(0)).toBe(0);

  // Both followers leave the ISR, but the metadata quorum keeps its majority.
  const [stopped, full] = world.nodes.filter((node) => node.machine !== machine);
  await fill(full!);
  stopped!.machine.kill();
  await world.until('only the leader is in sync', () => registration(index).isr.length === 1, 120_000);
  // The first request retries a batch that is already in the log.
  expect([await send(0), await send(1)]).toEqual(['NOT_ENOUGH_REPLICAS', 'NOT_ENOUGH_REPLICAS']);
  world.start(stopped!.machine);
  await world.until('a follower is in sync again', () => registration(index).isr.length === 2, 120_000);
  await world.run(100);

  expect([await send(2), await send(3)]).toEqual(['NOT_ENOUGH_REPLICAS', 'NOT_ENOUGH_REPLICAS']);
  // If the producer skips the rejected batches instead of retrying them, its sequence numbers really do have a gap, and
  // the broker must report it.
  expect(await send(3)).toBe('OUT_OF_ORDER_SEQUENCE_NUMBER');
  expect([await send(0), await send(1), await send(2), await send(3)]).toEqual([0, 1, 2, 3]);
});

/**
 * Starts three brokers with small disks. The returned `fill` function simulates another program using up almost all of
 * a disk.
 */
async function withSmallDisks(seed: number) {
  const cluster = await replicated(seed, { 'samsa.log.dir.reserve.bytes': String(MIB) }, 100 * MIB);
  const fill = async ({ machine: { disk } }: Node): Promise<void> => {
    const { usableBytes } = await cluster.world.finish(disk.space('/data'));
    await cluster.world.finish(disk.writeFile('/other', Buffer.alloc(usableBytes - MIB / 2)));
  };
  return { ...cluster, fill };
}

it.each(['follower', 'leader'])('a %s with a full disk blocks acks=all writes for less than 2 s', async (role) => {
  const { world, registration, leader, produce, fill } = await withSmallDisks(11);
  await world.finish(produce('first'));
  const full = world.nodes.find((node) => (node === leader()) === (role === 'leader'))!;
  await fill(full);
  for (let sent = 0; sent < 5; sent++) {
    // As long as nothing is produced, the replica on the full disk stays caught up.
    await world.run(1500);
    const startMs = world.time.monotonic();
    await world.time.finish(produce('next'), 60_000);
    expect(world.time.monotonic() - startMs).toBeLessThan(2000);
    expect(registration().isr).not.toContain(full.id);
  }
  await world.finish(full.machine.disk.remove('/other'));
  await world.until('the replica is in sync again', () => registration().isr.length === 3, SOON_MS);
});

it('a replica with a full disk rejoins the ISR if disk space is freed before its removal from the ISR reaches the metadata log', async () => {
  const { world, registration, leader, produce, fill } = await withSmallDisks(12);
  await world.finish(produce('first'));
  const full = world.nodes.find((node) => node !== leader() && node !== world.controller)!;
  world.network.cut(full.machine.name, world.controller!.machine.name);
  await fill(full);
  await world.run(1500);
  await world.finish(full.machine.disk.remove('/other'));
  await world.run(1500);
  world.network.heal();
  await world.until('it is handed over', () => registration().isr.length === 2, SOON_MS);
  await world.until('it is in sync again', () => registration().isr.length === 3, SOON_MS);
});

it('a broker with a new disk re-replicates its partitions, even after all brokers were stopped', {
  tags: 'long',
}, async () => {
  const { world, produce } = await replicated(7);
  await world.finish(produce('kept'));
  const stopped = world.nodes;
  await world.finish(Promise.all(stopped.map(({ broker }) => broker.stop())));
  const disks = new Map(stopped.slice(1).map(({ id, machine }) => [id, machine.disk] as const));
  const next = new BrokerCluster(8);
  await next.boot(IDS, IDS, {}, disks);
  const isrs = () => {
    const { partitions } = imageOf(next.nodes[0]!).topicsByName.get('orders')!;
    return [...partitions.values()].map(({ isr }) => [...isr].sort());
  };
  await next.until('all replicas are in sync', () => isrs().every((isr) => isr.length === IDS.length), SOON_MS);
  const logs = await next.finish(Promise.all(next.machines.map(({ disk }) => disk.readFile(LOG))));
  for (const log of logs) expect(log.toString('latin1')).toContain('kept');
});

it('a broker that lost the data of the last in-sync replica copies the partition from the new leader after an unclean election', {
  tags: 'long',
}, async () => {
  const { world, produce, client } = await replicated(9);
  await world.finish(produce('kept'));
  const entry = { name: 'min.insync.replicas', value: '1', configOperation: 0 };
  const resources = [{ resourceType: 2, resourceName: 'orders', configs: [entry] }];
  const controller = await world.finish(client.at({ host: 'node1', port: 9092 }));
  await world.finish(controller.send(api.incrementalAlterConfigs, { resources, validateOnly: false }));
  const stopped = world.nodes;
  for (const { broker, machine } of stopped) {
    await world.finish(broker.stop());
    machine.kill();
  }
  const next = new BrokerCluster(10);
  const disks = new Map(stopped.map(({ id, machine }) => [id, machine.disk] as const));
  disks.set(stopped.at(-1)!.id, new MemoryFileSystem());
  await next.boot(IDS, IDS, {}, disks);
  const partition = () => imageOf(next.nodes[0]!).topicsByName.get('orders')!.partitions.get(0)!;
  expect(partition().leader).toBe(-1);
  const broker = await next.finish(next.newClient().at({ host: 'node1', port: 9092 }));
  const topicPartitions = [{ topic: 'orders', partitions: [0] }];
  await next.finish(broker.send(api.electLeaders, { electionType: 1, topicPartitions, timeoutMs: 1000 }));
  await next.until('all replicas are in sync', () => partition().isr.length === IDS.length, SOON_MS);
  const logs = await next.finish(Promise.all(next.machines.map(({ disk }) => disk.readFile(LOG))));
  for (const log of logs) expect(log.toString('latin1')).toContain('kept');
});

it('DeleteRecords completes when all replicas have advanced their log start offset', async () => {
  const { world, client, leader, produce } = await replicated(5);
  for (const value of ['a', 'b', 'c']) await world.finish(produce(value));
  const broker = await world.finish(client.broker(leader().id));
  const partitions = [{ partitionIndex: 0, offset: 2 }];
  const startMs = world.time.monotonic();
  const request = { topics: [{ name: 'orders', partitions }], timeoutMs: 30_000 };
  const { topics } = await world.finish(broker.send(api.deleteRecords, request));
  expect(topics[0]!.partitions[0]).toMatchObject({ errorCode: ErrorCode.NONE, lowWatermark: 2 });
  // The flushes take 10 to 25 ms, depending on the seed. Waiting for the end of a fetch would take up to 500 ms.
  expect(world.time.monotonic() - startMs).toBeLessThan(50);
});

it.each([
  ['2', 'REQUEST_TIMED_OUT'],
  ['1', 'NONE'],
])('DeleteRecords with min.insync.replicas=%s and the other replica down yields %s', async (minIsr, error) => {
  const world = new BrokerCluster(5);
  await world.boot(IDS, IDS);
  await world.finish(world.createTopic(world.nodes[0]!, 'orders', 2, { 'min.insync.replicas': minIsr }, 1));
  const client = world.newClient();
  await world.finish(new Producer(client).send('orders', [{ value: 'a' }]));
  const { leader, replicas } = imageOf(world.nodes[0]!).topicsByName.get('orders')!.partitions.get(0)!;
  world.machines[replicas.find((id) => id !== leader)! - 1]!.kill();
  await world.run(20_000);

  const request = { topics: [{ name: 'orders', partitions: [{ partitionIndex: 0, offset: 1 }] }], timeoutMs: 1000 };
  const { topics } = await world.finish((await world.finish(client.broker(leader))).send(api.deleteRecords, request));
  expect(errorName(topics[0]!.partitions[0]!.errorCode)).toBe(error);
});

it.each([
  ['deleted', 6],
  ['reassigned', 7],
])('a broker removes the logs of partitions that were %s while it was down', async (what, seed) => {
  const { world, client, produce } = await replicated(seed);
  await world.finish(produce('a'));
  const absent = world.nodes.find((node) => node !== world.controller)!;
  absent.machine.kill();
  const others = IDS.filter((id) => id !== absent.id);
  await world.until('the broker is fenced', () => world.allKnow(others), SOON_MS);
  const any = await world.finish(client.broker(others[0]!));
  if (what === 'deleted') {
    const { responses } = await world.finish(
      any.send(api.deleteTopics, { topics: [{ name: 'orders' }], timeoutMs: 1000 }),
    );
    expect(responses[0]!.errorCode).toBe(ErrorCode.NONE);
  } else {
    const partitions = [0, 1, 2].map((partitionIndex) => ({ partitionIndex, replicas: others }));
    const request = { topics: [{ name: 'orders', partitions }] };
    const { errorCode } = await world.finish(any.send(api.alterPartitionReassignments, request));
    expect(errorCode).toBe(ErrorCode.NONE);
  }
  world.start(absent.machine);
  await world.until('it is unfenced', () => world.allKnow(IDS), SOON_MS);
  const directories = absent.machine.disk.startup.list('/data').map(({ name }) => name);
  expect(directories.filter((name) => /^orders-\d+($|.*-stray)/.test(name))).toEqual([]);
  expect(absent.broker.problems()).toEqual([]);
});

it('num.replica.fetchers can be changed during replication', { tags: 'long' }, async () => {
  const { world, client, produce, logs } = await replicated(9);
  await world.finish(produce('a'));
  const any = await world.finish(client.any());
  for (const fetchers of ['2', '4']) {
    const configs = [{ name: 'num.replica.fetchers', configOperation: 0, value: fetchers }];
    const resources = [{ resourceType: 4, resourceName: '', configs }];
    const altering = any.send(api.incrementalAlterConfigs, { resources });
    for (const value of ['b', 'c', 'd']) await world.finish(produce(value));
    expect((await world.finish(altering)).responses[0]!.errorCode).toBe(ErrorCode.NONE);
  }
  await world.finish(produce('e'));
  const [first, second, third] = await logs();
  expect([second, third]).toEqual([first, first]);
});

it('a consumer reads from the replica in its rack (KIP-392)', async () => {
  const selector = 'org.apache.kafka.common.replica.RackAwareReplicaSelector';
  const { world, client, leader, produce } = await replicated(8, { 'replica.selector.class': selector });
  await world.finish(produce('a'));
  const follower = world.nodes.find(({ id }) => id !== leader().id)!;
  const fetchFrom = async (id: number, fetchOffset: number) => {
    const partitions = [{ partition: 0, fetchOffset, partitionMaxBytes: 1000 }];
    const request = { maxWaitMs: 10_000, minBytes: 1, rackId: `rack${follower.id}` };
    const topics = [{ topic: 'orders', partitions }];
    const response = await (await client.broker(id)).send(api.fetch, { ...request, topics }, { maxVersion: 12 });
    return response.responses[0]!.partitions[0]!;
  };
  // The follower has reported its log start offset to the leader in its fetches.
  const sent = await world.finish(fetchFrom(leader().id, 0));
  expect(sent).toMatchObject({ errorCode: ErrorCode.NONE, preferredReadReplica: follower.id });
  expect(sent.records).toHaveLength(0);
  const first = await world.finish(fetchFrom(follower.id, 0));
  expect([...batches(first.records!)].map(({ baseOffset }) => baseOffset)).toEqual([0]);
  const waiting = fetchFrom(follower.id, 1);
  await world.run(1000);
  const producedMs = world.time.monotonic();
  await world.finish(produce('b'));
  const second = await world.finish(waiting);
  expect([...batches(second.records!)].map(({ baseOffset }) => baseOffset)).toEqual([1]);
  // The follower learns the high watermark from its next fetch, within replica.fetch.wait.max.ms.
  expect(world.time.monotonic() - producedMs).toBeLessThan(520);
});
