import { expect, it } from 'vitest';
import { DiskSpace } from '../../../src/broker/log/directories/disk-space.ts';
import { MemoryFileSystem } from '../../../src/common/platform/files/memory-file-system.ts';
import { silentLogger } from '../../../src/common/platform/logging/logger.ts';
import { SimulatedClock } from '../../support/simulated-clock.ts';

const MIB = 1024 * 1024;

it.each([
  ['immediately if free space is low', 40 * MIB, 0],
  ['after ten seconds if there is plenty of free space', 400 * MIB, 10_000],
])('the file that reserves disk space is written %s', async (_, capacityBytes, delayMs) => {
  const fs = new MemoryFileSystem();
  fs.capacityBytes = capacityBytes;
  await fs.makeDirectory('/data');
  const clock = new SimulatedClock();
  const diskSpace = await DiskSpace.open('/data', { reserveBytes: MIB, fs, clock, logger: silentLogger });
  const hasReserve = async (): Promise<boolean> => {
    await diskSpace.check();
    return fs.exists('/data/.samsa-reserve');
  };
  if (delayMs > 0) {
    await clock.advance(delayMs - 1);
    expect(await hasReserve()).toBe(false);
    await clock.advance(1);
  }
  expect(await hasReserve()).toBe(true);
});

it('a log accepts appends again once a disk that was unwritable at startup becomes writable, even if the disk has no size limit', async () => {
  const fs = new MemoryFileSystem();
  await fs.makeDirectory('/data');
  const repair = fs.inject({ operation: 'write', code: 'ENOSPC' });
  const clock = new SimulatedClock();
  const diskSpace = await DiskSpace.open('/data', { reserveBytes: MIB, fs, clock, logger: silentLogger });
  diskSpace.start();
  await clock.advance(1000);
  expect(diskSpace.isFull).toBe(true);
  repair();
  await clock.advance(1000);
  expect(diskSpace.isFull).toBe(false);
  await diskSpace.stop();
});
