/** Counts the flushes of a real disk. On macOS, a full flush can take 20 ms, and a plain one hardly any time. */
import { fsync } from 'node:fs';
import { cp, mkdtemp, open as openPath, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { promisify } from 'node:util';
import { describe, expect, it, onTestFinished } from 'vitest';
import type { LogManager } from '../../../src/broker/log/directories/log-manager.ts';
import { MemoryFileSystem } from '../../../src/common/platform/files/memory-file-system.ts';
import { NodeFileSystem } from '../../../src/common/platform/files/node-file-system.ts';
import { type Flush, plainFlush, sharedFlush } from '../../../src/common/platform/files/shared-flush.ts';
import { append, batch, TOPIC_ID, valuesIn } from './fixture.ts';
import { DURABLE, open } from './restarts.ts';

const PARTITIONS = Array.from({ length: 50 }, (_, partition) => ({ topic: 'orders', partition }));
const FLUSHES_WANTED = 60;

/** Resolves once no file operation is in progress, which emulates a flush that takes longer than all of them. */
async function untilIdle() {
  const isBusy = () => process.getActiveResourcesInfo().some((name) => /^(FSReq|CloseReq|FileHandle)/.test(name));
  for (let idle = 0; idle < 3; idle = isBusy() ? 0 : idle + 1) await setImmediate();
}

async function temporaryDirectory() {
  const directory = await mkdtemp(join(tmpdir(), 'samsa-flushes-'));
  onTestFinished(() => rm(directory, { recursive: true, force: true }));
  return directory;
}

/** Returns the full flushes of the first records, of those after a restart, of a shutdown, and of a start after a kill. */
async function countFlushes(flushWith: (full: Flush) => Flush) {
  const directory = await temporaryDirectory();
  const killed = await temporaryDirectory();
  let flushes = 0;
  const full = () => {
    flushes++;
    return untilIdle();
  };
  const count = async (work: () => Promise<unknown>) => {
    flushes = 0;
    await work();
    return flushes;
  };
  const fs = new NodeFileSystem({ flush: flushWith(full) });
  // Like macOS, flush after each write to the journal, and never flush the whole disk.
  const openFile = fs.open.bind(fs);
  fs.open = async (path, options) => {
    const file = await openFile(path, { ...options, durable: false });
    const write = file.write.bind(file);
    if (options?.durable) file.write = (...args) => write(...args).then(() => file.sync());
    return file;
  };
  fs.diskFlusher = async () => undefined;

  const start = (dir = directory) => open(new MemoryFileSystem(), DURABLE, { fs, dirs: [dir], recoveryParallelism: 2 });
  const appendToAll = (logs: LogManager) => Promise.all([...logs.all()].map((log) => append(log, batch(['x']))));
  const first = await start();
  for (const partition of PARTITIONS) await first.getOrCreate(partition, TOPIC_ID);
  const firstRecords = await count(() => appendToAll(first));
  const shutdown = await count(() => first.close());
  const second = await start();
  const afterRestart = await count(() => appendToAll(second));
  for (const log of second.all()) expect(await valuesIn(log)).toEqual(['x', 'x']);
  // The copy is what a kill would leave.
  await cp(directory, killed, { recursive: true });
  await second.close();

  flushes = 0;
  const third = await start(killed);
  const afterKill = flushes;
  for (const log of third.all()) expect(await valuesIn(log)).toEqual(['x', 'x']);
  await third.close();
  return { firstRecords, afterRestart, shutdown, afterKill };
}

describe('a durable broker with 50 partitions', () => {
  it('needs fewer than 60 full flushes on macOS for the first records, after a restart or a kill, and to shut down', async () => {
    const counts = await countFlushes((full) => sharedFlush({ plain: async () => {}, full }));
    for (const flushes of Object.values(counts)) expect(flushes).toBeLessThan(FLUSHES_WANTED);
  });

  it('needs fewer than 60 flushes for the first records and after a restart, even if flushes are not shared', async () => {
    const { firstRecords, afterRestart } = await countFlushes((full) => full);
    expect(Math.max(firstRecords, afterRestart)).toBeLessThan(FLUSHES_WANTED);
  });
});

describe('a shared flush', () => {
  function held() {
    const events: string[] = [];
    const fulls: { resolve: () => void; reject: (error: Error) => void }[] = [];
    const flush = sharedFlush({
      plain: async () => void events.push('plain'),
      full: () => new Promise((resolve, reject) => events.push('full') && fulls.push({ resolve, reject })),
    });
    // Any descriptor will do, as long as all are on one device.
    const start = (name: string) => flush(process.stderr.fd).then(() => events.push(name));
    return { events, fulls, start };
  }

  it('completes only after a full flush that began after its plain flush', async () => {
    const { events, fulls, start } = held();
    const all = Promise.all([start('a'), start('b'), start('c')]);
    await setImmediate();
    fulls[0]!.resolve();
    await setImmediate();
    expect(events.toSorted()).toEqual(['a', 'full', 'full', 'plain', 'plain']);
    fulls[1]!.resolve();
    await all;
    expect(events.slice(-2)).toEqual(['b', 'c']);
  });

  it('fails for everyone who has relied on a full flush that failed', async () => {
    const { fulls, start } = held();
    const outcomes = Promise.allSettled([start('a'), start('b'), start('c')]);
    await setImmediate();
    fulls[0]!.resolve();
    await setImmediate();
    fulls[1]!.reject(new Error('EIO'));
    expect((await outcomes).map(({ status }) => status)).toEqual(['fulfilled', 'rejected', 'rejected']);
  });

  it('accepts the plain flushes of a thousand partitions at once', async () => {
    const file = await openPath(join(await temporaryDirectory(), 'segment'), 'w');
    onTestFinished(() => file.close());
    const flush = plainFlush(promisify(fsync));
    const outcomes = await Promise.allSettled(Array.from({ length: 1000 }, () => flush(file.fd)));
    expect(outcomes.filter(({ status }) => status === 'rejected')).toEqual([]);
  });

  it('reports the failure of a plain flush', async () => {
    await expect(plainFlush(promisify(fsync))(1_000_000)).rejects.toThrow(/EIO|EBADF/);
  });
});
