/**
 * Checks that bit rot is detected before an upload, by reads and by the background scrub, and is repaired from another
 * copy (ADR 0087).
 */
import { describe, expect, it } from 'vitest';
import { ErrorCode } from '../../../protocol/errors.ts';
import { buildBatch } from '../../../protocol/records/builder.ts';
import { clusterHealth } from '../../../src/admin/health/cluster-health.ts';
import { commitOffsets } from '../../../src/client/groups/committed-offsets.ts';
import { reassign } from '../../support/reassign.ts';
import type { Node } from '../broker-cluster.ts';
import { MINUTE_MS, TieredCluster, TOPIC } from './tiered-cluster.ts';

/** The first segment, which holds four batches of equal size. */
const SEGMENT = '/data/orders-0/00000000000000000000.log';
const KEEP_LOCAL = { 'local.retention.bytes': '-1' };
const NOT_TIERED = { 'remote.storage.enable': 'false', 'local.retention.bytes': '-2' };
const COMPACTED = { ...NOT_TIERED, 'cleanup.policy': 'compact' };
const NO_SCRUB = { 'samsa.log.scrub.bytes.per.second': '0' };
const SCRUB_OFTEN = { 'samsa.log.scrub.interval.ms': String(MINUTE_MS) };

type Rot = (bytes: Buffer, batchBytes: number) => unknown;
const inValue =
  (batch: number): Rot =>
  (bytes, batchBytes) =>
    bytes.write('9', batch * batchBytes + 100);

const bytesOn = ({ machine }: Node): Buffer => Buffer.from(machine.disk.startup.readFile(SEGMENT)!);

/** Corrupts the first segment on disk while the broker is running. */
async function rot(world: TieredCluster, node: Node, change: Rot): Promise<void> {
  const bytes = bytesOn(node);
  change(bytes, bytes.length / 4);
  await world.within(node.machine.disk.writeFile(SEGMENT, bytes, { sync: true }));
}

/**
 * Restarts the brokers to empty their caches. Otherwise a broker would serve recent records from memory, where they are
 * still intact.
 */
async function emptyCaches(world: TieredCluster): Promise<void> {
  for (const node of [...world.nodes]) {
    world.restart(node);
    await world.run(MINUTE_MS);
  }
}

/** Writes one batch for each letter in `keys`, with that letter as the record key. */
async function writeKeys(world: TieredCluster, keys: string): Promise<void> {
  for (const key of keys) {
    const record = { key: Buffer.from(key), value: Buffer.alloc(200), timestamp: Math.floor(world.time.now()) };
    await world.append(() => buildBatch([record]));
  }
}

function uploaded(world: TieredCluster): Buffer[] {
  return [...world.store.objects].flatMap(([key, bytes]) => (/\/0{20}-.*\.log$/.test(key) ? [bytes] : []));
}

async function findings(world: TieredCluster): Promise<string[]> {
  const health = await world.within(clusterHealth(world.client, 5000));
  return health.findings.map(({ status, text }) => `${status}: ${text}`);
}

describe('before an upload', () => {
  it.each<[string, Rot]>([
    ['a corrupt record value', inValue(1)],
    ['a base offset that is too high', (bytes, batchBytes) => bytes.writeBigInt64BE(2n, batchBytes)],
    ['a base offset that is too low', (bytes, batchBytes) => bytes.writeBigInt64BE(0n, 2 * batchBytes)],
    ['a corrupt base offset in the last batch', (bytes, batchBytes) => bytes.writeBigInt64BE(67n, 3 * batchBytes)],
    ['a corrupt batch length', (bytes, batchBytes) => bytes.writeInt32BE(1 << 20, batchBytes + 8)],
    ['a zeroed range that spans batches', (bytes) => bytes.fill(0, 200, 700)],
  ])('%s is repaired from a follower', async (_, change) => {
    const world = await TieredCluster.start({ brokers: 3 });
    await world.write(4);
    const original = bytesOn(world.leader());
    await rot(world, world.leader(), change);
    await world.write(1);
    await world.tiered();
    expect(uploaded(world)).toEqual([original]);
    expect(await world.readAll()).toEqual(world.written[0]);
  });

  it('data that is corrupted during a remote storage outage is repaired', async () => {
    const world = await TieredCluster.start({ brokers: 3 });
    world.store.faults.unreachable = true;
    await world.write(5);
    await world.run(MINUTE_MS);
    const original = bytesOn(world.leader());
    await rot(world, world.leader(), inValue(1));
    world.store.heal();
    await world.tiered();
    expect(uploaded(world)).toEqual([original]);
  });

  it('the upload of a corrupt segment waits for the replica that has an intact copy', async () => {
    const settings = { 'rlmm.config.remote.log.metadata.topic.min.isr': '1' };
    const world = await TieredCluster.start({ brokers: 3, configs: { 'min.insync.replicas': '1' }, settings });
    await world.within(reassign(world.client, TOPIC, [{ partitionIndex: 0, replicas: [2, 3] }]));
    await world.run(10_000);
    await world.write(4);
    const leader = world.leader();
    const follower = world.node(5 - leader.id);
    const original = bytesOn(leader);
    await world.run(10_000);
    follower.machine.kill();
    await world.until('the leader is alone', () => world.registration().isr.length === 1, MINUTE_MS);
    await rot(world, leader, inValue(1));
    await world.write(1);
    await world.run(MINUTE_MS);
    expect(world.stored()).toEqual([]);
    expect(await findings(world)).toContain(
      `problem: broker ${leader.id} cannot serve orders-0: records are corrupt at offset 1, and no intact copy was found`,
    );
    world.start(follower.machine);
    await world.tiered();
    expect(uploaded(world)).toEqual([original]);
    expect(await world.metric('samsa_log_corrupt_segments')).toBe(0);
  });
});

describe('with background scrubbing disabled', () => {
  /** Starts a cluster in which two replicas each hold `count` records and the caches are empty. */
  async function started(count: number): Promise<TieredCluster> {
    const world = await TieredCluster.start({ brokers: 2, configs: NOT_TIERED, settings: NO_SCRUB });
    await world.write(count);
    await emptyCaches(world);
    return world;
  }

  it.each([
    ['a sealed segment', 6],
    ['the active segment', 4],
  ])('a read by a local client triggers the repair of %s', async (_, count) => {
    const world = await started(count);
    const leader = world.leader();
    const original = bytesOn(leader);
    await rot(world, leader, inValue(1));
    const partitions = [{ topic: TOPIC, partition: 0, offset: 0 }];
    await world.within(leader.broker.localClient().fetch({ partitions }));
    await world.run(1000);
    expect(bytesOn(leader)).toEqual(original);
  });

  it('a Fetch request that fails because of a corrupt batch length triggers a repair', async () => {
    const world = await started(6);
    await rot(world, world.leader(), (bytes, batchBytes) => bytes.writeInt32BE(1 << 20, batchBytes + 8));
    expect(await world.fetch([1])).toMatchObject([{ errorCode: ErrorCode.CORRUPT_MESSAGE }]);
    await world.run(1000);
    expect(await world.readAll()).toEqual(world.written[0]);
  });

  it('compaction triggers a repair, and resumes once the repair is complete', async () => {
    const world = await TieredCluster.start({ brokers: 2, configs: NOT_TIERED, settings: NO_SCRUB });
    await writeKeys(world, 'abcdcdefg');
    await emptyCaches(world);
    const leader = world.leader();
    // Corrupt the first batch, because compaction does not remove that batch from the follower.
    await rot(world, leader, inValue(0));
    await world.alter({ 'cleanup.policy': 'compact' });
    await world.run(2 * MINUTE_MS);
    expect(await world.metric('samsa_log_repairs_total')).toBe(1);
    expect([...(await world.readAll(leader)).keys()]).toEqual([0, 1, 4, 5, 6, 7, 8]);
  });

  it('retention deletes a corrupt segment of a compacted log, and compaction then resumes', async () => {
    const world = await TieredCluster.start({ configs: NOT_TIERED, settings: NO_SCRUB });
    await writeKeys(world, 'abcd');
    await world.run(10 * MINUTE_MS);
    await writeKeys(world, 'efefg');
    await rot(world, world.leader(), inValue(0));
    await world.alter({ 'cleanup.policy': 'compact,delete', 'retention.ms': String(15 * MINUTE_MS) });
    await world.run(2 * MINUTE_MS);
    expect(await world.metric('samsa_log_corrupt_segments')).toBe(1);
    await world.run(5 * MINUTE_MS);
    expect([...(await world.readAll()).keys()]).toEqual([6, 7, 8]);
  });

  it('a coordinator triggers a repair, and loads its partition once the repair is complete', async () => {
    const settings = { ...NO_SCRUB, 'offsets.topic.num.partitions': '1', 'offsets.topic.replication.factor': '2' };
    const world = await TieredCluster.start({ brokers: 2, configs: NOT_TIERED, settings });
    const commit = () =>
      world.within(commitOffsets(world.client, 'pay 100', [{ topic: TOPIC, partition: 0, offset: 0 }]));
    await commit();
    await emptyCaches(world);
    // Broker 2 becomes the coordinator while broker 1 restarts.
    const { disk } = world.node(2).machine;
    const path = SEGMENT.replace(TOPIC, '__consumer_offsets');
    const bytes = Buffer.from(disk.startup.readFile(path)!);
    bytes.write('pay 900', bytes.indexOf('pay 100'));
    await world.within(disk.writeFile(path, bytes, { sync: true }));
    world.restart(world.node(1));
    await world.run(3 * MINUTE_MS);
    expect(String(disk.startup.readFile(path))).not.toContain('pay 900');
    await commit();
  });
});

describe('background scrubbing', () => {
  it('repairs all replicas even if none of them is fully intact', async () => {
    const world = await TieredCluster.start({ brokers: 2, configs: NOT_TIERED, settings: SCRUB_OFTEN });
    await world.write(6);
    await emptyCaches(world);
    const original = bytesOn(world.leader());
    for (const node of world.nodes) await rot(world, node, inValue(node.id));
    await world.run(2 * MINUTE_MS);
    expect(world.nodes.map(bytesOn)).toEqual([original, original]);
    expect(await world.metric('samsa_log_repairs_total')).toBe(2);
    expect(await findings(world)).toContain('warning: broker 2 has repaired corrupt records in orders-0');
  });

  it('restores the missing tail of a truncated file', async () => {
    const world = await TieredCluster.start({ brokers: 2, configs: NOT_TIERED, settings: SCRUB_OFTEN });
    await world.write(10);
    await world.run(MINUTE_MS);
    const { machine } = world.node(2);
    const original = bytesOn(world.node(2));
    await world.within(machine.disk.writeFile(SEGMENT, original.subarray(0, original.length / 2), { sync: true }));
    await world.run(3 * MINUTE_MS);
    expect(bytesOn(world.node(2))).toEqual(original);
  });

  it('repairs the only replica from remote storage', async () => {
    const world = await TieredCluster.start({ configs: KEEP_LOCAL, settings: SCRUB_OFTEN });
    await world.write(5);
    await world.run(10_000);
    const original = bytesOn(world.leader());
    await rot(world, world.leader(), inValue(2));
    await world.run(2 * MINUTE_MS);
    expect(bytesOn(world.leader())).toEqual(original);
  });

  it('reports the corruption and changes nothing if all copies are corrupt', async () => {
    const world = await TieredCluster.start({ brokers: 2, configs: NOT_TIERED, settings: SCRUB_OFTEN });
    await world.write(6);
    await emptyCaches(world);
    for (const node of world.nodes) await rot(world, node, (bytes) => bytes.write(String(node.id), 100));
    const before = world.nodes.map(bytesOn);
    await world.run(2 * MINUTE_MS);
    expect(world.nodes.map(bytesOn)).toEqual(before);
    expect(await world.metric('samsa_log_corrupt_segments')).toBe(2);
  });

  it('does not replace a corrupt batch with a valid batch from a different leader epoch', async () => {
    const world = await TieredCluster.start({ brokers: 2, configs: NOT_TIERED, settings: SCRUB_OFTEN });
    await world.write(6);
    await emptyCaches(world);
    await rot(world, world.node(1), inValue(0));
    await rot(world, world.node(2), (bytes) => bytes.writeInt32BE(7, 12));
    await world.run(2 * MINUTE_MS);
    // The other replica's epoch is corrupt too.
    expect(await world.metric('samsa_log_corrupt_segments')).toBe(2);
  });

  it('does not treat the offset gaps left by compaction as corruption', async () => {
    const world = await TieredCluster.start({ brokers: 2, configs: COMPACTED, settings: SCRUB_OFTEN });
    await writeKeys(world, 'abcdcdefefghi');
    await world.run(3 * MINUTE_MS);
    expect((await world.readAll()).size).toBeLessThan(13);
    expect(await world.metric('samsa_log_scrubbed_bytes_total')).toBeGreaterThan(0);
    expect((await findings(world)).join()).not.toContain('corrupt');
  });

  it('does not treat offset gaps as corruption on a replica that was added after compaction was disabled for the topic', async () => {
    const world = await TieredCluster.start({ brokers: 2, configs: COMPACTED, settings: SCRUB_OFTEN });
    await world.within(reassign(world.client, TOPIC, [{ partitionIndex: 0, replicas: [2] }]));
    await world.run(MINUTE_MS);
    // Compaction removes offsets 4 and 5, so a gap follows the first segment.
    await writeKeys(world, 'abcdefefghijk');
    await world.run(MINUTE_MS);
    await world.alter({ 'cleanup.policy': 'delete' });
    await world.within(reassign(world.client, TOPIC, [{ partitionIndex: 0, replicas: [1, 2] }]));
    await world.until('the new replica is in sync', () => world.registration().isr.length === 2, MINUTE_MS);
    world.node(2).machine.kill();
    await world.run(10 * MINUTE_MS);
    expect((await findings(world)).join()).not.toContain('corrupt');
    expect([...(await world.readAll()).keys()]).toEqual([0, 1, 2, 3, 6, 7, 8, 9, 10, 11, 12]);
  });

  it('starts ten minutes after startup, respects its rate limit, and pauses between passes', async () => {
    const settings = { 'samsa.log.scrub.bytes.per.second': '20' };
    const world = await TieredCluster.start({ configs: NOT_TIERED, settings });
    await world.write(17);
    const { length } = bytesOn(world.leader());
    const scrubbedAfter = async (ms: number): Promise<number> => {
      await world.run(ms);
      return (await world.metric('samsa_log_scrubbed_bytes_total')) / length;
    };
    expect(await scrubbedAfter(9 * MINUTE_MS)).toBe(0);
    // At this rate limit, scrubbing one segment takes 54 seconds.
    expect(await scrubbedAfter(1.5 * MINUTE_MS)).toBe(1);
    expect(await scrubbedAfter(20 * MINUTE_MS)).toBe(17 / 4);
  });
});

describe('a segment that the disk cannot read', () => {
  it.each([
    [2, 'warning: broker %d has repaired corrupt records in orders-0'],
    [1, 'problem: broker %d cannot serve orders-0: records are corrupt at offset 0, and no intact copy was found'],
  ])('is found by the scrub with %i replicas', async (brokers, finding) => {
    const world = await TieredCluster.start({ brokers, configs: NOT_TIERED });
    await world.write(6);
    const leader = world.leader();
    const original = bytesOn(leader);
    // A disk remaps a bad sector when it is overwritten, so only the first read fails.
    leader.machine.disk.inject({ operation: 'read', path: new RegExp(`${SEGMENT}$`), code: 'EIO', times: 1 });
    await world.run(11 * MINUTE_MS);
    expect(await findings(world)).toContain(finding.replace('%d', String(leader.id)));
    expect(bytesOn(leader)).toEqual(original);
  });
});

it('the scrub repairs the active segment, and leaves an intact one active', async () => {
  const world = await TieredCluster.start({ brokers: 2, configs: NOT_TIERED });
  await world.write(4);
  const leader = world.leader();
  const original = bytesOn(leader);
  await rot(world, leader, inValue(1));
  await world.run(11 * MINUTE_MS);
  expect(bytesOn(leader).equals(original)).toBe(true);
  expect(world.node(3 - leader.id).broker.replicas.find(TOPIC, 0)?.log.segmentCount).toBe(1);
});

it('the scrub repairs what crash recovery skipped because it is below the checkpoint', async () => {
  const configs = { ...NOT_TIERED, 'internal.segment.bytes': '10000000' };
  const world = await TieredCluster.start({ brokers: 2, configs });
  const record = { key: null, value: Buffer.alloc(300_000), timestamp: Math.floor(world.time.now()) };
  for (let batch = 0; batch < 4; batch++) await world.append(() => buildBatch([record]));
  await world.run(2 * MINUTE_MS);
  const node = world.leader();
  const original = bytesOn(node);
  await rot(world, node, inValue(1));
  world.crash(node.machine, false);
  await world.run(MINUTE_MS);
  expect(bytesOn(node).equals(original)).toBe(false);
  await world.run(10 * MINUTE_MS);
  expect(bytesOn(node).equals(original)).toBe(true);
});
