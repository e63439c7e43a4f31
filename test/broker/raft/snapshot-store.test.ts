import { expect, it } from 'vitest';
import { SnapshotFiles } from '../../../src/broker/raft/snapshot-store.ts';
import { MemoryFileSystem } from '../../../src/common/platform/files/memory-file-system.ts';
import { seededRandom } from '../../../src/common/platform/random.ts';

it('a corrupt download does not become a snapshot', async () => {
  const fs = new MemoryFileSystem();
  await fs.makeDirectory('/metadata');
  const snapshots = await SnapshotFiles.open(fs, '/metadata', seededRandom(1));
  const download = await snapshots.create({ endOffset: 5, epoch: 1 });
  await download.append(Buffer.from('junk'));
  await expect(download.freeze(true)).rejects.toThrow("the leader's 00000000000000000005-0000000001.checkpoint");
  await SnapshotFiles.open(fs, '/metadata', seededRandom(1));
  expect(fs.startup.list('/metadata')).toEqual([]);
});
