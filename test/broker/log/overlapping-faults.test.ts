/** Faults that need two things at once: a race between two operations, or a crash and a damaged file. */
import { describe, expect, it } from 'vitest';
import { batches } from '../../../protocol/records/batch.ts';
import { buildBatch } from '../../../protocol/records/builder.ts';
import { encodeProducerSnapshot } from '../../../src/broker/log/appends/producer-snapshot.ts';
import { ProducerState } from '../../../src/broker/log/appends/producer-state.ts';
import type { LogManager } from '../../../src/broker/log/directories/log-manager.ts';
import type { Log } from '../../../src/broker/log/log.ts';
import type { LogConfig } from '../../../src/broker/log/log-config.ts';
import type { RemotePart } from '../../../src/broker/log/remote-part.ts';
import { MemoryFileSystem } from '../../../src/common/platform/files/memory-file-system.ts';
import { WriteBatch } from '../../../src/common/platform/files/write-batch.ts';
import { seededRandom } from '../../../src/common/platform/random.ts';
import { SimulatedClock } from '../../support/simulated-clock.ts';
import { append, batch, DIRECTORY, drain, NOW, produced, TOPIC_ID, values, valuesIn } from './fixture.ts';
import { commit, DURABLE, open, SIZE, start, TP } from './restarts.ts';

const SMALL = { segmentBytes: SIZE * 2 };
const COMPACT = { ...SMALL, cleanupPolicy: new Set(['compact'] as const) };
const TIERED = {
  ...SMALL,
  tiering: { isCopying: true, localRetentionMs: -1, localRetentionBytes: SIZE, copyLagMs: 0, copyLagBytes: 0 },
};
/** Local retention calls nothing else. */
const REMOTE: Pick<RemotePart, 'copiedUntil'> = { copiedUntil: () => 6 };
const FIRST_SEGMENT = `${DIRECTORY}/00000000000000000000.log`;
const SECOND_SEGMENT = `${DIRECTORY}/00000000000000000002.log`;
const MANIFEST = `${DIRECTORY}/.samsa-manifest`;
/** Blocking this stalls the flush that follows a roll. */
const INDEX_WRITE = /^write .*\.index$/;

/** An in-memory file system that can block I/O. An operation that is still blocked at a crash never completes. */
function newDisk(seed = 1) {
  let blocked: { readonly pattern: RegExp; readonly until: Promise<void> } | undefined;
  const fs = new MemoryFileSystem({
    tracksDurability: true,
    random: seededRandom(seed),
    takeTime: async (operation, path) => (blocked?.pattern.test(`${operation} ${path}`) ? blocked.until : undefined),
  });
  return {
    fs,
    /** Blocks the operations that match `operation path`, and returns a function that releases them. */
    block(pattern: RegExp): () => void {
      let release = (): void => {};
      blocked = { pattern, until: new Promise((resolve) => (release = resolve)) };
      return release;
    },
    async crash(how: 'crash' | 'kill' = 'crash'): Promise<void> {
      await drain();
      blocked = undefined;
      fs[how]();
    },
    async shorten(path: string, bytes: number): Promise<void> {
      await fs.writeFile(path, (await fs.readFile(path)).subarray(0, bytes), { sync: true });
    },
  };
}

const at = (baseOffset: number, partitionLeaderEpoch: number) => batch(['v0'], { baseOffset, partitionLeaderEpoch });

describe.each<[string, (logs: LogManager, log: Log) => Promise<unknown>]>([
  ['a manifest write', (_, log) => log.saveManifest()],
  ['the start of a compaction', (logs) => logs.compact()],
])('after a change to compaction and %s', (_, proceed) => {
  it('a lost write is not taken for a gap', async () => {
    for (let seed = 1; seed <= 15; seed++) {
      const { fs, block, crash } = newDisk(seed);
      const { logs, log } = await start(fs, SMALL);
      block(INDEX_WRITE);
      await commit(log, values('v', 9));
      log.updateConfig({ ...log.config, ...COMPACT });
      void proceed(logs, log);
      await crash();
      const { log: recovered } = await start(fs, COMPACT);
      expect(await valuesIn(recovered), `seed ${seed}`).toEqual(values('v', recovered.logEndOffset));
    }
  });

  it('damage to a recovered segment is reported', async () => {
    const { fs, block, crash, shorten } = newDisk();
    block(INDEX_WRITE);
    await commit((await start(fs, SMALL)).log, values('v', 5));
    await crash('kill');
    const { logs, log } = await start(fs, COMPACT);
    log.updateHighWatermark(5);
    block(/\.cleaned$/);
    void proceed(logs, log);
    await crash('kill');
    await shorten(SECOND_SEGMENT, SIZE);
    expect((await start(fs, COMPACT)).log.damagedFrom).toBe(3);
  });
});

describe('once a flush fails', () => {
  it.each<[string, (log: Log, fs: MemoryFileSystem) => Promise<unknown>]>([
    ['a truncation', (log) => log.truncateTo(1)],
    ['a reset', (log) => log.truncateFullyAndStartAt(10)],
    ['a manifest write', (log) => log.saveManifest()],
    ['a batched close', async (log, fs) => log.close(await WriteBatch.begin(fs, '/data'))],
  ])('%s that has waited for it fails too', async (_, change) => {
    const { fs, block } = newDisk();
    const { log } = await start(fs);
    await commit(log, values('v', 3));
    const release = block(/^syncDirectory \/data$/);
    fs.inject({ operation: 'syncDirectory', path: /^\/data$/, code: 'EIO', times: 1 });
    const outcomes = Promise.allSettled([log.flush(), change(log, fs)]);
    await drain().then(release);
    expect(await outcomes).toMatchObject(Array(2).fill({ reason: { error: 'KAFKA_STORAGE_ERROR' } }));
  });

  it('a journal checkpoint that has waited for it does not advance the recovery point', async () => {
    const { fs, block } = newDisk();
    const { log } = await start(fs, DURABLE);
    await commit(log, ['v0', 'v1']);
    const before = log.recoveryPoint;
    const release = block(/^sync .*\.log$/);
    const flushing = log.flush();
    await commit(log, values('w', 40));
    fs.inject({ operation: 'sync', path: /\.log$/, code: 'EIO', times: 1 });
    release();
    await expect(flushing).rejects.toThrow('EIO');
    await drain();
    expect(log.recoveryPoint).toBe(before);
  });
});

describe('a flush does not take the log directory offline', () => {
  it('while its log is being deleted', async () => {
    const { fs, block } = newDisk();
    const { logs, log } = await start(fs);
    await commit(log, ['v0']);
    const finishRename = block(/^rename .*orders-0/);
    const deleting = logs.delete([TP]);
    await drain();
    const finishFlush = block(/^syncDirectory .*orders-0/);
    const flushing = log.flush();
    await drain().then(finishRename);
    await drain().then(finishFlush);
    await Promise.allSettled([deleting, flushing]);
    expect(logs.directories()[0]!.isOffline).toBe(false);
  });

  it('after its log was removed', async () => {
    const clock = new SimulatedClock(NOW);
    const { logs, log } = await start(newDisk().fs, { fileDeleteDelayMs: 1 }, { clock });
    await commit(log, ['v0']);
    await logs.delete([TP]);
    await clock.advance(1);
    await drain();
    await Promise.allSettled([log.flush()]);
    expect(logs.directories()[0]!.isOffline).toBe(false);
  });
});

it('a compaction that a truncation has overtaken does not let uncommitted records replace committed ones', async () => {
  const { fs, block } = newDisk();
  const { logs, log } = await start(fs, COMPACT);
  await commit(log, values('v', 9));
  await drain();
  const release = block(/^open .*\.cleaned$/);
  const compacting = logs.compact();
  await drain();
  await log.truncateTo(1);
  for (const value of ['v0', ...values('w', 7)]) await append(log, batch([value]));
  release();
  await compacting;
  await log.truncateTo(1);
  expect(await valuesIn(log)).toEqual(['v0']);
});

it('a producer snapshot from beyond the last batch does not hide later batches', async () => {
  const { fs } = newDisk();
  const first = await start(fs, COMPACT);
  await first.log.appendAsFollower(Buffer.concat([at(0, 0), at(3, 0)]));
  await first.log.truncateTo(3);
  await first.logs.close();
  const second = await start(fs);
  expect(second.log.logEndOffset).toBe(1);
  await second.log.appendAsFollower(produced(7, 0, ['once', 'only'], { baseOffset: 1 }));
  await second.logs.close();
  const { log } = await start(fs);
  expect(await append(log, produced(7, 0, ['once', 'only']))).toMatchObject({ isDuplicate: true });
});

it('a gap that a truncation has left is not taken for damage when the manifest is lost', async () => {
  const { fs } = newDisk();
  const { logs, log } = await start(fs, SMALL);
  await log.appendAsFollower(Buffer.concat([at(0, 0), at(3, 0)]));
  await log.truncateTo(3);
  await log.appendAsFollower(Buffer.concat([at(3, 1), at(4, 1)]));
  await logs.close();
  for (const path of [MANIFEST, FIRST_SEGMENT.replace('.log', '.index')]) await fs.remove(path);
  const { log: recovered } = await start(fs);
  expect([recovered.damagedFrom, recovered.logEndOffset]).toEqual([undefined, 5]);
});

it('an interrupted local retention keeps open transactions if the manifest is lost', async () => {
  const { fs, block, crash } = newDisk();
  const { log } = await start(fs, TIERED);
  await log.appendAsFollower(produced(8, 0, ['v0'], { isTransactional: true }));
  await commit(log, values('v', 6));
  await drain();
  await fs.remove(SECOND_SEGMENT.replace('.log', '.snapshot'));
  log.tiered.remote = REMOTE as RemotePart;
  block(/^rename .*2\.log(\.deleted)?$/);
  void log.deleteOldSegments();
  await crash('kill');
  await fs.remove(MANIFEST);
  const { log: recovered } = await start(fs, TIERED);
  expect([recovered.localStartOffset, recovered.producers.transactionFirstOffset(8)]).toEqual([2, 0]);
});

describe('deleted records', () => {
  it.each<[string, (log: Log) => Promise<unknown>]>([
    ['DeleteRecords', (log) => log.saveManifest()],
    ['an interrupted retention', (log) => log.deleteOldSegments()],
  ])('that are damaged after %s cost no others', async (_, proceed) => {
    const { fs, block, crash, shorten } = newDisk();
    const { log } = await start(fs, SMALL);
    await commit(log, values('v', 5));
    await log.flush();
    await drain();
    log.incrementLogStartOffset(4);
    block(/^rename .*\.(log|index|deleted)$/);
    void proceed(log);
    await crash();
    await shorten(FIRST_SEGMENT, SIZE + 9);
    const { log: recovered } = await start(fs);
    expect([await valuesIn(recovered), recovered.damagedFrom]).toEqual([['v4'], undefined]);
  });

  it('that a power failure has lost cost no others when the manifest is lost later', async () => {
    for (let seed = 1; seed <= 15; seed++) {
      const { fs, block, crash } = newDisk(seed);
      const { log } = await start(fs, SMALL);
      block(INDEX_WRITE);
      await commit(log, values('v', 5));
      log.incrementLogStartOffset(4);
      await log.saveManifest();
      await crash();
      const second = await start(fs, SMALL);
      await commit(second.log, ['flushed']);
      await second.log.flush();
      await crash();
      await fs.remove(MANIFEST);
      expect(await valuesIn((await start(fs, SMALL)).log), `seed ${seed}`).toContain('flushed');
    }
  });

  /** Creates a log with a hole at offset 1, and deletes the records below `startOffset`. */
  async function withDeletedHole(disk: ReturnType<typeof newDisk>, config: Partial<LogConfig>, startOffset: number) {
    const first = await start(disk.fs, config);
    await commit(first.log, values('v', 7));
    await first.logs.close();
    await disk.shorten(FIRST_SEGMENT, SIZE + 9);
    const { log } = await start(disk.fs, config);
    expect(log.damagedFrom).toBe(1);
    log.updateHighWatermark(7);
    log.incrementLogStartOffset(startOffset);
    return log;
  }

  it('leave no hole in a tiered log if local retention is interrupted', async () => {
    const disk = newDisk();
    const log = await withDeletedHole(disk, TIERED, 2);
    log.tiered.remote = REMOTE as RemotePart;
    disk.block(/^rename .*\.log\.(damaged|tmp)$/);
    void log.deleteOldSegments();
    await disk.crash();
    const { log: recovered } = await start(disk.fs, TIERED);
    expect([recovered.logStartOffset, recovered.localStartOffset, recovered.damagedFrom]).toEqual([2, 6, undefined]);
  });

  it('keep their leader epoch while their segment exists', async () => {
    const { fs, crash } = newDisk();
    const { log } = await start(fs);
    await log.appendAsFollower(at(0, 3));
    log.updateHighWatermark(1);
    log.incrementLogStartOffset(1);
    await log.saveManifest();
    await crash('kill');
    expect((await start(fs)).log.latestEpoch()).toBe(3);
  });

  it('leave no later leader epoch in the checkpoint when recovery resets the log', async () => {
    const { fs, crash, shorten } = newDisk();
    const first = await start(fs);
    await first.log.appendAsFollower(Buffer.concat([at(0, 0), at(1, 1), at(2, 3)]));
    first.log.updateHighWatermark(1);
    first.log.incrementLogStartOffset(1);
    await first.log.flush();
    await crash();
    await shorten(FIRST_SEGMENT, 0);
    await (await start(fs)).log.appendAsFollower(Buffer.concat([at(1, 2), at(2, 2)]));
    await crash('kill');
    expect((await start(fs)).log.epochForOffset(1)).toBe(2);
  });

  it('pass no stale leader epoch on to new ones', async () => {
    const { fs, crash } = newDisk();
    const first = await start(fs, { retentionBytes: 0 });
    await first.log.appendAsFollower(Buffer.concat([at(0, 0), at(1, 0)]));
    first.log.updateHighWatermark(2);
    await first.log.deleteOldSegments();
    await crash('kill');
    // The checkpoint still has an epoch whose records were truncated.
    await fs.writeFile(`${DIRECTORY}/leader-epoch-checkpoint`, '0\n2\n0 0\n2 1\n');
    const { log } = await start(fs);
    await log.appendAsFollower(at(2, 1));
    expect(log.epochForOffset(2)).toBe(1);
  });
});

it('the batch that replaces a lost segment has the leader epoch that recovery finds before it', async () => {
  const { fs, crash } = newDisk();
  const first = await start(fs, SMALL);
  for (const [offset, epoch] of [1, 2, 2, 2, 2].entries()) await first.log.appendAsFollower(at(offset, epoch));
  await crash('kill');
  await fs.writeFile(`${DIRECTORY}/leader-epoch-checkpoint`, '0\n1\n1 0\n');
  await fs.remove(SECOND_SEGMENT);
  const { log } = await start(fs, SMALL);
  const [hole] = batches(await fs.readFile(SECOND_SEGMENT));
  expect([log.damagedFrom, log.epochForOffset(1), hole!.partitionLeaderEpoch]).toEqual([2, 2, 2]);
});

describe('a log that was set aside does not inherit from a later topic with the same name', () => {
  const OTHER_ID = 'AFPpPkkETgKu4FkSwtEJAA';
  const CONFIG = { ...COMPACT, deleteRetentionMs: 0, minCleanableDirtyRatio: 0 };
  const clock = new SimulatedClock(NOW);
  const knowing = (topicId: string) => ({
    directoryIds: new Map([['/data', 'disk']]),
    assignedDirectory: () => 'disk',
    topicName: (id: string) => (id === topicId ? TP.topic : undefined),
  });
  async function restored(fill: (log: Log) => Promise<void>, use: (logs: LogManager, other: Log) => Promise<unknown>) {
    const { fs } = newDisk();
    const first = await start(fs, CONFIG);
    await fill(first.log);
    await first.logs.close();
    const logs = await open(fs, CONFIG, knowing(OTHER_ID));
    await use(logs, await logs.getOrCreate(TP, OTHER_ID));
    await logs.close();
    return start(fs, CONFIG, { ...knowing(TOPIC_ID), clock });
  }

  it('its start offset, recovery point or high watermark', async () => {
    const { log } = await restored(
      (log) => commit(log, values('v', 3)),
      async (_, other) => {
        await commit(other, values('w', 9));
        other.incrementLogStartOffset(5);
      },
    );
    expect([await valuesIn(log), log.damagedFrom, log.highWatermark]).toEqual([values('v', 3), undefined, 0]);
  });

  it('its cleaner offset, which would bring a deleted key back', async () => {
    const { logs, log } = await restored(
      async (log) => {
        await commit(log, ['k']);
        await append(log, buildBatch([{ timestamp: NOW, key: Buffer.from('k'), value: null }]));
        await commit(log, values('v', 6));
      },
      (logs, other) => commit(other, values('w', 5)).then(() => logs.compact()),
    );
    for (const prefix of 'xyz') {
      await commit(log, values(prefix, 4));
      await logs.compact();
      await clock.advance(10);
    }
    expect(await valuesIn(log)).not.toContain('k');
  });
});

it('a truncation succeeds after the disk was too full for local retention to checkpoint the start offset', async () => {
  const { fs } = newDisk();
  const first = await start(fs, TIERED);
  await commit(first.log, values('v', 9));
  await first.logs.close();
  await fs.remove(`${DIRECTORY}/00000000000000000004.log`);
  const { log } = await start(fs, TIERED);
  log.updateHighWatermark(9);
  const remote: typeof REMOTE = { copiedUntil: () => 2 };
  log.tiered.remote = remote as RemotePart;
  const freeSpace = fs.inject({ operation: 'write', path: /log-start-offset/, code: 'ENOSPC' });
  expect(await log.deleteOldSegments()).toBe(1);
  freeSpace();
  await log.truncateTo(4);
  expect([log.logEndOffset, log.isOffline]).toEqual([4, false]);
});

describe.each([
  ['/data', '/other'],
  ['/other', '/data'],
])('an old copy does not displace a log that retention has emptied, with %s loaded first', (...dirs) => {
  it.each([
    ['if neither is assigned', undefined],
    ['if it was set aside and is assigned again', '/other'],
  ])('%s', async (_, assigned) => {
    const { fs, crash } = newDisk();
    const old = await start(fs, {}, { dirs: ['/other'] });
    for (const offset of [0, 1]) await old.log.appendAsFollower(at(offset, 1));
    await old.logs.close();
    if (assigned !== undefined) await (await open(fs, {}, { dirs: ['/other'], topicName: () => undefined })).close();
    const { log } = await start(fs, { retentionBytes: 0 });
    for (const offset of [0, 1, 2, 3]) await log.appendAsFollower(at(offset, 4));
    log.updateHighWatermark(4);
    await log.deleteOldSegments();
    await crash('kill');
    const directoryIds = new Map(dirs.map((dir) => [dir, dir]));
    const metadata = { topicName: () => TP.topic, assignedDirectory: () => assigned };
    const { log: served } = await start(fs, {}, { dirs, directoryIds, ...metadata });
    expect([served.logStartOffset, served.logEndOffset]).toEqual([4, 4]);
  });
});

it.each(['/data', '/other'])('an old copy in %s does not undo the retention that emptied a log', async (oldDir) => {
  const { fs } = newDisk();
  const dirs = ['/data', '/other'];
  for (const dir of dirs) {
    const { logs, log } = await start(fs, { retentionBytes: 0 }, { dirs: [dir] });
    await commit(log, values('v', 4));
    if (dir !== oldDir) await log.deleteOldSegments();
    await logs.close();
  }
  const { log } = await start(fs, {}, { dirs });
  expect([log.logStartOffset, log.logEndOffset]).toEqual([4, 4]);
});

it('a move that has no space to save what its damaged source lacks does not prevent startup', async () => {
  const { fs, shorten } = newDisk();
  const future = `/other/orders-0.${'a'.repeat(32)}-future`;
  const logsWith = async (dir: string, offsets: number[]): Promise<void> => {
    const { logs, log } = await start(fs, COMPACT, { dirs: [dir] });
    for (const offset of offsets) await log.appendAsFollower(at(offset, 0));
    await logs.close();
  };
  await logsWith('/other', [0, 1, 2, 3]);
  await fs.rename('/other/orders-0', future);
  await logsWith('/data', [0, 1, 2, 4, 5, 6]);
  await shorten(FIRST_SEGMENT, SIZE + 9);
  fs.inject({ operation: 'write', path: /^\/other.*\.salvage/, code: 'ENOSPC' });
  const { logs, log } = await start(fs, COMPACT, { dirs: ['/data', '/other'] });
  expect([log.damagedFrom, logs.futures.get(TP)]).toEqual([1, undefined]);
  expect(await fs.readFile(`${future}/00000000000000000000.log`)).toEqual(Buffer.concat([at(0, 0), at(1, 0)]));
});

it('a log that lost flushed records is closed again if its recovery point cannot be lowered', async () => {
  const { fs, shorten } = newDisk();
  const first = await start(fs);
  await commit(first.log, values('v', 3));
  await first.logs.close();
  await shorten(FIRST_SEGMENT, SIZE + 9);
  fs.inject({ operation: 'write', path: /^\/data\/recovery-point/, code: 'EIO' });
  const logs = await open(fs, {}, { dirs: ['/data', '/other'] });
  expect([logs.get(TP), fs.openPaths]).toEqual([undefined, []]);
});

describe('a tiered log with two holes', () => {
  /** Loses the offsets 4 and 5 while the log is closed, then 0 and 1 while it is open. None were copied. */
  async function withHoles() {
    const { fs } = newDisk();
    const first = await start(fs, TIERED);
    await commit(first.log, values('v', 7));
    await first.logs.close();
    await fs.remove(`${DIRECTORY}/00000000000000000004.log`);
    const { logs, log } = await start(fs, TIERED);
    await fs.remove(FIRST_SEGMENT);
    await log.dropDeletedSegments();
    return { fs, logs, log };
  }

  it('reports them in offset order, also after a restart', async () => {
    const { fs, logs, log } = await withHoles();
    const holes = [
      { from: 0, to: 2 },
      { from: 4, to: 6 },
    ];
    expect(log.holes.from(0)).toMatchObject(holes);
    expect([log.holes.ahead(0), log.holes.ahead(2)]).toMatchObject(holes);
    await logs.close();
    expect((await start(fs, TIERED)).log.holes.from(0)).toMatchObject(holes);
  });

  it('forgets the one below its local segments once remote storage has the records', async () => {
    const { fs, log } = await withHoles();
    await log.tiered.closeCopiedHoles();
    expect(log.damagedFrom).toBe(0);

    log.tiered.remote = REMOTE as RemotePart;
    await log.tiered.closeCopiedHoles();
    expect([log.damagedFrom, await fs.exists(`${FIRST_SEGMENT}.damaged`)]).toEqual([4, false]);
  });
});

it('a tiered log opens although the snapshot at its local start is unreadable', async () => {
  const { fs } = newDisk();
  const { logs, log } = await start(fs, TIERED);
  await append(log, produced(7, 0, ['v0']));
  await commit(log, values('v', 6));
  log.tiered.remote = REMOTE as RemotePart;
  await log.deleteOldSegments();
  await logs.close();
  fs.inject({ operation: 'read', path: /6\.snapshot$/, code: 'EIO' });
  expect((await start(fs, TIERED)).log).toMatchObject({ localStartOffset: 6, logEndOffset: 7, isOffline: false });
});

it('a corrupt offset is still found after a crash has interrupted the truncation before it', async () => {
  for (let step = 1, isDone = false; !isDone; step++) {
    const { fs, block, crash } = newDisk();
    block(INDEX_WRITE);
    await commit((await start(fs, SMALL)).log, values('v', 5));
    await crash('kill');
    fs.remount();
    const bytes = await fs.readFile(FIRST_SEGMENT);
    bytes.writeBigInt64BE(1000n, SIZE);
    await fs.writeFile(FIRST_SEGMENT, bytes);
    fs.powerOffAfter(step);
    await Promise.allSettled([start(fs, SMALL)]);
    isDone = !fs.isPoweredOff;
    await crash('kill');
    fs.powerOffAfter(Number.MAX_SAFE_INTEGER);
    expect((await start(fs, SMALL)).log.logEndOffset, `step ${step}`).toBe(1);
  }
});

it('a crash while a tiered log restarts at its own first segment keeps the open transactions', async () => {
  const producers = new ProducerState(TP);
  for (const each of batches(produced(8, 0, ['remote'], { isTransactional: true }))) producers.apply(each);
  const producerSnapshot = encodeProducerSnapshot(producers.entries());
  const localStart = { offset: 1, logStartOffset: 0, epochs: [], producerSnapshot };
  for (let step = 1, isDone = false; !isDone; step++) {
    const { fs, crash } = newDisk();
    const { log } = await start(fs, TIERED);
    await log.tiered.startAt(localStart);
    await commit(log, ['local']);
    fs.powerOffAfter(step);
    await Promise.allSettled([log.tiered.startAt(localStart)]);
    isDone = !fs.isPoweredOff;
    await crash('kill');
    fs.powerOffAfter(Number.MAX_SAFE_INTEGER);
    const { log: recovered } = await start(fs, TIERED);
    if (recovered.logEndOffset > 0) expect(recovered.producers.transactionFirstOffset(8), `step ${step}`).toBe(0);
  }
});

it('a damaged end that was refetched does not return after a crash in its recovery', async () => {
  for (let seed = 1; seed <= 10; seed++) {
    const { fs, block, crash } = newDisk(seed);
    const first = await start(fs);
    await commit(first.log, ['v0', 'v1']);
    await first.logs.close();
    await fs.writeFile(FIRST_SEGMENT, (await fs.readFile(FIRST_SEGMENT)).fill(0x55, 2 * SIZE - 2), { sync: true });
    await fs.remove(FIRST_SEGMENT.replace('.log', '.index'));
    block(/^sync .*0\.log$/);
    void start(fs);
    await crash('kill');
    const { logs, log } = await start(fs);
    expect(log.damagedFrom).toBe(1);
    await log.truncateTo(1);
    await logs.checkpointOffsets();
    await crash();
    expect((await fs.readFile(FIRST_SEGMENT)).length, `seed ${seed}`).toBe(SIZE);
  }
});

it('a log that was set aside returns with its flushed offset', async () => {
  const { fs, crash } = newDisk();
  const disks = { directoryIds: new Map([['/data', 'disk']]), assignedDirectory: () => 'disk' };
  const { logs, log } = await start(fs);
  await commit(log, values('v', 5));
  await logs.close();
  await open(fs, {}, { topicName: () => undefined });
  await crash();
  const stray = fs.startup.list('/data').find(({ name }) => name.endsWith('-stray'))!;
  const path = FIRST_SEGMENT.replace(DIRECTORY, `/data/${stray.name}`);
  await fs.writeFile(path, (await fs.readFile(path)).fill(0, SIZE, 2 * SIZE), { sync: true });
  const { log: restored } = await start(fs, {}, { ...disks, topicName: () => TP.topic });
  expect([restored.logEndOffset, restored.damagedFrom]).toEqual([5, 1]);
});

it('the manifest keeps the size of a compacted segment while its successor is created', async () => {
  const { fs, block, crash, shorten } = newDisk();
  const { log } = await start(fs, COMPACT);
  const finishFirstRoll = block(INDEX_WRITE);
  await commit(log, values('v', 4));
  let finishCreation = (): void => {};
  const mayCreate = new Promise<void>((resolve) => (finishCreation = resolve));
  const openFile = fs.open.bind(fs);
  fs.open = (path, ...rest) => (path.endsWith('4.log') ? mayCreate : drain(0)).then(() => openFile(path, ...rest));
  const appending = commit(log, ['v4']);
  await drain().then(finishFirstRoll);
  await drain();
  block(INDEX_WRITE);
  finishCreation();
  await appending;
  await crash('kill');
  await shorten(SECOND_SEGMENT, SIZE);
  expect((await start(fs, COMPACT)).log.damagedFrom).toBe(3);
});
