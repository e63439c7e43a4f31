import { expect, test } from 'vitest';
import { lockDirectories } from '../../../src/broker/log/directories/directory-lock.ts';
import { MemoryFileSystem } from '../../../src/common/platform/files/memory-file-system.ts';
import { silentLogger } from '../../../src/common/platform/logging/logger.ts';

test('either all log directories are locked or none are, and a crash leaves no stale lock', async () => {
  const fs = new MemoryFileSystem();
  const first = await lockDirectories(['/one', '/two', '/one'], fs, silentLogger);
  await expect(lockDirectories(['/three', '/two'], fs, silentLogger)).rejects.toThrow(
    '/two is in use by another broker, which has locked /two/.lock; stop it, or change log.dirs',
  );
  const third = await lockDirectories(['/three'], fs, silentLogger);
  await first.release();
  await (await lockDirectories(['/one', '/two'], fs, silentLogger)).release();
  fs.crash();
  expect(await fs.exists('/three/.lock')).toBe(true);
  await (await lockDirectories(['/three'], fs, silentLogger)).release();
  await third.release();
});

test('if a log directory cannot be locked because its disk has failed, it is reported and the other directories are still locked', async () => {
  const fs = new MemoryFileSystem();
  fs.inject({ operation: 'write', path: /^\/broken/, code: 'EROFS' });
  const { failed, release } = await lockDirectories(['/one', '/broken'], fs, silentLogger);
  expect([...failed.keys()]).toEqual(['/broken']);
  expect(failed.get('/broken')).toMatchObject({ code: 'EROFS' });
  await expect(lockDirectories(['/one'], fs, silentLogger)).rejects.toThrow('/one is in use');
  await release();
});
