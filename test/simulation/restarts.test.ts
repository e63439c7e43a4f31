/** What clients and operators see of a node that starts slowly, or with files missing. */
import { expect, it } from 'vitest';
import { ErrorCode } from '../../protocol/errors.ts';
import { commitOffsets } from '../../src/client/groups/committed-offsets.ts';
import { Producer } from '../../src/client/produce/producer.ts';
import type { SimulatedMachine } from '../../src/common/platform/simulation/simulated-machine.ts';
import * as api from '../support/apis.ts';
import { linesLogger } from '../support/lines-logger.ts';
import { BrokerCluster, SOON_MS } from './broker-cluster.ts';
import { brokerConfig, OneBroker } from './one-broker.ts';
import { offline } from './storage/damage.ts';

const IDS = [1, 2, 3];

class WatchedCluster extends BrokerCluster {
  readonly lines: string[] = [];
  readonly failures: unknown[] = [];
  protected override readonly logger = linesLogger(this.lines);

  protected override nodeFailed(_: SimulatedMachine, failure: unknown): void {
    this.failures.push(failure);
  }
}

async function withOrders(settings: Record<string, string> = {}): Promise<OneBroker> {
  const world = new OneBroker(1);
  await world.boot(brokerConfig(settings));
  await world.createTopics([{ name: 'orders', numPartitions: 1 }]);
  return world;
}

async function startAgain(world: OneBroker): Promise<void> {
  world.machine.kill();
  world.start(world.machine);
  await world.until('the broker serves', () => world.broker !== undefined, SOON_MS);
}

it('FindCoordinator responds while a partition is loading', async () => {
  const world = await withOrders({ 'offsets.topic.num.partitions': '2' });
  for (const group of ['a', 'b']) {
    await world.finish(commitOffsets(world.newClient(), group, [{ topic: 'orders', partition: 0, offset: 1 }]));
  }
  await world.finish(world.broker.stop());

  // The group b is in partition 0, whose records never arrive.
  const { disk } = world.machine;
  const open = disk.open.bind(disk);
  disk.open = (path, options) => (/offsets-0\/\d+\.log$/.test(path) ? new Promise(() => {}) : open(path, options));
  await startAgain(world);

  const link = await world.finish(world.newClient().any());
  const { coordinators } = await world.finish(link.send(api.findCoordinator, { coordinatorKeys: ['a', 'b'] }));
  expect(coordinators.map(({ errorCode }) => errorCode)).toEqual([0, 0]);
  const groups = ['a', 'b'].map((groupId) => ({ groupId, topics: null }));
  const fetched = await world.finish(link.send(api.offsetFetch, { groups }));
  expect(fetched.groups.map(({ errorCode }) => errorCode)).toEqual([0, ErrorCode.COORDINATOR_LOAD_IN_PROGRESS]);
});

it('a node without its quorum lets its clients go, and logs what it is waiting for', async () => {
  const world = new WatchedCluster(1);
  await world.boot(IDS);
  for (const machine of world.machines) machine.kill();
  world.start(world.machines[0]!);
  await world.run(200);

  const connect = () => world.newClient().at({ host: 'node1', port: 9092 });
  await expect(world.time.finish(connect(), 2000)).rejects.toMatchObject({ name: 'ConnectionError' });
  await expect(world.time.finish(connect(), 200)).rejects.toMatchObject({ name: 'ConnectionError' });
  expect(world.lines).toContainEqual(expect.stringMatching(/refusing clients .* waiting for an active controller/));

  world.calm();
  await world.until('all brokers serve', () => world.allKnow(IDS), SOON_MS);
  await world.finish(connect());
});

it('a single node keeps its clients waiting through a slow start', async () => {
  const world = await withOrders();
  world.machine.kill();
  world.machine.stallDisk('flushes');
  world.start(world.machine);
  await world.run(200);
  const connected = world.newClient().at({ host: 'node1', port: 9092 });
  await world.run(5000);
  expect(world.broker).toBeUndefined();
  world.machine.resumeDisk();
  await world.finish(connected);
});

it('one of several voters names its zeroed quorum-state, and starts once that is removed', async () => {
  const world = new WatchedCluster(1);
  await world.boot(IDS);
  const machine = world.machines[0]!;
  const path = '/data/__cluster_metadata-0/quorum-state';
  machine.kill();
  await offline(machine.disk, '/data/meta.properties', (copy) => copy.writeFile(path, Buffer.alloc(100)));
  world.start(machine);
  await world.until('the node fails', () => world.failures.length > 0, SOON_MS);
  expect(String(world.failures[0])).toMatch(/then remove .*quorum-state and start again$/);

  machine.kill();
  await offline(machine.disk, path, (copy) => copy.remove(path));
  world.start(machine);
  await world.until('all brokers serve', () => world.allKnow(IDS), SOON_MS);
});

it.each(['shutdown', 'kill'])('a broker starts empty after a %s and rm -rf data/*', async (how) => {
  const world = await withOrders({ 'log.flush.interval.messages': '1' });
  const send = () => world.finish(new Producer(world.newClient()).send('orders', [{ value: 'a', partition: 0 }]));
  for (const _ of [1, 2, 3]) await send();
  await world.run(6000);
  if (how === 'shutdown') await world.finish(world.broker.stop());
  world.machine.kill();
  const { disk } = world.machine;
  expect(await disk.exists(how === 'kill' ? '/data/.samsa-journal' : '/data/.kafka_cleanshutdown')).toBe(true);
  await offline(disk, '/data/.lock', async (copy) => {
    for (const { name } of await copy.list('/data')) if (!name.startsWith('.')) await copy.remove(`/data/${name}`);
  });

  await startAgain(world);
  await world.createTopics([{ name: 'orders', numPartitions: 1 }]);
  expect(await send()).toMatchObject([{ offset: 0 }]);
  expect(world.broker.problems()).toEqual([]);
});
