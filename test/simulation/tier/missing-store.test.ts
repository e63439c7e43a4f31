/** An empty mount point accepts uploads just like the store that belongs there, and must not be mistaken for it. */
import { expect, it } from 'vitest';
import { MINUTE_MS, TieredCluster } from './tiered-cluster.ts';

async function withTieredRecords(options: Parameters<typeof TieredCluster.start>[0] = {}) {
  const world = await TieredCluster.start(options);
  await world.write(9);
  await world.run(MINUTE_MS);
  expect(world.stored()).toEqual([0, 4]);
  return world;
}

/** Hides the store's objects. Returns a function that brings them back, and hides what was uploaded meanwhile. */
function unmount({ store: { objects } }: TieredCluster): () => void {
  const hidden = [...objects];
  objects.clear();
  return () => {
    objects.clear();
    for (const [key, object] of hidden) objects.set(key, object);
  };
}

it.each([
  ['at a restart', true],
  ['while the broker runs', false],
])('a store that goes away %s gets no uploads, fails health, and catches up when it returns', async (_, restarts) => {
  const world = await withTieredRecords();
  const mount = unmount(world);
  if (restarts) world.restart(world.leader());
  await world.run(MINUTE_MS);
  await world.write(8);
  await world.run(3 * MINUTE_MS);
  expect(world.stored()).toEqual([]);
  expect(world.log().localStartOffset).toBe(8);
  expect(world.leader().broker.problems()).toEqual([expect.stringContaining('remote storage is failing')]);

  mount();
  await world.tiered();
  expect(await world.readAll()).toEqual(world.written[0]);
  expect(world.leader().broker.problems()).toEqual([]);
});

it("a partition's first upload waits for the store that has the segments of others", async () => {
  const world = await withTieredRecords({ partitions: 2 });
  unmount(world);
  world.restart(world.leader());
  await world.run(MINUTE_MS);
  await world.write(9, { partition: 1 });
  await world.run(3 * MINUTE_MS);
  expect(world.stored()).toEqual([]);
});

it('local segments that were uploaded earlier stay while the store is away', async () => {
  const world = await withTieredRecords({ configs: { 'local.retention.bytes': '-1' } });
  unmount(world);
  world.restart(world.leader());
  await world.run(MINUTE_MS);
  await world.alter({ 'local.retention.bytes': '1' });
  await world.run(3 * MINUTE_MS);
  expect(await world.readAll()).toEqual(world.written[0]);
});

it('segments that expire while the store is away are deleted when it returns', async () => {
  const world = await withTieredRecords();
  const mount = unmount(world);
  await world.alter({ 'retention.bytes': '1' });
  await world.run(3 * MINUTE_MS);
  mount();
  await world.run(3 * MINUTE_MS);
  expect(world.stored()).toEqual([]);

  // The store is now empty for a good reason.
  await world.alter({ 'retention.bytes': '-1' });
  await world.write(4);
  await world.tiered();
  expect(world.stored()).toEqual([8]);
});

it('a store that has lost its newest segment still gets uploads', async () => {
  const world = await withTieredRecords();
  for (const key of world.store.objects.keys()) if (/\/0{19}4-/.test(key)) world.store.objects.delete(key);
  await world.write(4);
  await world.tiered();
  expect(world.stored()).toEqual([0, 8]);
});

it('an empty store gets uploads if the safeguard is off', async () => {
  const world = await withTieredRecords({ settings: { 'samsa.disabled.safeguards': 'missing-volumes' } });
  unmount(world);
  await world.write(4);
  await world.tiered();
  expect(world.stored()).toEqual([8]);
});
