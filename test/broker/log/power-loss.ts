/**
 * Runs a seeded sequence of operations on several logs (appends, flushes, rolls, retention, compaction, truncation,
 * checkpoints, topic re-creation), crashes at a chosen step, and checks what survived.
 */
import { expect } from 'vitest';
import { batches, records } from '../../../protocol/records/batch.ts';
import { buildBatch } from '../../../protocol/records/builder.ts';
import { crc32c } from '../../../protocol/records/crc32c.ts';
import type { TopicPartition } from '../../../protocol/topic-partition.ts';
import { LogManager } from '../../../src/broker/log/directories/log-manager.ts';
import type { Log } from '../../../src/broker/log/log.ts';
import { defaultLogConfig, type LogConfig } from '../../../src/broker/log/log-config.ts';
import { MemoryFileSystem } from '../../../src/common/platform/files/memory-file-system.ts';
import { silentLogger } from '../../../src/common/platform/logging/logger.ts';
import { seededRandom } from '../../../src/common/platform/random.ts';
import { SimulatedClock } from '../../support/simulated-clock.ts';
import { NOW, searcher } from './fixture.ts';

const DIRS = ['/data-a', '/data-b'];
const KEYS = 6;
const CRC_AT = 17;
const CRC_FROM = 21;

export interface Crash {
  /** Whether power is lost. Otherwise only the process is killed, and all writes survive. */
  readonly losesPower: boolean;
  /** The `flush.messages` value for every log: either 1, or a value so high that appends never trigger a flush. */
  readonly flushMessages: number;
}

type Topic = 'kept' | 'aged' | 'keys' | 'replica' | 'temporary';

const CONFIGS: Record<Topic, Partial<LogConfig>> = {
  kept: {},
  aged: { retentionBytes: 1500 },
  keys: { cleanupPolicy: new Set(['compact']), minCleanableDirtyRatio: 0.01, deleteRetentionMs: 1000 },
  replica: {},
  temporary: {},
};

interface Entry {
  readonly key: string;
  /** The record's value, or null for a tombstone. */
  readonly value: string | null;
}

class Ledger {
  readonly topic: Topic;
  producerId: number;
  readonly tp: TopicPartition;
  /**
   * Snapshots of the log's entries: one taken before each truncation, followed by the current one. Each snapshot is an
   * array indexed by offset. The older snapshots are kept because a crash can undo a truncation that was not flushed.
   */
  versions: Entry[][] = [[]];
  acknowledgedTo = 0;
  /** The number of truncations that have completed. */
  truncatedVersions = 0;
  topicId: string;
  sequence = 0;
  epoch = 0;
  lastBatch: { readonly bytes: Buffer; readonly offset: number } | undefined;

  constructor(topic: Topic, producerId: number) {
    this.topic = topic;
    this.producerId = producerId;
    this.tp = { topic, partition: 0 };
    this.topicId = topicId(producerId);
  }

  get current(): Entry[] {
    return this.versions.at(-1)!;
  }

  /** Drops the snapshots from before earlier truncations, once a crash can no longer undo those truncations. */
  forget(): void {
    this.versions = [this.current];
    this.truncatedVersions = 0;
  }

  truncateTo(offset: number): void {
    this.versions.push(this.current.slice(0, offset));
    this.acknowledgedTo = Math.min(this.acknowledgedTo, offset);
  }
}

/** Derives a UUID from a number, in Kafka's string form. */
function topicId(number: number): string {
  const bytes = Buffer.alloc(16, 0x40);
  bytes.writeUInt32BE(number);
  return bytes.toString('base64url');
}

export class History {
  readonly fs: MemoryFileSystem;
  readonly clock = new SimulatedClock(NOW);
  readonly #random: () => number;
  readonly #crash: Crash;
  #ledgers: Ledger[] = [];
  #logs: LogManager | undefined;
  #made = 0;

  /** @param crashSeed determines which unflushed writes survive the crash */
  constructor(seed: number, crashSeed: number, crash: Crash) {
    this.fs = new MemoryFileSystem({
      tracksDurability: crash.losesPower,
      random: seededRandom(crashSeed),
      now: () => this.clock.now(),
    });
    const random = seededRandom(seed);
    this.#random = () => random.float();
    this.#crash = crash;
  }

  async begin(): Promise<void> {
    for (const path of DIRS) await this.fs.makeDirectory(path);
    await this.fs.syncDirectory('/');
    this.#ledgers = (Object.keys(CONFIGS) as Topic[]).map((topic) => new Ledger(topic, ++this.#made));
    await this.#open();
  }

  /** Runs a random mix of operations; returns early when the power fails. */
  async run(steps: number): Promise<void> {
    for (let step = 0; step < steps && !this.fs.isPoweredOff; step++) {
      await this.#step().catch((error) => {
        if (!this.fs.isPoweredOff) throw error;
      });
    }
  }

  async #step(): Promise<void> {
    const dice = this.#random();
    const ledger = this.#ledgers[Math.floor(this.#random() * this.#ledgers.length)]!;
    const log = this.#logs!.get(ledger.tp)!;
    if (dice < 0.55) await this.#append(ledger, log);
    else if (dice < 0.65) await this.#flush(ledger, log);
    else if (dice < 0.72) await this.#logs!.checkpointOffsets();
    else if (dice < 0.75) await this.#logs!.checkpointHighWatermarks();
    else if (dice < 0.81) await this.#logs!.cleanup();
    else if (dice < 0.89) await this.#logs!.compact();
    else if (dice < 0.95) await this.#truncate();
    else if (dice < 0.97) await this.#makeAnew();
    else await this.clock.advance(60_000);
    await this.clock.advance(100);
  }

  async #append(ledger: Ledger, log: Log): Promise<void> {
    const appends = Array.from({ length: 1 + Math.floor(this.#random() * 3) }, () => this.#makeBatch(ledger));
    const responses = appends.map(({ bytes, offset, nextOffset }) => {
      ledger.lastBatch = { bytes, offset };
      const copy = Buffer.from(bytes);
      const appended =
        ledger.topic === 'replica'
          ? log.appendAsFollower(copy)
          : log.appendAsLeader(copy, { leaderEpoch: ledger.epoch, origin: 'client' });
      return appended.then((info) => {
        expect(info.baseOffset).toBe(offset);
        ledger.acknowledgedTo = nextOffset;
      });
    });
    await Promise.allSettled(responses);
    if (!this.fs.isPoweredOff) await Promise.all(responses);
    log.updateHighWatermark(log.logEndOffset);
  }

  #makeBatch(ledger: Ledger): { bytes: Buffer; offset: number; nextOffset: number } {
    const offset = ledger.current.length;
    const entries = Array.from({ length: 1 + Math.floor(this.#random() * 3) }, (_, at): Entry => {
      const isTombstone = ledger.topic === 'keys' && this.#random() < 0.1;
      return {
        key: `k${Math.floor(this.#random() * KEYS)}`,
        value: isTombstone ? null : `${ledger.tp.topic}.${this.#made++}.${at}`,
      };
    });
    ledger.current.push(...entries);
    const bytes = buildBatch(
      entries.map(({ key, value }) => ({
        timestamp: this.clock.now(),
        key: Buffer.from(key),
        value: value === null ? null : Buffer.from(value),
      })),
      {
        // A follower's batches already carry offsets and a leader epoch.
        ...(ledger.topic === 'replica' ? { baseOffset: offset, partitionLeaderEpoch: ledger.epoch } : {}),
        producerId: ledger.producerId,
        producerEpoch: 0,
        baseSequence: ledger.sequence,
      },
    );
    ledger.sequence += entries.length;
    return { bytes, offset, nextOffset: offset + entries.length };
  }

  async #flush(ledger: Ledger, log: Log): Promise<void> {
    await log.flush();
    if (log.recoveryPoint === log.logEndOffset) ledger.forget();
  }

  /** Truncates a follower's log and starts a new leader epoch. */
  async #truncate(): Promise<void> {
    const ledger = this.#ledgers.find(({ topic }) => topic === 'replica')!;
    const log = this.#logs!.get(ledger.tp)!;
    const end = log.logEndOffset;
    const offset = await this.#batchStart(log, end - Math.floor(this.#random() * Math.min(8, end + 1)));
    ledger.truncateTo(offset);
    ledger.epoch++;
    // Reset the producer's sequence number, because this test does not cover how a producer handles lost records.
    ledger.sequence = 0;
    this.#renew(ledger);
    await log.truncateTo(offset);
    ledger.truncatedVersions = ledger.versions.length - 1;
  }

  /**
   * Rounds an offset down to a batch boundary, since a real truncation offset (the end offset of an epoch) always lies
   * on one.
   */
  async #batchStart(log: Log, offset: number): Promise<number> {
    if (offset >= log.logEndOffset) return log.logEndOffset;
    const { records: found } = await log.read(offset, { maxBytes: 1, minOneMessage: true, isolation: 'logEnd' });
    return [...batches(Buffer.concat(found))][0]!.baseOffset;
  }

  #renew(ledger: Ledger): void {
    ledger.producerId = ++this.#made;
    ledger.sequence = 0;
    ledger.lastBatch = undefined;
  }

  /** Deletes the temporary topic and re-creates it with a new ID. */
  async #makeAnew(): Promise<void> {
    const at = this.#ledgers.findIndex(({ topic }) => topic === 'temporary');
    const ledger = this.#ledgers[at]!;
    this.#ledgers[at] = new Ledger('temporary', ++this.#made);
    await this.#logs!.delete([ledger.tp]);
    await this.#logs!.getOrCreate(ledger.tp, this.#ledgers[at].topicId);
  }

  async #open(): Promise<void> {
    this.#logs = await LogManager.open({
      dirs: DIRS,
      fs: this.fs,
      clock: this.clock,
      logger: silentLogger,
      random: seededRandom(7),
      configFor: (topic) => ({
        ...defaultLogConfig,
        segmentBytes: 600,
        indexIntervalBytes: 100,
        fileDeleteDelayMs: 500,
        flushMessages: this.#crash.flushMessages,
        ...CONFIGS[topic as Topic],
      }),
      topicName: (id) => this.#ledgers.find(({ topicId }) => topicId === id)?.topic,
    });
    for (const ledger of this.#ledgers) {
      const log = await this.#logs.getOrCreate(ledger.tp, ledger.topicId);
      if (ledger.topic === 'replica') continue;
      // Every startup starts a new leader epoch.
      log.beginEpoch(++ledger.epoch, 'leader');
    }
  }

  /** Simulates a crash, restarts, and checks all invariants. More operations can be run afterwards. */
  async crashAndCheck(): Promise<void> {
    const before = this.#ledgers.map((ledger) => {
      const log = this.#logs!.get(ledger.tp);
      return { flushedTo: log?.recoveryPoint ?? 0, logStartOffset: log?.logStartOffset ?? 0 };
    });
    // The process is dead, so none of its writes may reach the restored disk.
    this.fs.powerOffAfter(0);
    await this.#logs!.close().catch(() => {});
    this.fs.crash();
    await this.#open();
    for (const [at, ledger] of this.#ledgers.entries()) await this.#check(ledger, before[at]!);
    await this.#goOn();
  }

  async #check(ledger: Ledger, before: { flushedTo: number; logStartOffset: number }): Promise<void> {
    const log = this.#logs!.get(ledger.tp)!;
    const keepsAll = !this.#crash.losesPower || this.#crash.flushMessages === 1;
    expect(log.logEndOffset).toBeGreaterThanOrEqual(keepsAll ? ledger.acknowledgedTo : before.flushedTo);
    expect(log.logStartOffset).toBeLessThanOrEqual(Math.min(before.logStartOffset, log.logEndOffset));
    const found = await stored(log);
    const version = ledger.versions.findLast((each) => holds(found, log.logEndOffset, each));
    const wanted = new Map(ledger.current.entries());
    expect(
      version,
      `${ledger.topic} has ${text(found)}, and is none of what it was, the last being ${text(wanted)}`,
    ).toBeDefined();
    expect(ledger.versions.indexOf(version!)).toBeGreaterThanOrEqual(ledger.truncatedVersions);
    if (ledger.topic !== 'keys') {
      const offsets = Array.from({ length: log.logEndOffset - log.logStartOffset }, (_, i) => log.logStartOffset + i);
      expect([...found.keys()].filter((offset) => offset >= log.logStartOffset)).toEqual(offsets);
    } else {
      checkLastOfEachKey(found, version!.slice(0, log.logEndOffset));
    }
    ledger.versions = [version!.slice(0, log.logEndOffset)];
    ledger.truncatedVersions = 0;
    ledger.acknowledgedTo = log.logEndOffset;
    log.updateHighWatermark(log.logEndOffset);
    await this.#sendAgain(ledger, log);
    this.#renew(ledger);
  }

  /** Checks that a producer's retry of its last, unacknowledged batch is not duplicated. */
  async #sendAgain({ topic, lastBatch, epoch }: Ledger, log: Log): Promise<void> {
    if (lastBatch === undefined || topic === 'replica' || lastBatch.offset >= log.logEndOffset) return;
    const end = log.logEndOffset;
    const again = await log.appendAsLeader(Buffer.from(lastBatch.bytes), { leaderEpoch: epoch, origin: 'client' });
    expect(again, `${topic} knows its last batch`).toMatchObject({ isDuplicate: true, baseOffset: lastBatch.offset });
    expect(log.logEndOffset).toBe(end);
  }

  /** Checks that the recovered logs accept appends, and that a clean restart changes nothing. */
  async #goOn(): Promise<void> {
    for (const ledger of this.#ledgers) await this.#append(ledger, this.#logs!.get(ledger.tp)!);
    const seen = await this.#seen();
    await this.#logs!.close();
    await this.#open();
    expect(await this.#seen()).toEqual(seen);
    for (const ledger of this.#ledgers) ledger.forget();
  }

  /** Checks that a clean shutdown makes everything durable, even if the power fails right afterwards. */
  async stopAndLosePower(): Promise<void> {
    // Skip the first two logs, so that some logs have had no appends since the last restart.
    for (const ledger of this.#ledgers.slice(2)) await this.#append(ledger, this.#logs!.get(ledger.tp)!);
    const seen = await this.#seen();
    await this.#logs!.close();
    this.fs.crash();
    await this.#open();
    expect(await this.#seen()).toEqual(seen);
    for (const ledger of this.#ledgers) await this.#sendAgain(ledger, this.#logs!.get(ledger.tp)!);
  }

  async #seen(): Promise<unknown[]> {
    const seen: unknown[] = [];
    for (const { tp } of this.#ledgers) {
      const log = this.#logs!.get(tp)!;
      const found = await stored(log);
      const somewhere = [...found.keys()][Math.floor(found.size / 2)] ?? log.logStartOffset;
      const at = [await log.offsetForTimestamp(NOW + 5000, searcher), epochEnds(log)];
      seen.push(
        [tp.topic, log.logStartOffset, log.logEndOffset, ...found],
        [...(await stored(log, somewhere)).keys()][0],
        at,
      );
    }
    return seen;
  }

  /** Closes the logs, and returns the total number of disk operations that were performed. */
  async end(): Promise<number> {
    await this.#logs!.close();
    return this.fs.mutations;
  }
}

/** The number of random operations to run before each crash. */
export const STEPS = 60;

/**
 * Runs one scenario: it crashes at disk write number `step`, crashes again later at a random point, and finally loses
 * power after a clean shutdown.
 */
export async function lives(seed: number, step: number, crash: Crash): Promise<void> {
  const history = new History(seed, step, crash);
  await history.begin();
  history.fs.powerOffAfter(step);
  await history.run(STEPS);
  await history.crashAndCheck();
  history.fs.powerOffAfter(1 + ((step * 37) % 200));
  await history.run(STEPS);
  await history.crashAndCheck();
  await history.stopAndLosePower();
  await history.end();
}

function epochEnds(log: Log): unknown[] {
  const epochs = new Set<number>();
  for (let offset = log.logStartOffset; offset < log.logEndOffset; offset++) {
    epochs.add(log.epochForOffset(offset) ?? -1);
  }
  return [...epochs].map((epoch) => log.endOffsetForEpoch(epoch));
}

/** Reads the records starting at an offset, and verifies their batch checksums. */
async function stored(log: Log, from = log.logStartOffset): Promise<Map<number, Entry>> {
  const found = new Map<number, Entry>();
  for (let at = from; ;) {
    const fetched = await log.read(at, { maxBytes: 4096, minOneMessage: true, isolation: 'logEnd' });
    if (fetched.sizeInBytes === 0) return found;
    const bytes = Buffer.concat(fetched.records);
    for (const batch of batches(bytes)) {
      const whole = bytes.subarray(batch.start, batch.start + batch.sizeInBytes);
      expect(crc32c(whole.subarray(CRC_FROM))).toBe(whole.readUInt32BE(CRC_AT));
      for (const { offset, key, value } of records(batch)) {
        expect(found.has(offset)).toBe(false);
        if (offset >= from) found.set(offset, { key: String(key), value: value === null ? null : String(value) });
      }
      at = batch.nextOffset;
    }
  }
}

function text(entries: ReadonlyMap<number, Entry>): string {
  return [...entries].map(([offset, { key, value }]) => `${offset}:${key}=${value}`).join(' ');
}

/**
 * Whether the recovered entries all match the given snapshot of the log, and that snapshot extends to at least
 * `logEndOffset`.
 */
function holds(found: ReadonlyMap<number, Entry>, logEndOffset: number, version: readonly Entry[]): boolean {
  if (logEndOffset > version.length) return false;
  for (const [offset, { key, value }] of found) {
    const entry = version[offset];
    if (entry === undefined || entry.key !== key || entry.value !== value) return false;
  }
  return true;
}

function checkLastOfEachKey(found: ReadonlyMap<number, Entry>, written: readonly Entry[]): void {
  const last = new Map(written.map(({ key }, offset) => [key, offset]));
  const read = new Map([...found].map(([offset, { key }]) => [key, offset]));
  for (const [key, offset] of last) {
    const isGone = written[offset]!.value === null && !read.has(key);
    if (!isGone) expect(read.get(key), `the last record of ${key}`).toBe(offset);
  }
}
