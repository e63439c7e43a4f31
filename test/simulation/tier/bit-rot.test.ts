/** Bit rot in sealed segments is found before an upload and by the scrub, and repaired from another copy (ADR 0087). */
import { describe, expect, it } from 'vitest';
import { buildBatch } from '../../../protocol/records/builder.ts';
import { clusterHealth } from '../../../src/admin/health/cluster-health.ts';
import { reassign } from '../../support/reassign.ts';
import type { Node } from '../broker-cluster.ts';
import { MINUTE_MS, TieredCluster, TOPIC } from './tiered-cluster.ts';

/** Holds four batches of equal size. */
const SEGMENT = '/data/orders-0/00000000000000000000.log';
const KEEP_LOCAL = { 'local.retention.bytes': '-1' };
const NOT_TIERED = { 'remote.storage.enable': 'false', 'local.retention.bytes': '-2' };
const SCRUB_OFTEN = { 'samsa.log.scrub.interval.ms': String(MINUTE_MS) };

type Rot = (bytes: Buffer, batchBytes: number) => unknown;
const inValue =
  (batch: number): Rot =>
  (bytes, batchBytes) =>
    bytes.write('9', batch * batchBytes + 100);

const bytesOn = ({ machine }: Node): Buffer => Buffer.from(machine.disk.startup.readFile(SEGMENT)!);

/** Changes the first segment while the broker runs. */
async function rot(world: TieredCluster, node: Node, change: Rot): Promise<void> {
  const bytes = bytesOn(node);
  change(bytes, bytes.length / 4);
  await world.within(node.machine.disk.writeFile(SEGMENT, bytes, { sync: true }));
}

/** Otherwise, a broker serves its recent records from memory, where they are intact. */
async function emptyCaches(world: TieredCluster): Promise<void> {
  for (const node of [...world.nodes]) {
    world.restart(node);
    await world.run(MINUTE_MS);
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

  it('bit rot during a store outage is repaired', async () => {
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
      `problem: broker ${leader.id} has corrupt records in orders-0 at offset 1, and found no intact copy`,
    );
    world.start(follower.machine);
    await world.tiered();
    expect(uploaded(world)).toEqual([original]);
    expect(await world.metric('samsa_log_corrupt_segments')).toBe(0);
  });
});

describe('the scrub', () => {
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
    world.restart(world.node(2));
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

  it('changes nothing if all copies are corrupt, and reports them', async () => {
    const world = await TieredCluster.start({ brokers: 2, configs: NOT_TIERED, settings: SCRUB_OFTEN });
    await world.write(6);
    await emptyCaches(world);
    for (const node of world.nodes) await rot(world, node, (bytes) => bytes.write(String(node.id), 100));
    const before = world.nodes.map(bytesOn);
    await world.run(2 * MINUTE_MS);
    expect(world.nodes.map(bytesOn)).toEqual(before);
    expect(await world.metric('samsa_log_corrupt_segments')).toBe(2);
  });

  it('rejects a valid batch from another leader epoch', async () => {
    const world = await TieredCluster.start({ brokers: 2, configs: NOT_TIERED, settings: SCRUB_OFTEN });
    await world.write(6);
    await emptyCaches(world);
    await rot(world, world.node(1), inValue(0));
    await rot(world, world.node(2), (bytes) => bytes.writeInt32BE(7, 12));
    await world.run(2 * MINUTE_MS);
    expect(await world.metric('samsa_log_corrupt_segments')).toBe(1);
  });

  it('accepts the gaps that compaction leaves', async () => {
    const configs = { ...NOT_TIERED, 'cleanup.policy': 'compact' };
    const world = await TieredCluster.start({ brokers: 2, configs, settings: SCRUB_OFTEN });
    for (const key of 'abcdcdefefghi') {
      const record = { key: Buffer.from(key), value: Buffer.alloc(200), timestamp: Math.floor(world.time.now()) };
      await world.append(() => buildBatch([record]));
    }
    await world.run(3 * MINUTE_MS);
    expect((await world.readAll()).size).toBeLessThan(13);
    expect(await world.metric('samsa_log_scrubbed_bytes_total')).toBeGreaterThan(0);
    expect((await findings(world)).join()).not.toContain('corrupt');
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
    // A segment takes 54 seconds.
    expect(await scrubbedAfter(1.5 * MINUTE_MS)).toBe(1);
    expect(await scrubbedAfter(20 * MINUTE_MS)).toBe(4);
  });
});
