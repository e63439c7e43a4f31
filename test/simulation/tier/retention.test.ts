/**
 * Tests when segments are copied, and when they are deleted from the disk and the store. Each segment holds four
 * records (1,080 bytes).
 */
import { expect, it } from 'vitest';
import { EARLIEST_TIMESTAMP } from '../../../protocol/constants.ts';
import { ErrorCode } from '../../../protocol/errors.ts';
import { deleteRecords } from '../../../src/admin/partitions.ts';
import { MINUTE_MS, TieredCluster, TOPIC } from './tiered-cluster.ts';

const starts = (world: TieredCluster): number[] => [world.log().logStartOffset, world.log().localStartOffset];

it('local.retention.bytes keeps the newest segments on disk, and a record that is stored both locally and remotely counts only once towards retention.bytes', async () => {
  const world = await TieredCluster.start({ configs: { 'local.retention.bytes': '2000' } });
  await world.write(25);
  await world.run(MINUTE_MS);
  expect(starts(world)).toEqual([0, 16]);
  await world.alter({ 'retention.bytes': '4000' });
  await world.run(MINUTE_MS);
  expect(starts(world)).toEqual([8, 16]);
  expect(world.stored()).toEqual([8, 12, 16, 20]);
  expect((await world.fetch([7]))[0]!.errorCode).toBe(ErrorCode.OFFSET_OUT_OF_RANGE);
});

it('an active segment that is old enough is sealed and uploaded, and is deleted from remote storage after retention.ms', async () => {
  const configs = { 'local.retention.bytes': '-1', 'local.retention.ms': '120000', 'retention.ms': '600000' };
  const world = await TieredCluster.start({ configs });
  await world.write(6);
  await world.run(MINUTE_MS);
  expect([starts(world), world.stored()]).toEqual([[0, 0], [0]]);
  await world.run(3 * MINUTE_MS);
  expect([starts(world), world.stored()]).toEqual([
    [0, 6],
    [0, 4],
  ]);
  expect(await world.readAll()).toEqual(world.written[0]);
  await world.run(7 * MINUTE_MS);
  expect([starts(world), world.store.objects.size]).toEqual([[6, 6], 0]);
});

it('DeleteRecords deletes whole remote segments, and the log start offset survives a crash', async () => {
  const world = await TieredCluster.start();
  await world.write(13);
  await world.tiered();
  await world.within(deleteRecords(world.client, [{ topic: TOPIC, partition: 0 }], 6));
  await world.run(1000);
  expect(world.stored()).toEqual([4, 8]);
  expect(await world.offset(1)).toBe(6);
  world.crash(world.machines[0]!, false);
  await world.run(MINUTE_MS);
  expect(await world.offset(EARLIEST_TIMESTAMP)).toBe(6);
  world.restart(world.leader());
  await world.run(MINUTE_MS);
  expect(await world.readAll()).toEqual(new Map([...world.written[0]!].slice(6)));
  const checkpoint = world.machines[0]!.disk.startup.readFile('/data/log-start-offset-checkpoint');
  expect(String(checkpoint)).toContain('\norders 0 6\n');
});

it('a segment is copied to remote storage as soon as either of the two copy lag limits is reached', async () => {
  const configs = { 'local.retention.bytes': '-1', 'remote.copy.lag.ms': '300000', 'remote.copy.lag.bytes': '2000' };
  const world = await TieredCluster.start({ configs });
  await world.write(13);
  await world.run(MINUTE_MS);
  expect(world.stored()).toEqual([0]);
  await world.run(5 * MINUTE_MS);
  expect(world.stored()).toEqual([0, 4, 8]);
});

it('uploads and downloads respect their bandwidth limits', async () => {
  const settings = {
    'remote.log.manager.copy.max.bytes.per.second': '108',
    'remote.log.manager.fetch.max.bytes.per.second': '216',
  };
  const world = await TieredCluster.start({ settings });
  await world.write(13);
  await world.run(20_000);
  expect(world.stored('.rsm-manifest')).toEqual([0]);
  await world.tiered();
  const startMs = world.time.monotonic();
  expect(await world.readAll()).toEqual(world.written[0]);
  expect(world.time.monotonic() - startMs).toBeGreaterThan(13_000);
});

it('remote.log.copy.disable keeps remote segments readable, whereas disabling tiering deletes them', async () => {
  const world = await TieredCluster.start();
  await world.write(9);
  await world.tiered();
  await world.alter({ 'remote.log.copy.disable': 'true', 'local.retention.bytes': '-2' });
  await world.write(8);
  await world.run(MINUTE_MS);
  expect([starts(world), world.stored()]).toEqual([
    [0, 8],
    [0, 4],
  ]);
  expect(await world.readAll()).toEqual(world.written[0]);

  await expect(world.alter({ 'remote.storage.enable': 'false' })).rejects.toThrow('remote.log.delete.on.disable=true');
  await world.alter({ 'remote.storage.enable': 'false', 'remote.log.delete.on.disable': 'true' });
  await world.run(MINUTE_MS);
  expect([starts(world), world.store.objects.size]).toEqual([[8, 8], 0]);

  await world.alter({
    'remote.storage.enable': 'true',
    'remote.log.copy.disable': 'false',
    'local.retention.bytes': '1',
  });
  await world.tiered();
  expect(await world.readAll()).toEqual(new Map([...world.written[0]!].slice(8)));
});
