import { expect, it } from 'vitest';
import { loadBrokerConfig } from '../../../src/broker/config/load-broker-config.ts';
import { Broker } from '../../../src/broker/node/broker.ts';
import { silentLogger } from '../../../src/common/platform/logging/logger.ts';
import { InlineExecutor } from '../../../src/common/platform/workers/executor.ts';
import { World } from '../../simulation/world.ts';
import * as api from '../../support/apis.ts';

const SOON_MS = 120_000;
const LOG = '/data/orders-0/00000000000000000000.log';
const values = Array.from({ length: 20 }, (_, index) => `record ${index}`);

it('a leader with a corrupt log hands leadership to an intact replica and copies the lost records from it', async () => {
  const world = new World(1);
  const inTime = <T>(work: Promise<T>): Promise<T> => world.time.finish(work, SOON_MS);
  const brokers = new Map<number, Broker>();
  for (const id of [1, 2]) {
    const { config } = loadBrokerConfig({
      set: [
        `node.id=${id}`,
        `listeners=PLAINTEXT://node${id}:9092,CONTROLLER://node${id}:9093`,
        'log.dirs=/data',
        // The journal of a durable broker would repair the batch at startup.
        'samsa.durable=false',
        'controller.quorum.bootstrap.servers=node1:9093',
      ],
    });
    world.add(`node${id}`, async (ports) => {
      const executor = new InlineExecutor(ports);
      const onFatal = (failure: Error): void => world.fail(failure);
      brokers.set(id, await Broker.start({ ...ports, config, executor, onFatal, logger: silentLogger }));
    });
  }
  const bothRun = () => world.until('both run', () => brokers.size === 2, SOON_MS);
  const partition = () => brokers.get(1)?.credentials.image().topicsByName.get('orders')?.partitions.get(0);
  const bothAreInSync = () => world.until('both are in sync', () => partition()?.isr.length === 2, SOON_MS);
  await bothRun();
  const assignments = [{ partitionIndex: 0, brokerIds: [2, 1] }];
  const topics = [{ name: 'orders', numPartitions: -1, replicationFactor: -1, assignments }];
  await inTime(brokers.get(1)!.localClient().request(api.createTopics, 7, { topics }));
  await bothAreInSync();
  for (const value of values) await inTime(brokers.get(1)!.localClient().produce('orders', [{ value }]));

  const { disk } = world.machines[1]!;
  const log = disk.startup.readFile(LOG)!;
  log[log.indexOf(values[5]!)]! ^= 1;
  await inTime(disk.writeFile(LOG, log));
  for (const machine of world.machines) machine.kill();
  brokers.clear();
  // After an unclean shutdown of all replicas, the replica that registers last stays in the ISR.
  world.start(world.machines[0]!);
  await world.until('the first one runs', () => brokers.size === 1, SOON_MS);
  world.start(world.machines[1]!);
  await world.until('the damaged replica leads', () => partition()?.leader === 2, SOON_MS);

  await world.until('the other replica leads', () => partition()?.leader === 1, SOON_MS);
  await bothAreInSync();
  // Check that the corrupt replica has copied its lost records back from the new leader.
  for (const { disk: each } of world.machines) {
    const copy = each.startup.readFile(LOG)!.toString('latin1');
    expect(values.filter((value) => !copy.includes(value))).toEqual([]);
  }
});
