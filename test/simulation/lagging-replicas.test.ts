/** Checks what a broker that is behind the others must not miss, or get wrong. */
import { expect, it } from 'vitest';
import { writeGroupOffsets } from '../../src/admin/copy/group-offsets.ts';
import { committedOffsets } from '../../src/client/groups/committed-offsets.ts';
import { Producer } from '../../src/client/produce/producer.ts';
import { createTopic } from '../../src/client/resources/topics.ts';
import { TransactionalProducer } from '../../src/client/transactions/transactional-producer.ts';
import { dump } from '../broker/log/compaction/fixture.ts';
import * as api from '../support/apis.ts';
import { reassign } from '../support/reassign.ts';
import { imageOf, SOON_MS } from './broker-cluster.ts';
import { ObservedCluster } from './observed-cluster.ts';

it('tombstones and transaction markers outlast delete.retention.ms until every replica has them', async () => {
  const world = await ObservedCluster.start([1, 2], {
    'log.cleaner.enable': 'true',
    'log.cleaner.backoff.ms': '100',
    'log.cleanup.policy': 'compact',
    'log.cleaner.delete.retention.ms': '1000',
    'log.cleaner.min.cleanable.ratio': '0',
    'log.roll.ms': '100',
    'min.insync.replicas': '1',
    'transaction.state.log.replication.factor': '2',
    'transaction.state.log.min.isr': '1',
    'transaction.state.log.num.partitions': '1',
  });
  const producer = new TransactionalProducer('writer');
  const write = async (key: string, value: string | null) => {
    await world.finish(producer.run(world.client, (transaction) => transaction.send('orders', [{ key, value }])));
    await world.run(500);
  };
  const overwriteOften = async () => {
    for (let round = 0; round < 8; round++) await write('other', String(round));
  };
  const stored = async (id: number) => (await world.finish(dump(world.log(id)))).join();
  await write('deleted', 'old');
  const machine = world.machines[1]!;
  machine.kill();
  await world.untilIsr(1);
  await write('deleted', null);
  await overwriteOften();
  // Offsets 4 and 5 are the first value of `other` and its marker.
  expect(await stored(1)).not.toMatch(/deleted=old|\[4:other/);
  expect(await stored(1)).toMatch(/deleted=null.*\[5:marker/);

  world.start(machine);
  await world.untilIsr(2);
  // The returned replica's copy may not be on its disk yet.
  await write('other', 'soon');
  expect(await stored(1)).toMatch(/deleted=null.*\[5:marker/);
  await overwriteOften();
  for (const id of [1, 2]) expect(await stored(id)).not.toMatch(/deleted|\[5:marker/);
});

/** A compacted partition in which the key `deleted` has a value. */
async function compacted(replicas: number[], settings = {}, brokers = replicas) {
  const world = new ObservedCluster(1);
  await world.boot(brokers, [1], {
    'log.cleaner.enable': 'true',
    'log.cleaner.backoff.ms': '100',
    'log.cleanup.policy': 'compact',
    'log.cleaner.delete.retention.ms': '1000',
    'log.cleaner.min.cleanable.ratio': '0',
    'log.roll.ms': '100',
    ...settings,
  });
  await world.createOrders(replicas);
  const write = async (key: string, value: string | null) => {
    await world.finish(new Producer(world.client).send('orders', [{ key, value }]));
    await world.run(500);
  };
  const overwriteOften = async () => {
    for (let round = 0; round < 8; round++) await write('other', String(round));
  };
  const assign = (to: number[]) =>
    world.finish(reassign(world.client, 'orders', [{ partitionIndex: 0, replicas: to }]));
  const stored = async (id: number) => (await world.finish(dump(world.log(id)))).join();
  await write('deleted', 'old');
  return { world, write, overwriteOften, assign, stored };
}

it.each([false, true])(
  'a key stays deleted if its partition is reassigned away from a broker that is down, and back (from a snapshot: %s)',
  async (fromSnapshot) => {
    const settings = fromSnapshot ? { 'metadata.log.max.record.bytes.between.snapshots': '1' } : {};
    const { world, write, overwriteOften, assign, stored } = await compacted([1, 2], settings);
    await world.kill(2);
    await assign([1]);
    if (fromSnapshot) {
      await world.run(1000);
      world.restart(world.node(1));
      await world.until('broker 1 is back', () => world.nodes.length === 1, SOON_MS);
    }
    await write('deleted', null);
    await overwriteOften();
    expect(await stored(1)).toContain('deleted=null');

    await assign([1, 2]);
    world.start(world.machines[1]!);
    await world.untilIsr(2);
    await overwriteOften();
    for (const id of [1, 2]) expect(await stored(id)).not.toContain('deleted');
  },
);

it.each(['shut down', 'killed'])('a drained broker that is then %s does not keep tombstones', async (how) => {
  const { world, write, overwriteOften, assign, stored } = await compacted([1, 2]);
  await assign([1]);
  if (how === 'killed') await world.run(5000);
  else await world.run(100).then(() => world.finish(world.node(2).broker.stop()));
  await world.kill(2);
  await write('deleted', null);
  await overwriteOften();
  expect(await stored(1)).not.toContain('deleted');
});

it('a broker that is drained while it cannot apply metadata keeps tombstones', async () => {
  const { world, write, overwriteOften, assign, stored } = await compacted([1, 2]);
  world.node(2).machine.stallDisk('all');
  await assign([1]);
  await world.run(3000);
  await world.kill(2);
  await write('deleted', null);
  await overwriteOften();
  expect(await stored(1)).toContain('deleted=null');
});

it('a broker that is down does not keep the tombstones of a partition that it never held', async () => {
  const { world, write, overwriteOften, stored } = await compacted([1, 2], {}, [1, 2, 3]);
  await world.kill(3);
  await write('deleted', null);
  await overwriteOften();
  expect(await stored(1)).not.toContain('deleted');
});

it('tombstones expire while a replica is down with samsa.log.cleaner.wait.for.replicas=false', async () => {
  const settings = { 'samsa.log.cleaner.wait.for.replicas': 'false' };
  const { world, write, overwriteOften, stored } = await compacted([1, 2], settings);
  await world.kill(2);
  await write('deleted', null);
  await overwriteOften();
  expect(await stored(1)).not.toContain('deleted');
});

it("copied offsets are not lost at a coordinator that has yet to see their topic's re-creation", async () => {
  const world = await ObservedCluster.start([1, 2], {
    'offsets.topic.num.partitions': '2',
    'offsets.topic.replication.factor': '1',
  });
  const { client } = world;
  const offsetOf = async (group: string) =>
    (await world.finish(committedOffsets(client, group, null))).get('orders-0')?.offset;
  // One group for each partition of the offsets topic, and so for each broker.
  const groups = ['a', 'b'];
  for (const group of groups) await offsetOf(group);
  const coordinators = imageOf(world.node(1)).topicsByName.get('__consumer_offsets')!.partitions.values();
  expect(Array.from(coordinators, ({ leader }) => leader).sort()).toEqual([1, 2]);

  world.network.cut('node1', 'node2');
  const link = await world.finish(client.at({ host: 'node1', port: 9092 }));
  await world.finish(link.send(api.deleteTopics, { topics: [{ name: 'orders' }], timeoutMs: 1000 }));
  const { topicId } = await world.finish(createTopic(client, { name: 'orders', replicationFactor: 1 }));
  expect(world.knowsOtherTopic('orders', topicId)).toBe(true);
  world.time.after(1000, () => world.network.heal());
  const position = { topic: 'orders', partition: 0, offset: 7, metadata: '', isShareGroup: false };
  await world.finish(
    writeGroupOffsets(
      client,
      groups.map((group) => ({ ...position, group })),
    ),
  );
  await world.run(5000);
  for (const group of groups) expect(await offsetOf(group)).toBe(7);
});
