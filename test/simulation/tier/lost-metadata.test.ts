/**
 * Damages the only replica of `__remote_log_metadata` at random, and then accepts the loss. The segments in the store
 * are intact, so none may be deleted or skipped. Set `SEEDS` to check more seeds.
 */
import { expect, it } from 'vitest';
import { EARLIEST_TIMESTAMP } from '../../../protocol/constants.ts';
import { ErrorCode } from '../../../protocol/errors.ts';
import { deleteRecords } from '../../../src/admin/partitions.ts';
import { forSeeds, overSeeds } from '../seeds.ts';
import { batchEnds, offline } from '../storage/damage.ts';
import { MINUTE_MS, TieredCluster, TOPIC } from './tiered-cluster.ts';

const SEEDS = 4;
const DIRECTORY = '/data/__remote_log_metadata-0';
const SEGMENT = `${DIRECTORY}/${'0'.repeat(20)}.log`;
const settings = { 'rlmm.config.remote.log.metadata.topic.num.partitions': '1' };

/** Returns the damaged content of a segment file, or undefined if the file is lost. */
type Damage = (bytes: Buffer, world: TieredCluster) => Buffer | undefined;

const flip = (bytes: Buffer, at: number): Buffer => Buffer.from(bytes).fill(bytes[at]! ^ 1, at, at + 1);
const DAMAGES: Readonly<Record<string, Damage>> = {
  'a flipped bit in the last batch': (bytes) => flip(bytes, bytes.length - 5),
  'a flipped bit in any batch': (bytes, world) => flip(bytes, world.pick(batchEnds(bytes))! - 5),
  'a shortened file': (bytes, world) => bytes.subarray(0, world.pick([0, ...batchEnds(bytes).slice(0, -1)])),
  'a lost file': () => undefined,
};

/** Restarts the broker with the damage. The index is removed, so that startup validates the segment. */
async function restartWith(world: TieredCluster, damage: Damage): Promise<void> {
  const { broker, machine } = world.node(1);
  await world.within(broker.stop());
  machine.kill();
  await offline(machine.disk, SEGMENT, async (disk) => {
    const bytes = damage(await disk.readFile(SEGMENT), world);
    await (bytes === undefined ? disk.remove(SEGMENT) : disk.writeFile(SEGMENT, bytes, { sync: true }));
    await disk.remove(SEGMENT.replace(/log$/, 'index'));
  });
  world.start(machine);
  await world.run(10_000);
}

async function acceptLoss(world: TieredCluster): Promise<void> {
  const { disk } = world.node(1).machine;
  for (const { name } of disk.startup.list(DIRECTORY)) {
    if (name.endsWith('.damaged')) await world.within(disk.remove(`${DIRECTORY}/${name}`));
  }
  world.restart(world.node(1));
  await world.run(2 * MINUTE_MS);
}

it('lost remote log metadata neither deletes nor hides a remote segment', forSeeds(SEEDS), async () => {
  await overSeeds(SEEDS, async (seed) => {
    const world = await TieredCluster.start({ seed, settings });
    const [name, damage] = Object.entries(DAMAGES)[seed % Object.keys(DAMAGES).length]!;
    await world.write(world.pick([5, 9, 13])!);
    await world.tiered();
    const start = world.pick([0, 0, 2, 4])!;
    await world.within(deleteRecords(world.client, [{ topic: TOPIC, partition: 0 }], start));
    await world.write(world.pick([0, 4])!);
    await world.tiered();
    if (world.pick([true, false, false])) {
      await world.alter({ 'remote.log.copy.disable': 'true', 'local.retention.bytes': '-2' });
    }
    await world.run(1000);
    const objects = [...world.store.objects.keys()];
    const kept = [...world.written[0]!].slice(start);

    await restartWith(world, damage);
    // Until the loss is accepted, a fetch may fail, but it must not skip records.
    for (const record of kept) {
      const { errorCode, values } = (await world.fetch([record[0]], { maxWaitMs: 500 }))[0]!;
      expect(errorCode, name).not.toBe(ErrorCode.OFFSET_OUT_OF_RANGE);
      if (errorCode === ErrorCode.NONE) expect(values[0], name).toEqual(record);
    }
    await acceptLoss(world);
    expect([...world.store.objects.keys()], name).toEqual(objects);
    expect(await world.offset(1), name).toBe(start);
    expect(await world.readAll(), name).toEqual(new Map(kept));

    // Retention still applies to the segments.
    await world.within(deleteRecords(world.client, [{ topic: TOPIC, partition: 0 }], world.log().logEndOffset));
    await world.run(10_000);
    expect(world.stored(), name).toEqual([]);
  });
});

it('the log start offset does not move while the store cannot be searched for unrecorded segments', async () => {
  const world = await TieredCluster.start({ settings });
  await world.write(9);
  await world.tiered();
  world.store.faults.lostBefore = 1;
  await restartWith(world, () => undefined);
  expect(await world.offset(EARLIEST_TIMESTAMP)).toBe(0);
  expect(await world.fetch([0], { maxWaitMs: 500 })).toMatchObject([{ errorCode: ErrorCode.KAFKA_STORAGE_ERROR }]);
  world.store.heal();
  expect(await world.readAll()).toEqual(world.written[0]);
});

it('the log start offset moves past segments that neither the metadata nor the store has', async () => {
  const world = await TieredCluster.start({ settings });
  await world.write(9);
  await world.tiered();
  world.store.objects.clear();
  await restartWith(world, () => undefined);
  expect(await world.offset(EARLIEST_TIMESTAMP)).toBe(8);
});
