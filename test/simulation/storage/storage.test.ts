/**
 * Samples of the storage simulations. `npm run test:simulation -- crash-points`, `disk-errors`, `damaged-files` and
 * `storage` run them in full. To replay one fault with the broker's log, add `--seed N` and set `FAULT` to its name.
 */
import { describe, expect, it } from 'vitest';
import { EARLIEST_TIMESTAMP } from '../../../protocol/constants.ts';
import { deleteRecords } from '../../../src/admin/partitions.ts';
import { listOffsets } from '../../../src/client/consume/offsets.ts';
import { commitOffsets, committedOffsets } from '../../../src/client/groups/committed-offsets.ts';
import { Producer } from '../../../src/client/produce/producer.ts';
import { brokerConfig, OneBroker } from '../one-broker.ts';
import { runCrashPoints, runDamagedFiles, runDiskErrors, runHandOvers, runRefusals } from './crash-points.ts';
import { runOutage } from './run-outage.ts';
import { runReplica } from './run-replica.ts';
import { runStorageCluster } from './run-storage-cluster.ts';

const ORDERS = { topic: 'orders', partition: 0 };

describe('a broker with two disks', () => {
  it('keeps its promises after a crash at any file operation', async () => {
    expect((await runCrashPoints(2, 150)).faults['crash states']).toBeGreaterThan(0);
  });

  it('keeps its promises after an error in any file operation', async () => {
    expect((await runDiskErrors(1, 300)).faults['injected errors']).toBeGreaterThan(0);
  });

  it('keeps its promises if renames and removals are refused', async () => {
    expect((await runRefusals(2, 300)).faults['crash states']).toBeGreaterThan(0);
  });

  it('never lets a consumer skip records that were lost with a damaged file', { tags: 'long' }, async () => {
    expect((await runDamagedFiles(1, 5)).faults['damaged files']).toBeGreaterThan(0);
  });

  it('reports no damage after Apache Kafka has used its directories', {
    tags: 'long',
  }, async () => {
    expect((await runHandOvers(1)).faults['hand-overs']).toBeGreaterThan(0);
  });
});

it('three replicas lose nothing to crashes, failed flushes and lost segment files', async () => {
  await runStorageCluster(1, 1);
});

it.each([
  1, 2, 5, 7, 20, 31, 93, 682683802, 682684531, 682684252, 682681594, 682682599, 682683137, 682683811, 514185103,
  514186322, 514187255, 1000122, 1000338,
])('a log keeps its promises through dozens of crashes in a row (seed %i)', async (seed) => {
  expect((await runReplica(seed)).faults['checked startups']).toBeGreaterThan(10);
});

it.each([2, 3])('an outage destroys no record that a disk still has (seed %i)', { tags: 'long' }, async (seed) => {
  await runOutage(seed);
});

it('a forced election loses nothing after the last eligible replica has lost its log', { tags: 'long' }, async () => {
  await runOutage(613439184);
  await runOutage(613439478);
});

describe('a broker that crashes', () => {
  async function withRecords(): Promise<OneBroker> {
    const world = new OneBroker(1);
    await world.boot(brokerConfig({ 'offsets.topic.num.partitions': '1' }));
    await world.createTopics([{ name: 'orders', numPartitions: 1 }]);
    const messages = ['a', 'b', 'c'].map((value) => ({ value, partition: 0 }));
    await world.finish(new Producer(world.newClient()).send('orders', messages));
    return world;
  }

  async function restart(world: OneBroker): Promise<void> {
    world.start(world.machine);
    await world.until('the broker serves', () => world.broker !== undefined, 10_000);
  }

  it('does not undo an acknowledged DeleteRecords', async () => {
    const world = await withRecords();
    await world.finish(deleteRecords(world.newClient(), [ORDERS], 2));
    world.machine.losePower();
    await restart(world);
    const starts = await world.finish(listOffsets(world.newClient(), [ORDERS], EARLIEST_TIMESTAMP));
    expect(starts.get('orders-0')).toBe(2);
  });

  it('removes the committed offsets of a topic that it deleted just before', async () => {
    const world = await withRecords();
    await world.finish(commitOffsets(world.newClient(), 'readers', [{ ...ORDERS, offset: 3 }]));
    const { disk } = world.machine;
    const repair = disk.inject({ operation: 'write', path: /__consumer_offsets/, code: 'EIO' });
    let isDeleted = false;
    disk.onOperation = (_, path) => {
      isDeleted ||= path.includes('__consumer_offsets');
    };
    void world.broker
      .localClient()
      .deleteTopics(['orders'])
      .catch(() => {});
    await world.until('the offsets are about to be removed', () => isDeleted, 10_000);
    world.machine.kill();
    repair();
    await restart(world);
    await world.finish(committedOffsets(world.newClient(), 'readers', null));
    await world.run(100);
    expect(await world.finish(committedOffsets(world.newClient(), 'readers', null))).toEqual(new Map());
  });
});
