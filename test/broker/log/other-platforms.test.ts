/** Logs on the disks of Windows and macOS. `SAMSA_TEST_DISK` runs all other log tests on them too. */
import { describe, expect, it, onTestFinished } from 'vitest';
import { LogManager, type LogManagerOptions } from '../../../src/broker/log/directories/log-manager.ts';
import { defaultLogConfig, type LogConfig } from '../../../src/broker/log/log-config.ts';
import type { FileSystem } from '../../../src/common/platform/files/file-system.ts';
import { MemoryFileSystem } from '../../../src/common/platform/files/memory-file-system.ts';
import { PortableFileSystem } from '../../../src/common/platform/files/portable-file-system.ts';
import { silentLogger } from '../../../src/common/platform/logging/logger.ts';
import { CaseInsensitiveDisk } from '../../support/disk-profiles/case-insensitive-disk.ts';
import { NO_WAITS } from '../../support/disk-profiles/profiles.ts';
import { WindowsDisk } from '../../support/disk-profiles/windows-disk.ts';
import { SimulatedClock } from '../../support/simulated-clock.ts';
import { append, batch, NOW, TOPIC_ID, valuesIn } from './fixture.ts';

const ORDERS = { topic: 'orders', partition: 0 };
const TWIN = { topic: 'Orders', partition: 0 };
const OTHER_ID = 'q1Sh-9_ISia_zwGINzRvyQ';

/** Fails the test if a log directory goes offline. */
async function open(fs: FileSystem, config: Partial<LogConfig> = {}, options: Partial<LogManagerOptions> = {}) {
  const failures: string[] = [];
  onTestFinished(() => expect(failures).toEqual([]));
  return LogManager.open({
    dirs: ['/data'],
    fs,
    clock: new SimulatedClock(NOW),
    logger: silentLogger,
    configFor: () => ({ ...defaultLogConfig, ...config }),
    onDirectoryFailure: (_, error) => void failures.push(error.message),
    ...options,
  });
}

async function write(logs: LogManager, value: string, tp = ORDERS, topicId = TOPIC_ID): Promise<void> {
  const log = await logs.getOrCreate(tp, topicId);
  await append(log, batch([value]));
  log.updateHighWatermark(log.logEndOffset);
}

async function directoriesOf(fs: FileSystem): Promise<string[]> {
  return (await fs.list('/data')).filter(({ isDirectory }) => isDirectory).map(({ name }) => name);
}

describe('on Windows', () => {
  function windows(memory = new MemoryFileSystem()) {
    const disk = new WindowsDisk(memory);
    return { disk, fs: new PortableFileSystem(disk, NO_WAITS) };
  }

  it('deletes a log whose segment is open (KAFKA-1194)', async () => {
    const { fs } = windows();
    const logs = await open(fs);
    await write(logs, 'old');
    await logs.delete([ORDERS]);
    expect(await directoriesOf(fs)).toEqual([expect.stringMatching(/^orders-0\.\w{32}-delete$/)]);
    await write(logs, 'new', ORDERS, OTHER_ID);
    expect(await valuesIn(logs.get(ORDERS)!)).toEqual(['new']);
  });

  it('sets a stray log aside after recovery has opened it', async () => {
    const memory = new MemoryFileSystem();
    await write(await open(windows(memory).fs), 'old');
    memory.kill();
    const { fs } = windows(memory);
    await open(fs, {}, { topicName: () => undefined });
    expect(await directoriesOf(fs)).toEqual([expect.stringMatching(/^orders-0\.\w{32}-stray$/)]);
  });

  it('compacts a segment again before its previous version has been deleted', async () => {
    const segmentBytes = Math.floor(batch(['same']).length * 1.5);
    const logs = await open(windows().fs, {
      cleanupPolicy: new Set(['compact']),
      minCleanableDirtyRatio: 0,
      segmentBytes,
    });
    await write(logs, 'same');
    for (let round = 0; round < 3; round++) {
      await write(logs, 'same');
      expect(await logs.compact()).toBe(true);
      expect(await valuesIn(logs.get(ORDERS)!)).toEqual(['same', 'same']);
    }
  });

  it('appends to a log whose directory has just been renamed', async () => {
    const { fs } = windows();
    const logs = await open(fs);
    await write(logs, 'before');
    await logs.get(ORDERS)!.rename('/data/elsewhere');
    await write(logs, 'after');
    await logs.get(ORDERS)!.rename('/data/orders-0');
    await logs.close();
    expect(await valuesIn((await open(fs)).get(ORDERS)!)).toEqual(['before', 'after']);
  });

  it('writes a checkpoint that a virus scanner holds open', async () => {
    const { disk, fs } = windows();
    const logs = await open(fs);
    await write(logs, 'first');
    await logs.checkpointHighWatermarks();
    await write(logs, 'second');
    disk.hold('/data/replication-offset-checkpoint', 80);
    await logs.checkpointHighWatermarks();
    expect(String(await fs.readFile('/data/replication-offset-checkpoint'))).toContain('orders 0 2\n');
  });
});

describe('on a case-insensitive disk', () => {
  it('refuses a log whose name differs only in case, and keeps the first log intact', async () => {
    const fs = new CaseInsensitiveDisk(new MemoryFileSystem());
    const logs = await open(fs);
    await write(logs, 'first');
    await expect(write(logs, 'twin', TWIN, OTHER_ID)).rejects.toThrow(/same directory as orders-0.*case-insensitive/);
    await logs.delete([TWIN]);
    await logs.close();
    const log = (await open(fs)).get(ORDERS)!;
    expect([log.topicId, await valuesIn(log)]).toEqual([TOPIC_ID, ['first']]);
  });

  it('creates a log while its twin is being deleted', async () => {
    const fs = new CaseInsensitiveDisk(new MemoryFileSystem());
    const logs = await open(fs);
    await write(logs, 'first');
    await Promise.all([logs.delete([ORDERS]), write(logs, 'twin', TWIN, OTHER_ID)]);
    expect(await valuesIn(logs.get(TWIN)!)).toEqual(['twin']);
    expect(await directoriesOf(fs)).toContain('Orders-0');
  });
});

it('a new log never adopts a directory that has another topic ID', async () => {
  const fs = new MemoryFileSystem();
  const logs = await open(fs);
  await fs.makeDirectory('/data/orders-0');
  const metadata = `version: 0\ntopic_id: ${OTHER_ID}`;
  await fs.writeFile('/data/orders-0/partition.metadata', metadata);
  await expect(logs.getOrCreate(ORDERS, TOPIC_ID)).rejects.toThrow(`holds the log of topic ID ${OTHER_ID}`);
  expect(String(await fs.readFile('/data/orders-0/partition.metadata'))).toBe(metadata);
});
