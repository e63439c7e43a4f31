/** Runs one scenario of `busy-maintenance.test.ts`. To replay a failure, run the test with only the reported seed. */
import { setImmediate } from 'node:timers/promises';
import { expect } from 'vitest';
import { batches, records } from '../../../protocol/records/batch.ts';
import { buildBatch } from '../../../protocol/records/builder.ts';
import { LogManager } from '../../../src/broker/log/directories/log-manager.ts';
import type { Log } from '../../../src/broker/log/log.ts';
import { defaultLogConfig, type LogConfig } from '../../../src/broker/log/log-config.ts';
import type { RemotePart } from '../../../src/broker/log/remote-part.ts';
import { type FileOperation, MemoryFileSystem } from '../../../src/common/platform/files/memory-file-system.ts';
import { type Random, seededRandom } from '../../../src/common/platform/random.ts';
import { linesLogger } from '../../support/lines-logger.ts';
import { SimulatedClock } from '../../support/simulated-clock.ts';
import { append, drain, marker, NOW, TOPIC_ID } from './fixture.ts';

const NEVER = Number.MAX_SAFE_INTEGER;
const HANG_ITERATIONS = 60_000;
const TIERING = { isCopying: true, localRetentionMs: -1, copyLagMs: 0, copyLagBytes: 0 };
const MAINTENANCE = {
  retention: [{ retentionBytes: 400 }],
  'retention of the whole log': [{ retentionBytes: 0 }],
  'local retention': [0, 400].map((localRetentionBytes) => ({ tiering: { ...TIERING, localRetentionBytes } })),
  compaction: [{ cleanupPolicy: new Set(['compact'] as const), minCleanableDirtyRatio: 0.01 }],
  DeleteRecords: [{}],
  'a change to compaction': [{ minCleanableDirtyRatio: 0.01 }],
} satisfies Record<string, Partial<LogConfig>[]>;
const WHOLE = 'retention of the whole log' as const;
const CHANGE = 'a change to compaction' as const;
/** Classes of disk operations, as patterns for `operation path`. */
const OPERATIONS = { any: /./, 'segment flush': /^sync .*\.log$/, manifest: /manifest/ };

const below = (random: Random, limit: number): number => Math.floor(random.float() * limit);
const pick = <const T>(random: Random, choices: readonly T[]): T => choices[below(random, choices.length)]!;

export function scenarioOf(seed: number) {
  const random = seededRandom(seed);
  const scenario = {
    seed,
    maintenance: pick(random, ['retention', WHOLE, 'local retention', 'compaction', 'DeleteRecords', CHANGE]),
    fault: pick(random, [
      'power failure',
      'power failure',
      'EIO',
      'EIO',
      'full disk',
      'no space for the manifest',
      'none',
    ]),
    /** Races need a wide window. These operations are the slowest, and the fault strikes at one of them. */
    focus: pick(random, ['any', 'segment flush', 'manifest']),
    crashes: pick(random, [['power'], ['power'], ['kill'], ['kill', 'power']]),
    flushMessages: pick(random, [1, 2, 2, 5, NEVER]),
    preallocate: random.float() < 0.2,
    isFollower: random.float() < 0.3,
    restartsFirst: random.float() < 0.3,
  };
  if (seed % 2 === 1) return scenario;
  // Races between flushes need several conditions at once, so every other seed provides them.
  return {
    ...scenario,
    ...({ focus: 'segment flush', crashes: ['power'], flushMessages: NEVER, preallocate: true } as const),
    ...pick(random, [
      { maintenance: WHOLE, fault: 'EIO' },
      { maintenance: 'DeleteRecords', fault: 'none' },
      { maintenance: CHANGE, fault: 'power failure', preallocate: false },
    ]),
  };
}

interface Transaction {
  readonly producerId: number;
  sequence: number;
  /** The offset of its marker, or infinity while it is open. */
  endOffset: number;
  isAborted: boolean;
}

/** A record, or a transaction marker if it has no key. Its value is its offset. */
interface Written {
  readonly epoch: number;
  readonly key?: string;
  readonly transaction?: Transaction | undefined;
}

export class BusyLog {
  readonly #scenario: ReturnType<typeof scenarioOf>;
  readonly #reached: Set<string>;
  readonly #random: Random;
  readonly #clock = new SimulatedClock(NOW);
  readonly #fs: MemoryFileSystem;
  #config: LogConfig;
  readonly #messages: string[] = [];
  readonly #errors: unknown[] = [];
  /** Indexed by offset. */
  readonly #written: Written[] = [];
  /** The disk operations in progress. */
  readonly #running: string[] = [];
  #logs!: LogManager;
  #log!: Log;
  #transaction: Transaction | undefined;
  #epoch = 0;
  #acknowledged = 0;
  #savedStartOffset = 0;
  #isSlow = false;
  #isMaintaining = false;
  #hasStruck = false;
  #hasManifestFailed = false;
  #undoFault = (): void => {};

  /** @param reached collects the situations that the run has exercised */
  constructor(scenario: ReturnType<typeof scenarioOf>, reached: Set<string>) {
    const { seed, maintenance, focus, flushMessages, preallocate } = scenario;
    this.#scenario = scenario;
    this.#reached = reached;
    const random = seededRandom(-seed);
    this.#random = random;
    const takeTime = async (operation: FileOperation, path: string): Promise<void> => {
      if (!this.#isSlow) return;
      const name = `${operation} ${path}`;
      const isLate = (focus !== 'any' && OPERATIONS[focus].test(name)) || this.#chance(0.05);
      this.#running.push(name);
      for (let left = below(random, isLate ? 80 : 3); left > 0 && this.#isSlow; left--) await setImmediate();
      this.#running.splice(this.#running.indexOf(name), 1);
    };
    this.#fs = new MemoryFileSystem({ tracksDurability: true, random, now: () => this.#clock.now(), takeTime });
    this.#config = {
      ...defaultLogConfig,
      flushMessages,
      preallocate,
      retentionMs: -1,
      indexIntervalBytes: 100,
      segmentBytes: pick(random, [200, 400, 900]),
      fileDeleteDelayMs: pick(random, [0, 500]),
      ...pick<Partial<LogConfig>>(random, MAINTENANCE[maintenance]),
    };
  }

  /** Rejects if a check fails, or if the log hangs. */
  async run(): Promise<void> {
    let isRunning = true;
    const watchdog = async (): Promise<void> => {
      for (let turn = 0; turn < HANG_ITERATIONS && isRunning; turn++) await setImmediate();
      throw new Error('the log hangs');
    };
    await Promise.race([this.#run(), watchdog()]).finally(() => (isRunning = false));
  }

  async #run(): Promise<void> {
    const { flushMessages, crashes, fault } = this.#scenario;
    await this.#prepare();
    this.#armFault();
    for (let round = 0; round < 2; round++) await this.#maintainWhileAppending();
    if (this.#chance(0.5)) await drain(150);
    expect(this.#errors).toEqual([]);
    const { recoveryPoint, logStartOffset } = this.#log;
    const flushed = Math.max(recoveryPoint, this.#acknowledged - flushMessages + 1);
    this.#isSlow = false;
    this.#fs.onOperation = undefined;
    for (const crash of crashes) {
      await this.#crashAndRecover(crash);
      await this.#checkLog(crash === 'kill' && fault !== 'EIO' ? this.#acknowledged : flushed, logStartOffset);
    }
    await this.#logs.close();
  }

  async #open(): Promise<void> {
    this.#logs = await LogManager.open({
      dirs: ['/data'],
      fs: this.#fs,
      clock: this.#clock,
      random: seededRandom(1),
      logger: linesLogger(this.#messages),
      configFor: () => this.#config,
      topicName: () => 'orders',
    });
    const log = await this.#logs.getOrCreate({ topic: 'orders', partition: 0 }, TOPIC_ID);
    const remote: Pick<RemotePart, 'copiedUntil'> = { copiedUntil: () => log.tiered.copyableEnd };
    if (this.#config.tiering !== null) log.tiered.remote = remote as RemotePart;
    log.watchAppends(() => log.updateHighWatermark(log.logEndOffset));
    log.updateHighWatermark(log.logEndOffset);
    this.#log = log;
  }

  /** Gives the log a past, without faults. */
  async #prepare(): Promise<void> {
    await this.#fs.makeDirectory('/data');
    await this.#fs.syncDirectory('/');
    await this.#open();
    this.#isSlow = this.#chance(0.2);
    for (let left = below(this.#random, 25); left > 0; left--) {
      await this.#append();
      if (this.#chance(0.05)) await this.#logs.checkpointOffsets();
      if (this.#chance(0.04)) await this.#maintain();
    }
    if (this.#scenario.restartsFirst) await this.#logs.close().then(() => this.#open());
    else if (this.#chance(0.5)) await drain(200).then(() => this.#logs.checkpointOffsets());
    this.#isSlow = true;
  }

  #armFault(): void {
    const { fault, focus } = this.#scenario;
    const fs = this.#fs;
    let left = 1 + below(this.#random, pick(this.#random, focus === 'any' ? [15, 40, 90] : [3, 12]));
    fs.onOperation = (operation, path) => {
      const name = `${operation} ${path}`;
      if (fault === 'none' || this.#hasStruck || !OPERATIONS[focus].test(name)) return;
      // Strike early if the same operation is running twice, because only one of the two callers will see the error.
      if (--left > 0 && !this.#running.includes(name)) return;
      this.#hasStruck = true;
      const onStruck = (): void => {
        this.#reached.add(`fault: ${fault}`);
        this.#hasManifestFailed = fault === 'no space for the manifest';
      };
      if (fault === 'EIO') fs.inject({ operation, code: 'EIO', times: 1, onStruck });
      else if (fault === 'full disk') fs.capacityBytes = 1;
      else if (fault === 'power failure') fs.powerOffAfter(0);
      else this.#undoFault = fs.inject({ operation: 'write', path: /manifest/, code: 'ENOSPC', onStruck });
      if (!fs.isPoweredOff && this.#chance(0.5)) fs.powerOffAfter(2 + below(this.#random, 20));
    };
  }

  /** An operation may fail only once the fault has struck. */
  async #attempt(work: Promise<unknown>): Promise<void> {
    await work.catch((error: unknown) => {
      if (this.#hasStruck) this.#reached.add(`fault: ${this.#scenario.fault}`);
      else this.#errors.push(error);
    });
  }

  async #maintainWhileAppending(): Promise<void> {
    const pending: Promise<void>[] = [];
    const flushOdds = pick(this.#random, [0.05, 0.8]);
    let flushing: Promise<void> | undefined;
    let isDone = false;
    const produce = async (): Promise<void> => {
      for (let count = 0; count < (isDone ? 4 : 10) && !this.#log.isClosed; count++) {
        await drain(below(this.#random, 15));
        pending.push(this.#attempt(this.#append()));
        if (this.#chance(0.7)) await pending.at(-1);
        if (this.#chance(0.1)) pending.push(this.#attempt(this.#logs.checkpointOffsets()));
        if (!this.#chance(flushOdds)) continue;
        await flushing;
        flushing = this.#attempt(this.#log.flush());
      }
    };
    const producing = produce();
    await drain(below(this.#random, 8));
    this.#isMaintaining = true;
    await this.#attempt(this.#maintain());
    this.#isMaintaining = false;
    isDone = true;
    await producing;
    await Promise.all([...pending, flushing]);
    if (this.#chance(0.5)) await this.#clock.advance(600);
  }

  async #maintain(): Promise<unknown> {
    if (this.#scenario.maintenance === CHANGE) {
      this.#config = { ...this.#config, cleanupPolicy: new Set(['compact']) };
      this.#log.updateConfig(this.#config);
      if (this.#chance(0.5)) await this.#log.saveManifest();
    }
    if (this.#config.cleanupPolicy.has('compact')) return this.#logs.compact();
    if (this.#scenario.maintenance !== 'DeleteRecords') return this.#logs.cleanup();
    const offset = Math.max(0, this.#log.highWatermark - below(this.#random, 6));
    this.#log.incrementLogStartOffset(offset);
    await this.#log.saveManifest();
    this.#savedStartOffset = Math.max(this.#savedStartOffset, offset);
    return this.#chance(0.6) && this.#logs.cleanup();
  }

  async #append(): Promise<void> {
    if (this.#chance(0.15)) this.#epoch++;
    const offset = this.#written.length;
    const isMarker = this.#transaction !== undefined && this.#chance(0.25);
    const bytes = isMarker ? this.#nextMarker(offset) : this.#nextRecord(offset);
    if (this.#scenario.isFollower) {
      bytes.writeBigInt64BE(BigInt(offset), 0);
      bytes.writeInt32BE(this.#epoch, 12);
    }
    const { baseOffset } = await (this.#scenario.isFollower
      ? this.#log.appendAsFollower(bytes)
      : append(this.#log, bytes, isMarker ? 'coordinator' : 'client', this.#epoch));
    if (baseOffset !== offset) this.#errors.push(`record ${offset} was appended at ${baseOffset}`);
    this.#acknowledged = offset + 1;
    if (this.#isMaintaining) this.#reached.add(`append during ${this.#scenario.maintenance}`);
  }

  #nextMarker(offset: number): Buffer {
    const ended = Object.assign(this.#transaction!, { endOffset: offset, isAborted: this.#chance(0.7) });
    this.#transaction = undefined;
    this.#written.push({ epoch: this.#epoch });
    return marker(ended.isAborted ? 'abort' : 'commit', ended.producerId);
  }

  #nextRecord(offset: number): Buffer {
    const key = `k${below(this.#random, 4)}`;
    const record = { timestamp: NOW, key: Buffer.from(key), value: Buffer.from(`${offset}`) };
    const fresh = { producerId: offset, sequence: 0, endOffset: Number.POSITIVE_INFINITY, isAborted: false };
    const transaction = this.#chance(0.35) ? (this.#transaction ?? fresh) : undefined;
    this.#written.push({ epoch: this.#epoch, key, transaction });
    if (transaction === undefined) return buildBatch([record]);
    this.#transaction = transaction;
    const producer = { producerId: transaction.producerId, producerEpoch: 0, baseSequence: transaction.sequence++ };
    return buildBatch([record], { ...producer, isTransactional: true });
  }

  async #crashAndRecover(crash: 'power' | 'kill'): Promise<void> {
    // Let the old process run down without access to the disk.
    this.#fs.powerOffAfter(0);
    await Promise.allSettled([this.#logs.close()]);
    await drain(100);
    if (crash === 'power') this.#fs.crash();
    else this.#fs.kill();
    this.#fs.powerOffAfter(NEVER);
    this.#fs.capacityBytes = NEVER;
    this.#undoFault();
    this.#messages.length = 0;
    await this.#open();
  }

  /** @param lastStartOffset the log start offset before the crash, which may not have been saved */
  async #checkLog(durableOffset: number, lastStartOffset: number): Promise<void> {
    const log = this.#log;
    const logged = this.#messages.join('\n');
    expect(log.isOffline, `offline\n${logged}`).toBe(false);
    expect(log.logEndOffset, `log end offset\n${logged}`).toBeGreaterThanOrEqual(durableOffset);
    expect(log.holes.isEmpty, `holes\n${logged}`).toBe(true);
    if (log.hasLostRecords) expect(logged).toMatch(/invalid batch|torn write|end of a segment is missing/);
    expect(log.logStartOffset, 'log start offset').toBeGreaterThanOrEqual(this.#savedStartOffset);
    expect(log.logStartOffset, 'log start offset').toBeLessThanOrEqual(lastStartOffset);
    for (let offset = log.logStartOffset; offset < log.logEndOffset; offset++) {
      const epoch = log.epochForOffset(offset);
      // A known limit: if the disk has space for the epoch checkpoint but not for the manifest, the records that
      // return from below the unsaved log start offset may lack their epochs.
      if (this.#hasManifestFailed && offset < lastStartOffset && epoch === undefined) continue;
      expect(epoch, `epoch at ${offset}`).toBe(this.#written[offset]!.epoch);
    }
    await this.#checkRecords();
  }

  async #checkRecords(): Promise<void> {
    const log = this.#log;
    const { logEndOffset, lastStableOffset } = log;
    const survivors = this.#written.slice(0, logEndOffset);
    const isOpen = ({ transaction }: Written) => transaction !== undefined && transaction.endOffset >= logEndOffset;
    const committed = survivors.filter((each) => each.key && !isOpen(each) && !each.transaction?.isAborted);
    const latest = new Map(committed.map((each) => [each.key, each]));
    if (!survivors.some(isOpen)) expect(lastStableOffset, 'last stable offset').toBe(logEndOffset);
    for (let offset = log.localStartOffset; offset < logEndOffset; offset++) {
      const written = survivors[offset]!;
      const isolation = offset < lastStableOffset ? 'lastStable' : 'logEnd';
      const fetched = await log.read(offset, { maxBytes: 1, minOneMessage: true, isolation });
      const found = [...batches(Buffer.concat(fetched.records))].flatMap((each) => [...records(each)]);
      const record = found.find((each) => each.offset === offset);
      const isCompactable = this.#config.cleanupPolicy.has('compact') && latest.get(written.key) !== written;
      if (record === undefined && isCompactable) continue;
      expect(record, `record ${offset}`).toBeDefined();
      if (written.key !== undefined) expect(String(record?.value), `value at ${offset}`).toBe(`${offset}`);
      if (isOpen(written)) expect(lastStableOffset, 'last stable offset').toBeLessThanOrEqual(offset);
      const { transaction } = written;
      if (transaction === undefined || offset >= lastStableOffset) continue;
      const aborted = fetched.abortedTransactions?.map(({ producerId }) => Number(producerId)) ?? [];
      expect(aborted.includes(transaction.producerId), `aborted at ${offset}`).toBe(transaction.isAborted);
    }
  }

  #chance(probability: number): boolean {
    return this.#random.float() < probability;
  }
}
