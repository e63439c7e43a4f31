import { expect, test } from 'vitest';
import { IndexCache } from '../../../src/broker/log/segments/index-cache.ts';
import { OpenFiles } from '../../../src/broker/log/segments/open-files.ts';
import { Segment } from '../../../src/broker/log/segments/segment.ts';
import { MemoryFileSystem } from '../../../src/common/platform/files/memory-file-system.ts';
import { batch, DIRECTORY, NOW } from './fixture.ts';

test("a segment's max timestamp does not include writes that are still in flight", async () => {
  const fs = new MemoryFileSystem({ now: () => NOW });
  await fs.makeDirectory(DIRECTORY);
  const storage = { fs, indexes: new IndexCache(), files: new OpenFiles(10), directory: DIRECTORY };
  const segment = new Segment({ storage, baseOffset: 0, createdMs: NOW });
  await segment.activate();
  const bytes = batch(['x']);
  segment.stage(bytes.length, 0, NOW, 0);
  expect((await segment.largestTimestamp()).timestamp).toBe(-1);
  await segment.write([bytes], 0);
  segment.publish();

  for (const [offset, later] of [1, 2].entries()) segment.stage(bytes.length, offset + 1, NOW + later, 0);
  expect(await segment.largestTimestamp()).toEqual({ timestamp: NOW, offset: 0 });
  await segment.write([bytes, bytes], bytes.length);
  segment.publish();
  expect(await segment.largestTimestamp()).toEqual({ timestamp: NOW + 2, offset: 2 });
  await segment.close();
});

test.each(['remove', 'close'] as const)(
  'after %s() is called on a segment, a delayed read does not return bytes from the compacted segment that replaced it',
  async (end) => {
    const fs = new MemoryFileSystem({ now: () => NOW });
    await fs.makeDirectory(DIRECTORY);
    const storage = { fs, indexes: new IndexCache(), files: new OpenFiles(10), directory: DIRECTORY };
    const deleted = async (text: string): Promise<Segment> => {
      const segment = new Segment({ storage, baseOffset: 0, createdMs: NOW });
      await segment.write([Buffer.from(text)], 0);
      await segment.changeSuffix('.deleted');
      return segment;
    };
    const old = await deleted('old');
    await old[end]();
    const compacted = await deleted('new');
    await expect(old.fill(Buffer.alloc(3), 0)).rejects.toMatchObject({ code: 'ENOENT' });
    await compacted.close();
  },
);

test('flushing a deleted segment succeeds even if its files are replaced before the flush can open them', async () => {
  const fs = new MemoryFileSystem({ now: () => NOW });
  await fs.makeDirectory(DIRECTORY);
  const storage = { fs, indexes: new IndexCache(), files: new OpenFiles(10), directory: DIRECTORY };
  const old = new Segment({ storage, baseOffset: 0, createdMs: NOW });
  await old.write([Buffer.from('old')], 0);
  await old.changeSuffix('.deleted');
  await old.close();
  const compacted = new Segment({ storage, baseOffset: 0, createdMs: NOW });
  const [flushed] = await Promise.allSettled([old.sync(), compacted.changeSuffix('.deleted')]);
  expect(flushed.status).toBe('fulfilled');
});
