import { expect, it } from 'vitest';
import { AlterConfigOp, ConfigResourceType } from '../../../protocol/constants.ts';
import { buildBatch } from '../../../protocol/records/builder.ts';
import { deleteRecords } from '../../../src/admin/partitions.ts';
import { loadBrokerConfig } from '../../../src/broker/config/load-broker-config.ts';
import { Broker } from '../../../src/broker/node/broker.ts';
import { Cluster } from '../../../src/client/cluster.ts';
import { clientConfig } from '../../../src/client/connection/client-config.ts';
import { silentLogger } from '../../../src/common/platform/logging/logger.ts';
import { InlineExecutor } from '../../../src/common/platform/workers/executor.ts';
import { ObservedCluster, ORDERS } from '../../simulation/observed-cluster.ts';
import { World } from '../../simulation/world.ts';
import * as api from '../../support/apis.ts';

const SOON_MS = 60_000;
const MIB = 1024 * 1024;

it('a broker whose disk fills up gives up leadership of its replicated partitions, and later becomes their leader again', async () => {
  const world = new World(1);
  const brokers = new Map<number, Broker>();
  for (const id of [1, 2]) {
    const { config } = loadBrokerConfig({
      set: [
        `node.id=${id}`,
        `listeners=PLAINTEXT://node${id}:9092,CONTROLLER://node${id}:9093`,
        'log.dirs=/data',
        'controller.quorum.bootstrap.servers=node1:9093',
        `samsa.log.dir.reserve.bytes=${MIB}`,
      ],
    });
    const machine = world.add(`node${id}`, async (ports) => {
      const executor = new InlineExecutor(ports);
      const onFatal = (failure: Error): void => world.fail(failure);
      brokers.set(id, await Broker.start({ ...ports, config, executor, onFatal, logger: silentLogger }));
    });
    machine.disk.capacityBytes = 100 * MIB;
  }
  const image = () => brokers.get(1)!.credentials.image();
  await world.until('both run', () => brokers.size === 2 && image().brokers.get(2)?.fenced === false, SOON_MS);
  const ports = { clock: world.time, random: world.random, network: world.network.host('client') };
  const cluster = new Cluster(
    clientConfig(new Map(), () => ''),
    ports,
  );
  const topics = [
    {
      name: 'shared',
      numPartitions: -1,
      replicationFactor: -1,
      assignments: [{ partitionIndex: 0, brokerIds: [2, 1] }],
    },
    { name: 'alone', numPartitions: -1, replicationFactor: -1, assignments: [{ partitionIndex: 0, brokerIds: [2] }] },
  ];
  const first = await world.time.finish(cluster.at({ host: 'node1', port: 9092 }), SOON_MS);
  await world.time.finish(first.send(api.createTopics, { topics }), SOON_MS);
  const partitionOf = (name: string) => image().topicsByName.get(name)?.partitions.get(0);
  const produce = async (id: number, name: string): Promise<number> => {
    const broker = await cluster.at({ host: `node${id}`, port: 9092 });
    const records = buildBatch([{ timestamp: world.time.now(), key: null, value: Buffer.from('x') }]);
    const topicData = [{ name, partitionData: [{ index: 0, records }] }];
    const { responses } = await broker.send(api.produce, { acks: -1, timeoutMs: 5_000, topicData }, { maxVersion: 9 });
    return responses[0]!.partitionResponses[0]!.errorCode;
  };
  await world.until('both are in sync', () => partitionOf('shared')?.isr.length === 2, SOON_MS);
  await world.until('broker 2 has the log', () => brokers.get(2)!.replicas.find('shared', 0) !== undefined, SOON_MS);
  expect(await world.time.finish(produce(2, 'shared'), SOON_MS)).toBe(0);

  const { disk } = world.machines[1]!;
  const { usableBytes } = await world.time.finish(disk.space('/data'), SOON_MS);
  // Another program fills almost the whole disk.
  await world.time.finish(disk.writeFile('/other', Buffer.alloc(usableBytes - MIB / 2)), SOON_MS);
  await world.until('the other broker leads', () => partitionOf('shared')?.leader === 1, SOON_MS);
  expect(partitionOf('shared')?.isr).toEqual([1]);
  expect(partitionOf('alone')?.leader).toBe(2);
  expect(await world.time.finish(produce(1, 'shared'), SOON_MS)).toBe(0);
  expect(await world.time.finish(produce(2, 'alone'), SOON_MS)).toBe(56);

  await world.time.finish(disk.remove('/other'), SOON_MS);
  await world.until('the replica is back', () => partitionOf('shared')?.isr.length === 2, SOON_MS);
  expect(await world.time.finish(produce(2, 'alone'), SOON_MS)).toBe(0);
});

it.each([
  ['retention frees the only segment', {}],
  ['DeleteRecords frees the oldest segments', { 'log.segment.bytes': `${MIB}` }],
])('when all three disks are full, %s, and writes resume', async (way, segments) => {
  const world = await ObservedCluster.start([1, 2, 3], { 'min.insync.replicas': '2', ...segments }, 5 * MIB);
  // The followers fill up first, and then reject what they fetch.
  for (const { disk } of world.machines.slice(1)) await world.finish(disk.writeFile('/other', Buffer.alloc(MIB)));
  await world.run(2000);
  const isFull = () => world.nodes.every(({ broker }) => broker.problems().join().includes('nearly full'));
  // With acks=1, the last leader gets records that cannot be committed.
  for (let tries = 0; !isFull(); tries++) {
    expect(tries).toBeLessThan(200);
    await world.produceWith(1, 'x'.repeat(100_000)).catch(() => world.run(1000));
  }
  if (way.startsWith('retention')) {
    const configs = [{ name: 'retention.ms', configOperation: AlterConfigOp.SET, value: '1000' }];
    const resources = [{ resourceType: ConfigResourceType.TOPIC, resourceName: 'orders', configs }];
    await world.finish(world.client.any().then((link) => link.send(api.incrementalAlterConfigs, { resources })));
  } else await world.finish(deleteRecords(world.client, [ORDERS]));
  const isHealthy = () => world.nodes.every(({ broker }) => broker.problems().length === 0);
  await world.until('all disks have space', () => isHealthy() && world.registration.isr.length === 3, 5 * SOON_MS);
  await world.produce('again');
});

it('a full follower rejoins the ISR to commit its last records, so that retention can free its only segment', async () => {
  const world = await ObservedCluster.start([2, 3, 4], { 'min.insync.replicas': '3' }, 5 * MIB);
  const configure = (name: string, value: string) => {
    const configs = [{ name, configOperation: AlterConfigOp.SET, value }];
    const resources = [{ resourceType: ConfigResourceType.TOPIC, resourceName: 'orders', configs }];
    return world.finish(world.client.any().then((link) => link.send(api.incrementalAlterConfigs, { resources })));
  };
  const [, , follower, spare] = world.machines;
  // Without the third replica nothing is committed, like the records that are in flight when all disks fill up.
  spare!.kill();
  await world.untilIsr(2);
  await world.finish(follower!.disk.writeFile('/other', Buffer.alloc(MIB)));
  await world.run(2000);
  const isFull = (id: number) => world.node(id).broker.problems().join().includes('nearly full');
  for (let tries = 0; !isFull(2); tries++) {
    expect(tries).toBeLessThan(200);
    await world.produceWith(1, 'x'.repeat(100_000)).catch(() => world.run(1000));
  }
  await world.run(SOON_MS);
  const { logEndOffset } = world.log(2);
  expect([isFull(3), world.log(3).highWatermark]).toEqual([true, 0]);
  await configure('min.insync.replicas', '2');
  await configure('retention.ms', '1000');
  await world.until('both disks have space', () => !isFull(2) && !isFull(3), 10 * SOON_MS);
  await world.untilIsr(2);
  expect(world.log(3).logEndOffset).toBe(logEndOffset);
  await world.produce('again');
});
