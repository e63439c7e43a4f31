/** Tests which replica is elected leader after all brokers have crashed (ADR 0089). */
import { describe, expect, it } from 'vitest';
import { BATCH_HEADER_BYTES } from '../../../protocol/records/batch.ts';
import { clusterHealth } from '../../../src/admin/health/cluster-health.ts';
import { electLeaders } from '../../../src/admin/partitions.ts';
import { Producer } from '../../../src/client/produce/producer.ts';
import { MemoryFileSystem } from '../../../src/common/platform/files/memory-file-system.ts';
import type { SimulatedMachine } from '../../../src/common/platform/simulation/simulated-machine.ts';
import { readAll } from '../../broker/log/fixture.ts';
import * as api from '../../support/apis.ts';
import { BrokerCluster, imageOf, LOG_DIR, SOON_MS, UNFLUSHED } from '../broker-cluster.ts';
import { ObservedCluster } from '../observed-cluster.ts';
import { bytesOf, intactBatches } from './replica-watch.ts';

const TOPIC = 'payments';
const PARTITION = `${TOPIC}-0`;
const SEGMENT = `${LOG_DIR}/${PARTITION}/${'0'.repeat(20)}.log`;
const RECORDS = 20;
/** The position of the lowest byte of the leader epoch in a batch. */
const EPOCH_AT = 15;

class Payments extends BrokerCluster {
  /** Starts a cluster in which each of three replicas has all acknowledged records, with one record per batch. */
  static async start(minIsr: number): Promise<Payments> {
    const world = new Payments(1);
    // A journal would restore the records that these tests remove.
    await world.boot([1, 2, 3], undefined, UNFLUSHED);
    await world.finish(world.createTopic(world.nodes[0]!, TOPIC, 3, { 'min.insync.replicas': `${minIsr}` }, 1));
    const producer = new Producer(world.newClient(), { acks: -1 });
    for (let offset = 0; offset < RECORDS; offset++) {
      const [outcome] = await world.finish(producer.send(TOPIC, [{ partition: 0, value: `${offset}` }]));
      expect(outcome).toMatchObject({ error: null, offset });
    }
    return world;
  }

  get partition() {
    const [newest] = this.nodes.map(imageOf).sort((a, b) => b.offset - a.offset);
    return newest?.topicsByName.get(TOPIC)?.partitions.get(0);
  }

  machine(id: number): SimulatedMachine {
    return this.machines[id - 1]!;
  }

  killAll(): void {
    for (const machine of this.machines) machine.kill();
  }

  /** Modifies the files on the disk of a stopped machine. */
  async edit(id: number, change: (disk: MemoryFileSystem) => Promise<unknown>): Promise<void> {
    const copy = new MemoryFileSystem({ now: () => 0 });
    copy.copyFrom(this.machine(id).disk);
    await change(copy);
    this.machine(id).disk.copyFrom(copy);
  }

  /** Truncates a log at a batch boundary, so that log recovery cannot detect the loss. */
  keepRecords(id: number, count: number): Promise<void> {
    const kept = intactBatches(this.machine(id).disk, PARTITION).slice(0, count);
    return this.edit(id, (disk) => disk.writeFile(SEGMENT, Buffer.concat(kept.map((batch) => batch.bytes()))));
  }

  /** Flips one bit in byte `at` of the batch at `offset`. */
  flipBit(id: number, offset: number, at: number): Promise<void> {
    const all = intactBatches(this.machine(id).disk, PARTITION).map((batch) => Buffer.from(batch.bytes()));
    all[offset]![at]! ^= 0x40;
    return this.edit(id, (disk) => disk.writeFile(SEGMENT, Buffer.concat(all)));
  }

  /** Simulates a power failure that leaves only `count` records in the log. */
  async losePageCache(id: number, count: number): Promise<void> {
    await this.keepRecords(id, count);
    this.machine(id).losePower();
  }

  /** Starts the given machines, and waits until all running brokers, and no others, are unfenced. */
  async bringBack(...ids: number[]): Promise<void> {
    for (const id of ids) this.start(this.machine(id));
    const running = [1, 2, 3].filter((id) => this.machine(id).isRunning);
    await this.until('the brokers serve', () => this.allKnow(running), SOON_MS);
  }

  async expectAllRecords(): Promise<void> {
    await this.until('all replicas are in sync', () => this.partition?.isr.length === 3, SOON_MS);
    expect(this.machines.map(({ disk }) => intactBatches(disk, PARTITION).length)).toEqual([RECORDS, RECORDS, RECORDS]);
  }
}

describe('after all brokers are killed', () => {
  it('an intact replica is elected without waiting for a machine that lost its page cache', async () => {
    const world = await Payments.start(2);
    world.killAll();
    await world.losePageCache(3, 0);
    await world.bringBack(1, 2);
    await world.until('both are in sync', () => world.partition?.isr.length === 2, SOON_MS);
    await world.bringBack(3);
    await world.expectAllRecords();
  });

  const faults: Record<string, (world: Payments, id: number) => Promise<void>> = {
    'whose machine rebooted': (world, id) => world.losePageCache(id, 5),
    'whose log is truncated by recovery': (world, id) =>
      world.edit(id, (disk) => disk.writeFile(SEGMENT, bytesOf(disk, PARTITION)!.subarray(0, -1))),
    'whose last batch has a corrupt leader epoch': (world, id) => world.flipBit(id, RECORDS - 1, EPOCH_AT),
    'whose log was removed': (world, id) => world.edit(id, (disk) => disk.remove(`${LOG_DIR}/${PARTITION}`)),
    'whose log ends below its checkpointed high watermark': async (world, id) => {
      await world.keepRecords(id, 5);
      const checkpoint = `0\n1\n${TOPIC} 0 ${RECORDS}\n`;
      await world.edit(id, (disk) => disk.writeFile(`${LOG_DIR}/replication-offset-checkpoint`, checkpoint));
    },
  };

  it.each(Object.entries(faults))('a replica %s is not eligible to become leader', async (_, damage) => {
    const world = await Payments.start(3);
    world.killAll();
    await damage(world, 1);
    await damage(world, 2);
    await world.bringBack(1, 2);
    expect(world.partition).toMatchObject({ leader: -1, elr: [3] });
    await world.bringBack(3);
    await world.expectAllRecords();
  });

  it.each(['whose log was removed', 'whose log ends below its checkpointed high watermark'])(
    'a replica %s is not eligible, even if its broker had shut down gracefully',
    async (fault) => {
      const world = await Payments.start(3);
      await world.finish(world.nodes.find(({ id }) => id === 1)!.broker.stop());
      world.killAll();
      await faults[fault]!(world, 1);
      await world.losePageCache(2, 5);
      await world.bringBack(1, 2);
      expect(world.partition).toMatchObject({ leader: -1, elr: [3] });
      await world.bringBack(3);
      await world.expectAllRecords();
    },
  );
});

describe('when no replica is known to have all committed records', () => {
  /** All machines lose power, and broker `id` keeps `counts[id - 1]` records. */
  async function afterPowerFailure(...counts: number[]): Promise<Payments> {
    const world = await Payments.start(2);
    world.killAll();
    for (const [index, count] of counts.entries()) await world.losePageCache(index + 1, count);
    return world;
  }

  it.each([
    [RECORDS, 5, 0],
    [0, RECORDS, 5],
    [5, 0, RECORDS],
  ])('the replica with the longest log is elected (%i, %i and %i records)', async (...counts) => {
    const world = await afterPowerFailure(...counts);
    await world.bringBack(1, 2);
    await world.bringBack(3);
    await world.expectAllRecords();
  });

  it.each([1, 3])('broker %i does not win with a corrupt leader epoch, and rejoins the ISR', async (id) => {
    const world = await afterPowerFailure(RECORDS, RECORDS, RECORDS);
    await world.keepRecords(id, 5);
    await world.flipBit(id, 4, EPOCH_AT);
    await world.bringBack(1, 2, 3);
    await world.expectAllRecords();
  });

  it('an intact log is preferred to an equally long one that has lost a batch to corruption', async () => {
    const world = await Payments.start(2);
    world.killAll();
    await world.flipBit(1, 10, BATCH_HEADER_BYTES);
    await world.losePageCache(2, 5);
    await world.losePageCache(3, RECORDS);
    await world.bringBack(1, 2, 3);
    await world.expectAllRecords();
    expect(world.machines.map(({ disk }) => intactBatches(disk, PARTITION)[10]!.count)).toEqual([1, 1, 1]);
  });

  it('the election waits for a replica that had left the ISR but may have the only copy of some records', async () => {
    const world = await Payments.start(2);
    world.machine(3).kill();
    await world.until('it has left the ISR', () => world.partition?.isr.length === 2, SOON_MS);
    world.killAll();
    for (const id of [1, 2]) await world.losePageCache(id, 5);
    await world.bringBack(1, 2);
    await world.run(10_000);
    expect(world.partition).toMatchObject({ leader: -1, isr: [], elr: [] });
    const { findings } = await world.finish(
      clusterHealth(world.newClient({ 'bootstrap.servers': 'node1:9092' }), 5000),
    );
    expect(findings.find(({ text }) => text.includes('without a leader'))).toMatchObject({
      advice: expect.stringMatching(/^Start broker 3/),
      commands: [{ command: 'samsa cluster elect --unclean' }],
    });
    await world.bringBack(3);
    await world.expectAllRecords();
  });

  it.each([
    [1, [RECORDS, 5, 0]],
    [2, [5, RECORDS, 0]],
  ])('a forced election chooses broker %i, which has the longest available log', async (leader, counts) => {
    const world = await afterPowerFailure(...counts);
    await world.bringBack(1, 2);
    await world.run(5000);
    await world.finish(electLeaders(world.newClient(), 'unclean', [{ topic: TOPIC, partition: 0 }]));
    await world.until('there is a leader', () => world.partition?.leader !== -1, SOON_MS);
    expect(world.partition?.leader).toBe(leader);
  });
});

it('a deposed leader does not win with uncommitted records of a later epoch', async () => {
  const world = await ObservedCluster.start([2, 3, 4], {
    'min.insync.replicas': '2',
    'log.flush.interval.messages': '1',
  });
  const [, two, three, four] = world.machines;
  const untilLeader = (id: number) =>
    world.until(`broker ${id} leads`, () => world.registration.leader === id, SOON_MS);
  await world.produce('common');
  for (const other of ['node2', 'node4']) world.network.cut('node3', other);
  await world.produceWith(1, 'paid');
  await world.run(100);
  two!.kill();
  await untilLeader(3);
  await world.run(100);
  await world.produceWith(1, 'uncommitted');
  three!.kill();
  await untilLeader(4);
  // Broker 4 commits 'paid' without writing a record in its own epoch.
  world.start(two!);
  await world.untilIsr(2);
  await world.until('offset 1 is committed', () => world.log(4).highWatermark === 2, SOON_MS);
  world.network.heal();
  for (const machine of [two!, four!]) machine.losePower();
  await world.run(20_000);
  for (const machine of [two!, three!, four!]) world.start(machine);
  await world.untilIsr(3);
  expect((await readAll(world.log(3))).map(([, value]) => value)).toEqual(['common', 'paid']);
});

it('without the ELR feature, the last in-sync replica does not lead with a recreated log', async () => {
  const world = await ObservedCluster.start([2, 3], { 'replica.high.watermark.checkpoint.interval.ms': '3600000' });
  const [, two, three] = world.machines;
  const link = await world.finish(world.client.any());
  const featureUpdates = [{ feature: 'eligible.leader.replicas.version', maxVersionLevel: 0, upgradeType: 2 }];
  expect(await world.finish(link.send(api.updateFeatures, { featureUpdates }))).toMatchObject({ errorCode: 0 });
  await world.produce('paid');
  three!.kill();
  await world.untilIsr(1);
  two!.losePower();
  await world.until('there is no leader', () => world.registration.leader === -1, SOON_MS);
  const disk = new MemoryFileSystem({ now: () => 0 });
  disk.copyFrom(two!.disk);
  await disk.remove(`${LOG_DIR}/orders-0`);
  two!.disk.copyFrom(disk);
  for (const machine of [two!, three!]) world.start(machine);
  await world.run(20_000);
  expect(await readAll(world.log(3))).toEqual([[0, 'paid']]);
  expect(world.logged(/1 partition is offline/)).toHaveLength(1);
});
