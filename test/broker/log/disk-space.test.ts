import { expect, it } from 'vitest';
import { DiskSpace } from '../../../src/broker/log/directories/disk-space.ts';
import { MemoryFileSystem } from '../../../src/common/platform/files/memory-file-system.ts';
import { silentLogger } from '../../../src/common/platform/logging/logger.ts';
import { SimulatedClock } from '../../support/simulated-clock.ts';

const MIB = 1024 * 1024;

it.each([
  ['immediately if free space is low', 400 * MIB, 0],
  ['after ten seconds if there is plenty of free space', 4000 * MIB, 10_000],
])('the file that reserves disk space gets its full size %s', async (_, capacityBytes, delayMs) => {
  const fs = new MemoryFileSystem();
  fs.capacityBytes = capacityBytes;
  await fs.makeDirectory('/data');
  const clock = new SimulatedClock();
  const diskSpace = await DiskSpace.open('/data', { reserveBytes: 8 * MIB, fs, clock, logger: silentLogger });
  const reservedBytes = async (): Promise<number> => {
    await diskSpace.check();
    return (await fs.stat('/data/.samsa-reserve')).size;
  };
  if (delayMs > 0) {
    await clock.advance(delayMs - 1);
    expect(await reservedBytes()).toBe(4 * MIB);
    await clock.advance(1);
  }
  expect(await reservedBytes()).toBe(8 * MIB);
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
