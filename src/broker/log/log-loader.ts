/**
 * Loads a log from its directory. After a clean shutdown nothing is scanned: the log end offset is read from the tail
 * of the last segment. After a crash, all batches from the segment containing the recovery point onward are validated,
 * the log is truncated after the last valid one, and indexes, leader epochs and producer state are rebuilt. Kafka's
 * `LogLoader`.
 */
import { KafkaError } from '../../../protocol/errors.ts';
import { partitionName } from '../../../protocol/topic-partition.ts';
import { ascending, OrderedMap } from '../../common/collections/ordered-map.ts';
import type { Logger } from '../../common/platform/logging/logger.ts';
import { ProducerState } from './appends/producer-state.ts';
import { completeSwap } from './compaction/complete-swap.ts';
import { formatEpochs, parseEpochs } from './directories/checkpoint-file.ts';
import { LEADER_EPOCH_CHECKPOINT, offsetOfFile, offsetOfKept, segmentFileName } from './directories/file-names.ts';
import { isLogFile } from './directories/log-files.ts';
import { LeaderEpochs } from './leader-epochs.ts';
import { DEFAULT_PRODUCER_ID_EXPIRATION_MS, expiryNow, type LogOptions } from './log-options.ts';
import { type DamageAt, findDamage, isTornEnd, type KeptBytes, keepBytes, takeOut } from './recovery/damage.ts';
import { rebuildProducers } from './recovery/rebuild-producers.ts';
import { SegmentRecovery } from './recovery/segment-recovery.ts';
import { batchSizeAt, hasHeaderAt, lastOffsetAt, MIN_BATCH_BYTES } from './segments/batch-walk.ts';
import { IndexCache } from './segments/index-cache.ts';
import { OffsetIndex } from './segments/offset-index.ts';
import { OpenFiles } from './segments/open-files.ts';
import { Segment } from './segments/segment.ts';
import type { LogStorage } from './segments/segment-files.ts';
import { TransactionIndex } from './segments/transaction-index.ts';

export interface LoadedLog {
  readonly storage: LogStorage;
  readonly segments: OrderedMap<number, Segment>;
  readonly logStartOffset: number;
  readonly logEndOffset: number;
  readonly recoveryPoint: number;
  readonly epochs: LeaderEpochs;
  readonly producers: ProducerState;
  /** Offsets of the producer snapshots. */
  readonly snapshots: Set<number>;
  /** Whether the leader epochs in memory differ from those in the checkpoint file. */
  readonly areEpochsDirty: boolean;
  /**
   * The first offset that was lost to corruption and has not been restored from another replica, or undefined if no
   * records are missing.
   */
  readonly damagedFrom: number | undefined;
  /** Whether this startup found corruption or truncated the log, so that acknowledged records may be missing. */
  readonly hasLostRecords: boolean;
  /** The names of the `.lost` and `.truncated` files. */
  readonly discardedFiles: readonly string[];
}

export async function loadLog(options: LogOptions): Promise<LoadedLog> {
  return new LogLoader(options).load();
}

/**
 * A shared buffer for synchronously reading the end of each log. Reusing it avoids an allocation per log at startup.
 */
const tailChunk = Buffer.alloc(4096);
const INDEX_SUFFIXES = ['.index', '.timeindex', '.txnindex'] as const;

class LogLoader {
  readonly #options: LogOptions;
  readonly #logStartOffset: number;
  readonly #recoveryPoint: number;
  readonly #storage: LogStorage;
  readonly #logger: Logger;
  readonly #discardedFiles: string[] = [];
  readonly #segments = new OrderedMap<number, Segment>(ascending);
  readonly #snapshots = new Set<number>();
  readonly #producers: ProducerState;
  #epochs = new LeaderEpochs();
  #indexed = new Set<number>();
  #hasEpochs = false;
  readonly #damagedOffsets: number[] = [];
  #hasLostRecords = false;
  /**
   * False if the leader epoch checkpoint is unusable, so that the epochs must be rebuilt from the batches. A power
   * failure can cause this even after a clean shutdown.
   */
  #areEpochsWhole = true;

  constructor(options: LogOptions) {
    const { logger, topicPartition, isNew } = options;
    this.#options = options;
    this.#logStartOffset = options.logStartOffset ?? 0;
    this.#recoveryPoint = options.recoveryPoint ?? 0;
    this.#storage = {
      fs: options.fs,
      indexes: options.indexCache ?? new IndexCache(),
      files: options.openFiles ?? new OpenFiles(Number.POSITIVE_INFINITY),
      directory: options.directory,
    };
    this.#logger = isNew ? logger : logger.child({ log: partitionName(topicPartition) });
    this.#producers = new ProducerState(topicPartition);
  }

  /** Loads the log. If loading fails, any files that were opened are closed again. */
  async load(): Promise<LoadedLog> {
    try {
      return await this.#load();
    } catch (failure) {
      await Promise.all(Array.from(this.#segments.values(), (segment) => segment.close()));
      throw failure;
    }
  }

  async #load(): Promise<LoadedLog> {
    const { isNew, wasCleanlyClosed } = this.#options;
    const logStartOffset = this.#logStartOffset;
    if (!isNew) {
      await this.#list();
      this.#readEpochs();
    }
    const epochsVersion = this.#epochs.version;
    let logEndOffset: number;
    if (this.#segments.size === 0) {
      logEndOffset = await this.#startAt(logStartOffset);
    } else {
      const isWhole = wasCleanlyClosed && this.#hasAllIndexes() && this.#areEpochsWhole;
      const cleanEnd = isWhole ? this.#findEnd() : undefined;
      // A clean shutdown checkpoints the log end offset as the recovery point. A mismatch may be a corrupt base offset.
      // It may also mean that the log was not open at that shutdown, so that its index files may be stale.
      if (cleanEnd !== undefined && cleanEnd === (this.#options.recoveryPoint ?? cleanEnd)) {
        logEndOffset = cleanEnd;
        await this.#loadProducers(logEndOffset, true);
      } else if (cleanEnd !== undefined) {
        // Only the last segment is in doubt. Recovering the others would mistake a gap between them for damage.
        logEndOffset = await this.#recover(this.#segments.last()![0]);
      } else {
        // If recovery is needed despite a clean shutdown marker, the recovery point cannot be trusted.
        // Rebuilding the leader epochs also requires the whole log.
        logEndOffset = await this.#recover(wasCleanlyClosed || !this.#areEpochsWhole ? 0 : this.#recoveryPoint);
      }
      if (logEndOffset < logStartOffset) {
        this.#logger.warn(
          { logEndOffset, logStartOffset },
          'the log ends before its start offset, so files may have been deleted; resetting it to an empty log at that offset',
        );
        await this.#removeSegmentsFrom(0);
        this.#epochs.clear();
        logEndOffset = await this.#startAt(logStartOffset);
      }
    }
    await this.#truncateEpochs(logEndOffset);
    // Determine this before truncating from the start. That truncation is repeated at every startup, so it does not
    // require rewriting the checkpoint file.
    const areEpochsDirty = this.#epochs.version !== epochsVersion;
    const start = this.#start;
    this.#epochs.truncateFromStart(start);
    return {
      storage: this.#storage,
      segments: this.#segments,
      logStartOffset: start,
      logEndOffset,
      recoveryPoint: wasCleanlyClosed ? logEndOffset : Math.min(this.#recoveryPoint, logEndOffset),
      epochs: this.#epochs,
      producers: this.#producers,
      snapshots: this.#snapshots,
      areEpochsDirty,
      hasLostRecords: this.#hasLostRecords,
      discardedFiles: this.#discardedFiles,
      damagedFrom: this.#damagedOffsets.filter((offset) => offset >= start && offset < logEndOffset).sort(ascending)[0],
    };
  }

  /** A tiered log may start before its first local segment, so its start offset can only come from the checkpoint. */
  get #start(): number {
    const isTiered = this.#options.config.tiering !== null;
    return isTiered ? this.#logStartOffset : Math.max(this.#logStartOffset, this.#segments.first()![0]);
  }

  async #list(): Promise<void> {
    const { fs, directory } = this.#storage;
    const list = (): string[] => fs.startup.list(directory).flatMap((entry) => (entry.isDirectory ? [] : [entry.name]));
    let names = list();
    if (await completeSwap(this.#storage, names, this.#logger)) names = list();
    const withTransactions = new Set<number>();
    for (const name of names) {
      // Track which files exist, because trying to open a missing file costs 30 µs.
      if (name === LEADER_EPOCH_CHECKPOINT) this.#hasEpochs = true;
      const damagedOffset = offsetOfKept(name, '.damaged');
      if (damagedOffset !== undefined) this.#damagedOffsets.push(damagedOffset);
      if (/\.log\.(lost|truncated)/.test(name) && isLogFile(name)) this.#discardedFiles.push(name);
      const snapshot = offsetOfFile(name, '.snapshot');
      if (snapshot !== undefined) this.#snapshots.add(snapshot);
      const transactions = offsetOfFile(name, '.txnindex');
      if (transactions !== undefined) withTransactions.add(transactions);
      const indexed = offsetOfFile(name, '.index');
      if (indexed !== undefined) this.#indexed.add(indexed);
    }
    for (const name of names) {
      const baseOffset = offsetOfFile(name, '.log');
      if (baseOffset === undefined) continue;
      const { size, modifiedMs } = fs.startup.stat(`${directory}/${name}`);
      this.#segments.set(
        baseOffset,
        new Segment({
          storage: this.#storage,
          baseOffset,
          createdMs: this.#options.clock.now(),
          modifiedMs,
          sizeInBytes: size,
          hasIndexes: this.#indexed.has(baseOffset),
          hasTransactions: withTransactions.has(baseOffset),
        }),
      );
    }
    this.#distrustTornTransactionIndexes(withTransactions);
    await this.#removeOrphans(names);
  }

  /**
   * Marks each segment whose `.txnindex` file is unreadable as having no indexes, so that they are rebuilt from the
   * segment's batches.
   */
  #distrustTornTransactionIndexes(offsets: Iterable<number>): void {
    for (const baseOffset of offsets) {
      const path = this.#segments.get(baseOffset)?.path('.txnindex');
      const bytes = path === undefined ? null : this.#storage.fs.startup.readFile(path);
      if (bytes === null || new TransactionIndex(bytes).isSane(baseOffset)) continue;
      this.#logger.warn({ path }, 'a transaction index is unreadable; rebuilding the indexes from the log');
      this.#indexed.delete(baseOffset);
    }
  }

  /** Removes index files that have no segment. Otherwise, a new segment with the same name would use them. */
  async #removeOrphans(names: readonly string[]): Promise<void> {
    for (const name of names) {
      const at = INDEX_SUFFIXES.map((suffix) => offsetOfFile(name, suffix)).find((offset) => offset !== undefined);
      if (at !== undefined && !this.#segments.has(at))
        await this.#storage.fs.remove(`${this.#storage.directory}/${name}`);
    }
  }

  #readEpochs(): void {
    const { fs, directory } = this.#storage;
    const path = `${directory}/${LEADER_EPOCH_CHECKPOINT}`;
    const bytes = this.#hasEpochs ? fs.startup.readFile(path) : null;
    if (bytes === null) return;
    if (bytes.length === 0) {
      // Apache Kafka creates this file empty and fills it later, so a power failure can leave it empty.
      this.#areEpochsWhole = false;
      return;
    }
    try {
      this.#epochs = new LeaderEpochs(parseEpochs(bytes.toString(), path));
    } catch (error) {
      this.#areEpochsWhole = false;
      this.#logger.warn({ err: error }, 'the leader epoch checkpoint is corrupt; rebuilding it from the log');
    }
  }

  /**
   * Removes the leader epochs that have no records. If one starts above the log end offset, the checkpoint file is
   * rewritten immediately. Otherwise, after more appends and another crash, it would hide the new records' epochs.
   */
  async #truncateEpochs(logEndOffset: number): Promise<void> {
    const { fs, directory } = this.#storage;
    const isAhead = (this.#epochs.latest?.startOffset ?? 0) > logEndOffset;
    this.#epochs.truncateFromEnd(logEndOffset);
    if (isAhead) await fs.replaceFile(`${directory}/${LEADER_EPOCH_CHECKPOINT}`, formatEpochs(this.#epochs.entries));
  }

  /** Whether every non-empty segment has its index files. A missing index means that the log was not closed cleanly. */
  #hasAllIndexes(): boolean {
    for (const segment of this.#segments.values()) {
      if (segment.sizeInBytes > 0 && !this.#indexed.has(segment.baseOffset)) return false;
    }
    return true;
  }

  /** The log end offset after a clean shutdown; `undefined` if the last segment does not end with a complete batch. */
  #findEnd(): number | undefined {
    const last = this.#segments.last()![1];
    const { startup } = this.#storage.fs;
    const size = last.sizeInBytes;
    let position = size === 0 ? 0 : this.#lastIndexedPosition(last, size);
    let nextOffset = last.baseOffset;
    const chunk = tailChunk;
    while (position < size) {
      const length = startup.read(last.path('.log'), chunk, position);
      let at = 0;
      while (hasHeaderAt(chunk, at, length)) {
        const batchBytes = batchSizeAt(chunk, at);
        if (batchBytes < MIN_BATCH_BYTES || position + at + batchBytes > size) return undefined;
        nextOffset = lastOffsetAt(chunk, at) + 1;
        at += batchBytes;
      }
      if (at === 0) return undefined;
      position += at;
    }
    return nextOffset;
  }

  #lastIndexedPosition(segment: Segment, logSize: number): number {
    const { startup } = this.#storage.fs;
    const path = segment.path('.index');
    const { size } = startup.stat(path);
    if (size < 8 || size % 8 !== 0) return 0;
    const entry = Buffer.alloc(8);
    startup.read(path, entry, size - 8);
    const index = new OffsetIndex(segment.baseOffset, entry);
    return index.isSane(logSize) ? index.lastPosition : 0;
  }

  async #startAt(offset: number): Promise<number> {
    const segment = new Segment({ storage: this.#storage, baseOffset: offset, createdMs: this.#options.clock.now() });
    this.#segments.set(offset, segment);
    if (offset > 0) {
      // The next checkpoint omits this offset, which leaves the segment's file name as the only record of it.
      await segment.activate();
      await this.#storage.fs.syncDirectory(this.#storage.directory);
    }
    await this.#removeSnapshotsWhere(() => true);
    this.#producers.reset(offset);
    return offset;
  }

  // Recovery

  get #mayHaveGaps(): boolean {
    return this.#options.wasCompacted === true || this.#options.config.cleanupPolicy.has('compact');
  }

  /** Whether no power failure can have lost a write at or below `offset`. */
  #hasAllWrites(offset: number): boolean {
    return this.#options.keptWrites || this.#options.wasCleanlyClosed || offset < this.#recoveryPoint;
  }

  async #recover(from: number): Promise<number> {
    const recoveryPoint = this.#recoveryPoint;
    const first = this.#segments.floor(from) ?? this.#segments.first()!;
    let firstBase = first[0];
    for (const segment of this.#segments.values()) {
      if (!this.#indexed.has(segment.baseOffset)) firstBase = Math.min(firstBase, segment.baseOffset);
    }
    const unflushed = [...this.#segments.values(firstBase)];
    const totalBytes = unflushed.reduce((sum, { sizeInBytes }) => sum + sizeInBytes, 0);
    if (totalBytes > 0) {
      this.#logger.debug({ recoveryPoint, segments: unflushed.length, bytes: totalBytes }, 'checking the log');
    }
    await this.#loadProducers(firstBase, false);
    let nextOffset = firstBase;
    for (const [index, segment] of unflushed.entries()) {
      if (segment.baseOffset > nextOffset && !this.#mayHaveGaps && !this.#acceptGap(nextOffset, segment)) {
        // The end of the previous segment was lost in a power failure, although the segment after it had already
        // reached the disk.
        this.#logger.warn(
          { nextOffset, next: segment.baseOffset },
          'the end of a segment is missing; truncating the log there',
        );
        await this.#cutSegmentsFrom(nextOffset + 1);
        break;
      }
      this.#producers.advanceTo(segment.baseOffset);
      const recovered = await this.#recoverSegment(segment, unflushed[index + 1]?.baseOffset);
      nextOffset = recovered.nextOffset;
      if (recovered.isCut) {
        await this.#cutSegmentsFrom(segment.baseOffset + 1);
        break;
      }
    }
    await this.#removeSnapshotsWhere((offset) => offset > nextOffset);
    return nextOffset;
  }

  /**
   * Handles missing offsets between `offset` and the segment `next`. Returns false if they may be unflushed writes, in
   * which case the log must be truncated. Otherwise the later segments are kept, and the log is marked as damaged so
   * that a follower fetches the range again.
   */
  #acceptGap(offset: number, next: Segment): boolean {
    const { committedOffset = -1, refusesDamage } = this.#options;
    const where = `a file is missing before ${next.path('.log')}`;
    if (offset <= committedOffset) throw damaged(offset, where, `records up to ${committedOffset} were committed`);
    if (!this.#hasAllWrites(next.baseOffset - 1)) return false;
    if (refusesDamage) throw damaged(offset, where, 'valid records follow');
    const from = Math.max(offset, this.#logStartOffset);
    if (from >= next.baseOffset) return true;
    this.#hasLostRecords = true;
    this.#damagedOffsets.push(from);
    this.#logger.warn(
      { next: next.path('.log') },
      `no segment has the offsets ${from} to ${next.baseOffset - 1}; all other records are available. ` +
        'Unless the topic was once compacted, a segment file was deleted or truncated',
    );
    return true;
  }

  async #recoverSegment(segment: Segment, limit: number | undefined): Promise<{ nextOffset: number; isCut: boolean }> {
    const { clock, config, wasCleanlyClosed } = this.#options;
    // Only a clean shutdown records where the log ended. After a crash, a truncation may explain any gap.
    const isEndKnown = wasCleanlyClosed && this.#recoveryPoint > 0 && !this.#mayHaveGaps;
    const recovery = new SegmentRecovery(segment, {
      clock,
      indexIntervalBytes: config.indexIntervalBytes,
      limit,
      gapsBelow: isEndKnown ? this.#recoveryPoint : Number.POSITIVE_INFINITY,
      logger: this.#logger,
      producers: this.#producers,
      epochs: this.#epochs,
      repair: (at) => this.#repair(segment, at, limit),
    });
    return recovery.run();
  }

  /**
   * Handles an invalid batch. If no writes can have been lost, the batch must be corrupt, and any valid batches after
   * it are kept. After a power failure, however, writes may be missing from the middle of the segment, so the log is
   * truncated at the gap, as in Apache Kafka. Returns true if the segment was repaired, and false if it must be
   * truncated at the batch.
   */
  async #repair(segment: Segment, at: DamageAt, limit: number | undefined): Promise<boolean> {
    const { committedOffset = -1, refusesDamage } = this.#options;
    const parts = await findDamage(segment, at, limit);
    const path = segment.path('.log');
    const where = `byte ${at.position} of ${path}`;
    const hasAllWrites = this.#hasAllWrites(at.offset);
    if (parts.length > 0 && hasAllWrites) {
      if (refusesDamage) throw damaged(at.offset, where, 'valid records follow');
      const kept = await takeOut(segment, this.#storage, parts);
      this.#hasLostRecords = true;
      this.#damagedOffsets.push(...parts.map(({ offset }) => offset));
      const lostOffsets = parts.map(({ offset, nextOffset }) => `${offset} to ${nextOffset - 1}`);
      this.#logger.error(
        { segment: path, lostOffsets, kept },
        `the log is damaged on disk: offsets ${lostOffsets.join(', ')} are unreadable; all other records are available. ` +
          `The damaged bytes are kept; read them with: samsa dump-log --print-data-log ${kept[0]}`,
      );
      return true;
    }
    if (at.offset <= committedOffset) {
      throw damaged(at.offset, where, `records up to ${committedOffset} were committed`);
    }
    const end = segment.sizeInBytes;
    if (parts.length === 0 && hasAllWrites && !(await isTornEnd(segment, at.position))) {
      if (refusesDamage) throw damaged(at.offset, where, 'the cause is not an interrupted write');
      await this.#keep(segment, { ...at, end });
    }
    for (const [index, part] of parts.entries()) {
      await this.#keep(segment, part);
      const valid = { position: part.end, end: parts[index + 1]?.position ?? end, offset: part.nextOffset };
      await this.#keep(segment, valid);
    }
    return false;
  }

  /** Saves part of a segment to a `.cut` file before truncation. Each run of valid batches gets its own file. */
  async #keep(segment: Segment, part: Pick<KeptBytes, 'position' | 'end' | 'offset'>): Promise<void> {
    if (part.position === part.end) return;
    const kept = await keepBytes(segment, this.#storage, { ...part, suffix: '.cut' });
    this.#logger.warn(
      { kept, offset: part.offset, bytes: part.end - part.position },
      `part of the log was truncated, because it follows corrupt or unwritten data; read it with: ` +
        `samsa dump-log --print-data-log ${kept}`,
    );
  }

  /** Loads the producer state at `offset` from the latest valid snapshot and the batches after it. */
  async #loadProducers(offset: number, wasCleanlyClosed: boolean): Promise<void> {
    const { producerIdExpirationMs = DEFAULT_PRODUCER_ID_EXPIRATION_MS } = this.#options;
    await rebuildProducers({
      producers: this.#producers,
      storage: this.#storage,
      segments: this.#segments,
      snapshots: this.#snapshots,
      logStartOffset: this.#start,
      offset,
      // As in Kafka, if a cleanly closed log has no producer snapshot, assume that it never had idempotent producers.
      mayHaveNone: wasCleanlyClosed,
      nowMs: expiryNow(this.#options),
      producerIdExpirationMs,
      logger: this.#logger,
    });
  }

  /** Removes the segments past the log end offset, saving their records to `.cut` files. */
  async #cutSegmentsFrom(offset: number): Promise<void> {
    // Assume that records were lost even if this looks like an interrupted write, which cannot be distinguished from an
    // acknowledged batch whose last bytes were lost.
    this.#hasLostRecords = true;
    for (const segment of this.#segments.values(offset)) {
      await this.#keep(segment, { position: 0, end: segment.sizeInBytes, offset: segment.baseOffset });
    }
    await this.#removeSegmentsFrom(offset);
  }

  async #removeSegmentsFrom(offset: number): Promise<void> {
    for (const segment of [...this.#segments.values(offset)]) {
      this.#segments.delete(segment.baseOffset);
      await segment.remove();
    }
  }

  async #removeSnapshotsWhere(shouldRemove: (offset: number) => boolean): Promise<void> {
    for (const offset of [...this.#snapshots].filter(shouldRemove)) {
      this.#snapshots.delete(offset);
      await this.#storage.fs.remove(`${this.#storage.directory}/${segmentFileName(offset, '.snapshot')}`);
    }
  }
}

function damaged(offset: number, where: string, why: string): KafkaError {
  return new KafkaError('CORRUPT_MESSAGE', `the log is damaged at offset ${offset} (${where}), and ${why}`);
}
