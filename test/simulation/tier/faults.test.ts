/** Store failures and broker crashes during tiering must neither lose data nor leave orphaned objects. */
import { describe, expect, it } from 'vitest';
import { EARLIEST_TIMESTAMP } from '../../../protocol/constants.ts';
import { ErrorCode } from '../../../protocol/errors.ts';
import { buildBatch } from '../../../protocol/records/builder.ts';
import { tierFindings } from '../../../src/admin/tiers.ts';
import * as api from '../../support/apis.ts';
import type { StoreFaults } from '../../support/simulated-store.ts';
import { MINUTE_MS, TIER_SETTINGS, TieredCluster, TOPIC } from './tiered-cluster.ts';

const HOUR_MS = 60 * MINUTE_MS;

/** Asserts that the store has exactly the three objects of each of these segments. */
function expectOnly(world: TieredCluster, startOffsets: readonly number[]): void {
  for (const suffix of ['.log', '.indexes', '.rsm-manifest']) expect(world.stored(suffix)).toEqual(startOffsets);
}

describe('producers are not affected, and tiering catches up, if the store', () => {
  it.each<[string, Partial<StoreFaults>]>([
    ['is slow', { latencyMs: 20_000 }],
    ['is full', { capacityBytes: 1100 }],
    ['is unreachable', { unreachable: true }],
    ['loses requests', { lostBefore: 1 }],
    ['loses responses', { lostAfter: 1 }],
  ])('%s', async (name, faults) => {
    const world = await TieredCluster.start();
    Object.assign(world.store.faults, faults);
    await world.write(1);
    const startMs = world.time.monotonic();
    await world.write(12);
    // A request and its response take at most 2 ms each. Rolling a segment adds some disk time.
    expect((world.time.monotonic() - startMs) / 12).toBeLessThan(10);
    await world.run(100_000);
    expect(world.log().localStartOffset).toBe(0);
    expect(await world.metric('remotecopylagsegments')).toBe(3);
    expect((await world.metric('remotecopyerrors_total')) > 0).toBe(name !== 'is slow');
    expect(world.leader().broker.problems()).toHaveLength(name === 'is slow' ? 0 : 1);

    world.store.heal();
    await world.tiered();
    await world.run(1000);
    expect(await world.readAll()).toEqual(world.written[0]);
    expectOnly(world, [0, 4, 8]);
    expect(await world.metric('remotecopylagsegments')).toBe(0);
    expect(world.leader().broker.problems()).toEqual([]);
  });
});

it('segment uploads and deletions complete despite intermittent connection failures', async () => {
  const world = await TieredCluster.start();
  Object.assign(world.store.faults, { lostBefore: 0.15, lostAfter: 0.15 });
  await world.write(25);
  await world.tiered();
  await world.alter({ 'retention.bytes': '2500' });
  await world.run(HOUR_MS);
  expect(await world.metric('remotedeleteerrors_total')).toBeGreaterThan(0);
  expectOnly(world, [12, 16, 20]);
  expect(await world.readAll()).toEqual(new Map([...world.written[0]!].slice(12)));
});

describe.each([
  { brokers: 1, losesPower: false, waitMs: HOUR_MS },
  { brokers: 1, losesPower: true, waitMs: 10 * MINUTE_MS },
  { brokers: 3, losesPower: false, waitMs: MINUTE_MS },
])('with %o', ({ brokers, losesPower, waitMs }) => {
  it.each([0, 1, 2, 3])(
    "a leader that crashes after uploading %i of a segment's objects leaves no orphaned objects in the store",
    { tags: 'long' },
    async (objects) => {
      const world = await TieredCluster.start({ brokers });
      world.store.faults.latencyMs = 1000;
      await world.write(4);
      await world.run(5000);
      await world.write(1);
      await world.run(500);
      await world.until('the objects are there', () => world.store.objects.size === objects, MINUTE_MS);
      world.crash(world.leader().machine, losesPower);
      await world.run(MINUTE_MS);
      // The last record was not flushed. If the crash loses it, the next record reuses its offset.
      await world.write(5);
      await world.run(waitMs);
      expectOnly(world, [0, 4]);
      expect(await world.readAll()).toEqual(world.written[0]);
    },
  );
});

it('an object is deleted if its upload completes after the segment copy has been abandoned', {
  tags: 'long',
}, async () => {
  const world = await TieredCluster.start();
  world.store.faults.latencyMs = 1000;
  await world.write(5);
  await world.until('the log is there', () => world.store.objects.size === 1, MINUTE_MS);
  const [late] = world.store.objects;
  world.crash(world.machines[0]!, false);
  await world.until('the next run has deleted it', () => !world.store.objects.has(late![0]), 2 * MINUTE_MS);
  world.store.objects.set(...late!);
  await world.run(HOUR_MS);
  expectOnly(world, [0]);
});

describe('the objects of a deleted topic are deleted', () => {
  const GRACE = 'samsa.remote.storage.delete.grace.ms';

  it('after the grace period, which a restart neither shortens nor extends', async () => {
    const world = await TieredCluster.start({ settings: { [GRACE]: String(20 * MINUTE_MS) } });
    await world.write(13);
    await world.tiered();
    const request = { topics: [{ name: TOPIC }], timeoutMs: 1000 };
    await world.within((await world.within(world.client.any())).send(api.deleteTopics, request));
    await world.run(10 * MINUTE_MS);
    world.crash(world.machines[0]!, false);
    await world.run(9 * MINUTE_MS);
    expect(world.store.objects.size).toBe(9);
    await world.run(4 * MINUTE_MS);
    expect(world.store.objects.size).toBe(0);
  });

  it.each([9, 7, 1])('even if the broker crashes while %i of them remain', async (left) => {
    const world = await TieredCluster.start({ settings: { [GRACE]: '0' } });
    await world.write(13);
    await world.tiered();
    const request = { topics: [{ name: TOPIC }], timeoutMs: 1000 };
    await world.within((await world.within(world.client.any())).send(api.deleteTopics, request));
    await world.until('the deletion has begun', () => world.store.objects.size <= left, MINUTE_MS);
    world.crash(world.machines[0]!, false);
    await world.until('the broker is back', () => world.nodes.length === 1, MINUTE_MS);
    // A new topic with the same name must not be confused with the deleted one.
    await world.within(world.createTopic(world.nodes[0]!, TOPIC, 1, { 'internal.segment.bytes': '1100' }, 1));
    await world.write(5);
    await world.run(10 * MINUTE_MS);
    expectOnly(world, [0]);
  });
});

it('a failure to read from remote storage is reported until a later read succeeds', async () => {
  const world = await TieredCluster.start();
  await world.write(5);
  await world.tiered();
  const findings = () => world.within(tierFindings(world.client, [1]));
  world.store.faults.lostBefore = 1;
  expect((await world.fetch([0]))[0]!.errorCode).toBe(ErrorCode.KAFKA_STORAGE_ERROR);
  expect(await findings()).toMatchObject([{ text: expect.stringContaining('1 partition cannot use remote storage') }]);
  world.store.heal();
  expect(await world.readAll()).toEqual(world.written[0]);
  expect(await findings()).toEqual([]);
});

it('a broker with no store configured reports the problem, and keeps serving its local records without deleting any', async () => {
  const first = await TieredCluster.start();
  await first.write(5);
  await first.tiered();
  first.store.faults.unreachable = true;
  await first.write(8);
  await first.within(first.nodes[0]!.broker.stop());

  const restarted = async (from: TieredCluster, seed: number, settings: Record<string, string>) => {
    const world = new TieredCluster(seed);
    for (const object of first.store.objects) world.store.objects.set(...object);
    await world.boot([1], [1], settings, new Map([[1, from.machines[0]!.disk]]));
    return world;
  };
  const without = await restarted(first, 2, { 'log.retention.ms': '1' });
  await without.run(MINUTE_MS);
  expect(without.leader().broker.problems()).toEqual([expect.stringContaining('set samsa.remote.storage')]);
  expect(await without.within(tierFindings(without.client, [1]))).toMatchObject([
    { advice: expect.stringContaining('set samsa.remote.storage'), topics: [TOPIC] },
  ]);
  expect([await without.offset(EARLIEST_TIMESTAMP), without.log().localStartOffset]).toEqual([0, 4]);
  expect((await without.fetch([0]))[0]!.errorCode).toBe(ErrorCode.REPLICA_NOT_AVAILABLE);
  expect((await without.fetch([4]))[0]!.values).not.toEqual([]);
  await without.within(without.nodes[0]!.broker.stop());

  expect(await (await restarted(without, 3, TIER_SETTINGS)).readAll()).toEqual(first.written[0]);
});

it('an unrelated record in the remote log metadata topic does not stop tiering', async () => {
  const world = await TieredCluster.start();
  await world.write(5);
  await world.tiered();
  const partitionData = [0, 1].map((index) => ({
    index,
    records: buildBatch([{ key: null, value: Buffer.from('?'), timestamp: 1 }]),
  }));
  const request = { acks: -1, timeoutMs: 1000, topicData: [{ name: '__remote_log_metadata', partitionData }] };
  const broker = await world.within(world.client.any());
  const { responses } = await world.within(broker.send(api.produce, request, { maxVersion: 12 }));
  expect(responses[0]!.partitionResponses.map(({ errorCode }) => errorCode)).toEqual([0, 0]);
  await world.write(4);
  await world.tiered();
  expectOnly(world, [0, 4]);
});
