import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { Archive, backupId, segmentKey } from '../../../src/admin/backup/archive.ts';
import { NodeFileSystem } from '../../../src/common/platform/files/node-file-system.ts';
import { seededRandom } from '../../../src/common/platform/random.ts';
import { DirectoryStore } from '../../../src/common/storage/directory-store.ts';
import { bytesSource, StoreError } from '../../../src/common/storage/store.ts';
import { fakeS3, listen, open } from '../../broker/tier/fake-s3.ts';

test('the index of a directory archive stays intact when several backups write it concurrently', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'samsa-backup-'));
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
  const archive = new Archive(new DirectoryStore(new NodeFileSystem(), directory, 'backups'));
  const indexes = [['a'], ['a', 'b'], ['a', 'b', 'c'], ['a', 'b', 'c', 'd']].map((ids) =>
    ids.map((_, at) => backupId(at)),
  );
  await Promise.all(indexes.map((backups) => archive.writeIndex({ clusterId: 'x', backups })));
  expect(indexes).toContainEqual((await archive.contents()).ids);
});

// On Windows, creating a link to a file needs a privilege, and Node cannot refuse to follow one.
test.skipIf(process.platform === 'win32')('links in a directory archive never lead to other files', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'samsa-backup-'));
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
  const root = join(directory, 'archive');
  const victim = join(directory, 'victim');
  mkdirSync(root);
  writeFileSync(victim, 'precious');
  for (const name of ['a.link', 'a.part', `a.${process.pid}-0.tmp`]) symlinkSync(victim, join(root, name));
  symlinkSync(directory, join(root, 'segments'));
  const store = new DirectoryStore(new NodeFileSystem(), root, 'backups');
  const source = bytesSource(Buffer.from('other'));
  const attempts = [
    () => store.put('a', source),
    () => store.put('a', source, { isShared: true }),
    () => store.put('segments/victim', source),
    () => store.delete('segments/victim'),
    () => store.list('segments/').next(),
    () => store.read('segments/victim'),
    () => store.read('a.link'),
  ];
  for (const attempt of attempts) {
    await expect(attempt()).rejects.toThrow(StoreError);
    expect(readFileSync(victim, 'utf8')).toBe('precious');
  }
});

test('an archive in S3 reads a segment that is larger than any other response may be', async () => {
  const { url, close } = await listen(fakeS3());
  const store = await open({ samsaRemoteStorageS3Endpoint: url });
  onTestFinished(() => {
    store.close();
    close();
  });
  const archive = new Archive(store);
  const { signal } = new AbortController();
  const partition = { topic: 'a', topicId: 'A'.repeat(22), partition: 0 };
  const bytes = Buffer.alloc(64 * 1024 ** 2 + 1, 'a pattern of 23 letters');
  const ports = { nowMs: 0, random: seededRandom(1), signal };
  const segment = await archive.writeSegment(partition, { startOffset: 0, nextOffset: 1, bytes }, ports);
  expect((await archive.readSegment(segmentKey(partition, segment), segment, signal)).equals(bytes)).toBe(true);
});
