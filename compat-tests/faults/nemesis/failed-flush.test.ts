/**
 * Moves a log to a real ext4 file system whose thin-provisioned disk is briefly full, so that a flush fails. Linux then
 * keeps the records readable, but never writes them (docs/maintainers/storage.md). Needs root and loop devices.
 */
import assert from 'node:assert/strict';
import { mkdirSync, rmSync, statfsSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'vitest';
import { moveAcrossFailedFlush } from '../../../test/support/failed-flush.ts';
import { run } from '../../harness/install.ts';
import { prepareSandbox, scratch } from './machines.ts';

test('all records survive a failed flush during a move', async () => {
  prepareSandbox();
  const pool = join(scratch, 'pool');
  const healthy = join(scratch, 'healthy');
  const thin = join(scratch, 'thin');
  for (const path of [pool, healthy, thin]) mkdirSync(path);
  run('mount', ['-t', 'tmpfs', '-o', 'size=200m', 'none', pool]);
  const image = join(pool, 'disk.img');
  const filler = join(pool, 'filler');
  writeFileSync(image, '');
  truncateSync(image, 512 * 1024 ** 2);
  run('mkfs.ext4', ['-q', '-m', '0', '-b', '4096', '-E', 'nodiscard', image]);
  // Allocate the first block group, whose metadata must stay writable, and the journal.
  const journal = String(run('debugfs', ['-R', 'blocks <8>', image]))
    .trim()
    .split(/\s+/)
    .map(Number);
  run('fallocate', ['--length', '16MiB', image]);
  run('fallocate', ['--offset', String(journal[0]! * 4096), '--length', String(journal.length * 4096), image]);
  const mount = () => run('mount', ['-t', 'ext4', '-o', 'loop,noinit_itable', image, thin]);
  mount();

  const { written, read } = await moveAcrossFailedFlush(healthy, join(thin, 'logs'), {
    fill() {
      run('sync', ['-f', thin]);
      const { bavail, bsize } = statfsSync(pool);
      // Leave room for the small files that precede the records.
      run('fallocate', ['--length', String(bavail * bsize - 256 * 1024), filler]);
    },
    free: () => rmSync(filler),
    remount() {
      run('umount', [thin]);
      mount();
    },
  });
  assert.equal(read, written);
});
