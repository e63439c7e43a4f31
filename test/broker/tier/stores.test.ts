/**
 * Tests the contract that every object store must satisfy. Set `S3_ENDPOINT` to use a real S3 server instead of the
 * fake one, as `compat-tests/features/tiered-storage/` does.
 */
import { pathToFileURL } from 'node:url';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import { SystemClock } from '../../../src/common/platform/clock.ts';
import { MemoryFileSystem } from '../../../src/common/platform/files/memory-file-system.ts';
import { NodeFileSystem } from '../../../src/common/platform/files/node-file-system.ts';
import { temporaryDirectory } from '../../../src/common/platform/files/temporary-directory.ts';
import { seededRandom } from '../../../src/common/platform/random.ts';
import { bytesSource, type Source, type Store } from '../../../src/common/storage/store.ts';
import { SimulatedStore } from '../../support/simulated-store.ts';
import { VirtualTime } from '../../support/virtual-time.ts';
import { fakeS3, listen, open } from './fake-s3.ts';

const MIB = 1024 ** 2;
const text = (content: string): Source => bytesSource(Buffer.from(content));

async function listed(store: Store, prefix: string): Promise<string[]> {
  const found: string[] = [];
  for await (const { key, sizeBytes } of store.list(prefix)) found.push(`${key} ${sizeBytes}`);
  return found.sort();
}

const stores: Record<string, () => Promise<[Store, end: () => unknown]>> = {
  async 'a directory'() {
    const { path, remove } = await temporaryDirectory('samsa-store-');
    const samsaRemoteStorage = pathToFileURL(`${path}/new folder/`).href;
    return [await open({ samsaRemoteStorage }, { fs: new NodeFileSystem() }), remove];
  },
  async S3() {
    const { url, close } = await listen(fakeS3());
    return [await open({ samsaRemoteStorageS3Endpoint: process.env.S3_ENDPOINT ?? url }), close];
  },
  async 'the simulated store'() {
    const bucket = new SimulatedStore(seededRandom(1));
    bucket.faults.latencyMs = 0;
    return [bucket.connect(new SystemClock()), () => {}];
  },
};

describe.each(Object.keys(stores))('%s', (name) => {
  let store: Store;
  let end: () => unknown;
  beforeAll(async () => {
    [store, end] = await stores[name]!();
  });
  afterAll(async () => {
    store.close();
    await end();
  });
  const large = Buffer.alloc(2.5 * MIB, 'a pattern of 23 letters');

  test('reads objects and byte ranges, clamped to the end of the object', async () => {
    await store.put('r/t-_.1/0/a.log', text('0123456789'));
    const read = async (position: number, length: number) =>
      String(await store.read('r/t-_.1/0/a.log', { position, length }));
    expect(String(await store.read('r/t-_.1/0/a.log'))).toBe('0123456789');
    expect([await read(2, 3), await read(8, 5), await read(10, 1), await read(3, 0)]).toEqual(['234', '89', '', '']);
  });

  test('overwrites an object, even with an empty one', async () => {
    await store.put('again', text('long content'));
    await store.put('again', text(''));
    expect(await store.read('again')).toHaveLength(0);
  });

  test('writes a large object in chunks, at a throttled rate', async () => {
    const paced: number[] = [];
    await store.put('large', bytesSource(large), { pace: async (bytes) => void paced.push(bytes) });
    expect(paced).toEqual([MIB, MIB, MIB / 2]);
    expect((await store.read('large')).equals(large)).toBe(true);
  });

  test('writes an object that is large enough for a multipart upload', async () => {
    const content = Buffer.alloc(16 * MIB + 1, 'a pattern of 23 letters');
    await store.put('parts', bytesSource(content));
    expect((await store.read('parts')).equals(content)).toBe(true);
  });

  test('deletes objects, and ignores missing ones', async () => {
    await store.put('d/a', text('a'));
    for (const key of ['d/a', 'd/a', 'never/a']) await store.delete(key);
    await expect(store.read('d/a')).rejects.toMatchObject({ kind: 'missing' });
  });

  test('lists the objects whose keys start with a given prefix', async () => {
    for (const key of ['l/1/a', 'l/1/b', 'l/1/c/d', 'l/10/a', 'l/2/a']) await store.put(key, text(key));
    expect(await listed(store, 'l/1/')).toEqual(['l/1/a 5', 'l/1/b 5', 'l/1/c/d 7']);
    expect(await listed(store, 'l/1')).toEqual(['l/1/a 5', 'l/1/b 5', 'l/1/c/d 7', 'l/10/a 6']);
    expect(await listed(store, 'nothing/')).toEqual([]);
  });

  test('leaves nothing behind if a put is aborted or its source fails', async () => {
    const reason = new Error('stopped');
    const aborting = new AbortController();
    const pace = async (bytes: number) => (bytes < MIB ? aborting.abort(reason) : undefined);
    await expect(store.put('x/aborted', bytesSource(large), { signal: aborting.signal, pace })).rejects.toBe(reason);
    const read = (position: number) =>
      position === 0 ? Promise.resolve(large.subarray(0, MIB)) : Promise.reject(reason);
    await expect(store.put('x/failed', { sizeBytes: large.length, read })).rejects.toBe(reason);
    await expect(store.read('large', undefined, aborting.signal)).rejects.toBe(reason);
    expect(await listed(store, 'x/')).toEqual([]);
  });
});

describe('a directory store on a faulty disk', () => {
  const settings = { samsaRemoteStorage: 'file:///share/tier' };

  test('never leaves a partial object after a power failure, and keeps every object whose put has resolved', async () => {
    let hasEnded = false;
    for (let steps = 1; !hasEnded; steps++) {
      for (let seed = 0; seed < 5; seed++) {
        const fs = new MemoryFileSystem({ tracksDurability: true, random: seededRandom(seed) });
        const store = await open(settings, { fs });
        fs.powerOffAfter(steps);
        hasEnded = await store.put('t/0/a', text('x'.repeat(5000))).then(
          () => true,
          () => false,
        );
        fs.crash();
        expect(hasEnded ? [['t/0/a 5000']] : [['t/0/a 5000'], []]).toContainEqual(await listed(store, ''));
        await store.delete('t/0/a');
        expect(await fs.list('/share/tier/t/0').catch(() => [])).toEqual([]);
      }
    }
  });

  test('rejects a put if the stored file differs from the data that was written', async () => {
    const fs = new MemoryFileSystem();
    const rename = fs.rename.bind(fs);
    vi.spyOn(fs, 'rename').mockImplementation(async (from, to) => {
      await fs.writeFile(from, 'pay 900');
      await rename(from, to);
    });
    await expect((await open(settings, { fs })).put('a', text('pay 100'))).rejects.toThrow(
      'differ from what was written',
    );
  });

  test('fails with an error that suggests a fix when the disk is full', async () => {
    const fs = new MemoryFileSystem();
    fs.capacityBytes = 2;
    const message = 'cannot write a in file:///share/tier: ENOSPC. Free up space there, or shorten topic retention';
    await expect((await open(settings, { fs })).put('a', text('abc'))).rejects.toMatchObject({ kind: 'full', message });
  });
});

test.each([
  [{ bytesPerSecond: 1 }, 'done', 3010, true],
  [{ capacityBytes: 2 }, 'full', 5, false],
  [{ unreachable: true }, 'unreachable', 10_000, false],
  [{ lostBefore: 1 }, 'unreachable', 5, false],
  [{ lostAfter: 1 }, 'unreachable', 10, true],
])('a simulated put with %j has the outcome "%s" after %i ms', async (faults, outcome, afterMs, hasEffect) => {
  const time = new VirtualTime();
  const bucket = new SimulatedStore(seededRandom(1));
  Object.assign(bucket.faults, faults);
  const put = bucket.connect(time).put('a', text('abc'));
  const result = await time.finish(put, 60_000).then(
    () => 'done',
    ({ kind }) => kind,
  );
  expect([result, time.monotonic(), bucket.objects.has('a')]).toEqual([outcome, afterMs, hasEffect]);
});
