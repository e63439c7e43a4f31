/**
 * Tests the write-ahead journal that is used with `flush.messages=1` (ADR 0090). In addition, `power-loss.test.ts`
 * simulates a crash at every disk operation.
 */

import { readdirSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { batches } from '../../../protocol/records/batch.ts';
import { dataSafetyFindings, dataSafetyProblems } from '../../../src/broker/health/data-safety.ts';
import { DiskSpace } from '../../../src/broker/log/directories/disk-space.ts';
import { LogManager, type LogManagerOptions } from '../../../src/broker/log/directories/log-manager.ts';
import type { Log } from '../../../src/broker/log/log.ts';
import { defaultLogConfig, type LogConfig } from '../../../src/broker/log/log-config.ts';
import { NodeFileSystem } from '../../../src/common/platform/files/node-file-system.ts';
import { silentLogger } from '../../../src/common/platform/logging/logger.ts';
import { seededRandom } from '../../../src/common/platform/random.ts';
import { adviceLine } from '../../../src/common/text/advice.ts';
import { linesLogger } from '../../support/lines-logger.ts';
import { SimulatedClock } from '../../support/simulated-clock.ts';
import { append, batch, drain, NOW, salvagePath, TOPIC_ID, values, valuesIn } from './fixture.ts';
import { HeldFileSystem } from './held-writes.ts';

const TP = { topic: 'orders', partition: 0 };
const OTHER = { topic: 'orders', partition: 1 };
const JOURNAL = '/data/.samsa-journal';
const SEGMENT = '/data/orders-0/00000000000000000000.log';
const PAGE = 4096;
const LEADER = { leaderEpoch: 0, origin: 'client' } as const;

/** A simulated machine on which a power failure loses every unflushed write but keeps all directory changes. */
class Machine {
  readonly clock = new SimulatedClock(NOW);
  readonly fs = new HeldFileSystem({ tracksDurability: true, random: { ...seededRandom(1), float: () => 0.999 } });
  readonly lines: string[] = [];
  readonly failures: string[] = [];
  readonly #config: LogConfig;
  logs!: LogManager;

  constructor(config: Partial<LogConfig> = {}) {
    this.#config = { ...defaultLogConfig, flushMessages: 1, ...config };
  }

  async start(options: Partial<LogManagerOptions> = {}, acceptsLoss = true): Promise<Log> {
    this.logs = await LogManager.open({
      dirs: ['/data'],
      fs: this.fs,
      clock: this.clock,
      logger: linesLogger(this.lines),
      configFor: () => this.#config,
      onDirectoryFailure: (directory) => this.failures.push(directory),
      ...options,
    });
    return (
      this.logs.get(TP) ?? this.logs.getOrCreate(TP, TOPIC_ID, undefined, acceptsLoss ? 'accepted loss' : 'assignment')
    );
  }

  get findings(): string[] {
    const findings = dataSafetyFindings(1, { logs: this.logs, expiryClock: { jump: undefined } });
    return findings.map((finding) => `${finding.text}. ${adviceLine(finding)}`);
  }

  get problems(): string[] {
    return dataSafetyProblems({ logs: this.logs, expiryClock: { jump: undefined } });
  }

  /**
   * Simulates a power failure and a restart, and returns the record values that the test partition `TP` then contains.
   */
  async reboot(whileOff: () => Promise<unknown> = async () => {}): Promise<string[]> {
    this.fs.crash();
    await whileOff();
    return valuesIn(await this.start());
  }

  async overwrite(path: string, position: number, bytes: Buffer): Promise<void> {
    const file = await this.fs.open(path);
    await file.write([bytes], position);
    await file.sync();
    await file.close();
  }

  /** The position of a record's value in the journal. */
  async find(value: string): Promise<number> {
    return (await this.fs.readFile(JOURNAL)).indexOf(value);
  }
}

/** Appends the values one batch at a time. */
async function write(log: Log, ...all: string[]): Promise<void> {
  for (const value of all) await append(log, batch([value]));
}

/** Like `write`, but only the later values depend on the journal. */
async function flushFirst(log: Log, first: string, ...later: string[]): Promise<void> {
  await write(log, first);
  await log.flush();
  await write(log, ...later);
}

describe('after a power failure with flush.messages=1, the log', () => {
  it('has every acknowledged record, even though its segment was not flushed', async () => {
    const machine = new Machine();
    await write(await machine.start(), 'a', 'b', 'c');
    const found = await machine.reboot(async () => {
      expect([...batches(await machine.fs.readFile(SEGMENT))]).toHaveLength(0);
    });
    expect(found).toEqual(['a', 'b', 'c']);
    expect(await machine.fs.exists(JOURNAL)).toBe(false);
    expect(await machine.reboot()).toEqual(['a', 'b', 'c']);
  });

  it('keeps the replayed records, and those appended after them, through a second power failure', async () => {
    const machine = new Machine();
    await write(await machine.start(), 'a', 'b');
    await machine.reboot();
    await write(machine.logs.get(TP)!, 'c', 'd');
    expect(await machine.reboot()).toEqual(['a', 'b', 'c', 'd']);
  });

  it.each([30, 70, 200])(
    'has all records from %i appends, even if the fixed-size journal has wrapped around',
    async (count) => {
      const machine = new Machine();
      const log = await machine.start();
      // The entries of an idle log must not be lost when the journal wraps around.
      await write(await machine.logs.getOrCreate(OTHER, TOPIC_ID), 'idle0', 'idle1');
      const written = values('v', count).map((value, index) => value.padEnd((index % 5) * 1500));
      await write(log, ...written);
      expect((await machine.fs.stat(JOURNAL)).size).toBeLessThanOrEqual(256 * 1024 + 2 * PAGE);
      expect(await machine.reboot()).toEqual(written);
      expect(await valuesIn(machine.logs.get(OTHER)!)).toEqual(['idle0', 'idle1']);
      expect(machine.lines.join()).not.toMatch(/corrupt|not restored/);
    },
  );

  it('has all records, even if appends had to wait for a slow checkpoint', async () => {
    const machine = new Machine();
    const log = await machine.start();
    await write(log, 'first');
    const held = machine.fs.hold('sync', /\.log$/);
    const writing = write(log, ...values('v', 100));
    await held;
    while (log.durableOffset < 64) await machine.clock.advance(1);
    for (let turn = 0; turn < 10; turn++) await machine.clock.advance(1);
    // The journal has 64 pages.
    expect(log.durableOffset).toBe(64);
    machine.fs.release();
    await writing;
    expect(await machine.reboot()).toEqual(['first', ...values('v', 100)]);
  });

  it('still has a batch that was too large to be written to the journal', async () => {
    const machine = new Machine();
    const written = ['a', 'b', 'x'.repeat(200_000), 'c'];
    await write(await machine.start(), ...written);
    expect(await machine.reboot()).toEqual(written);
  });

  it('has small and large batches that alternate, although only the small ones are in the journal', async () => {
    const machine = new Machine();
    machine.fs.capacityBytes = 100 * 1024 ** 3;
    const written = ['small', 'large'.repeat(30_000), 'small', 'small', 'large'.repeat(30_000), 'small'];
    await write(await machine.start(), ...written);
    expect(await machine.find('large')).toBe(-1);
    expect(await machine.reboot()).toEqual(written);
  });

  it.each([[[SEGMENT]], [[SEGMENT, '/data/orders-0/partition.metadata']]])(
    'has its first records and its topic ID, even if the names %j had not reached the disk',
    async (paths) => {
      const machine = new Machine();
      await write(await machine.start(), 'a', 'b');
      const found = await machine.reboot(() => Promise.all(paths.map((path) => machine.fs.remove(path))));
      expect([found, machine.logs.get(TP)!.topicId, machine.findings]).toEqual([['a', 'b'], TOPIC_ID, []]);
    },
  );

  it('still has the records that were appended before flush.messages was set, provided that a later record was acknowledged', async () => {
    const machine = new Machine();
    const log = await machine.start();
    const { config } = log;
    await write(log, 'a', 'b');
    log.updateConfig(defaultLogConfig);
    await write(log, 'c');
    log.updateConfig(config);
    await write(log, 'd', 'e');
    expect(await machine.reboot()).toEqual(['a', 'b', 'c', 'd', 'e']);
  });

  it('still has the segments that follow a preallocated segment', async () => {
    const machine = new Machine({ preallocate: true, segmentBytes: 250 });
    await write(await machine.start(), ...values('v', 8));
    expect(await machine.reboot()).toEqual(values('v', 8));
  });

  it('still has the segments that follow a preallocated segment that was trimmed during a graceful shutdown', async () => {
    const machine = new Machine({ preallocate: true, segmentBytes: 250, segmentMs: 1000 });
    await write(await machine.start(), 'a');
    await machine.logs.close();
    await machine.fs.remove('/data/recovery-point-offset-checkpoint');
    await append(await machine.start(), batch(['b'], { timestamp: NOW + 1001 }));
    expect(await machine.reboot()).toEqual(['a', 'b']);
  });

  it('still has the records that follow a corrupt batch, even if a checkpoint had already removed that batch from the journal', async () => {
    const machine = new Machine();
    await write(await machine.start(), 'a', 'rotten', ...values('v', 100));
    await machine.logs.checkpointOffsets();
    const position = (await machine.fs.readFile(SEGMENT)).indexOf('rotten');
    const found = await machine.reboot(() => machine.overwrite(SEGMENT, position, Buffer.from('R')));
    expect(found).toEqual(['a', ...values('v', 100)]);
  });

  it('does not contain records that were truncated before the failure', async () => {
    const machine = new Machine();
    const log = await machine.start();
    await write(log, 'a', 'b', 'c');
    await log.truncateTo(1);
    expect(await machine.reboot()).toEqual(['a']);
  });

  it('still has the records that were appended after a truncation', async () => {
    const machine = new Machine();
    const log = await machine.start();
    await write(log, 'a', 'b', 'c', 'd');
    await log.truncateTo(1);
    await write(log, 'x', 'y');
    expect(await machine.reboot()).toEqual(['a', 'x', 'y']);
  });

  it.each([
    ['a re-created topic', 'AAAAAAAAAAAAAAAAAAAAAQ'],
    ['a replica that was removed and added again', TOPIC_ID],
  ])("does not get the previous log's records back from the journal if it now belongs to %s", async (_, topicId) => {
    const machine = new Machine();
    await write(await machine.start(), 'a', 'b', 'c', 'd');
    await machine.logs.delete([TP]);
    await write(await machine.logs.getOrCreate(TP, topicId), 'x', 'y');
    expect(await machine.reboot()).toEqual(['x', 'y']);
    expect(machine.lines.join()).not.toMatch(/not restored/);
  });

  it('still has its records if it was moved from another log directory', async () => {
    const machine = new Machine();
    const dirs = ['/old', '/data'];
    await write(await machine.start({ dirs }), 'a', 'b');
    const future = (await machine.logs.futures.begin(TP, '/data'))!;
    await write(future, 'a', 'b');
    await machine.logs.futures.swap(TP, { catchUp: async () => {}, assign: async () => {}, onSwapped: () => {} });
    await write(future, 'c', 'd');
    machine.fs.crash();
    expect(await valuesIn(await machine.start({ dirs }))).toEqual(['a', 'b', 'c', 'd']);
    expect(machine.lines.join()).not.toMatch(/not restored/);
  });

  it('stays compacted, and still has the records of its rolled segments', async () => {
    const machine = new Machine({ cleanupPolicy: new Set(['compact']), segmentBytes: 250 });
    const log = await machine.start();
    await write(log, 'a', 'a', 'a', 'a', 'b', 'a', 'c', 'd');
    log.updateHighWatermark(log.logEndOffset);
    expect(await machine.logs.compact()).toBe(true);
    expect(await machine.reboot()).toEqual(['b', 'a', 'c', 'd']);
    expect(machine.lines.join()).not.toMatch(/not restored/);
  });
});

describe('an append with flush.messages=1', () => {
  it.each([
    ['the segment', 'sync', /\.log$/, ['a'], 0],
    ['the journal, for a new log,', 'write', /journal$/, [], 1024],
    ['the journal', 'write', /journal$/, ['a'], 1024],
  ] as const)(
    'is neither visible nor reported by a follower while %s is being flushed',
    async (_, operation, path, earlier, largeAppendBytes) => {
      const machine = new Machine();
      const log = await machine.start({ largeAppendBytes });
      await write(log, ...earlier);
      const held = machine.fs.hold(operation, path);
      const appended = log.appendAsFollower(batch(['b'], { baseOffset: earlier.length }));
      await held;
      log.updateHighWatermark(100);
      expect([log.logEndOffset, log.highWatermark]).toEqual([earlier.length, earlier.length]);
      expect(await valuesIn(log)).toEqual(earlier);
      machine.fs.release();
      await appended;
      expect(await valuesIn(log)).toEqual([...earlier, 'b']);
    },
  );

  it.each([
    ['the segment', 'sync', /\.log$/, ['a'], 0],
    ['the journal, for a new log,', 'write', /journal$/, [], 1024],
    ['the journal', 'write', /journal$/, ['a'], 1024],
  ] as const)(
    'can be fetched from a leader, but not committed, while %s is being flushed',
    async (_, operation, path, earlier, largeAppendBytes) => {
      const machine = new Machine();
      const log = await machine.start({ largeAppendBytes });
      await write(log, ...earlier);
      const held = machine.fs.hold(operation, path);
      const appended = log.appendAsLeader(batch(['b']), LEADER);
      await held;
      log.updateHighWatermark(100);
      expect([log.durableOffset, log.highWatermark]).toEqual([earlier.length, earlier.length]);
      expect(log.logEndOffset).toBe(earlier.length + 1);
      expect(await valuesIn(log)).toEqual([...earlier, 'b']);

      machine.fs.release();
      await appended;
      expect(log.durableOffset).toBe(log.logEndOffset);
      expect(await machine.reboot()).toEqual([...earlier, 'b']);
    },
  );

  it('never becomes durable if its flush fails', async () => {
    const machine = new Machine();
    const log = await machine.start();
    await write(log, 'a');
    machine.fs.inject({ operation: 'write', path: /journal$/, code: 'EIO', times: 1 });
    await expect(write(log, 'b')).rejects.toMatchObject({ error: 'KAFKA_STORAGE_ERROR' });
    log.updateHighWatermark(100);
    expect([log.logEndOffset, log.durableOffset, log.highWatermark]).toEqual([2, 1, 1]);
  });

  it('joins the next write of the journal if it has waited for the previous one', async () => {
    const machine = new Machine();
    const log = await machine.start();
    const other = await machine.logs.getOrCreate(OTHER, TOPIC_ID);
    await Promise.all([write(log, 'a'), write(other, 'a')]);
    const held = machine.fs.hold('write', /journal$/);
    const first = write(log, 'b');
    await held;
    const waiting = [write(log, 'behind its own log'), write(other, 'behind the journal')];
    await machine.clock.advance(0);
    machine.fs.release();
    await Promise.all([first, ...waiting]);
    const pageOf = async (value: string) => Math.floor((await machine.find(value)) / PAGE);
    expect(await pageOf('behind its own log')).toBe(await pageOf('behind the journal'));
  });

  it('does not use the journal once flush.messages has been raised above 1', async () => {
    const machine = new Machine();
    const log = await machine.start();
    await write(log, ...values('v', 10));
    log.updateConfig({ ...log.config, flushMessages: 5 });
    await write(log, 'raised0', 'raised1');
    expect(await machine.find('raised')).toBe(-1);
  });

  it.each(['write', 'sync'] as const)('takes the directory offline if a journal %s fails', async (operation) => {
    const machine = new Machine();
    const log = await machine.start();
    const other = await machine.logs.getOrCreate(OTHER, TOPIC_ID);
    await write(log, 'a', 'b');
    machine.fs.inject({ operation, path: /journal$/, code: 'EIO', times: 1 });
    await expect(write(log, 'c')).rejects.toMatchObject({ error: 'KAFKA_STORAGE_ERROR' });
    expect([machine.failures, other.isOffline]).toEqual([['/data'], true]);
    await machine.logs.close();
    expect(await machine.reboot()).toEqual(['a', 'b']);
  });

  it('takes the log directory offline, and keeps the journal, if a checkpoint cannot flush a segment', async () => {
    const machine = new Machine();
    const log = await machine.start();
    await write(log, 'first');
    machine.fs.inject({ operation: 'sync', path: /\.log$/, code: 'EIO', times: 1 });
    await expect(write(log, ...values('v', 100))).rejects.toMatchObject({ error: 'KAFKA_STORAGE_ERROR' });
    expect(machine.failures).toEqual(['/data']);
    const acknowledged = log.durableOffset;
    await machine.logs.close();
    expect((await machine.reboot()).length).toBeGreaterThanOrEqual(acknowledged);
  });
});

describe('on a nearly full disk, a log with flush.messages=1', () => {
  async function start(machine: Machine): Promise<Log> {
    const { fs, clock } = machine;
    fs.capacityBytes = 1024 ** 2;
    await fs.makeDirectory('/data');
    const space = await DiskSpace.open('/data', { reserveBytes: 1024, fs, clock, logger: silentLogger });
    return machine.start({ diskSpaces: new Map([['/data', space]]) });
  }

  it('flushes its segment instead of creating a journal', async () => {
    const machine = new Machine();
    await write(await start(machine), 'a', 'b');
    expect(await machine.fs.exists(JOURNAL)).toBe(false);
    expect(await machine.reboot()).toEqual(['a', 'b']);
  });

  it.each<[string, (log: Log, machine: Machine) => Promise<unknown>, string[]]>([
    ['rolled', (log) => append(log, batch(['c'], { timestamp: NOW + 1001 })), ['a', 'b', 'c']],
    ['truncated', (log) => log.truncateTo(1), ['a']],
    ['deleted', (_, { logs }) => logs.delete([TP]), []],
  ])('can be %s without a journal', async (_, change, expected) => {
    const machine = new Machine({ segmentMs: 1000 });
    const log = await start(machine);
    await write(log, 'a', 'b');
    await change(log, machine);
    expect(machine.failures).toEqual([]);
    expect(await machine.reboot()).toEqual(expected);
  });
});

describe('the journal file', () => {
  it.each([defaultLogConfig.flushMessages, 2])('does not exist with flush.messages=%d', async (flushMessages) => {
    const machine = new Machine({ flushMessages });
    await write(await machine.start(), ...values('v', 6));
    expect(await machine.fs.exists(JOURNAL)).toBe(false);
  });

  it.each([1, 60])('is removed by a graceful shutdown, once all %i logs are flushed', async (count) => {
    const machine = new Machine();
    await machine.start();
    for (let partition = 0; partition < count; partition++) {
      await write(await machine.logs.getOrCreate({ ...TP, partition }, TOPIC_ID), 'a', 'b');
    }
    await machine.logs.close();
    expect(machine.fs.openPaths).toEqual([]);
    await machine.reboot(async () => expect(await machine.fs.exists(JOURNAL)).toBe(false));
    for (const log of machine.logs.all()) expect(await valuesIn(log)).toEqual(['a', 'b']);
  });

  it('is replayed to restore a segment on a real disk', async () => {
    const directory = await mkdtemp(join(tmpdir(), 'samsa-journal-'));
    onTestFinished(() => rm(directory, { recursive: true, force: true }));
    const fs = new NodeFileSystem();
    const machine = new Machine();
    const log = await machine.start({ fs, dirs: [directory] });
    await write(log, 'a');
    const flushedBytes = log.sizeInBytes;
    await write(log, 'b', 'c');
    const journal = await fs.readFile(join(directory, '.samsa-journal'));
    await machine.logs.close();
    expect(readdirSync(directory)).not.toContain('.samsa-journal');
    await fs.writeFile(join(directory, '.samsa-journal'), journal);
    await fs.remove(join(directory, '.kafka_cleanshutdown'));
    const segment = await fs.open(join(log.directory, '00000000000000000000.log'));
    await segment.truncate(flushedBytes).finally(() => segment.close());
    expect(await valuesIn(await machine.start({ fs, dirs: [directory] }))).toEqual(['a', 'b', 'c']);
    await machine.logs.close();
  });
});

describe('journal replay', () => {
  it('ignores a torn last block', async () => {
    const machine = new Machine();
    await write(await machine.start(), 'a', 'b', 'torn');
    const tear = async () => machine.overwrite(JOURNAL, await machine.find('torn'), Buffer.alloc(4));
    expect(await machine.reboot(tear)).toEqual(['a', 'b']);
    expect(machine.lines.join()).not.toMatch(/corrupt/);
  });

  it('reports a corrupt block that is followed by valid blocks, and saves the records from the valid blocks', async () => {
    const machine = new Machine();
    await write(await machine.start(), 'a', 'rotten', 'after');
    const rot = async () => machine.overwrite(JOURNAL, await machine.find('rotten'), Buffer.from('R'));
    expect(await machine.reboot(rot)).toEqual(['a']);
    expect(machine.lines.join()).toMatch(/part of the journal is corrupt/);
    expect(String(await machine.fs.readFile(salvagePath(2, 'lost')))).toContain('after');
  });

  it('keeps a corrupt journal file on disk, and reports it until the operator deletes it', async () => {
    const machine = new Machine();
    const kept = `${JOURNAL}.damaged`;
    for (const path of [kept, `${kept}-2`]) {
      await write(await machine.start(), 'a', 'rotten', 'after');
      let content: Buffer | undefined;
      await machine.reboot(async () => {
        await machine.overwrite(JOURNAL, await machine.find('rotten'), Buffer.from('R'));
        content = await machine.fs.readFile(JOURNAL);
      });
      expect((await machine.fs.readFile(path)).equals(content!)).toBe(true);
      await machine.logs.close();
    }
    await machine.start();
    expect(machine.findings).toContainEqual(expect.stringMatching(/journal was corrupt.*samsa-journal\.damaged/));
    expect(machine.problems).toContainEqual(expect.stringContaining('journal'));
    for (const path of [kept, `${kept}-2`]) await machine.fs.remove(path);
    await machine.clock.advance(10_000);
    expect([...machine.findings, ...machine.problems].join()).not.toContain('journal');
  });

  it('restores the intact entries of a corrupt block', async () => {
    const machine = new Machine();
    const log = await machine.start();
    const other = await machine.logs.getOrCreate(OTHER, TOPIC_ID);
    const third = await machine.logs.getOrCreate({ ...TP, partition: 2 }, TOPIC_ID);
    for (const each of [log, other, third]) await write(each, 'a');
    // Appends that arrive while a flush is in progress are written together in the next journal block.
    const held = machine.fs.hold('write', /journal$/);
    const writes = [write(third, 'b')];
    await held;
    writes.push(write(other, 'rotten'), write(log, 'beside'));
    for (let turn = 0; turn < 10; turn++) await machine.clock.advance(1);
    machine.fs.release();
    await Promise.all(writes);
    await write(log, 'after');
    expect(Math.floor((await machine.find('rotten')) / PAGE)).toBe(Math.floor((await machine.find('beside')) / PAGE));
    const rot = async () => machine.overwrite(JOURNAL, await machine.find('rotten'), Buffer.from('R'));
    expect(await machine.reboot(rot)).toEqual(['a', 'beside', 'after']);
    expect(await valuesIn(machine.logs.get(OTHER)!)).toEqual(['a']);
  });

  it('keeps the journal file if a block has a corrupt table of entries', async () => {
    const machine = new Machine();
    await write(await machine.start(), 'a', 'b', 'rotten', 'after');
    expect(await machine.reboot(() => machine.overwrite(JOURNAL, 4 * PAGE, Buffer.alloc(8)))).toEqual(['a', 'b']);
    expect(await machine.fs.exists(`${JOURNAL}.damaged`)).toBe(true);
  });

  it('uses the second copy of the header if the first is corrupt', async () => {
    const machine = new Machine();
    await write(await machine.start(), 'a', 'b');
    expect(await machine.reboot(() => machine.overwrite(JOURNAL, 20, Buffer.alloc(8)))).toEqual(['a', 'b']);
  });

  it("repairs a batch whose base offset was lost, which the batch's checksum cannot detect", async () => {
    const machine = new Machine();
    const log = await machine.start();
    await write(log, 'a');
    const position = log.sizeInBytes;
    await write(log, 'b');
    await log.flush();
    expect(await machine.reboot(() => machine.overwrite(SEGMENT, position, Buffer.alloc(8)))).toEqual(['a', 'b']);
  });

  it('fails startup without changing anything if the file is not a valid journal', async () => {
    const machine = new Machine();
    await machine.fs.makeDirectory('/data');
    await machine.fs.writeFile(JOURNAL, 'notes');
    await expect(machine.start()).rejects.toThrow(/\.samsa-journal is corrupt, or is not a journal/);
    expect(String(await machine.fs.readFile(JOURNAL))).toBe('notes');
  });

  it('saves the journaled records of a log whose directory was moved away after the crash', async () => {
    const machine = new Machine();
    const { fs } = machine;
    await write(await machine.start(), 'a', 'b', 'c');
    await machine.reboot(() => fs.rename('/data/orders-0', '/moved'));
    // `reboot` has re-created the log.
    const kept = salvagePath(0, 'lost');
    expect([...batches(await fs.readFile(kept))].map(({ baseOffset }) => baseOffset)).toEqual([0, 1, 2]);
    expect(machine.findings).toEqual([expect.stringContaining(`samsa dump-log --print-data-log ${kept}`)]);
    expect(machine.problems).toEqual([expect.stringContaining('.log.salvage')]);
    await fs.remove(kept);
    await machine.clock.advance(10_000);
    expect([machine.findings, machine.problems]).toEqual([[], []]);
  });

  it('keeps them without an alarm if the log is re-created to be refetched', async () => {
    const machine = new Machine();
    const { fs } = machine;
    await write(await machine.start(), 'a', 'b', 'c');
    fs.crash();
    await fs.rename('/data/orders-0', '/moved');
    await machine.start({}, false);
    const kept = await fs.readFile(salvagePath(0));
    expect([...batches(kept)].map(({ baseOffset }) => baseOffset)).toEqual([0, 1, 2]);
    expect(machine.problems).toEqual([]);
    expect([await machine.reboot(), machine.problems]).toEqual([[], []]);
  });

  it('restores them once the directory is back', async () => {
    const machine = new Machine();
    const { fs, clock } = machine;
    const topicName = () => TP.topic;
    await flushFirst(await machine.start(), 'a', 'b', 'c');
    fs.crash();
    await fs.rename('/data/orders-0', '/moved');
    const configFor = () => defaultLogConfig;
    const without = await LogManager.open({ dirs: ['/data'], fs, clock, logger: silentLogger, configFor, topicName });
    expect(without.lostFiles()).toMatchObject([{ offset: 0, topicPartition: TP }]);
    await without.close();

    await fs.rename('/moved', '/data/orders-0');
    expect(await valuesIn(await machine.start({ topicName }))).toEqual(['a', 'b', 'c']);
    expect([machine.findings, await machine.reboot()]).toEqual([[], ['a', 'b', 'c']]);
  });

  it('does not put them into a log that has replaced the missing one', async () => {
    const machine = new Machine();
    await write(await machine.start(), 'a', 'b');
    await machine.reboot(() => machine.fs.rename('/data/orders-0', '/moved'));
    expect(await valuesIn(await machine.start({ topicName: () => TP.topic }))).toEqual([]);
  });

  it.each([5, 13])('repairs a flipped bit in byte %i of a batch, which is outside its checksum', async (at) => {
    const machine = new Machine();
    const log = await machine.start();
    await write(log, 'a');
    const position = log.sizeInBytes;
    await write(log, 'b');
    await log.flush();
    const intact = Buffer.from(await machine.fs.readFile(SEGMENT));
    await machine.reboot(() => machine.overwrite(SEGMENT, position + at, Buffer.of(1)));
    expect([await machine.fs.readFile(SEGMENT), machine.findings]).toEqual([intact, []]);
  });

  const changes: [string, (log: Log, machine: Machine) => Promise<unknown>, string[]][] = [
    ['appended other records', (log) => write(log, 'x'), ['a', 'x']],
    ['shut down gracefully', (_, { logs }) => logs.close(), ['a']],
    ['rolled a segment', (log) => append(log, batch(['x'], { timestamp: NOW + 1001 })), ['a', 'x']],
    [
      're-created the topic',
      async (_, { logs }) => {
        await logs.delete([TP]);
        await write(await logs.getOrCreate(TP, 'AAAAAAAAAAAAAAAAAAAAAQ'), 'x');
      },
      ['x'],
    ],
  ];

  it.each(changes)(
    'skips a log if, since the crash, a broker without journal support has %s',
    async (_, change, expected) => {
      const machine = new Machine({ segmentMs: 1000 });
      const { fs } = machine;
      await flushFirst(await machine.start(), 'a', 'b', 'c');
      fs.crash();
      await fs.rename(JOURNAL, '/ignored');
      await change(await machine.start({ largeAppendBytes: 0 }), machine);
      expect(await machine.reboot(() => fs.rename('/ignored', JOURNAL))).toEqual(expected);
      const [lost] = machine.logs.lostFiles();
      expect(String(await fs.readFile(lost!.path))).toMatch(/b.*c/s);
    },
  );
});

describe('after a kill and a run of Apache Kafka that was killed too, the journal', () => {
  /** Leaves the files as Kafka would if it had given the log this content. */
  async function runKafka({ fs }: Machine, content: Buffer): Promise<void> {
    await fs.writeFile(SEGMENT, content, { sync: true });
    await fs.replaceFile('/data/replication-offset-checkpoint', '0\n1\norders 0 1\n');
  }

  it.each([
    ['a batch that spans the position of an entry', ['x'.repeat(500)]],
    ['a batch of zeros there', ['\0'.repeat(500)]],
    ['a truncation', ['a']],
  ])('does not undo %s', async (_, ofKafka) => {
    for (const losesPower of [false, true]) {
      const machine = new Machine();
      // The first batch is large, so the journal's entries start in the middle of the segment.
      const log = await machine.start({ largeAppendBytes: 200 });
      await write(log, 'a'.repeat(200), 'b', 'c');
      const content =
        ofKafka[0] === 'a'
          ? (await machine.fs.readFile(SEGMENT)).subarray(0, log.sizeInBytes - 2 * batch(['b']).length)
          : batch(ofKafka);
      const expected = Buffer.from(content);
      if (losesPower) machine.fs.crash();
      await runKafka(machine, content);
      await machine.start();
      expect((await machine.fs.readFile(SEGMENT)).equals(expected)).toBe(true);
      // Without a power failure, Kafka had all records, so whatever is missing was removed on purpose.
      expect(machine.problems.length).toBe(losesPower ? 1 : 0);
    }
  });
});

describe('after a kill, a run of Apache Kafka and a reboot, the journal', () => {
  async function afterKafka(change: (machine: Machine) => Promise<unknown>): Promise<string[]> {
    const machine = new Machine();
    await write(await machine.start(), 'a', 'b', 'c');
    machine.fs.crash();
    await change(machine);
    await machine.fs.replaceFile('/data/replication-offset-checkpoint', '0\n1\nother 0 1\n');
    await machine.start();
    return machine.problems;
  }

  /** Kafka has found `endOffset` records, and its compaction has removed them all. */
  const compactFrom =
    (endOffset: number) =>
    async ({ fs }: Machine) => {
      await fs.writeFile(SEGMENT, batch(['a', 'b', 'c'], { baseOffset: endOffset, partitionLeaderEpoch: 1 }));
      await fs.writeFile('/data/orders-0/leader-epoch-checkpoint', `0\n2\n0 0\n1 ${endOffset}\n`);
    };

  it('shows no loss if Kafka has deleted the topic', async () => {
    expect(await afterKafka(({ fs }) => fs.remove('/data/orders-0'))).toEqual([]);
  });

  it('shows no loss if Kafka has compacted its records', async () => {
    expect(await afterKafka(compactFrom(3))).toEqual([]);
  });

  it('shows a loss if Kafka never had the last one', async () => {
    expect(await afterKafka(compactFrom(2))).toHaveLength(1);
  });
});

describe('the checkpointed high watermark', () => {
  async function checkpointed(config: Partial<LogConfig> = {}) {
    const machine = new Machine(config);
    const log = await machine.start();
    await flushFirst(log, 'a', 'b', 'last');
    log.updateHighWatermark(3);
    await machine.logs.checkpointHighWatermarks();
    return { machine, log };
  }

  it.each<[string, (machine: Machine) => Promise<unknown>, number]>([
    ['is missing', ({ fs }) => fs.remove(JOURNAL), 1],
    ['has a corrupt last block', async (each) => each.overwrite(JOURNAL, await each.find('last'), Buffer.from('L')), 2],
  ])('shows a loss after a power failure if the journal %s', async (_, damage, endOffset) => {
    const { machine } = await checkpointed();
    await machine.reboot(() => damage(machine));
    const log = machine.logs.get(TP)!;
    expect([log.holeFrom, machine.logs.haveLostRecords]).toEqual([endOffset, true]);

    await log.acceptLoss();
    await machine.reboot();
    expect([machine.logs.get(TP)!.holeFrom, machine.logs.haveLostRecords]).toEqual([undefined, false]);
  });

  it('shows that the log of a killed broker was cut, even if it does not flush', async () => {
    const { machine } = await checkpointed({ flushMessages: defaultLogConfig.flushMessages });
    await machine.fs.writeFile(SEGMENT, (await machine.fs.readFile(SEGMENT)).subarray(0, batch(['a']).length));
    expect((await machine.start()).holeFrom).toBe(1);
  });

  it('causes only a warning if a power failure has lost unflushed records, and none after the next kill', async () => {
    const { machine } = await checkpointed({ flushMessages: defaultLogConfig.flushMessages });
    expect(await machine.reboot()).toEqual(['a']);
    expect([machine.logs.get(TP)!.holeFrom, machine.logs.haveLostRecords]).toEqual([undefined, true]);
    expect((await machine.start()).holeFrom).toBeUndefined();
    expect(machine.lines.filter((line) => line.includes('has lost offsets 1 to 2'))).toHaveLength(1);
  });

  it.each<[string, (log: Log) => Promise<unknown>]>([
    ['a truncation', (log) => log.truncateTo(1)],
    ['a restart at a later offset', (log) => log.truncateFullyAndStartAt(50)],
  ])('shows no loss after a power failure at any point of %s', async (_, truncate) => {
    const { machine, log } = await checkpointed();
    const crashed: Machine[] = [];
    const capture = (): void => {
      crashed.push(new Machine());
      crashed.at(-1)!.fs.forkFrom(machine.fs);
    };
    machine.fs.onOperation = capture;
    let isDone = false;
    const done = truncate(log).finally(() => {
      isDone = true;
    });
    while (!isDone) await Promise.all([machine.logs.checkpointHighWatermarks(), drain(1)]);
    await done;
    capture();

    for (const each of crashed) {
      await each.reboot();
      expect(each.logs.get(TP)!.holeFrom).toBeUndefined();
    }
  });

  it('shows no loss after a truncation into a gap', async () => {
    const machine = new Machine();
    const log = await machine.start();
    await log.appendAsFollower(Buffer.concat([batch(['a']), batch(['b'], { baseOffset: 10 })]));
    await log.truncateTo(5);
    log.updateHighWatermark(5);
    await machine.logs.checkpointHighWatermarks();
    await machine.reboot();
    expect(machine.logs.haveLostRecords).toBe(false);
  });

  it('survives a startup at which its log is missing', async () => {
    const { machine } = await checkpointed();
    const { fs, clock } = machine;
    fs.crash();
    await fs.remove(JOURNAL);
    await fs.rename('/data/orders-0', '/moved');
    const options = { dirs: ['/data'], fs, clock, logger: silentLogger, configFor: () => defaultLogConfig };
    await (await LogManager.open({ ...options, assignedDirectory: () => 'here' })).close();
    await fs.rename('/moved', '/data/orders-0');
    expect((await machine.start()).holeFrom).toBe(1);
  });
});

it('after a kill, a partition that was moved to another log directory by hand has its records, and no loss is reported', async () => {
  const machine = new Machine();
  const dirs = ['/data', '/other'];
  await write(await machine.start({ dirs }), 'a', 'b');
  await machine.fs.rename('/data/orders-0', '/other/orders-0');
  expect(await valuesIn(await machine.start({ dirs }))).toEqual(['a', 'b']);
  expect([machine.findings, await machine.fs.exists('/data/orders-0')]).toEqual([[], false]);
});
