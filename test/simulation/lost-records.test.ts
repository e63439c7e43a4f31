/** No group skips the records that take the offsets of lost ones, and nothing is reported without a loss. */
import { expect, it, onTestFinished } from 'vitest';
import { ErrorCode, KafkaError } from '../../protocol/errors.ts';
import { ACCEPT_LOSS } from '../../protocol/samsa/schema/accept-loss.ts';
import { TAGS } from '../../protocol/samsa/tags.ts';
import { Partition } from '../../src/broker/replication/partition.ts';
import { commitOffsets, committedOffsets } from '../../src/client/groups/committed-offsets.ts';
import { ShareConsumer } from '../../src/client/share/share-consumer.ts';
import { MemoryFileSystem } from '../../src/common/platform/files/memory-file-system.ts';
import * as api from '../support/apis.ts';
import { LOG_DIR, SOON_MS, UNFLUSHED } from './broker-cluster.ts';
import { intactBatches } from './cluster/replica-watch.ts';
import { ObservedCluster, ORDERS } from './observed-cluster.ts';
import { replace } from './planted-bug.ts';
import { offline } from './storage/damage.ts';
import { removeTag } from './storage/without-tag.ts';

const SETTINGS = {
  'samsa.durable': 'true',
  'offsets.topic.num.partitions': '1',
  'offsets.topic.replication.factor': '1',
  'share.coordinator.state.topic.num.partitions': '1',
  'share.coordinator.state.topic.replication.factor': '1',
  'share.coordinator.state.topic.min.isr': '1',
};
const UNCLEAN = { 'unclean.leader.election.enable': 'true', 'min.insync.replicas': '1' };

/** Returns the values that the share group receives. It leaves those in `held` unfinished, and accepts the others. */
function work(world: ObservedCluster, held: readonly string[] = []): Promise<string[]> {
  const consumer = new ShareConsumer(world.client, { groupId: 'jobs', topics: ['orders'], settings: {} });
  const run = async (): Promise<string[]> => {
    const seen: string[] = [];
    for (;;) {
      const received = await consumer.receive({ max: 100, waitMs: 3000 });
      if (received.length === 0) break;
      for (const { message, lock } of received) {
        seen.push(String(message.value));
        if (!held.includes(seen.at(-1)!)) await lock.settle('accept');
      }
    }
    await consumer.close();
    return seen;
  };
  return world.time.finish(run(), 10 * SOON_MS);
}

async function committed({ client, time }: ObservedCluster): Promise<number | undefined> {
  const offsets = client.retrying(() => committedOffsets(client, 'billing', [ORDERS]));
  return (await time.finish(offsets, 10 * SOON_MS)).get('orders-0')?.offset;
}

/** Starts one node whose group and share group have read the records `a` to `c`. */
async function caughtUp(held: readonly string[] = []): Promise<ObservedCluster> {
  const world = await ObservedCluster.start([1], SETTINGS);
  await work(world);
  await world.produce('a', 'b', 'c');
  expect(await work(world, held)).toEqual(['a', 'b', 'c']);
  await world.finish(commitOffsets(world.client, 'billing', [{ ...ORDERS, offset: 3 }]));
  await world.run(6000);
  return world;
}

async function acceptLossOfLog(world: ObservedCluster): Promise<void> {
  const machine = world.machines[0]!;
  machine.kill();
  await offline(machine.disk, `${LOG_DIR}/meta.properties`, (disk) => disk.remove(`${LOG_DIR}/orders-0`));
  world.start(machine);
  await world.run(SOON_MS);
  await world.finish((await world.finish(world.client.any())).send(ACCEPT_LOSS, ORDERS));
  await world.run(1000);
}

/** Returns the disk that a power failure leaves, if it has everything except for the later records of the partition. */
async function withFirstRecordOnly(world: ObservedCluster): Promise<MemoryFileSystem> {
  const machine = world.machines[0]!;
  machine.kill();
  const disk = new MemoryFileSystem({ now: () => 0 });
  disk.copyFrom(machine.disk);
  await disk.writeFile(`${LOG_DIR}/orders-0/${'0'.repeat(20)}.log`, intactBatches(disk, 'orders-0')[0]!.bytes());
  await disk.remove(`${LOG_DIR}/.disk-session`);
  return disk;
}

it.each([
  { held: [], hasElr: true },
  { held: ['a'], hasElr: true },
  { held: [], hasElr: false },
])('groups read all new records after an accepted loss, with %j', async ({ held, hasElr }) => {
  const world = await caughtUp(held);
  if (!hasElr) {
    const featureUpdates = [{ feature: 'eligible.leader.replicas.version', maxVersionLevel: 0, upgradeType: 2 }];
    const link = await world.finish(world.client.any());
    expect(await world.finish(link.send(api.updateFeatures, { featureUpdates }))).toMatchObject({ errorCode: 0 });
  }
  await acceptLossOfLog(world);

  await world.produce('d', 'e', 'f', 'g');
  expect([await committed(world), await work(world)]).toEqual([0, ['d', 'e', 'f', 'g']]);
  expect(await world.findings()).toContainEqual(
    expect.stringMatching(/group jobs was at offset 3 .* ended at offset 0/),
  );
});

/** A group has read three records, of which broker 3, the new leader, has one. Broker 1 is the coordinator. */
async function afterUncleanElection(): Promise<ObservedCluster> {
  const world = await ObservedCluster.start([2, 3], { ...SETTINGS, ...UNCLEAN });
  const [, two, three] = world.machines;
  for (const machine of [two!, three!]) machine.kill();
  await world.run(SOON_MS);
  // Only broker 1 is up, so it becomes the coordinator.
  await world.finish(commitOffsets(world.client, 'billing', [{ ...ORDERS, offset: 3 }]));
  for (const machine of [two!, three!]) world.start(machine);
  await world.untilIsr(2);
  if (world.registration.leader !== 2) await world.kill(3).then(() => world.start(three!));
  await world.untilIsr(2);
  await world.finish(commitOffsets(world.client, 'billing', [{ ...ORDERS, offset: 3 }]));
  await world.electUncleanly(0);
  return world;
}

async function fetchOnce(world: ObservedCluster) {
  const link = await world.finish(world.client.broker(1));
  const request = { groupId: 'billing', topics: [{ name: 'orders', partitionIndexes: [0] }] };
  return world.finish(link.send(api.offsetFetch, request, { maxVersion: 7 }));
}

it('a partition that is offline some time after its loss does not keep a consumer from its offsets', async () => {
  const world = await afterUncleanElection();
  await world.kill(3);
  expect(await fetchOnce(world)).toMatchObject({ errorCode: 0, topics: [{ partitions: [{ committedOffset: 1 }] }] });
});

it('a consumer waits until the leader checks its position, while health is red and a tool gets the stored offset', async () => {
  const restore = replace(Partition.prototype, 'endOffsetForEpoch', (original) => {
    return function (this: Partition, epoch) {
      if (epoch === this.leaderEpoch) return original.call(this, epoch);
      throw new KafkaError('NOT_LEADER_OR_FOLLOWER', 'this leader checks no position');
    };
  });
  onTestFinished(restore);
  const world = await afterUncleanElection();
  await world.run(SOON_MS);

  const stall = expect.stringMatching(/^group billing cannot read orders-0: .* with broker 3$/);
  expect((await fetchOnce(world)).errorCode).toBe(ErrorCode.COORDINATOR_LOAD_IN_PROGRESS);
  expect((await world.finish(committedOffsets(world.client, 'billing', null))).get('orders-0')?.offset).toBe(3);
  expect(await world.findings()).toContainEqual(stall);

  restore();
  await world.run(5000);
  expect(await world.findings()).not.toContainEqual(stall);
  expect(await committed(world)).toBe(1);
});

it('a commit without a seen epoch is rewound if a sole broker has lost records before it loads the commit', async () => {
  const before = await ObservedCluster.start([1], { ...SETTINGS, ...UNFLUSHED });
  await before.produce('a', 'b', 'c');
  await before.finish(commitOffsets(before.client, 'billing', [{ ...ORDERS, offset: 3 }]));
  const disk = await withFirstRecordOnly(before);
  await removeTag(disk, `${LOG_DIR}/__consumer_offsets-0`, '.log', TAGS.seenEpoch);

  const world = new ObservedCluster(1);
  await world.boot([1], [1], SETTINGS, new Map([[1, disk]]));
  await world.produce('d', 'e', 'f');
  expect(await committed(world)).toBe(1);
});

it('a group is rewound if the broker loses power between re-creating a lost log and its election', async () => {
  const world = await caughtUp();
  const machine = world.machines[0]!;
  machine.kill();
  await offline(machine.disk, `${LOG_DIR}/meta.properties`, (disk) => disk.remove(`${LOG_DIR}/orders-0`));
  world.start(machine);
  await world.run(SOON_MS);
  await world.finish(world.node(1).broker.replicas.acceptLoss(ORDERS));
  await world.finish(machine.disk.syncDirectory(LOG_DIR));
  expect(world.registration.leader).toBe(-1);
  world.crash(machine, true);
  await world.run(SOON_MS);

  await world.produce('d', 'e', 'f', 'g');
  expect(await committed(world)).toBe(0);
});

it('a group is rewound if the node that has lost records returns as a durable one', async () => {
  const before = await ObservedCluster.start([1], { ...SETTINGS, ...UNFLUSHED });
  await before.produce('a', 'b', 'c');
  await before.finish(commitOffsets(before.client, 'billing', [{ ...ORDERS, offset: 3 }]));
  const disk = await withFirstRecordOnly(before);

  const world = new ObservedCluster(1);
  await world.boot([1], [1], SETTINGS, new Map([[1, disk]]));
  await world.produce('d', 'e', 'f');
  expect(await committed(world)).toBe(1);
});

it('positions that an earlier version has stored without an epoch are rewound after a later loss', async () => {
  const world = await caughtUp();
  const machine = world.machines[0]!;
  await world.finish(world.node(1).broker.stop());
  machine.kill();
  await offline(machine.disk, `${LOG_DIR}/meta.properties`, async (disk) => {
    for (const log of ['__consumer_offsets-0', '__share_group_state-0']) {
      await removeTag(disk, `${LOG_DIR}/${log}`, '.log', TAGS.seenEpoch);
    }
  });
  world.start(machine);
  await world.run(SOON_MS);

  await acceptLossOfLog(world);
  await world.produce('d', 'e', 'f', 'g');
  world.crash(machine, false);
  await world.run(SOON_MS);
  expect([await committed(world), await work(world)]).toEqual([0, ['d', 'e', 'f', 'g']]);
});

it('a group is rewound if a durable broker starts from an old copy of its disk', async () => {
  const world = await ObservedCluster.start([2], SETTINGS);
  const machine = world.machines[1]!;
  await world.produce('a');
  await world.finish(world.node(2).broker.stop());
  machine.kill();
  const copy = new MemoryFileSystem({ now: () => 0 });
  copy.copyFrom(machine.disk);
  // Only broker 1 is up, so it becomes the coordinator.
  await world.finish(commitOffsets(world.client, 'billing', [{ ...ORDERS, offset: 1 }]));
  world.start(machine);
  await world.untilIsr(1);
  await world.run(1000);
  await world.produce('b', 'c');
  await world.finish(commitOffsets(world.client, 'billing', [{ ...ORDERS, offset: 3 }]));

  await world.kill(2);
  machine.disk.copyFrom(copy);
  world.start(machine);
  await world.untilIsr(1);
  await world.run(1000);
  await world.produce('d', 'e', 'f');
  expect(await committed(world)).toBe(1);
});

it('a power failure of a durable node rewinds no group', async () => {
  const world = await caughtUp(['b']);
  world.crash(world.machines[0]!, true);
  await world.run(2 * SOON_MS);
  expect(await committed(world)).toBe(3);
  await world.produce('d');
  expect(await work(world)).toEqual(['b', 'd']);
  expect(world.logged(/lost/)).toEqual([]);
});

it.each(['is down', 'is paused', 'returns before the leader', 'returns before the follower'])(
  'groups read all new records after a forced election that their coordinator misses, because it %s',
  async (how) => {
    const world = await ObservedCluster.start([2, 3, 4], { ...SETTINGS, ...UNCLEAN });
    const [, two, three, four] = world.machines;
    const assign = async (topic: string, replicas: number[]): Promise<void> => {
      const topics = [{ name: topic, partitions: [{ partitionIndex: 0, replicas }] }];
      const link = await world.finish(world.client.any());
      await world.finish(link.send(api.alterPartitionReassignments, { topics }));
      await world.run(SOON_MS);
    };
    await world.finish(commitOffsets(world.client, 'billing', [{ ...ORDERS, offset: 0 }]));
    await work(world);
    await assign('orders', [2, 3]);
    for (const topic of ['__consumer_offsets', '__share_group_state']) await assign(topic, [4]);

    await world.produce('common');
    three!.kill();
    await world.untilIsr(1);
    await world.run(1000);
    await world.produce('a', 'b');
    expect(await work(world)).toEqual(['common', 'a', 'b']);
    await world.finish(commitOffsets(world.client, 'billing', [{ ...ORDERS, offset: 3 }]));
    if (how !== 'is paused') four!.kill();
    const resume = how === 'is paused' ? four!.pause() : () => world.start(four!);
    two!.kill();
    world.start(three!);
    await world.until('broker 3 leads', () => world.registration.leader === 3, 4 * SOON_MS);
    await world.run(1000);
    await world.produce('c', 'd', 'e');

    // Until the ISR grows, the metadata shows the leader as recovering.
    if (how === 'is down' || how === 'is paused') {
      world.start(two!);
      await world.untilIsr(2);
    }
    if (how === 'returns before the leader') await world.finish(world.node(3).broker.stop());
    resume();
    await world.run(SOON_MS);
    if (how === 'returns before the leader') world.crash(three!, false);
    await world.run(2 * SOON_MS);
    expect([await committed(world), await work(world)]).toEqual([1, ['c', 'd', 'e']]);

    // The next startup replays the same election.
    await world.finish(commitOffsets(world.client, 'billing', [{ ...ORDERS, offset: 4 }]));
    world.crash(four!, false);
    await world.run(2 * SOON_MS);
    expect([await committed(world), await work(world)]).toEqual([4, []]);
  },
);

it('groups read all new records after a forced election', async () => {
  const world = await ObservedCluster.start([2, 3], { ...SETTINGS, ...UNCLEAN });
  const [, two, three] = world.machines;
  // Only broker 1 is up when the coordinators' topics are created.
  for (const machine of [two!, three!]) machine.kill();
  await world.run(2 * SOON_MS);
  await world.finish(commitOffsets(world.client, 'billing', [{ ...ORDERS, offset: 0 }]));
  await work(world);
  for (const machine of [two!, three!]) world.start(machine);
  await world.run(SOON_MS);
  await world.untilIsr(2);
  await work(world);

  await world.produce('common');
  three!.kill();
  await world.untilIsr(1);
  await world.run(1000);
  await world.produce('a', 'b');
  expect(await work(world)).toEqual(['common', 'a', 'b']);
  await world.finish(commitOffsets(world.client, 'billing', [{ ...ORDERS, offset: 3 }]));
  two!.kill();
  world.start(three!);
  await world.until('broker 3 leads', () => world.registration.leader === 3, 4 * SOON_MS);
  await world.run(1000);

  await world.produce('c', 'd', 'e');
  expect([await committed(world), await work(world)]).toEqual([1, ['c', 'd', 'e']]);
});

it('three durable nodes that lose power together report no loss', async () => {
  const world = await ObservedCluster.start([1, 2, 3], SETTINGS);
  await world.produce('a', 'b');
  for (const machine of world.machines) world.crash(machine, true);
  await world.run(3 * SOON_MS);
  await world.untilIsr(3);
  expect(world.logged(/^info compared all replicas after unclean shutdowns/)).toHaveLength(1);
  expect(world.logged(/^(warn|error) .*(unclean|lost|lack|acknowledged)/)).toEqual([]);
});
