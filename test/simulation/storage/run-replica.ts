/**
 * Drives one replica's log as a follower would, without a broker around it. That is cheap enough for dozens of crashes
 * per history, so it finds the bugs that need several in a row. Each startup is checked against a `ReplicaModel`.
 */

import { KafkaError } from '../../../protocol/errors.ts';
import { batches } from '../../../protocol/records/batch.ts';
import { encodeProducerSnapshot } from '../../../src/broker/log/appends/producer-snapshot.ts';
import { ProducerState } from '../../../src/broker/log/appends/producer-state.ts';
import { defaultCleanerConfig } from '../../../src/broker/log/compaction/log-cleaner.ts';
import { LogManager } from '../../../src/broker/log/directories/log-manager.ts';
import type { SalvageFile } from '../../../src/broker/log/directories/salvage-files.ts';
import type { Log } from '../../../src/broker/log/log.ts';
import { defaultLogConfig, type LogConfig } from '../../../src/broker/log/log-config.ts';
import type { RemotePart } from '../../../src/broker/log/remote-part.ts';
import { LogDirMoves } from '../../../src/broker/replication/log-dir-moves.ts';
import type { ReplicaManager } from '../../../src/broker/replication/replica-manager.ts';
import { type FileOperation, MUTATIONS } from '../../../src/common/platform/files/memory-file-system.ts';
import type { ProcessPorts, SimulatedMachine } from '../../../src/common/platform/simulation/simulated-machine.ts';
import { Violation } from '../../broker/raft/simulation/safety.ts';
import { World } from '../world.ts';
import { type FaultCounts, loggerOf } from './crash-points.ts';
import { baseOffsetsIn, batchEnds, deleteBelow } from './damage.ts';
import { baseOffsetOf, changeStopped, copySegments, hasSnapshot, segmentPaths } from './replica-changes.ts';
import { BATCH_INTERVAL_MS, type DamagedRange, ReplicaModel } from './replica-model.ts';
import { LOG_DIRS } from './workload.ts';

const PLACE = { topic: 'replica', partition: 0 };
const LIVES = 40;
const SOON_MS = 20_000;
const NEVER_MS = 1e9;
const STALL_MS = 100;
/** Flips for a batch's length, magic, attributes and producer ID. The last two turn its magic into a legacy one. */
const HEADER_FLIPS = [...[10, 16, 22, 50].map((at) => ({ at, bits: 0x10 })), { at: 16, bits: 2 }, { at: 16, bits: 3 }];
const CLEANER = {
  ...defaultCleanerConfig,
  backoffMs: NEVER_MS,
  dedupeBufferBytes: 4096,
  ioBufferBytes: 4096,
  maxIoBytesPerSecond: 1e6,
};
const TIERING = { isCopying: true, localRetentionMs: -1, copyLagMs: 0, copyLagBytes: 0 };
/** The log runs without a broker, so this stands in for the replica manager with only the methods that are called. */
const NO_REPLICAS = { get: () => ({ checkOnline() {} }), find() {} } as unknown as ReplicaManager;

class Replica extends World {
  readonly #machine: SimulatedMachine;
  readonly #config: LogConfig;
  readonly #mayCompact: boolean;
  /** Each history favours other operations and faults, which makes rare sequences of them more likely. */
  readonly #weights = Array.from({ length: 20 }, () => this.pick([0, 1, 1, 4])!);
  readonly #powerCuts = this.pick([0.1, 0.5, 0.9])!;
  readonly #lostManifests = this.pick([0.1, 0.9])!;
  /** How often each kind of file operation has run. */
  readonly #seen = new Map<string, number>();
  #model = new ReplicaModel(this);
  #ports!: ProcessPorts;
  #logs!: LogManager;
  #moves!: LogDirMoves;
  /** The log directory that the metadata assigns. Its ID is its path. */
  #assigned: string | undefined;
  #fault: 'crash' | 'error' | undefined;
  #mayFault = true;
  /** Whether snapshot writes and segment removals are slow, so that other work overtakes them. */
  #isStalling = false;
  /** Whether the last process has passed its check, and has ended without losing writes. */
  #isSound = false;
  #damaged: DamagedRange | undefined;
  /** Repeats an interrupted reset, as the leader would demand. Until then, the log may have any suffix of its batches. */
  #reset: (() => Promise<void>) | undefined;
  /** Whether every segment had its producer snapshot when that reset began. */
  #hadSnapshots = false;
  checks = 0;

  constructor(seed: number) {
    super(seed);
    this.#mayCompact = seed % 3 === 1;
    this.#config = {
      ...defaultLogConfig,
      segmentBytes: 500,
      indexIntervalBytes: 100,
      fileDeleteDelayMs: 100,
      minCleanableDirtyRatio: 0.01,
      retentionMs: -1,
      retentionBytes: 2500,
      deleteRetentionMs: 0,
      preallocate: this.chance(0.2),
      ...(this.chance(0.2) && { flushMessages: 1 }),
      ...(seed % 3 === 2 && { tiering: { ...TIERING, localRetentionBytes: this.pick([1, 1500])! } }),
    };
    this.#machine = this.add('node1', async (ports) => {
      this.#ports = ports;
    });
    const { disk } = this.#machine;
    disk.onOperation = (operation, path) => this.#mayStrike(operation, path);
    const rename = disk.rename.bind(disk);
    const writeFile = disk.writeFile.bind(disk);
    disk.rename = async (from, to) => {
      if (this.#isStalling && to.endsWith('.log.deleted')) await this.#sleep(STALL_MS);
      // Abort a compaction between two of its swaps.
      const isCompacting = this.#isSound && this.#model.isCompacted && from.endsWith('.log.swap');
      if (isCompacting && this.chance(0.2)) this.#changePolicy();
      await rename(from, to);
    };
    disk.writeFile = async (path, ...rest) => {
      if (this.#isStalling && path.endsWith('.snapshot')) await this.#sleep(STALL_MS);
      await writeFile(path, ...rest);
    };
  }

  /** Runs one process from its startup to a crash or a graceful shutdown, and then changes some of its files. */
  async live(): Promise<void> {
    const machine = this.#machine;
    this.#fault = undefined;
    this.#isSound = this.#isStalling = false;
    this.start(machine);
    let isOver = false;
    const end = (failure?: unknown): void => {
      isOver = true;
      if (failure instanceof Violation || (failure !== undefined && this.#fault === undefined)) this.fail(failure);
    };
    this.#serve().then(() => end(), end);
    await this.until('the process ends', () => isOver || this.#fault === 'crash', SOON_MS);
    if (this.#fault === 'error') await this.run(50);
    this.#mayFault = false;
    machine.disk.capacityBytes = Number.MAX_SAFE_INTEGER;
    const isGraceful = this.#fault === undefined;
    const losesPower = this.chance(this.#powerCuts);
    this.tell(losesPower ? 'power cut' : 'kill');
    if (losesPower) {
      machine.losePower();
      this.#model.writtenTo = this.#model.flushedTo;
      this.#hadSnapshots = false;
    } else machine.kill();
    const keptWrites = isGraceful || (!losesPower && this.#fault === 'crash');
    this.#isSound &&= keptWrites;
    if (isGraceful) this.#model.mayHaveOldCopy = false;
    // Damage may now look like a lost write (docs/maintainers/storage.md).
    if (!keptWrites && this.#damaged !== undefined) {
      this.#damaged = { ...this.#damaged, to: this.#model.end, isReported: false };
    }
    if (this.#isSound && this.#reset === undefined && this.#assigned !== undefined) {
      const isRebooted = !isGraceful && this.chance(0.3);
      if (isRebooted) machine.disk.remount();
      const stopped = { world: this, disk: machine.disk, model: this.#model, isGraceful, isRebooted };
      this.#damaged = await changeStopped(
        { ...stopped, directory: `${this.#assigned}/replica-0`, isTiered: this.#config.tiering !== null },
        this.#lostManifests,
      );
    }
    if (this.#damaged === undefined && this.chance(0.3)) this.#model.isCompacted = false;
    this.#mayFault = this.#damaged?.needsCleanStart !== true;
  }

  /** Crashes after a file operation, or fails it. Rare kinds of operation are hit as often as common ones. */
  #mayStrike(operation: FileOperation, path: string): void {
    if (!this.#mayFault || this.#fault !== undefined || !MUTATIONS.has(operation)) return;
    const kind = `${operation} ${path.replace(/[0-9a-f]{32}|\d+|^\/./g, '')}`;
    const count = (this.#seen.get(kind) ?? 0) + 1;
    this.#seen.set(kind, count);
    if (!this.chance(0.2 / (count + 5))) return;
    this.#fault = this.chance(0.15) ? 'error' : 'crash';
    this.tell(`${this.#fault} at ${operation} ${path}`);
    if (this.#fault === 'error') this.#machine.disk.inject({ operation, code: 'EIO', times: 1 });
  }

  async #serve(): Promise<void> {
    if (this.checks > 0 && LOG_DIRS.every((logDir) => this.#hasLogIn(logDir)) && this.chance(0.3)) {
      await this.#startReassigned();
    }
    // Stale metadata does not know the topic, so the log is set aside.
    if (this.checks > 0 && this.chance(0.1) && this.#damaged === undefined && this.#mayBeSetAside) {
      this.#model.exportedStart = 0;
      await (await this.#open(undefined)).close();
    }
    this.#logs = await this.#open(this.#model.topicId);
    if (this.#fault !== undefined) return;
    await this.#create();
    const saved: SalvageFile[] = [];
    this.#moves = new LogDirMoves({
      logs: this.#logs,
      replicas: NO_REPLICAS,
      clock: this.#ports.clock,
      logger: loggerOf(this),
      maxBytesPerSecond: () => 20_000,
      assign: async ({ topicId, directoryId }) => {
        saved.push(...(this.#logs.get(PLACE)?.salvageFiles ?? []));
        // The move of a deleted topic's log does not assign the new topic's.
        if (topicId !== this.#model.topicId) return;
        this.#assigned = directoryId;
        Object.assign(this.#model, { exportedStart: 0, mayHaveOldCopy: true });
      },
    });
    // Another leader may let the replica continue from what an interrupted reset has left.
    if (this.#reset !== undefined && this.#hadSnapshots) await this.#model.checkAborts(this.#log);
    await this.#reset?.();
    if (this.#isOldHoleBack) await this.#restartAt(this.#model.end + 1, false);
    await this.#check();
    if (this.#model.hasTornTimeIndexes) await this.#expireByTime();
    this.#moves.resume();
    for (let left = this.pick([0, 3, 15, 30])!; left > 0 && this.#fault === undefined; left--) await this.#step();
    await this.#moves.stop();
    this.#checkSavedRecords(saved);
    await this.#logs.close();
    const model = this.#model;
    if (this.#fault === undefined) {
      Object.assign(model, { flushedTo: model.writtenTo, exportedStart: model.leastStart });
    }
  }

  /** The records that recovery had saved before a move must outlive the old log. */
  #checkSavedRecords(saved: readonly SalvageFile[]): void {
    if (this.#fault !== undefined) return;
    const { startup } = this.#machine.disk;
    // A later loss renames a spare file.
    const isKept = ({ path }: SalvageFile): boolean =>
      [path, path.replace('.spare.', '.lost.')].some((each) => startup.readFile(each) !== null);
    if (!saved.every(isKept)) this.fail(new Violation('a move drops a salvage file'));
  }

  #hasLogIn(logDir: string): boolean {
    return this.#machine.disk.startup.list(logDir).some(({ name }) => name === 'replica-0');
  }

  /** Starts once with metadata that assigns no directory, as after a reassignment. The topic is then re-created. */
  async #startReassigned(): Promise<void> {
    const { topicId } = this.#model;
    const mayFault = this.#mayFault;
    this.tell('the partition was reassigned');
    this.#newTopic();
    // This startup must repair any torn topic ID, or the next one would take the log for that of the new topic.
    this.#mayFault = false;
    await (await this.#open(topicId)).close();
    this.#mayFault = mayFault;
  }

  /** Only a single copy with an intact topic ID, in the assigned directory, can be restored after it was set aside. */
  get #mayBeSetAside(): boolean {
    const { startup } = this.#machine.disk;
    const paths = LOG_DIRS.flatMap((logDir) => startup.list(logDir).map(({ name }) => `${logDir}/${name}`));
    const idIn = (path: string): string => String(startup.readFile(`${path}/partition.metadata`));
    const copies = paths.filter(
      (path) => /(-0|-stray|-future)$/.test(path) && idIn(path).includes(this.#model.topicId),
    );
    // Another copy cannot stand in for a current log whose topic ID has changed.
    const current = `${this.#assigned}/replica-0`;
    const isElsewhere = this.#assigned !== undefined && copies[0]?.startsWith(`${this.#assigned}/`) !== true;
    return copies.length === 1 && !isElsewhere && (copies[0] === current || !paths.includes(current));
  }

  /** @param knownId the topic ID in the metadata */
  #open(knownId: string | undefined): Promise<LogManager> {
    const isCurrent = (topicId: string): boolean => topicId === knownId;
    return LogManager.open({
      ...this.#ports,
      dirs: LOG_DIRS,
      logger: loggerOf(this),
      cleaner: () => CLEANER,
      offsetCheckpointIntervalMs: NEVER_MS,
      highWatermarkCheckpointIntervalMs: NEVER_MS,
      minCheckpointBytes: 1,
      directoryIds: new Map(LOG_DIRS.map((path) => [path, path])),
      configFor: () => this.#currentConfig,
      topicName: (topicId) => (isCurrent(topicId) ? PLACE.topic : undefined),
      topicId: () => knownId,
      assignedDirectory: (topicId) => (isCurrent(topicId) ? this.#assigned : undefined),
      onDirectoryFailure: (_, error) => {
        if (this.#fault === undefined) this.fail(new Violation(`offline without an I/O error: ${error.message}`));
      },
    });
  }

  get #currentConfig(): LogConfig {
    return { ...this.#config, cleanupPolicy: new Set([this.#model.isCompacted ? 'compact' : 'delete'] as const) };
  }

  async #create(): Promise<void> {
    await this.#logs.getOrCreate(PLACE, this.#model.topicId, this.#assigned);
    this.#assigned = this.#logs.directoryId(PLACE);
  }

  get #log(): Log {
    return this.#logs.get(PLACE)!;
  }

  /** Whether the start offset was lost with the manifest, which has uncovered real damage in deleted records. */
  get #isOldHoleBack(): boolean {
    const { damagedFrom = -1 } = this.#log;
    const { earlierDamage, mostStart } = this.#model;
    const isDamaged = earlierDamage.some(({ from, to }) => from <= damagedFrom && damagedFrom < to);
    return this.#fault === undefined && this.#damaged === undefined && isDamaged && damagedFrom < mostStart;
  }

  async #check(): Promise<void> {
    if (this.#fault !== undefined) return;
    const model = this.#model;
    const lostFrom = await model.check(this.#log, this.#damaged);
    this.checks++;
    await this.#closeCopiedHole();
    if (this.#damaged !== undefined) {
      if (lostFrom === undefined) model.earlierDamage.push(this.#damaged);
      await this.#moveHole();
      // A follower refetches what it has lost.
      const offset = Math.min(lostFrom ?? model.end, this.#log.logEndOffset);
      await (offset <= this.#log.localStartOffset ? this.#restartAt(model.end + 1) : this.#truncateTo(offset));
      this.#damaged = undefined;
    }
    model.writtenTo = model.end;
    model.hadFullDisk = false;
    this.#isSound = true;
  }

  /** Once local retention has removed a damaged segment that remote storage has, nothing may be lost or changed. */
  async #closeCopiedHole(): Promise<void> {
    const log = this.#log;
    const until = this.#damaged?.isReported === true ? this.#damaged.copiedUntil : undefined;
    if (until === undefined || until > log.logEndOffset) return;
    log.updateConfig({ ...this.#currentConfig, tiering: { ...TIERING, localRetentionBytes: 0 } });
    await this.#cleanUp(until);
    await log.tiered.closeCopiedHoles();
    log.updateConfig(this.#currentConfig);
    if (this.#fault !== undefined || log.damagedFrom !== undefined || log.localStartOffset < until) return;
    this.#damaged = undefined;
    await this.#model.check(log);
  }

  /** A move must not make a log forget its holes. */
  async #moveHole(): Promise<void> {
    const { damagedFrom, localStartOffset, missingHead } = this.#log;
    if (damagedFrom === undefined || damagedFrom < (missingHead?.from ?? localStartOffset) || !this.chance(0.3)) return;
    await this.#moves.begin(PLACE, LOG_DIRS.find((logDir) => logDir !== this.#assigned)!);
    await this.#sleep(1000);
    if (this.#fault === undefined && this.#log.damagedFrom !== damagedFrom) {
      throw new Violation(`a move has hidden the hole at offset ${damagedFrom}`);
    }
  }

  async #step(): Promise<void> {
    const model = this.#model;
    const operations = [
      [12, 'append', () => this.#append()],
      [1, 'flush', () => this.#flush()],
      [2, 'checkpoint', async () => void this.#logs.checkpointOffsets()],
      [1, 'checkpoint high watermarks', async () => void this.#logs.checkpointHighWatermarks()],
      [3, 'truncate', () => this.#truncateTo(this.#someBoundary())],
      [1, 'restart', () => this.#restartAt(model.end + this.count(1, 5))],
      [1, 'delete records', () => this.#deleteRecords()],
      [3, 'clean up', () => this.#cleanUp()],
      [1, 'clean up a full disk', () => this.#cleanUpFullDisk()],
      [2, 'move', () => this.#moves.begin(PLACE, this.pick(LOG_DIRS)!)],
      [2, 'change the cleanup policy', async () => this.#changePolicy()],
      [1, 're-create', () => this.#recreate()],
      [2, 'expire', () => this.#expire()],
      [1, 'idle', () => this.#sleep(this.between([0, 150]))],
      [1, 'truncate after bit rot', () => this.#truncateAfterRot()],
      [1, 'compact after bit rot', () => this.#compactAfterRot()],
      [1, 'delete segments by hand', () => this.#deleteByHand()],
      [3, 'flush in the background', () => this.#flushInBackground('run')],
      [1, 'write back', () => this.#flushInBackground('writeBack')],
    ] as const;
    const [, name, run] = this.pick(
      operations.flatMap((each, at) =>
        Array.from({ length: each[0] * (this.#weights[at] || Number(at === 0)) }, () => each),
      ),
    )!;
    this.tell(`${name} (${this.#log.logStartOffset} to ${model.end})`);
    await run();
  }

  /** Sleeps on the process's clock, so that a crash ends the history of this process. */
  #sleep(ms: number): Promise<void> {
    return new Promise((resolve) => void this.#ports.clock.after(ms, resolve));
  }

  /** Runs `change`, and repeats it if a move has replaced the log in the meantime. */
  async #onLog(change: (log: Log) => Promise<unknown>): Promise<void> {
    const log = this.#log;
    await change(log).catch((failure) => {
      if (this.#log === log) throw failure;
    });
    if (this.#log !== log) await this.#onLog(change);
  }

  async #append(backdated = 0): Promise<void> {
    const model = this.#model;
    const bytes = Buffer.concat(Array.from({ length: this.count(1, 3) }, () => model.next(backdated).bytes));
    await this.#log.appendAsFollower(bytes);
    model.writtenTo = model.end;
    if (this.#config.flushMessages === 1) model.flushedTo = model.end;
  }

  async #flush(): Promise<void> {
    await this.#onLog((log) => log.flush());
    this.#model.flushedTo = this.#model.writtenTo;
  }

  /** Half of these flushes overlap the next operations. */
  async #flushInBackground(step: 'run' | 'writeBack'): Promise<void> {
    const log = this.#log;
    const flushing = log.backgroundFlush[step]().catch((failure: unknown) => {
      if (!log.isClosed && this.#fault === undefined) this.fail(failure);
    });
    if (this.chance(0.5)) await flushing.then(() => this.#logs.checkpointOffsets());
  }

  /** Returns the end of one of the last batches. */
  #someBoundary(): number {
    const model = this.#model;
    const ends = model.batches.slice(-this.count(2, 12)).map(({ nextOffset }) => nextOffset);
    const least = Math.max(model.mostStart, model.mostLocalStart);
    return this.pick(ends.filter((offset) => offset > least)) ?? model.end;
  }

  async #truncateTo(offset: number): Promise<void> {
    this.tell(`truncating to ${offset}`);
    this.#model.mayEndAt(offset);
    await this.#onLog((log) => log.truncateTo(offset, { reason: 'it diverges', isLoss: false }));
    this.#model.endAt(offset);
  }

  async #truncateAfterRot(): Promise<void> {
    const offset = this.#someBoundary();
    await this.#withRot(offset, () => this.#truncateTo(offset));
    // A log that has refused the truncation, but stays online, must still be usable.
    if (this.#fault === undefined) await this.#truncateTo(offset);
  }

  async #compactAfterRot(): Promise<void> {
    const { isCompacted, end } = this.#model;
    if (isCompacted) await this.#withRot(this.count(0, end), () => this.#cleanUp(end), this.chance(0.3));
  }

  /**
   * Runs `change` while the header of a batch shortly before `offset` is corrupt, and then repairs it in place.
   * @param isCut whether the file ends before that batch instead
   */
  async #withRot(offset: number, change: () => Promise<void>, isCut = false): Promise<void> {
    const { disk } = this.#machine;
    const path = segmentPaths(disk, this.#log.directory).findLast((each) => baseOffsetOf(each) < offset);
    if (path === undefined || this.#logs.futures.get(PLACE) !== undefined) return;
    const bytes = disk.startup.readFile(path)!;
    const stored = [...batches(bytes.subarray(0, batchEnds(bytes).at(-1) ?? 0))];
    const earlier = stored.filter(({ nextOffset }) => nextOffset <= offset);
    const batch = this.pick(earlier);
    if (batch === undefined) return;
    const { start } = batch;
    const intact = bytes.subarray(start, isCut ? bytes.length : start + batch.sizeInBytes);
    const rotten = Buffer.from(intact);
    const next = earlier[earlier.indexOf(batch) + 1];
    const { at, bits } = this.pick(HEADER_FLIPS)!;
    // A length that ends at a later batch boundary hides the batches in between.
    if (next !== undefined && this.chance(0.2)) rotten.writeInt32BE(rotten.readInt32BE(8) + next.sizeInBytes, 8);
    else rotten[at]! ^= bits;
    this.tell(`${isCut ? 'cut off' : 'change'} the batch at byte ${start} of ${path}`);
    const mayFault = this.#mayFault;
    this.#mayFault = false;
    const file = await disk.open(path);
    await (isCut ? file.truncate(start) : file.write([rotten], start));
    await change().catch((failure: unknown) => {
      if (!(failure instanceof KafkaError)) throw failure;
    });
    await file.write([intact], start);
    await file.sync();
    await file.close();
    this.#mayFault = mayFault;
    if (this.#log.isOffline) this.#fault = 'error';
  }

  /** Skips to `offset`, because the leader has deleted the earlier records or has them in remote storage only. */
  async #restartAt(offset: number, mayBeRemote = true): Promise<void> {
    const model = this.#model;
    const isRemote = mayBeRemote && this.#config.tiering !== null && this.#damaged === undefined && this.chance(0.5);
    while (isRemote && model.end < offset) model.next();
    const { disk } = this.#machine;
    const isAlone = !model.mayHaveOldCopy && this.#logs.futures.get(PLACE) === undefined;
    const paths = segmentPaths(disk, this.#log.directory);
    this.#hadSnapshots = isRemote && isAlone && paths.every((path) => !baseOffsetOf(path) || hasSnapshot(disk, path));
    this.#reset = async () => {
      const start = this.#model.mostStart;
      await this.#onLog((log) => (isRemote ? this.#skipTiered(log, start) : log.truncateFullyAndStartAt(offset)));
      if (!isRemote) Object.assign(model, { batches: [], end: offset, leastStart: offset, mostStart: offset });
      // A tiered log's start offset cannot be told from its first segment.
      if (this.#config.tiering === null) model.exportedStart = offset;
      model.mostLocalStart = model.writtenTo = model.end;
      this.#reset = this.#damaged = undefined;
    };
    await this.#reset();
  }

  #skipTiered(log: Log, logStartOffset: number): Promise<void> {
    const { batches: all, end: offset } = this.#model;
    const producers = new ProducerState(PLACE);
    for (const batch of batches(Buffer.concat(all.map(({ bytes }) => bytes)))) producers.apply(batch);
    const epochs = all.map(({ epoch, baseOffset }) => ({ epoch, startOffset: baseOffset }));
    const producerSnapshot = encodeProducerSnapshot(producers.entries());
    return log.tiered.startAt({ offset, logStartOffset, epochs, producerSnapshot });
  }

  async #deleteRecords(): Promise<void> {
    const model = this.#model;
    const offset = this.count(Math.min(this.#log.logStartOffset, model.end), model.end);
    model.mostStart = Math.max(model.mostStart, offset);
    await this.#onLog(async (log) => {
      log.updateHighWatermark(log.logEndOffset);
      log.incrementLogStartOffset(offset);
      await log.saveManifest();
    });
    model.leastStart = Math.max(model.leastStart, offset);
    await this.#logs.checkpointLogStarts();
    if (this.#fault === undefined && this.#logs.futures.get(PLACE) === undefined) model.exportedStart = offset;
  }

  /** Deletes the oldest segment files under the running log, which must survive whatever it does next. */
  async #deleteByHand(): Promise<void> {
    if (this.#logs.futures.get(PLACE) !== undefined || this.#config.tiering !== null) return;
    const model = this.#model;
    const log = this.#log;
    const { disk } = this.#machine;
    await this.#sleep(STALL_MS);
    const offset = this.pick(baseOffsetsIn(disk, log.directory).slice(1));
    if (offset === undefined) return;
    this.#isSound = false;
    this.#damaged = { from: 0, to: offset, isReported: false, needsCleanStart: false };
    model.mostStart = Math.max(model.mostStart, offset);
    const mayFault = this.#mayFault;
    this.#mayFault = false;
    await deleteBelow(disk, log.directory, offset);
    await disk.syncDirectory(log.directory);
    this.#mayFault = mayFault;
    await this.pick([() => this.#append(), () => this.#flush(), () => this.#cleanUp()])!();
    await log.dropDeletedSegments();
    // No other replica has the records.
    log.incrementLogStartOffset(log.localStartOffset);
    await log.saveManifest();
    if (this.#fault !== undefined) return;
    this.#damaged = undefined;
    this.#isSound = true;
  }

  /** Applies retention or compaction to the batches below some high watermark. */
  async #cleanUp(highWatermark = this.#someBoundary()): Promise<void> {
    const model = this.#model;
    const log = this.#log;
    log.updateHighWatermark(highWatermark);
    if (model.isCompacted) {
      copySegments({ disk: this.#machine.disk, directory: log.directory, model });
      return void (await this.#logs.compact());
    }
    const bound = this.#config.tiering === null ? 'mostStart' : 'mostLocalStart';
    const before = model[bound];
    model[bound] = Math.max(before, highWatermark);
    log.tiered.remote = { copiedUntil: (from: number) => Math.max(from, highWatermark) } as RemotePart;
    await this.#logs.cleanup();
    if (this.#fault === undefined) model[bound] = Math.max(before, log.localStartOffset);
  }

  /** Lets retention delete the newest segments too, whose flush may still be running. */
  async #expire(): Promise<void> {
    if (this.#model.isCompacted || this.#config.tiering !== null) return;
    const log = this.#log;
    log.updateConfig({ ...this.#currentConfig, retentionBytes: this.pick([0, 1, 300])! });
    this.#isStalling = this.chance(0.5);
    await this.#append();
    await Promise.all([this.#cleanUp(this.#model.end), this.#isStalling ? this.#overtake() : undefined]);
    this.#isStalling = false;
    // A move may have replaced the log, and passed the config on.
    this.#log.updateConfig(this.#currentConfig);
    await this.#logs.checkpointOffsets();
  }

  /** Flushes while other work is stalled, and may crash before that work resumes. */
  async #overtake(): Promise<void> {
    await this.#sleep(this.between([0, STALL_MS]));
    await this.#flush();
    if (this.#mayFault && this.chance(0.3)) this.#fault ??= 'crash';
  }

  /** Lets the oldest batches expire one by one. Retention must keep the next one each time. */
  async #expireByTime(): Promise<void> {
    const model = this.#model;
    model.hasTornTimeIndexes = false;
    if (model.isCompacted || this.#config.tiering !== null) return;
    const log = this.#log;
    // A backfill appends older records, whose index entries then follow the lost entries.
    const isBackfilled = this.chance(0.5);
    if (isBackfilled) await this.#append(this.count(2, 6));
    const live = model.batches.filter(({ baseOffset }) => baseOffset >= model.mostStart);
    for (const kept of isBackfilled ? live.slice(-10) : live.slice(0, 10)) {
      if (this.#fault !== undefined) break;
      const retentionMs = this.time.now() - kept.timestamp + BATCH_INTERVAL_MS / 2;
      log.updateConfig({ ...this.#currentConfig, retentionMs, retentionBytes: -1 });
      await this.#cleanUp(model.end);
      const isGone = log.logStartOffset > kept.baseOffset;
      if (isGone && !model.compactedAway.has(kept)) throw new Violation(`offset ${kept.baseOffset} expired too early`);
    }
    log.updateConfig(this.#currentConfig);
  }

  /** Deleting sealed segments must work without free space. */
  async #cleanUpFullDisk(): Promise<void> {
    const { disk } = this.#machine;
    const isBusy = this.#logs.futures.get(PLACE) !== undefined || this.#model.isCompacted;
    if (isBusy || this.#config.tiering !== null) return;
    // Let the background writes end.
    await this.#sleep(100);
    disk.capacityBytes = 0;
    this.#model.hadFullDisk = true;
    await this.#cleanUp();
    disk.capacityBytes = Number.MAX_SAFE_INTEGER;
  }

  #changePolicy(): void {
    const model = this.#model;
    model.isCompacted = this.#mayCompact && !model.isCompacted;
    model.wasCompacted ||= model.isCompacted;
    this.#log.updateConfig(this.#currentConfig);
  }

  async #recreate(): Promise<void> {
    if (!this.chance(0.4)) return;
    this.#newTopic();
    void this.#logs.delete([PLACE]);
    await this.#create();
  }

  #newTopic(): void {
    this.#model = new ReplicaModel(this);
    this.#seen.clear();
    this.#assigned = this.#damaged = this.#reset = undefined;
  }
}

export async function runReplica(seed: number): Promise<FaultCounts> {
  const replica = new Replica(seed);
  for (let life = 0; life < LIVES; life++) await replica.live();
  return { faults: { 'checked startups': replica.checks } };
}
