/**
 * Measures the failover time of a three-node cluster, in virtual time, when a node is killed or stopped. Apache Kafka
 * needs 9 s or more.
 */
import { expect, it } from 'vitest';
import { ErrorCode } from '../../protocol/errors.ts';
import { seeds } from '../support/long.ts';
import { BrokerCluster, imageOf, SOON_MS } from './broker-cluster.ts';

const IDS = [1, 2, 3];
const SEEDS = seeds(1, 10);
const BOTH = SEEDS.flatMap((seed) => [true, false].map((isController) => ({ seed, isController })));
/** The time that a process supervisor takes to restart a killed process. */
const RESTART_MS = 300;

/** Starts a cluster with one topic. Each broker leads one of its partitions. */
async function cluster(seed: number): Promise<BrokerCluster> {
  const world = new BrokerCluster(seed);
  await world.boot(IDS);
  const created = await world.finish(world.createTopic(world.nodes[0]!, 'orders', 3));
  expect(created.errorCode).toBe(ErrorCode.NONE);
  await world.until('all know the topic', () => world.nodes.every((node) => leaders(node)?.join() !== undefined), 1000);
  return world;
}

function leaders(node: BrokerCluster['nodes'][number]): number[] | undefined {
  const topic = imageOf(node).topicsByName.get('orders');
  return topic && [...topic.partitions.values()].map(({ leader }) => leader);
}

/**
 * Waits until all nodes know that the surviving brokers lead all partitions, and resolves with the elapsed time in
 * milliseconds.
 */
async function moved(world: BrokerCluster, lost: number): Promise<number> {
  const startMs = world.time.monotonic();
  const haveMoved = () =>
    world.nodes.every((node) => node.id === lost || leaders(node)!.every((leader) => leader !== lost && leader > 0));
  await world.until('others lead instead', haveMoved, SOON_MS);
  return world.time.monotonic() - startMs;
}

it.each(SEEDS)('the partitions of a killed broker fail over immediately (seed %i)', { tags: 'both' }, async (seed) => {
  const world = await cluster(seed);
  const { id, machine } = world.nodes.find((node) => node !== world.controller)!;
  machine.kill();
  expect(await moved(world, id)).toBeLessThan(50);
});

it.each(SEEDS)(
  'when the active controller is killed, the controller role and the partitions that the node led fail over immediately (seed %i)',
  { tags: 'both' },
  async (seed) => {
    const world = await cluster(seed);
    const { id, machine } = world.controller!;
    machine.kill();
    const killedMs = world.time.monotonic();
    const created = world.createTopic(world.nodes[0]!, 'later', 1);
    expect((await world.finish(created)).errorCode).toBe(ErrorCode.NONE);
    expect(world.time.monotonic() - killedMs).toBeLessThan(150);
    await moved(world, id);
    expect(world.time.monotonic() - killedMs).toBeLessThan(150);
  },
);

it.each(BOTH)(
  'a killed node can restart without waiting for its session to expire (%o)',
  { tags: 'both' },
  async ({ seed, isController }) => {
    const world = await cluster(seed);
    const { machine } = world.nodes.find((node) => (node === world.controller) === isController)!;
    machine.kill();
    await world.run(RESTART_MS);
    world.start(machine);
    await world.until('it is unfenced again', () => world.allKnow(IDS), 500);
  },
);

it.each(BOTH)(
  'a node that shuts down transfers leadership immediately (%o)',
  { tags: 'both' },
  async ({ seed, isController }) => {
    const world = await cluster(seed);
    const { id, machine, broker } = world.nodes.find((node) => (node === world.controller) === isController)!;
    const stopped = broker.stop();
    expect(await moved(world, id)).toBeLessThan(50);
    await world.finish(stopped);
    machine.kill();
    const others = IDS.filter((each) => each !== id);
    await world.until('the others go on', () => world.allKnow(others), 100);
    expect((await world.finish(world.createTopic(world.nodes[0]!, 'later', 1))).errorCode).toBe(ErrorCode.NONE);
  },
);

it('shutting down the whole cluster does not hang waiting for the controllers', async () => {
  const world = await cluster(1);
  const startMs = world.time.monotonic();
  for (const { broker, machine } of world.nodes) {
    await world.finish(broker.stop());
    machine.kill();
  }
  expect(world.time.monotonic() - startMs).toBeLessThan(1000);
});
