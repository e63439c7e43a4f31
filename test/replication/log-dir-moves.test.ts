import { describe, expect, it, vi } from 'vitest';
import { LogManager } from '../../src/log/directories/log-manager.ts';
import type { Log } from '../../src/log/log.ts';
import { defaultLogConfig } from '../../src/log/log-config.ts';
import { SimulatedClock } from '../../src/platform/clock.ts';
import { MemoryFileSystem } from '../../src/platform/files/memory-file-system.ts';
import { silentLogger } from '../../src/platform/logging/logger.ts';
import { seededRandom } from '../../src/platform/random.ts';
import { LogDirMoves } from '../../src/replication/log-dir-moves.ts';
import type { ReplicaManager } from '../../src/replication/replica-manager.ts';
import { append, batch, NOW, readAll, TOPIC_ID } from '../log/fixture.ts';
import { isLong, isTried } from '../support/long.ts';

const ORDERS = { topic: 'orders', partition: 0 };
const IDS = new Map([
  ['/a', 'AAAAAAAAAAAAAAAAAAAAAA1'],
  ['/b', 'AAAAAAAAAAAAAAAAAAAAAA2'],
]);
const config = { ...defaultLogConfig, segmentBytes: 500, flushMessages: 1, fileDeleteDelayMs: 1000 };

const turn = () => new Promise((resolve) => setImmediate(resolve));

/** A broker's lives on one disk: what is assigned is in the metadata, and outlives them. */
class Lives {
  readonly clock = new SimulatedClock(NOW);
  readonly fs: MemoryFileSystem;
  assigned = IDS.get('/a');
  logs!: LogManager;
  moves!: LogDirMoves;
  bytesPerSecond = Number.POSITIVE_INFINITY;
  onAssign: () => void = () => {};
  onReplaced: (log: Log) => void = () => {};

  constructor(tracksDurability: boolean, seed: number) {
    this.fs = new MemoryFileSystem({ tracksDurability, random: seededRandom(seed), now: () => this.clock.now() });
  }

  async begin(): Promise<void> {
    const { clock, fs } = this;
    this.logs = await LogManager.open({
      dirs: [...IDS.keys()],
      directoryIds: IDS,
      fs,
      clock,
      logger: silentLogger,
      configFor: () => config,
      assignedDirectory: () => this.assigned,
    });
    const replica = { topicId: TOPIC_ID, checkOnline: () => {}, replaceLog: (log: Log) => this.onReplaced(log) };
    this.moves = new LogDirMoves({
      logs: this.logs,
      replicas: { get: () => replica, find: () => replica } as unknown as ReplicaManager,
      clock,
      logger: silentLogger,
      maxBytesPerSecond: () => this.bytesPerSecond,
      assign: async ({ directoryId }) => {
        if (fs.isPoweredOff) throw new Error('no power');
        this.assigned = directoryId;
        this.onAssign();
      },
    });
  }

  /** The process is killed, and starts again. */
  async crash(): Promise<void> {
    this.fs.kill();
    await this.begin();
  }

  get log(): Log {
    return this.logs.get(ORDERS)!;
  }

  async names(dir: string): Promise<string[]> {
    return (await this.fs.list(dir)).filter(({ isDirectory }) => isDirectory).map(({ name }) => name);
  }

  async moved(): Promise<void> {
    while (this.logs.futures.get(ORDERS) !== undefined && !this.fs.isPoweredOff) await turn();
  }
}

/** Appends `count` values; those that were acknowledged are added to `acknowledged`. */
async function write(log: Log, acknowledged: string[], count: number): Promise<void> {
  for (let i = 0; i < count; i++) {
    const value = `v${acknowledged.length}`;
    await append(log, batch([value]));
    acknowledged.push(value);
  }
}

/** Begins the move of a log from `/a` to `/b` with a throttle that holds it there. */
async function beginSlowly(lives: Lives): Promise<{ readonly log: Log; readonly acknowledged: string[] }> {
  await lives.begin();
  const log = await lives.logs.getOrCreate(ORDERS, TOPIC_ID, IDS.get('/a'));
  const acknowledged: string[] = [];
  await write(log, acknowledged, 40);
  lives.bytesPerSecond = 1;
  await lives.moves.begin(ORDERS, '/b');
  for (let i = 0; i < 50; i++) await turn();
  return { log, acknowledged };
}

const valuesOf = async (log: Log): Promise<string[]> => (await readAll(log)).map(([, value]) => value);

describe('a move to another log dir', () => {
  it('takes everything along while the log is written to, and leaves nothing behind', async () => {
    const lives = new Lives(false, 1);
    await lives.begin();
    const log = await lives.logs.getOrCreate(ORDERS, TOPIC_ID, IDS.get('/a'));
    const acknowledged: string[] = [];
    await write(log, acknowledged, 50);
    log.updateHighWatermark(40);
    log.incrementLogStartOffset(3);
    await lives.moves.begin(ORDERS, '/b');
    // The old log takes what comes until the end, and hands on what comes after it.
    while (lives.logs.directoryId(ORDERS) === IDS.get('/a')) await write(log, acknowledged, 1);
    await write(log, acknowledged, 5);
    expect(lives.log).not.toBe(log);
    expect(lives.log.directory).toBe('/b/orders-0');
    expect([lives.log.logStartOffset, lives.log.logEndOffset]).toEqual([3, acknowledged.length]);
    expect(await valuesOf(lives.log)).toEqual(acknowledged.slice(3));
    expect(lives.assigned).toBe(IDS.get('/b'));
    // Who still reads the old one goes on.
    expect((await valuesOf(log)).length).toBeGreaterThan(40);
    lives.clock.advance(config.fileDeleteDelayMs + 1);
    while ((await lives.names('/a')).length > 0) await turn();
    expect(await lives.names('/b')).toEqual(['orders-0']);
    await lives.logs.close();
    await lives.begin();
    expect(await valuesOf(lives.log)).toEqual(acknowledged.slice(3));
    await lives.logs.close();
  });

  it('keeps the order of what is appended while the copy takes its place, and refuses nothing', async () => {
    const lives = new Lives(false, 1);
    await lives.begin();
    const log = await lives.logs.getOrCreate(ORDERS, TOPIC_ID, IDS.get('/a'));
    let served = log;
    lives.onReplaced = (copy) => {
      served = copy;
    };
    await lives.moves.begin(ORDERS, '/b');
    const sent: string[] = [];
    const appends: Promise<unknown>[] = [];
    // Several in each turn, and none is waited for: the steps of the swap lie between them.
    for (let after = 0; after < 30; after += served === log ? 0 : 1) {
      for (let i = 0; i < 3; i++) {
        sent.push(`v${sent.length}`);
        appends.push(append(served, batch([sent.at(-1)!])));
      }
      await turn();
    }
    await Promise.all(appends);
    expect(lives.log).toBe(served);
    expect(await valuesOf(served)).toEqual(sent);
    await lives.moves.stop();
    await lives.logs.close();
  });

  it('is refused for a name that leaves no room for the copy’s', async () => {
    const lives = new Lives(false, 1);
    await lives.begin();
    // 255 − '-0.' − 32 hex digits − '-future'
    const longest = { topic: 't'.repeat(213), partition: 0 };
    const tooLong = { topic: 't'.repeat(214), partition: 0 };
    for (const tp of [longest, tooLong]) await lives.logs.getOrCreate(tp, TOPIC_ID, IDS.get('/a'));
    await expect(lives.moves.begin(tooLong, '/b')).rejects.toMatchObject({ error: 'INVALID_TOPIC_EXCEPTION' });
    await lives.moves.begin(longest, '/b');
    while (lives.logs.directoryId(longest) === IDS.get('/a')) await turn();
    await lives.moves.stop();
    await lives.logs.close();
  });

  it('respects its throttle, can be cancelled, and continues after a restart', async () => {
    const lives = new Lives(false, 1);
    const { log, acknowledged } = await beginSlowly(lives);
    await write(log, acknowledged, 5);
    const lag = log.logEndOffset - lives.logs.futures.get(ORDERS)!.log.logEndOffset;
    expect(lag).toBeGreaterThanOrEqual(5);
    const [, b] = await lives.logs.describeDirectories();
    expect([b?.logs, b?.futures.map(({ directory }) => directory)]).toEqual([
      [],
      [expect.stringMatching(/^\/b\/orders-0\.[0-9a-f]{32}-future$/)],
    ]);

    await lives.moves.begin(ORDERS, '/a');
    expect(lives.logs.futures.get(ORDERS)).toBeUndefined();
    expect(lives.log).toBe(log);

    await lives.moves.begin(ORDERS, '/b');
    for (let i = 0; i < 50; i++) await turn();
    await lives.moves.stop();
    await lives.logs.close();
    lives.bytesPerSecond = Number.POSITIVE_INFINITY;
    await lives.begin();
    lives.moves.resume();
    await lives.moved();
    expect(lives.log.directory).toBe('/b/orders-0');
    expect(await valuesOf(lives.log)).toEqual(acknowledged);
    await lives.logs.close();
  });

  it.each(['before', 'after'])('leaves out records that were truncated %s a restart', async (when) => {
    const lives = new Lives(false, 1);
    const { acknowledged } = await beginSlowly(lives);
    const copied = lives.logs.futures.get(ORDERS)!.log.logEndOffset;
    expect(copied).toBeGreaterThan(2);
    const diverge = async (): Promise<void> => {
      await lives.log.truncateTo(2);
      for (let i = 0; i < copied; i++) await append(lives.log, batch(['new']), 'client', 1);
    };
    await lives.moves.stop();
    if (when === 'before') await diverge();
    await lives.logs.close();
    lives.bytesPerSecond = Number.POSITIVE_INFINITY;
    await lives.begin();
    if (when === 'after') await diverge();
    lives.moves.resume();
    await lives.moved();
    expect(lives.log.directory).toBe('/b/orders-0');
    expect(await valuesOf(lives.log)).toEqual([...acknowledged.slice(0, 2), ...Array(copied).fill('new')]);
    await lives.logs.close();
  });

  it('keeps a log start and a config that change during the swap, and is compacted from its start', async () => {
    const lives = new Lives(false, 1);
    await lives.begin();
    await write(await lives.logs.getOrCreate(ORDERS, TOPIC_ID, IDS.get('/a')), [], 10);
    await lives.logs.close();
    await lives.fs.writeFile('/a/cleaner-offset-checkpoint', '0\n1\norders 0 8\n');
    await lives.begin();
    const { log } = lives;
    log.updateHighWatermark(10);
    lives.onAssign = () => {
      log.incrementLogStartOffset(3);
      log.updateConfig({ ...config, retentionMs: 123 });
    };
    await lives.moves.begin(ORDERS, '/b');
    await lives.moved();
    await lives.moves.stop();
    expect([lives.log.directory, lives.log.logStartOffset]).toEqual(['/b/orders-0', 3]);
    expect(lives.log.config.retentionMs).toBe(123);
    expect(String(await lives.fs.readFile('/b/cleaner-offset-checkpoint'))).toContain('\norders 0 0\n');
    await lives.logs.close();
  });

  it('keeps a first batch that DeleteRecords has cut, also after a crash', async () => {
    const lives = new Lives(false, 1);
    await lives.begin();
    const log = await lives.logs.getOrCreate(ORDERS, TOPIC_ID, IDS.get('/a'));
    await append(log, batch(['a', 'b', 'c', 'd']));
    log.updateHighWatermark(4);
    log.incrementLogStartOffset(2);
    await lives.moves.begin(ORDERS, '/b');
    await lives.moved();
    await lives.moves.stop();
    expect([lives.log.directory, lives.log.logStartOffset]).toEqual(['/b/orders-0', 2]);
    await lives.crash();
    expect(await readAll(lives.log)).toEqual([
      [2, 'c'],
      [3, 'd'],
    ]);
    await lives.logs.close();
  });

  it('loses nothing in a crash after the moved log was truncated below its start', async () => {
    const lives = new Lives(false, 1);
    await lives.begin();
    const log = await lives.logs.getOrCreate(ORDERS, TOPIC_ID, IDS.get('/a'));
    await write(log, [], 10);
    log.updateHighWatermark(10);
    log.incrementLogStartOffset(8);
    await lives.moves.begin(ORDERS, '/b');
    await lives.moved();
    await lives.moves.stop();
    await lives.log.truncateTo(3);
    await append(lives.log, batch(['new']), 'client', 1);
    await lives.crash();
    expect(await readAll(lives.log)).toEqual([[3, 'new']]);
    await lives.logs.close();
  });

  it.each([
    ['/b', '/a', { operation: 'rename', path: /^\/b\/orders-0/, code: 'EIO' }],
    ['/a', '/b', { operation: 'read', path: /^\/a\/orders-1.*-future/, code: 'EIO' }],
  ] as const)('is served although %s fails at the start that would complete it', async (_, healthy, fault) => {
    const lives = new Lives(false, 1);
    await lives.begin();
    const log = await lives.logs.getOrCreate(ORDERS, TOPIC_ID, IDS.get('/a'));
    // A start reads this after the logs of `/a`.
    await lives.fs.makeDirectory(`/a/orders-1.${'0'.repeat(32)}-future`);
    const acknowledged: string[] = [];
    await write(log, acknowledged, 5);
    lives.onAssign = () => lives.fs.powerOffAfter(0);
    await lives.moves.begin(ORDERS, '/b');
    await lives.moved();
    await lives.moves.stop();
    const repair = lives.fs.inject(fault);
    lives.fs.crash();
    await lives.begin();
    expect(lives.logs.directories().flatMap(({ path, isOffline }) => (isOffline ? [] : [path]))).toEqual([healthy]);
    // A log that has a copy is not compacted.
    expect([lives.log.directory, lives.logs.futures.get(ORDERS)]).toEqual([`${healthy}/orders-0`, undefined]);
    await write(lives.log, acknowledged, 2);
    repair();
    await lives.crash();
    expect(await valuesOf(lives.log)).toEqual(acknowledged);
    await lives.logs.close();
  });

  it.each([5, 10])('does not go back to the old log after all %i records were deleted', async (end) => {
    const lives = new Lives(false, 1);
    await lives.begin();
    await write(await lives.logs.getOrCreate(ORDERS, TOPIC_ID, IDS.get('/a')), [], 5);
    lives.fs.inject({ operation: 'rename', path: /^\/a\/orders-0/, code: 'EIO', times: 1 });
    await lives.moves.begin(ORDERS, '/b');
    while (!lives.logs.directories()[0]!.isOffline) await turn();
    await lives.moves.stop();
    await write(lives.log, [], end - 5);
    lives.log.updateHighWatermark(end);
    lives.log.incrementLogStartOffset(end);
    await lives.log.deleteOldSegments();
    await lives.logs.close();
    await lives.begin();
    expect([lives.log.directory, lives.log.logEndOffset]).toEqual(['/b/orders-0', end]);
    await lives.logs.close();
  });

  it.each([
    ['continues', 10, 5, 10],
    ['begins again', 10, 15, 0],
    ['begins again', 4, 8, 0],
  ])('%s if the copy matches up to %i and the log is compacted up to %i', async (_, matches, compactedTo, copyEnd) => {
    const lives = new Lives(false, 1);
    await lives.begin();
    const log = await lives.logs.getOrCreate(ORDERS, TOPIC_ID, IDS.get('/a'));
    await write(log, [], 10);
    lives.bytesPerSecond = 1;
    await lives.moves.begin(ORDERS, '/b');
    while (lives.logs.futures.get(ORDERS)!.log.logEndOffset < 10) await turn();
    await lives.moves.stop();
    await log.truncateTo(matches);
    for (let i = 0; i < 10; i++) await append(log, batch(['new']), 'client', 1);
    await lives.logs.close();
    await lives.fs.writeFile('/a/cleaner-offset-checkpoint', `0\n1\norders 0 ${compactedTo}\n`);
    await lives.begin();
    expect(lives.logs.futures.get(ORDERS)!.log.logEndOffset).toBe(copyEnd);
    await lives.logs.close();
  });

  it('knows the records that damage has taken, so that they are still repaired', async () => {
    const lives = new Lives(false, 1);
    await lives.begin();
    const log = await lives.logs.getOrCreate(ORDERS, TOPIC_ID, IDS.get('/a'));
    for (const value of ['first', 'second', 'third']) await append(log, batch([value]));
    const path = `/a/orders-0/${'0'.repeat(20)}.log`;
    const bytes = await lives.fs.readFile(path);
    bytes.write('wrong', bytes.indexOf('second'));
    await lives.fs.writeFile(path, bytes);
    await lives.crash();
    expect(lives.log.damagedFrom).toBe(1);
    await lives.moves.begin(ORDERS, '/b');
    await lives.moved();
    await lives.moves.stop();
    expect([lives.log.directory, lives.log.damagedFrom]).toEqual(['/b/orders-0', 1]);
    await lives.logs.close();
    await lives.begin();
    expect(lives.log.damagedFrom).toBe(1);
    expect(String(await lives.fs.readFile(`/b/orders-0/${'1'.padStart(20, '0')}.log.damaged`))).toContain('wrong');
    await lives.logs.close();
  });

  it('does not put a copy in place that differs from its log, although the metadata names its dir', async () => {
    const lives = new Lives(false, 1);
    const { log, acknowledged } = await beginSlowly(lives);
    await lives.moves.stop();
    await log.truncateTo(2);
    await append(log, batch(['new']), 'client', 1);
    await lives.logs.close();
    lives.assigned = IDS.get('/b');
    await lives.begin();
    expect(await valuesOf(lives.log)).toEqual([...acknowledged.slice(0, 2), 'new']);
    await lives.logs.close();
  });

  it('lets appends through while it starts again after a truncation just before the swap', async () => {
    const lives = new Lives(false, 1);
    await lives.begin();
    const log = await lives.logs.getOrCreate(ORDERS, TOPIC_ID, IDS.get('/a'));
    await write(log, [], 5);
    const { futures } = lives.logs;
    let appended: Promise<unknown> | undefined;
    vi.spyOn(futures, 'swap').mockImplementationOnce(async (...what) => {
      await log.truncateTo(2);
      lives.bytesPerSecond = 1;
      const swapped = futures.swap(...what);
      appended = append(log, batch(['new']), 'client', 1);
      return swapped;
    });
    await lives.moves.begin(ORDERS, '/b');
    while (appended === undefined) await turn();
    await appended;
    expect(lives.log).toBe(log);
    lives.bytesPerSecond = Number.POSITIVE_INFINITY;
    for (; futures.get(ORDERS) !== undefined; await turn()) lives.clock.advance(1000);
    await lives.moves.stop();
    expect(await valuesOf(lives.log)).toEqual(['v0', 'v1', 'new']);
    await lives.logs.close();
  });

  it('continues within a second when its throttle is raised', async () => {
    const lives = new Lives(false, 1);
    const { acknowledged } = await beginSlowly(lives);
    expect(lives.log.directory).toBe('/a/orders-0');
    lives.bytesPerSecond = Number.POSITIVE_INFINITY;
    await lives.clock.advance(1000);
    await lives.moved();
    expect(lives.log.directory).toBe('/b/orders-0');
    expect(await valuesOf(lives.log)).toEqual(acknowledged);
    await lives.moves.stop();
    await lives.logs.close();
  });

  it('is refused to a dir that is none, or that failed', async () => {
    const lives = new Lives(false, 1);
    await lives.begin();
    await lives.logs.getOrCreate(ORDERS, TOPIC_ID, IDS.get('/a'));
    await expect(lives.moves.begin(ORDERS, '/c')).rejects.toMatchObject({ error: 'LOG_DIR_NOT_FOUND' });
    lives.fs.inject({ operation: 'makeDirectory', path: /^\/b\//, code: 'EIO' });
    await expect(lives.moves.begin(ORDERS, '/b')).rejects.toMatchObject({ error: 'KAFKA_STORAGE_ERROR' });
    await expect(lives.moves.begin(ORDERS, '/b')).rejects.toMatchObject({ error: 'KAFKA_STORAGE_ERROR' });
    const acknowledged: string[] = [];
    await write(lives.log, acknowledged, 3);
    expect(await valuesOf(lives.log)).toEqual(acknowledged);
  });

  it('fails with the disk that it goes to, and the log serves on', async () => {
    for (const fault of [
      { operation: 'write', path: /^\/b\/.*\.log$/, code: 'ENOSPC' },
      { operation: 'rename', path: /^\/b\//, code: 'EIO' },
      { operation: 'sync', path: /^\/b\//, code: 'EIO' },
    ] as const) {
      const lives = new Lives(false, 1);
      await lives.begin();
      const log = await lives.logs.getOrCreate(ORDERS, TOPIC_ID, IDS.get('/a'));
      const acknowledged: string[] = [];
      await write(log, acknowledged, 20);
      lives.fs.inject(fault);
      await lives.moves.begin(ORDERS, '/b');
      while (!lives.logs.directories()[1]!.isOffline) await turn();
      await lives.moves.stop();
      await write(log, acknowledged, 20);
      expect([lives.log, lives.assigned]).toEqual([log, IDS.get('/a')]);
      expect(await valuesOf(log)).toEqual(acknowledged);
      await lives.logs.close();
    }
  });

  it.each([
    ['kill -9', false],
    ['a power cut', true],
  ])('survives %s at every step', { tags: 'both' }, async (_, tracksDurability) => {
    let wasCutShort = true;
    let steps = 0;
    for (let after = 1; wasCutShort; after++) {
      if (!isTried(after - 1, 7)) continue;
      const lives = new Lives(tracksDurability, after);
      await lives.begin();
      const log = await lives.logs.getOrCreate(ORDERS, TOPIC_ID, IDS.get('/a'));
      const acknowledged: string[] = [];
      await write(log, acknowledged, 20);
      lives.fs.powerOffAfter(after);
      const writing = write(log, acknowledged, 12).catch(() => {});
      await lives.moves.begin(ORDERS, '/b').catch(() => {});
      await lives.moved();
      await writing;
      wasCutShort = lives.fs.isPoweredOff;
      steps++;
      await lives.moves.stop();

      lives.fs.crash();
      await lives.begin();
      // What was being written when it ended may be there.
      const found = await valuesOf(lives.log);
      expect(found.slice(0, acknowledged.length)).toEqual(acknowledged);
      expect(found.length).toBeLessThanOrEqual(acknowledged.length + 1);
      lives.moves.resume();
      await write(lives.log, found, 3);
      await lives.moved();
      expect(await valuesOf(lives.log)).toEqual(found);
      await lives.moves.stop();
      await lives.logs.close();
      await lives.begin();
      expect(await valuesOf(lives.log)).toEqual(found);
      expect(lives.logs.directoryId(ORDERS)).toBe(lives.assigned);
      await lives.logs.close();
    }
    expect(steps).toBeGreaterThan(isLong ? 30 : 3);
  });
});
