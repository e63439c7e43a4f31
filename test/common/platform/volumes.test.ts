/** The real file system on volumes that are not a plain local disk. Node's own calls stand in for the volume. */
import { promises } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, expect, it, onTestFinished, vi } from 'vitest';
import { NodeFileSystem } from '../../../src/common/platform/files/node-file-system.ts';

afterEach(() => void vi.restoreAllMocks());

function failure(code: string, syscall: string, path: string): Error {
  return Object.assign(new Error(code), { code, syscall, path });
}

// Only Linux counts blocks in another unit than the one that Node reports.
it.runIf(process.platform === 'linux')('the size does not depend on the transfer size of virtiofs', async () => {
  const real = await promises.statfs(tmpdir());
  const { totalBytes } = await new NodeFileSystem().space(tmpdir());
  vi.spyOn(promises, 'statfs').mockResolvedValue({ ...real, bsize: 256 * real.bsize, blocks: 1000, bavail: 10 });
  const space = await new NodeFileSystem().space(tmpdir());
  expect(totalBytes).toBeGreaterThan(0);
  expect(space).toEqual({ totalBytes: 1000 * real.bsize, usableBytes: 10 * real.bsize });
});

it('a size of zero is unknown, but no free block is not', async () => {
  const real = await promises.statfs(tmpdir());
  const statfs = vi.spyOn(promises, 'statfs').mockResolvedValue({ ...real, blocks: 0, bavail: 0 });
  expect(await new NodeFileSystem().space(tmpdir())).toEqual({ totalBytes: -1, usableBytes: -1 });
  statfs.mockResolvedValue({ ...real, bavail: 0 });
  expect((await new NodeFileSystem().space(tmpdir())).usableBytes).toBe(0);
});

it.each(['EACCES', 'EPERM', 'EBUSY'])('a rename or removal that fails with %s is retried', async (code) => {
  const directory = await promises.mkdtemp(join(tmpdir(), 'samsa-volume-'));
  onTestFinished(() => promises.rm(directory, { recursive: true }));
  const fs = new NodeFileSystem();
  const path = join(directory, 'checkpoint');

  vi.spyOn(promises, 'rename').mockRejectedValueOnce(failure(code, 'rename', path));
  await fs.replaceFile(path, 'new');
  expect(String(await fs.readFile(path))).toBe('new');

  vi.spyOn(promises, 'rm').mockRejectedValueOnce(failure(code, 'unlink', path));
  await fs.remove(path);
  expect(await fs.list(directory)).toEqual([]);
});

// On Windows, a missing permission cannot be told from a sharing violation.
it.skipIf(process.platform === 'win32')('a rename in a directory that is not writable fails at once', async () => {
  const path = join(tmpdir(), 'samsa-no-such-directory', 'file');
  const rename = vi.spyOn(promises, 'rename').mockRejectedValue(failure('EACCES', 'rename', path));
  await expect(new NodeFileSystem().rename(path, `${path}.new`)).rejects.toMatchObject({ code: 'EACCES' });
  expect(rename).toHaveBeenCalledOnce();
});
