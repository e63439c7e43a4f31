/** Checks that a follower saves and reports the records that it removes when it truncates its log (ADR 0085). */
import { expect, it } from 'vitest';
import { allBatches, records } from '../../protocol/records/batch.ts';
import { electLeaders } from '../../src/admin/partitions.ts';
import * as api from '../support/apis.ts';
import { ObservedCluster, ORDERS } from './observed-cluster.ts';
import { damageFile, offline } from './storage/damage.ts';

const UNCLEAN = { 'unclean.leader.election.enable': 'true', 'min.insync.replicas': '1' };
const FINDING = 'broker 2 may have lost acknowledged records of 1 partition: orders-0';

/** The path of the salvage file with offset 1 of `orders-0`. */
function salvagePath(world: ObservedCluster, kind: 'lost' | 'spare'): string {
  return `/data/00000000000000000001.${world.log(3).topicId}.0.${kind}.log.salvage`;
}

/** Returns the record values in the given file on broker 2, or null if the file does not exist. */
function saved(world: ObservedCluster, path: string): string[] | null {
  const bytes = world.machines[1]!.disk.startup.readFile(path);
  return bytes && allBatches(bytes).flatMap((batch) => Array.from(records(batch), ({ value }) => String(value)));
}

async function afterUncleanElection(settings = {}): Promise<ObservedCluster> {
  const world = await ObservedCluster.start([2, 3], { ...UNCLEAN, ...settings });
  await world.electUncleanly(6000);
  await world.produce('new');
  return world;
}

it.each([
  ['current', 5000, 3],
  ['stale', 3_600_000, 0],
])(
  'acknowledged records that are lost through truncation are saved to a file and reported (%s high watermark)',
  async (_, intervalMs, highWatermark) => {
    const world = await afterUncleanElection({ 'replica.high.watermark.checkpoint.interval.ms': String(intervalMs) });
    world.start(world.machines[1]!);
    await world.untilIsr(2);
    expect(saved(world, salvagePath(world, 'lost'))).toEqual(['paid 1', 'paid 2']);
    expect(world.logged(/^warn truncating offsets 1 to 2 of orders-0/)).toEqual([
      expect.stringContaining(`"highWatermark":${highWatermark}`),
    ]);
    expect(await world.findings()).toContain(FINDING);
    expect(world.node(2).broker.problems()).toEqual([expect.stringContaining('.log.salvage')]);
    expect(await world.metric('samsa_log_partitions_with_lost_records')).toBe(1);
  },
);

it('the data loss is still reported after a power failure, until the operator deletes the file of saved records', async () => {
  const world = await afterUncleanElection();
  const machine = world.machines[1]!;
  world.start(machine);
  await world.untilIsr(2);
  world.crash(machine, true);
  await world.run(30_000);
  expect(saved(world, salvagePath(world, 'lost'))).toEqual(['paid 1', 'paid 2']);
  expect(await world.findings()).toContain(FINDING);
  await world.finish(machine.disk.remove(salvagePath(world, 'lost')));
  await world.run(11_000);
  expect(await world.findings()).not.toContain(FINDING);
});

it('repairing a replica that has rejoined the ISR since an unclean election reports no further loss', async () => {
  const world = await afterUncleanElection();
  const machine = world.machines[1]!;
  const first = '/data/orders-0/00000000000000000000.log';
  world.start(machine);
  await world.untilIsr(2);
  await world.finish(world.node(2).broker.stop());
  machine.kill();
  await damageFile(machine.disk, first, 'unindex and flip');
  world.start(machine);
  await world.run(10_000);
  expect(world.logged(/^info truncating offsets 0 to 1 of orders-0 because it is damaged/)).toHaveLength(1);
  expect(world.logged(/^warn truncating offsets 0 /)).toEqual([]);
});

it('the records saved during truncation are kept even after their topic is deleted', async () => {
  const world = await afterUncleanElection({ 'log.segment.delete.delay.ms': '0' });
  const path = salvagePath(world, 'lost');
  world.start(world.machines[1]!);
  await world.untilIsr(2);
  const link = await world.finish(world.client.at({ host: 'node1', port: 9092 }));
  await world.finish(link.send(api.deleteTopics, { topics: [{ name: 'orders' }], timeoutMs: 5000 }));
  await world.run(11_000);
  expect(saved(world, path)).toEqual(['paid 1', 'paid 2']);
  expect(await world.findings()).toContain('broker 2 may have lost acknowledged records');
});

it('the unreplicated records of a crashed leader are saved to a file that later expires, and are not reported as a problem', async () => {
  const world = await ObservedCluster.start([2, 3], { 'log.retention.ms': '60000' });
  await world.produce('common');
  world.network.cut('node2', 'node3');
  world.network.reset('node2', 'node3');
  await world.produceWith(1, 'unreplicated');
  world.machines[1]!.kill();
  world.network.heal();
  await world.until('broker 3 leads', () => world.registration.leader === 3, 30_000);
  world.start(world.machines[1]!);
  await world.untilIsr(2);
  expect(saved(world, salvagePath(world, 'spare'))).toEqual(['unreplicated']);
  expect(world.logged(/^info truncating offsets 1 to 1 of orders-0/)).toHaveLength(1);
  expect(world.node(2).broker.problems()).toEqual([]);
  await world.run(75_000);
  expect(saved(world, salvagePath(world, 'spare'))).toBeNull();
});

it.each(['stop', 'kill', 'losePower'] as const)(
  'an empty partition keeps its offsets after a reassignment and a restart (%s)',
  async (how) => {
    const world = await ObservedCluster.start([2]);
    await world.produce('a', 'b');
    const link = await world.finish(world.client.at({ host: 'node2', port: 9092 }));
    const deleted = [{ name: 'orders', partitions: [{ partitionIndex: 0, offset: 2 }] }];
    await world.finish(link.send(api.deleteRecords, { topics: deleted, timeoutMs: 5000 }));
    const topics = [{ name: 'orders', partitions: [{ partitionIndex: 0, replicas: [1] }] }];
    await world.finish(link.send(api.alterPartitionReassignments, { topics }));
    await world.run(10_000);
    expect(world.registration.replicas).toEqual([1]);
    const { machine, broker } = world.node(1);
    if (how === 'stop') await world.finish(broker.stop());
    if (how === 'losePower') machine.losePower();
    else machine.kill();
    world.start(machine);
    await world.run(20_000);
    expect([world.log(1).logStartOffset, world.log(1).logEndOffset]).toEqual([2, 2]);
  },
);

it('the last in-sync replica gives up leadership if its directory was removed, so that another can be elected', async () => {
  const world = await ObservedCluster.start([2, 3], { 'min.insync.replicas': '1' });
  const [, second, third] = world.machines;
  await world.produce('on both');
  await world.run(6000);
  third!.kill();
  await world.untilIsr(1);
  await world.produce('only on 2');
  second!.kill();
  await offline(second!.disk, '/data/meta.properties', (copy) => copy.remove('/data/orders-0'));
  for (const machine of [second!, third!]) world.start(machine);
  await world.until('all brokers serve', () => world.allKnow([1, 2, 3]), 30_000);
  await world.run(1000);
  expect(await world.findings()).toContain('1 partition without a leader: orders-0');
  await world.finish(electLeaders(world.client, 'unclean', [ORDERS]));
  await world.untilIsr(2);
  expect(world.log(2).logEndOffset).toBe(1);
  expect(world.nodes.flatMap(({ broker }) => broker.problems())).toEqual([]);
});
