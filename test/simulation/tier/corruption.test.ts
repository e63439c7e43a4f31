/** Checks that corrupt remote data is never served, silently skipped, or kept in the caches. */
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { ErrorCode } from '../../../protocol/errors.ts';
import { buildBatch } from '../../../protocol/records/builder.ts';
import { buildEndTxnMarker } from '../../../protocol/records/control.ts';
import { tierFindings } from '../../../src/admin/tiers.ts';
import { MetadataTopic } from '../../../src/broker/tier/metadata-topic.ts';
import { TieredCluster, TOPIC } from './tiered-cluster.ts';

/** The size of each batch that `write` produces. */
const BATCH_BYTES = 270;
/** Topic configs for segments of 16 batches, with an index entry for every second batch. */
const INDEXED = { 'internal.segment.bytes': String(16 * BATCH_BYTES), 'index.interval.bytes': '300' };

/** Makes uploads omit the index checksums, as uploads by Apache Kafka do. */
function withoutChecksums(): void {
  const { record } = MetadataTopic.prototype;
  const spy = vi.spyOn(MetadataTopic.prototype, 'record');
  spy.mockImplementation(function (this: MetadataTopic, segment, state) {
    return record.call(this, { ...segment, customMetadata: null }, state);
  });
  onTestFinished(() => spy.mockRestore());
}

/** Changes the first segment's log or one of its indexes. Returns a function that restores it. */
function corrupt(world: TieredCluster, part: string, change: (bytes: Buffer) => unknown): () => void {
  const objectOf = (suffix: string) =>
    [...world.store.objects].find(([key]) => key.includes(`/${'0'.repeat(20)}-`) && key.endsWith(suffix))![1];
  const { position, size } = JSON.parse(String(objectOf('.rsm-manifest'))).segmentIndexes[part] ?? {};
  const bytes = part === 'log' ? objectOf('.log') : objectOf('.indexes').subarray(position, position + size);
  const intact = Buffer.from(bytes);
  change(bytes);
  expect(bytes).not.toEqual(intact);
  return () => void intact.copy(bytes);
}

const flip = (at: number, mask: number) => (bytes: Buffer) => bytes.writeUInt8(bytes[at]! ^ mask, at);

async function tieredWorld(): Promise<TieredCluster> {
  const world = await TieredCluster.start({ configs: INDEXED });
  await world.write(17);
  await world.tiered();
  return world;
}

it('a changed leader epoch checkpoint does not make the leader delete remote segments', async () => {
  const world = await tieredWorld();
  const node = world.leader();
  const path = `${world.log().directory}/leader-epoch-checkpoint`;
  const stored = world.stored();
  expect(stored).not.toEqual([]);
  await world.within(node.broker.stop());
  await world.within(node.machine.disk.writeFile(path, '0\n1\n1 0\n', { sync: true }));
  node.machine.kill();
  world.start(node.machine);
  await world.run(60_000);
  expect([world.log().logStartOffset, world.stored()]).toEqual([0, stored]);
});

it.each([
  ['a record value', 5, 100, 1],
  ['a base offset (raising it within the segment’s range)', 5, 7, 8],
  ['a base offset (lowering it)', 5, 7, 4],
  ['the base offset of an indexed batch', 6, 7, 4],
  ['the base offset of the first batch', 0, 7, 2],
  ['the base offset of the last batch', 15, 6, 1],
  ['a batch length', 5, 9, 1],
  ['a last offset delta', 5, 26, 1],
])(
  'a flipped bit in %s stops consumers from reading past that batch until the remote object is restored',
  async (_, batch, at, mask) => {
    const world = await tieredWorld();
    const restore = corrupt(world, 'log', flip(batch * BATCH_BYTES + at, mask));
    expect((await world.fetch([0]))[0]!.values).toEqual([...world.written[0]!].slice(0, batch));
    expect((await world.fetch([batch]))[0]).toMatchObject({ errorCode: ErrorCode.KAFKA_STORAGE_ERROR, values: [] });
    expect(JSON.stringify(await world.within(tierFindings(world.client, [1])))).toContain(
      `.log in simulated://bucket is corrupt: the batch at byte ${batch * BATCH_BYTES} has`,
    );
    restore();
    expect(await world.readAll()).toEqual(world.written[0]);
  },
);

it('a corrupt block in the cache file is downloaded again', async () => {
  const world = await tieredWorld();
  await world.readAll();
  const { disk } = world.machines[0]!;
  const path = '/data/remote-log-cache';
  const file = await world.within(disk.open(path));
  await world.within(file.write([Buffer.from('!')], 100));
  await world.within(file.close());
  expect(await world.readAll()).toEqual(world.written[0]);
});

describe.each(['with', 'without'])('%s index checksums', (kind) => {
  const zero = (bytes: Buffer) => bytes.fill(0);

  it.each([
    ['zeroed', zero],
    ['shifted to a later batch', (bytes: Buffer) => bytes.writeInt32BE(9 * BATCH_BYTES, 12)],
    ['shifted into a batch', flip(15, 1)],
  ])('an offset index that is %s does not cause skipped records', async (_, change) => {
    if (kind === 'without') withoutChecksums();
    const world = await tieredWorld();
    corrupt(world, 'offset', change);
    for (const record of world.written[0]!) expect((await world.fetch([record[0]]))[0]!.values[0]).toEqual(record);
  });

  it('a corrupt time index does not change the result of a lookup', async () => {
    if (kind === 'without') withoutChecksums();
    const world = await TieredCluster.start({ configs: INDEXED });
    const first = Math.floor(world.time.now());
    await world.write(17, { timestamp: (at) => first + at });
    await world.tiered();
    corrupt(world, 'timestamp', flip(11, 8));
    expect(await world.offset(first + 3)).toBe(3);
  });

  const changes = { 'zeroed entries': zero, 'a corrupt producer ID': flip(9, 1) };
  it.each(Object.entries(changes).slice(0, kind === 'with' ? 2 : 1))(
    'a transaction index with %s does not expose aborted records',
    async (_, change) => {
      if (kind === 'without') withoutChecksums();
      const world = await TieredCluster.start();
      const partition = world.leader().broker.replicas.get({ topic: TOPIC, partition: 0 });
      const producer = { producerId: 7, producerEpoch: 0 };
      const timestamp = Math.floor(world.time.now());
      const record = { key: null, value: Buffer.from('aborted'), timestamp };
      for (const batch of [
        buildBatch([record], { ...producer, baseSequence: 0, isTransactional: true }),
        buildEndTxnMarker({ ...producer, type: 'abort', coordinatorEpoch: 0, timestamp }),
      ]) {
        await world.within(partition.append(batch, 'coordinator'));
      }
      await world.write(5);
      await world.tiered();
      const restore = corrupt(world, 'transaction', change);
      const fetch = async () => (await world.fetch([0], { isolationLevel: 1 }))[0];
      expect(await fetch()).toMatchObject({ errorCode: ErrorCode.KAFKA_STORAGE_ERROR, values: [] });
      restore();
      expect(await fetch()).toMatchObject({ abortedTransactions: [{ producerId: 7, firstOffset: 0 }] });
    },
  );
});

it('offset gaps in a previously compacted topic are not treated as corruption', async () => {
  const configs = { 'cleanup.policy': 'compact', 'min.cleanable.dirty.ratio': '0', 'remote.storage.enable': 'false' };
  const world = await TieredCluster.start({ configs });
  for (const key of 'abacadaex') {
    const record = { key: Buffer.from(key), value: Buffer.alloc(200, key), timestamp: Math.floor(world.time.now()) };
    await world.append(() => buildBatch([record]));
  }
  await world.run(60_000);
  await world.alter({ 'cleanup.policy': 'delete', 'remote.storage.enable': 'true' });
  await world.tiered();
  expect([...(await world.readAll()).keys()]).toEqual([1, 3, 5, 6, 7, 8]);
});
