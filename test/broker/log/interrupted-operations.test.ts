/** Crashes during maintenance work. Some of their effects only appear after a second restart. */
import { expect, it } from 'vitest';
import { dataSafetyProblems } from '../../../src/broker/health/data-safety.ts';
import { LogCopy } from '../../../src/broker/log/directories/log-copy.ts';
import type { LogManager, LogManagerOptions } from '../../../src/broker/log/directories/log-manager.ts';
import type { Log } from '../../../src/broker/log/log.ts';
import { MemoryFileSystem } from '../../../src/common/platform/files/memory-file-system.ts';
import { seededRandom } from '../../../src/common/platform/random.ts';
import {
  append,
  batch,
  drain,
  marker,
  NOW,
  produced,
  randomLatency,
  salvagePath,
  values,
  valuesIn,
} from './fixture.ts';
import { commit, DURABLE, open, SIZE, start, TP } from './restarts.ts';

const TWO_DISKS = { dirs: ['/data', '/other'] };

/** Starts or resumes copying the log to the second disk. */
async function beginMove(logs: LogManager): Promise<LogCopy> {
  const to = (await logs.futures.begin(TP, '/other'))!;
  const copy = new LogCopy({ from: logs.get(TP)!, to, throttle: async () => {}, signal: new AbortController().signal });
  await copy.approach();
  return copy;
}

async function move(logs: LogManager): Promise<Log> {
  const copy = await beginMove(logs);
  await logs.futures.swap(TP, { catchUp: () => copy.finish(), assign: async () => {}, onSwapped: () => {} });
  return logs.get(TP)!;
}

/** Aborts a producer's transaction, and returns the producers whose records a `read_committed` consumer would skip. */
async function abort(log: Log, producerId: number): Promise<number[] | undefined> {
  await append(log, marker('abort', producerId), 'coordinator');
  log.updateHighWatermark(log.logEndOffset);
  const read = await log.read(log.logStartOffset, { maxBytes: 9999, minOneMessage: true, isolation: 'lastStable' });
  return read.abortedTransactions?.map((aborted) => aborted.producerId);
}

it.each([1, 2, 3, 4, 5])('producer state survives a power failure during shutdown (seed %i)', async (seed) => {
  for (let step = 1, isDone = false; !isDone; step++) {
    const fs = new MemoryFileSystem({ tracksDurability: true, random: seededRandom(seed) });
    const first = await start(fs, DURABLE);
    await append(first.log, produced(7, 0, ['once']));
    await first.log.appendAsFollower(produced(8, 0, ['aborted'], { isTransactional: true, baseOffset: 1 }));
    fs.powerOffAfter(step);
    await Promise.allSettled([first.logs.close()]);
    isDone = !fs.isPoweredOff;
    fs.crash();
    for (let restart = 0; restart < 2; restart++) await (await start(fs, DURABLE)).logs.close();
    const { log } = await start(fs, DURABLE);
    expect(await append(log, produced(7, 0, ['once'])), `step ${step}`).toMatchObject({ isDuplicate: true });
    expect(await abort(log, 8), `step ${step}`).toEqual([8]);
  }
});

it('truncation keeps a transaction open if the log starts in the middle of its batch', async () => {
  const { log } = await start(new MemoryFileSystem());
  await log.appendAsFollower(produced(8, 0, ['deleted', 'aborted'], { isTransactional: true }));
  await commit(log, ['truncated']);
  log.incrementLogStartOffset(1);
  await log.truncateTo(2);
  expect(await abort(log, 8)).toEqual([8]);
});

it('a re-created log accepts no records until the old log start offset has left the checkpoint', async () => {
  const fs = new MemoryFileSystem();
  const { logs, log } = await start(fs, DURABLE);
  await commit(log, values('v', 10));
  log.incrementLogStartOffset(5);
  await logs.checkpointOffsets();
  const replaceFile = fs.replaceFile.bind(fs);
  fs.replaceFile = (path, data) => (path.includes('log-start') ? new Promise(() => {}) : replaceFile(path, data));
  void logs.delete([TP]);
  await drain();
  const acknowledged: string[] = [];
  void logs.getOrCreate(TP, 'AFPpPkkETgKu4FkSwtEJAA').then(async (created) => {
    await commit(created, ['new']);
    acknowledged.push('new');
  });
  await drain();
  fs.kill();
  fs.replaceFile = replaceFile;
  const { log: recovered } = await start(fs);
  expect([recovered.logStartOffset, await valuesIn(recovered)]).toEqual([0, acknowledged]);
});

it('a power failure loses nothing after a policy change has aborted the first compaction', async () => {
  const fs = new MemoryFileSystem({ tracksDurability: true });
  const { logs, log } = await start(fs, { ...DURABLE, segmentBytes: SIZE * 2, cleanupPolicy: new Set(['compact']) });
  await commit(log, ['v0', 'v1', 'v1', 'v2', 'v3', 'v4', 'v5']);
  const rename = fs.rename.bind(fs);
  fs.rename = (from, to) => {
    if (from.endsWith('.log.swap')) log.updateConfig({ ...log.config, cleanupPolicy: new Set(['delete']) });
    return rename(from, to);
  };
  await logs.compact();
  fs.crash();
  expect(await valuesIn((await start(fs)).log)).toEqual(values('v', 6));
});

it('flushed records survive a power failure after retention has deleted a segment that was just rolled', async () => {
  for (let seed = 1; seed <= 30; seed++) {
    const takeTime = randomLatency(seed);
    const fs = new MemoryFileSystem({ tracksDurability: true, random: seededRandom(seed), takeTime });
    const { logs, log } = await start(fs, { segmentBytes: SIZE * 2, retentionBytes: SIZE });
    await commit(log, Array(20).fill('v0'));
    await drain();
    await logs.checkpointOffsets();
    await commit(log, ['v1']);
    await log.deleteOldSegments();
    await drain();
    await commit(log, ['v2']);
    await log.flush();
    fs.crash();
    expect(await valuesIn((await start(fs)).log), `seed ${seed}`).toContain('v2');
  }
});

it('a crash during truncation leaves no stale leader epoch', async () => {
  const at = (baseOffset: number, partitionLeaderEpoch: number) => batch(['v'], { baseOffset, partitionLeaderEpoch });
  for (let step = 1, isDone = false; !isDone; step++) {
    const fs = new MemoryFileSystem();
    const first = await start(fs);
    await first.log.appendAsFollower(Buffer.concat([at(0, 0), at(1, 1)]));
    await first.log.flush();
    fs.powerOffAfter(step);
    await Promise.allSettled([first.log.truncateTo(1)]);
    isDone = !fs.isPoweredOff;
    fs.crash();
    const second = await start(fs);
    await second.log.truncateTo(1);
    await second.log.appendAsFollower(Buffer.concat([at(1, 0), at(2, 0)]));
    const killed = new MemoryFileSystem();
    killed.copyFrom(fs);
    await second.logs.close();
    for (const disk of [fs, killed]) expect((await start(disk)).log.latestEpoch(), `step ${step}`).toBe(0);
  }
});

it('a log that recovery has reset to its start offset does not reuse offsets after another restart', async () => {
  // This power failure loses every unflushed write.
  const fs = new MemoryFileSystem({ tracksDurability: true, random: { ...seededRandom(1), float: () => 0.999 } });
  const { logs, log } = await start(fs);
  await commit(log, values('v', 8));
  await log.flush();
  await commit(log, values('w', 2));
  log.incrementLogStartOffset(10);
  await logs.checkpointOffsets();
  fs.crash();
  await (await start(fs)).logs.close();
  expect((await start(fs)).log.logEndOffset).toBe(10);
});

it('a move between log directories keeps all records after a crash while its copy was being restarted', async () => {
  const config = { segmentBytes: SIZE * 2 };
  for (let step = 1, isDone = false; !isDone; step++) {
    const fs = new MemoryFileSystem();
    const { logs, log } = await start(fs, config, TWO_DISKS);
    const copy = await beginMove(logs);
    for (const value of values('v', 6)) {
      await commit(log, [value]);
      await copy.approach();
    }
    await log.truncateTo(5);
    await drain();
    fs.powerOffAfter(step);
    await Promise.allSettled([copy.approach()]);
    await drain();
    isDone = !fs.isPoweredOff;
    fs.crash();
    const moved = await move(await open(fs, config, TWO_DISKS));
    expect(await valuesIn(moved), `step ${step}`).toEqual(values('v', 5));
  }
});

it('a log that was set aside after a crash still hides aborted records once it is restored', async () => {
  const fs = new MemoryFileSystem();
  const first = await start(fs);
  await first.log.appendAsFollower(produced(8, 0, ['aborted'], { isTransactional: true }));
  await first.logs.close();
  await abort((await start(fs)).log, 8);
  fs.kill();
  await (await open(fs, {}, { topicName: () => undefined })).close();
  const metadata = {
    directoryIds: new Map([['/data', 'disk']]),
    topicName: () => TP.topic,
    assignedDirectory: () => 'disk',
  };
  const { log } = await start(fs, {}, metadata);
  log.updateHighWatermark(log.logEndOffset);
  const read = await log.read(0, { maxBytes: 9999, minOneMessage: true, isolation: 'lastStable' });
  expect(await valuesIn(log)).toEqual(['aborted']);
  expect(read.abortedTransactions).toMatchObject([{ producerId: 8 }]);
});

it('a leader epoch whose records were lost does not return after another crash', async () => {
  const fs = new MemoryFileSystem();
  const at = (baseOffset: number, partitionLeaderEpoch: number) => batch(['v0'], { baseOffset, partitionLeaderEpoch });
  const { log } = await start(fs);
  await log.appendAsFollower(Buffer.concat([at(0, 0), at(1, 0), at(2, 2)]));
  await log.flush();
  // Kill the broker between truncating the segment and rewriting the epochs.
  const heal = fs.inject({ operation: 'write', path: /leader-epoch/, code: 'EIO' });
  await Promise.allSettled([log.truncateTo(1)]);
  fs.kill();
  heal();
  await (await start(fs)).log.appendAsFollower(Buffer.concat([at(1, 1), at(2, 1)]));
  fs.kill();
  expect((await start(fs)).log.endOffsetForEpoch(0)).toEqual({ leaderEpoch: 0, endOffset: 1 });
});

it('leader epochs that were rebuilt from the log survive a crash', async () => {
  const fs = new MemoryFileSystem();
  const { logs, log } = await start(fs, { segmentBytes: SIZE });
  for (const epoch of [0, 1, 2]) await append(log, batch(['v0']), 'client', epoch);
  await logs.close();
  await fs.writeFile(`${log.directory}/leader-epoch-checkpoint`, '');
  await start(fs);
  fs.kill();
  expect((await start(fs)).log.leaderEpochs).toEqual(log.leaderEpochs);
});

it('a power failure leaves no hole in a moved log that was once compacted', async () => {
  const config = { segmentBytes: SIZE * 2 };
  for (let seed = 1; seed <= 30; seed++) {
    const fs = new MemoryFileSystem({ tracksDurability: true, random: seededRandom(seed) });
    const first = await start(fs, { ...config, cleanupPolicy: new Set(['compact']) }, TWO_DISKS);
    await commit(first.log, values('v', 3));
    await first.logs.compact();
    await first.logs.close();
    const moved = await move(await open(fs, config, TWO_DISKS));
    await drain();
    // Stall the background work that follows a roll.
    const writeFile = fs.writeFile.bind(fs);
    fs.writeFile = (path, ...rest) => (path.endsWith('.index') ? new Promise(() => {}) : writeFile(path, ...rest));
    await commit(moved, ['v3', 'v4']);
    fs.crash();
    fs.writeFile = writeFile;
    const { log } = await start(fs, config, TWO_DISKS);
    expect(await valuesIn(log), `seed ${seed}`).toEqual(values('v', log.logEndOffset));
  }
});

it('a crash does not reopen a transaction from before a tiered log was reset', async () => {
  const config = {
    tiering: { isCopying: true, localRetentionMs: -1, localRetentionBytes: -1, copyLagMs: 0, copyLagBytes: 0 },
  };
  const fs = new MemoryFileSystem();
  const first = await start(fs, config);
  await first.log.appendAsFollower(produced(8, 0, ['expired'], { isTransactional: true }));
  await first.logs.close();
  await (await start(fs, config)).log.truncateFullyAndStartAt(10);
  fs.kill();
  const { log } = await start(fs, config);
  await commit(log, ['new']);
  expect(log.lastStableOffset).toBe(11);
});

it('retention needs no free space to delete sealed segments after a crash', async () => {
  const fs = new MemoryFileSystem();
  const config = { segmentBytes: SIZE * 2, retentionBytes: SIZE };
  await commit((await start(fs, config)).log, values('v', 5));
  await drain();
  fs.kill();
  const { log } = await start(fs, config);
  log.updateHighWatermark(log.logEndOffset);
  fs.capacityBytes = 1;
  expect(await log.deleteOldSegments()).toBe(2);
});

it('discarding a stale copy keeps the checkpoints of the current log in the same directory', async () => {
  const fs = new MemoryFileSystem();
  const { logs, log } = await start(fs);
  await commit(log, ['deleted', 'kept']);
  log.incrementLogStartOffset(1);
  await logs.close();
  const stale = `${log.directory}.${'0'.repeat(32)}-future`;
  await fs.makeDirectory(stale);
  await fs.writeFile(`${stale}/partition.metadata`, await fs.readFile(`${log.directory}/partition.metadata`));
  await start(fs);
  fs.kill();
  expect(await valuesIn((await start(fs)).log)).toEqual(['kept']);
});

it('new records do not count as flushed after recovery has truncated a log below its recovery point', async () => {
  const fs = new MemoryFileSystem();
  const { logs, log } = await start(fs);
  await commit(log, values('v', 5));
  await logs.close();
  const path = `${log.directory}/00000000000000000000.log`;
  await fs.writeFile(path, (await fs.readFile(path)).subarray(0, SIZE * 2 + 9));
  await commit((await start(fs)).log, values('w', 3));
  fs.kill();
  expect((await start(fs)).log.recoveryPoint).toBeLessThanOrEqual(2);
});

/** Starts with a log on the first of two disks that has saved its truncated record `cut` to a file. */
async function startTruncated(fs: MemoryFileSystem, isLoss = false, options: Partial<LogManagerOptions> = {}) {
  const started = await start(fs, {}, { ...TWO_DISKS, ...options });
  await commit(started.log, ['kept', 'cut']);
  await started.log.truncateTo(1, { reason: 'of a test', isLoss });
  if (!isLoss) await fs.setModifiedMs(salvagePath(1), 1000);
  return started;
}

function savedIn({ startup }: MemoryFileSystem): string[] {
  const paths = TWO_DISKS.dirs.flatMap((logDir) => startup.list(logDir).map(({ name }) => `${logDir}/${name}`));
  return paths.filter((path) => path.includes('.salvage')).map((path) => String(startup.readFile(path)));
}

it('a move keeps truncated records, which still expire by their age and only in the ISR', async () => {
  const fs = new MemoryFileSystem({ now: () => NOW });
  let isInSync = false;
  const { logs } = await startTruncated(fs, false, { isInSync: () => isInSync });
  await move(logs);
  await logs.checkSavedFiles();
  expect(savedIn(fs)).toEqual([expect.stringContaining('cut')]);
  isInSync = true;
  await logs.checkSavedFiles();
  expect(savedIn(fs)).toEqual([]);
});

it('truncated records survive a power failure at any step of a move', async () => {
  for (let step = 1, isDone = false; !isDone; step++) {
    const fs = new MemoryFileSystem({ tracksDurability: true, random: seededRandom(step) });
    const first = await startTruncated(fs);
    fs.powerOffAfter(step);
    await move(first.logs).catch(() => {});
    isDone = !fs.isPoweredOff;
    fs.crash();
    const again = await start(fs, {}, TWO_DISKS);
    if (!again.log.directory.startsWith('/other')) await move(again.logs);
    expect(savedIn(fs), `step ${step}`).toContainEqual(expect.stringContaining('cut'));
  }
});

it('the removal of a duplicate log keeps its truncated records', async () => {
  const fs = new MemoryFileSystem();
  await (await startTruncated(fs)).logs.close();
  await fs.makeDirectory('/other/orders-0');
  for (const { name } of await fs.list('/data/orders-0')) {
    await fs.writeFile(`/other/orders-0/${name}`, await fs.readFile(`/data/orders-0/${name}`));
  }
  await fs.writeFile(salvagePath(1, 'spare', '/other'), 'only copy');
  await start(fs, {}, TWO_DISKS);
  expect(savedIn(fs)).toEqual([expect.stringContaining('cut'), 'only copy']);
});

it.each([1, 2, 3, 4, 5, 6, 7, 8, 9, 10])(
  'a power failure does not let a removed duplicate undo a truncation (seed %i)',
  async (seed) => {
    const fs = new MemoryFileSystem({ tracksDurability: true, random: seededRandom(seed) });
    const first = await start(fs, {}, TWO_DISKS);
    await commit(first.log, ['kept', 'diverged']);
    await first.log.flush();
    await first.logs.checkpointHighWatermarks();
    fs.kill();
    await fs.makeDirectory('/other/orders-0');
    for (const { name } of await fs.list('/data/orders-0')) {
      await fs.replaceFile(`/other/orders-0/${name}`, await fs.readFile(`/data/orders-0/${name}`));
    }
    await fs.syncDirectory('/other');
    const { log } = await start(fs, {}, TWO_DISKS);
    expect(log.directory).toBe('/data/orders-0');
    await log.truncateTo(1);
    fs.crash();
    expect(await valuesIn((await start(fs, {}, TWO_DISKS)).log)).toEqual(['kept']);
  },
);

it.each([
  ['moved', move],
  ['removed', (logs: LogManager) => logs.delete([TP])],
])('health reports the lost records of a %s log, also after a restart', async (_, leave) => {
  const fs = new MemoryFileSystem();
  const problemsOf = (logs: LogManager) => dataSafetyProblems({ logs, expiryClock: { jump: undefined } });
  const { logs } = await startTruncated(fs, true);
  await leave(logs);
  expect(problemsOf(logs)).toEqual([expect.stringContaining('.log.salvage')]);
  await logs.close();
  const again = await open(fs, {}, TWO_DISKS);
  await drain();
  expect(problemsOf(again)).toEqual([expect.stringContaining('.log.salvage')]);
});

/** A disk on which the flushes of some files can be delayed. */
function diskWithSlow(files: RegExp, seed: number) {
  let delay: Promise<void> | undefined;
  const fs = new MemoryFileSystem({
    tracksDurability: true,
    random: seededRandom(seed),
    takeTime: async (operation, path) => (operation === 'sync' && files.test(path) ? delay : undefined),
  });
  /** Returns a function that ends the delay. */
  function slowDown(): () => void {
    let resume = (): void => {};
    delay = new Promise((resolve) => (resume = resolve));
    return resume;
  }
  return { fs, slowDown };
}

it.each([1, 2, 3, 4, 5, 6])(
  'a preallocated segment that rolls during a flush loses nothing (seed %i)',
  async (seed) => {
    const { fs, slowDown } = diskWithSlow(/0\.log$/, seed);
    const config = { segmentBytes: 3 * SIZE - 1, preallocate: true };
    const { log } = await start(fs, config);
    await commit(log, ['v0', 'v1']);
    const resume = slowDown();
    const flushing = log.flush();
    await drain();
    const rolling = commit(log, ['v2']);
    await drain();
    resume();
    await Promise.all([flushing, rolling, drain()]);
    await log.flush();
    fs.crash();
    expect(await valuesIn((await start(fs, config)).log)).toEqual(['v0', 'v1', 'v2']);
  },
);

it('records that a crash brings back from below the log start offset still have their leader epochs', async () => {
  const { fs, slowDown } = diskWithSlow(/samsa-manifest/, 1);
  const { logs, log } = await start(fs);
  for (const epoch of [0, 1, 2]) await append(log, batch(['v0']), 'client', epoch);
  log.updateHighWatermark(3);
  await log.flush();
  await logs.checkpointOffsets();
  slowDown();
  log.incrementLogStartOffset(2);
  void log.flush();
  await drain();
  fs.crash();
  const { log: recovered } = await start(fs);
  expect([recovered.logStartOffset, recovered.epochForOffset(0), recovered.epochForOffset(1)]).toEqual([0, 0, 1]);
});

it('a resumed move does not keep truncated records whose offsets are now a gap', async () => {
  const fs = new MemoryFileSystem();
  const config = { cleanupPolicy: new Set(['compact'] as const) };
  const { logs, log } = await start(fs, config, TWO_DISKS);
  await commit(log, ['kept', 'cut']);
  await beginMove(logs);
  await log.truncateTo(1);
  await log.appendAsFollower(batch(['new'], { baseOffset: 2, partitionLeaderEpoch: 1 }));
  fs.kill();
  expect(await valuesIn(await move(await open(fs, config, TWO_DISKS)))).toEqual(['kept', 'new']);
});

it('a moved log keeps a leader epoch whose batches compaction has removed', async () => {
  const fs = new MemoryFileSystem();
  const config = { segmentBytes: SIZE, cleanupPolicy: new Set(['compact'] as const) };
  const { logs, log } = await start(fs, config, TWO_DISKS);
  for (const [epoch, value] of ['v0', 'v1', 'v1', 'v2'].entries()) await append(log, batch([value]), 'client', epoch);
  log.updateHighWatermark(4);
  await logs.compact();
  expect(await valuesIn(await move(logs))).toEqual(['v0', 'v1', 'v2']);
  fs.kill();
  expect((await start(fs, config, TWO_DISKS)).log.endOffsetForEpoch(1)).toEqual({ leaderEpoch: 1, endOffset: 2 });
});
