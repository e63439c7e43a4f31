import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { Archive, backupId } from '../../../src/admin/backup/archive.ts';
import { NodeFileSystem } from '../../../src/common/platform/files/node-file-system.ts';
import { DirectoryStore } from '../../../src/common/storage/directory-store.ts';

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
