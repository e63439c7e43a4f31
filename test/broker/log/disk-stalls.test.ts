import { expect, it } from 'vitest';
import { DiskStalls } from '../../../src/broker/log/directories/disk-stalls.ts';
import { WatchedFileSystem } from '../../../src/broker/log/directories/watched-file-system.ts';
import type { Clock } from '../../../src/common/platform/clock.ts';
import { MemoryFileSystem } from '../../../src/common/platform/files/memory-file-system.ts';
import { silentLogger } from '../../../src/common/platform/logging/logger.ts';
import { VirtualTime } from '../../support/virtual-time.ts';

const TIMEOUT_MS = 9000;

/** Two directories, with a file `/data/stuck` whose flushes hang until `release` is called. */
async function disks() {
  const time = new VirtualTime();
  let pausedMs = 0;
  const clock: Clock = {
    now: () => time.now() + pausedMs,
    monotonic: () => time.monotonic() + pausedMs,
    after: (delayMs, callback) => time.after(delayMs, callback),
    nextIteration: (callback) => time.nextIteration(callback),
  };

  let release = (): void => {};
  const released = new Promise<void>((resolve) => {
    release = resolve;
  });
  const below = new MemoryFileSystem({
    takeTime: async (operation, path) => (operation === 'sync' && path.endsWith('stuck') ? released : undefined),
  });

  const directories = ['/data', '/data2'];
  const stalls = new DiskStalls({ directories, timeoutMs: TIMEOUT_MS, clock, logger: silentLogger });
  const fs = new WatchedFileSystem(below, stalls);
  for (const directory of directories) await fs.makeDirectory(directory);
  const [stuck, sibling, elsewhere] = await Promise.all([
    fs.open('/data/stuck', { create: true }),
    fs.open('/data/sibling', { create: true }),
    fs.open('/data2/file', { create: true }),
  ]);

  /** Advances time by `seconds`, and calls `work` after each. */
  const everySecond = async (seconds: number, work: () => unknown): Promise<void> => {
    for (let second = 0; second < seconds; second++) {
      await time.advance(1000);
      await work();
    }
  };
  const pause = (ms: number): void => {
    pausedMs += ms;
  };
  return { time, stalls, stuck, sibling, elsewhere, release, everySecond, pause };
}

it('a directory is stalled from the timeout until its flush completes', async () => {
  const { time, stalls, stuck, release } = await disks();
  await time.advance(10 * TIMEOUT_MS);
  void stuck.sync();
  await time.advance(TIMEOUT_MS - 1);
  expect(stalls.directories).toEqual([]);
  await time.advance(500);
  expect(stalls.directories).toEqual(['/data']);
  release();
  await time.advance(500);
  expect(stalls.directories).toEqual([]);
});

it('a pause of the process does not count', async () => {
  const { time, stalls, stuck, pause } = await disks();
  void stuck.sync();
  pause(10 * TIMEOUT_MS);
  await time.advance(TIMEOUT_MS / 2);
  expect(stalls.isStalled).toBe(false);
  await time.advance(TIMEOUT_MS);
  expect(stalls.isStalled).toBe(true);
});

it('a long flush is no stall while other flushes complete', async () => {
  const { stalls, stuck, sibling, everySecond } = await disks();
  void stuck.sync();
  await everySecond(30, () => sibling.sync());
  expect(stalls.isStalled).toBe(false);
});

it('a long flush is no stall while large writes complete', async () => {
  const { stalls, stuck, sibling, everySecond } = await disks();
  void stuck.sync();
  await everySecond(30, () => sibling.write([Buffer.alloc(500_000)], 0));
  expect(stalls.isStalled).toBe(false);
});

it('neither small writes to the page cache nor flushes of another directory hide a stall', async () => {
  const { stalls, stuck, sibling, elsewhere, everySecond } = await disks();
  void stuck.sync();
  await everySecond(10, () => Promise.all([sibling.write([Buffer.alloc(1000)], 0), elsewhere.sync()]));
  expect(stalls.directories).toEqual(['/data']);
});

it('a stall lasts as long as the operation that began it', async () => {
  const { time, stalls, stuck, sibling, everySecond } = await disks();
  void stuck.sync();
  await time.advance(2 * TIMEOUT_MS);
  await everySecond(3, () => sibling.sync());
  expect(stalls.isStalled).toBe(true);
});

it('a directory takes no writes on the event loop while an operation is slow', async () => {
  const { time, stuck, sibling, elsewhere, release } = await disks();
  const record = [Buffer.from('record')];
  void stuck.sync();
  await time.advance(5);
  expect(sibling.writeSync(record, 0)).toBeUndefined();

  await time.advance(100);
  expect(sibling.writeSync(record, 6)).toBe('suspended');
  expect(await sibling.size()).toBe(6);
  expect(elsewhere.writeSync(record, 0)).toBeUndefined();

  release();
  await time.advance(1);
  expect(sibling.writeSync(record, 6)).toBeUndefined();
});
