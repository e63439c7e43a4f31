import { describe, expect, test } from 'vitest';
import type { RemoteSegment } from '../../../src/broker/tier/metadata/records.ts';
import { SegmentStorage } from '../../../src/broker/tier/objects/segment-storage.ts';
import { BufferPool } from '../../../src/common/collections/buffer-pool.ts';
import { MemoryFileSystem } from '../../../src/common/platform/files/memory-file-system.ts';
import { seededRandom } from '../../../src/common/platform/random.ts';
import { INDEX_TYPES } from '../../../src/common/storage/manifest.ts';
import { bytesSource } from '../../../src/common/storage/store.ts';
import { linesLogger } from '../../support/lines-logger.ts';
import { SimulatedStore } from '../../support/simulated-store.ts';
import { VirtualTime } from '../../support/virtual-time.ts';
import { golden, INDEXES, logOf, SEGMENT } from './golden.ts';

const CACHE = '/data/remote-log-cache';

async function setUp({ blockBytes = 1000, cacheBytes = 64_000 } = {}) {
  const time = new VirtualTime();
  const bucket = new SimulatedStore(seededRandom(1));
  const fs = new MemoryFileSystem();
  await fs.makeDirectory('/data');
  const lines: string[] = [];
  const store = bucket.connect(time);
  const storage = new SegmentStorage({
    store,
    buffers: new BufferPool({ overwriteFreed: 0xdd }),
    fs,
    logger: linesLogger(lines),
    cacheDirectory: '/data',
    cacheBytes,
    blockBytes,
  });
  const run = <T>(work: Promise<T>) => time.finish(work, 3_600_000);
  /** Uploads a segment of random bytes. */
  const upload = async (number: number, sizeBytes: number) => {
    const segment = { ...SEGMENT, id: String(number).padStart(22, 'A'), startOffset: number, sizeBytes };
    const log = seededRandom(number).bytes(sizeBytes);
    await run(storage.upload(segment, { log: bytesSource(log), indexes: INDEXES }));
    return { segment, log };
  };
  const readAll = async (segment: RemoteSegment, step: number, next?: RemoteSegment) => {
    const parts: Buffer[] = [];
    for (let at = 0; at < segment.sizeBytes; at += step) parts.push(await storage.read(segment, at, step, { next }));
    return Buffer.concat(parts);
  };
  return { time, bucket, fs, lines, storage, run, upload, readAll };
}

describe("compatibility with Aiven's plugin", () => {
  const uploadOf = (name: string) => golden.uploads.find((each) => each.name === name)!;

  async function withObjectsOf(name: string, blockBytes = 1000) {
    const { sizeBytes, objects } = uploadOf(name);
    const all = await setUp({ blockBytes });
    for (const [key, base64] of Object.entries(objects)) all.bucket.objects.set(key, Buffer.from(base64, 'base64'));
    return { ...all, segment: { ...SEGMENT, sizeBytes } };
  }

  test.each(['plain', 'two whole chunks', 'one byte more than a chunk'])(
    'uploads the same objects as the plugin for the "%s" fixture',
    async (name) => {
      const { sizeBytes, objects } = uploadOf(name);
      const { storage, bucket, run } = await setUp();
      const log = bytesSource(name === 'plain' ? logOf(sizeBytes) : Buffer.alloc(sizeBytes));
      const indexes = name === 'plain' ? INDEXES : { ...INDEXES, transaction: null };
      await run(storage.upload({ ...SEGMENT, sizeBytes, txnIndexEmpty: name !== 'plain' }, { log, indexes }));
      expect([...bucket.objects.keys()].map((key) => key.split('.')[1])).toEqual(['log', 'indexes', 'rsm-manifest']);
      for (const [key, base64] of Object.entries(objects)) {
        expect(bucket.objects.get(key)?.toString('latin1')).toBe(atob(base64));
      }
    },
  );

  test.each([
    ['plain', 300, 'aborted'],
    ['compressed', 1000, 'aborted'],
    ['compressed', 4096, 'aborted'],
    ['compressed in one chunk', 4096, ''],
  ])('reads the plugin’s "%s" fixture in %i-byte blocks', async (name, blockBytes, aborted) => {
    const { storage, segment, run, readAll } = await withObjectsOf(name, blockBytes);
    expect(await run(readAll(segment, 777))).toEqual(logOf(segment.sizeBytes));
    const indexes = await run(Promise.all(INDEX_TYPES.map((type) => storage.index(segment, type))));
    expect(indexes.map(String)).toEqual(['offsets', '', 'producers', 'epochs', aborted]);
  });

  test('rejects the plugin’s encrypted segments', async () => {
    const { storage, segment, run } = await withObjectsOf('encrypted');
    await expect(run(storage.read(segment, 0, 10))).rejects.toThrow(
      "Aiven's plugin has encrypted, and Samsa cannot decrypt it",
    );
    await expect(run(storage.index(segment, 'offset'))).rejects.toThrow('has encrypted');
  });

  test.each([
    ['plain', 'log', 'is shorter than its metadata indicates'],
    ['plain', 'rsm-manifest', 'is not a valid segment manifest'],
  ])('reports an error for a %s segment whose .%s object is truncated', async (name, suffix, reason) => {
    const { storage, segment, run, bucket } = await withObjectsOf(name);
    for (const [key, bytes] of bucket.objects) if (key.endsWith(suffix)) bucket.objects.set(key, bytes.subarray(0, -1));
    await expect(run(storage.read(segment, 0, 10))).rejects.toThrow(reason);
  });
});

describe('remote segment reads', () => {
  test('share one download if they need the same block, and download only one block for a single record', async () => {
    const { storage, run, upload, time } = await setUp();
    const { segment, log } = await upload(1, 10_000);
    const parts = await run(Promise.all([3000, 3100, 3200].map((at) => storage.read(segment, at, 100))));
    parts.push(await run(storage.read(segment, 3300, 100)));
    await time.advance(1000);
    expect(Buffer.concat(parts)).toEqual(log.subarray(3000, 3400));
    expect(storage.stats).toEqual({ downloadedBytes: 1000, misses: 3, hits: 1 });
  });

  test('that share a download all receive their data before the download buffer is reused', async () => {
    const { storage, run, upload } = await setUp({ blockBytes: 32_768, cacheBytes: 0 });
    const { segment, log } = await upload(1, 100_000);
    const parts = await run(Promise.all([0, 20_000, 40_000, 60_000].map((at) => storage.read(segment, at, 20_000))));
    expect(Buffer.concat(parts).equals(log.subarray(0, 80_000))).toBe(true);
  });

  test('that are sequential rarely wait for a download and never download a block twice, even across segments', async () => {
    const { storage, run, upload, readAll, time } = await setUp();
    const first = await upload(1, 40_000);
    const second = await upload(2, 40_000);
    const startMs = time.monotonic();
    expect(await run(readAll(first.segment, 250, second.segment))).toEqual(first.log);
    expect(await run(readAll(second.segment, 250))).toEqual(second.log);
    // A download takes 10 ms, so 80 sequential downloads would take 800 ms.
    expect(time.monotonic() - startMs).toBeLessThan(200);
    expect(storage.stats.downloadedBytes).toBe(80_000 + INDEXES.offset.length);
  });

  test.each([0, 1000, 8000])(
    'from many readers return correct data without exceeding a cache limit of %i bytes',
    async (cacheBytes) => {
      const { run, upload, readAll, fs, storage } = await setUp({ cacheBytes });
      const all: { segment: RemoteSegment; log: Buffer }[] = [];
      for (let number = 0; number < 20; number++) all.push(await upload(number, 5000 + 37 * number));
      const read = await run(Promise.all(all.map(({ segment }, at) => readAll(segment, 300 + 70 * at))));
      expect(read.map((bytes, at) => bytes.equals(all[at]!.log))).not.toContain(false);
      expect((await fs.stat(CACHE).catch(() => ({ size: 0 }))).size).toBeLessThanOrEqual(cacheBytes);
      await storage.close();
      expect([await fs.list('/data'), fs.openPaths]).toEqual([[], []]);
    },
  );

  test.each(['open', 'write', 'read'] as const)('succeed even if %s() fails on the cache file', async (operation) => {
    const { run, upload, readAll, fs, lines } = await setUp();
    const { segment, log } = await upload(1, 5000);
    fs.inject({ operation, code: 'EIO' });
    expect(await run(readAll(segment, 400))).toEqual(log);
    expect(lines).toEqual([expect.stringContaining('the remote segment cache is failing')]);
  });

  test('succeed again once a failed object store recovers', async () => {
    const { storage, run, upload, bucket } = await setUp();
    const { segment, log } = await upload(1, 500);
    bucket.faults.unreachable = true;
    await expect(run(storage.read(segment, 0, 1000))).rejects.toMatchObject({ kind: 'unreachable' });
    bucket.heal();
    expect(await run(storage.read(segment, 0, 1000))).toEqual(log);
  });
});

test('a segment with missing objects can still be deleted', async () => {
  const { storage, run, upload, bucket } = await setUp();
  const kept = await upload(1, 500);
  bucket.faults.capacityBytes = [...bucket.objects.values()].reduce((sum, { length }) => sum + length, 500);
  await expect(upload(2, 500)).rejects.toMatchObject({ kind: 'full' });
  const partial = { ...kept.segment, id: '2'.padStart(22, 'A'), startOffset: 2 };
  expect([...bucket.objects.keys()].some((key) => key.includes(partial.id))).toBe(true);
  await run(storage.delete(partial));
  expect([...bucket.objects.keys()].map((key) => key.includes(kept.segment.id))).toEqual([true, true, true]);
});
