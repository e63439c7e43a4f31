/**
 * Loads a log from its directory. After a clean shutdown nothing is scanned: the log end offset is read from the tail
 * of the last segment. After a crash, all batches from the segment containing the recovery point onward are validated,
 * the log is truncated after the last valid one, and indexes, leader epochs and producer state are rebuilt. The
 * table in `recovery/decision.ts` handles each fault. Kafka's `LogLoader`.
 */
import { KafkaError } from '../../../protocol/errors.ts';
import { BATCH_HEADER_BYTES } from '../../../protocol/records/batch.ts';
import { partitionName } from '../../../protocol/topic-partition.ts';
import { ascending, OrderedMap } from '../../common/collections/ordered-map.ts';
import { IntegerSet } from '../../common/collections/safe-keys.ts';
import { keepingModifiedTime } from '../../common/platform/files/file-system.ts';
import type { Logger } from '../../common/platform/logging/logger.ts';
import { decodeProducerSnapshot } from './appends/producer-snapshot.ts';
import { ProducerState } from './appends/producer-state.ts';
import { completeSwap } from './compaction/complete-swap.ts';
import { formatEpochs, parseEpochs } from './directories/checkpoint-file.ts';
import { isOutOfSpace } from './directories/disk-space.ts';
import { LEADER_EPOCH_CHECKPOINT, offsetOfFile, offsetOfKept, segmentFileName } from './directories/file-names.ts';
import { isLogFile } from './directories/log-files.ts';
import { LeaderEpochs } from './leader-epochs.ts';
import { DEFAULT_PRODUCER_ID_EXPIRATION_MS, expiryNow, type LogOptions } from './log-options.ts';
import {
  type DamageAt,
  emptyBatch,
  findDamage,
  invalidateOffset,
  isTornEnd,
  type KeptBytes,
  keepBytes,
  raiseEpoch,
  recordHole,
  takeOut,
  wasWritten,
} from './recovery/damage.ts';
import { type LogFault, type Remedy, remedyFor } from './recovery/decision.ts';
import { Holes } from './recovery/holes.ts';
import { type LogFacts, Manifest } from './recovery/manifest.ts';
import { rebuildProducers } from './recovery/rebuild-producers.ts';
import { SegmentRecovery } from './recovery/segment-recovery.ts';
import { batchSizeAt, hasHeaderAt, lastOffsetAt, MIN_BATCH_BYTES } from './segments/batch-walk.ts';
import { IndexCache } from './segments/index-cache.ts';
import { OffsetIndex } from './segments/offset-index.ts';
import { OpenFiles } from './segments/open-files.ts';
import { MAX_RELATIVE_OFFSET, Segment } from './segments/segment.ts';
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
  readonly snapshots: IntegerSet;
  /** Whether the leader epochs in memory differ from those in the checkpoint file. */
  readonly areEpochsDirty: boolean;
  readonly holes: Holes;
  readonly manifest: Manifest | undefined;
  readonly mayHaveGaps: boolean;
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
const ADVICE = 'A segment file was deleted or truncated; see "Damaged files" in docs/troubleshooting.md';
const INDEX_SUFFIXES = ['.index', '.timeindex', '.txnindex'] as const;

function isDiscarded(name: string): boolean {
  return /\.log\.(lost|truncated)/.test(name) && isLogFile(name);
}

class LogLoader {
  readonly #options: LogOptions;
  #logStartOffset: number;
  readonly #recoveryPoint: number;
  readonly #storage: LogStorage;
  readonly #logger: Logger;
  readonly #segments = new OrderedMap<number, Segment>(ascending);
  readonly #snapshots = new IntegerSet();
  readonly #producers: ProducerState;
  #epochs = new LeaderEpochs();
  #indexed = new IntegerSet();
  #hasEpochs = false;
  readonly #manifest: Manifest | undefined;
  #names: readonly string[] = [];
  /** The base offsets of the segments that are shorter than the manifest says. */
  readonly #shortened = new IntegerSet();
  /** Whether the manifest lists a segment after the last one that exists. */
  #lacksLastSegment = false;
  /** The offset below which the manifest lists the segments as flushed. It may be ahead of the recovery point. */
  #listedFlushedTo = 0;
  #wasRecovered = false;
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
    this.#manifest = options.manifest === undefined ? undefined : new Manifest(this.#storage);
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
    if (!isNew) {
      await this.#list();
      this.#readEpochs();
      await this.#checkManifest();
    }
    const logStartOffset = this.#logStartOffset;
    const epochsVersion = this.#epochs.version;
    const lastEpochStart = this.#epochs.latest?.startOffset ?? -1;
    let logEndOffset: number;
    if (this.#segments.size === 0) {
      // A tiered log continues after its remote records.
      const localStart = this.#options.config.tiering === null ? 0 : (this.#manifest?.facts?.localStartOffset ?? 0);
      logEndOffset = await this.#startAt(Math.max(logStartOffset, localStart));
    } else {
      const isWhole = wasCleanlyClosed && this.#hasAllIndexes() && this.#areEpochsWhole;
      const cleanEnd = isWhole ? this.#findEnd() : undefined;
      // A clean shutdown checkpoints the log end offset as the recovery point. A mismatch may be a corrupt base offset.
      // It may also mean that the log was not open at that shutdown, so that its index files may be stale.
      if (cleanEnd !== undefined && cleanEnd === (this.#options.recoveryPoint ?? cleanEnd)) {
        // A truncation into a gap leaves the log end offset, and so the shutdown's snapshot, above the last batch.
        await this.#removeSnapshotsWhere((offset) => offset > cleanEnd);
        logEndOffset = (await this.#loadProducers(cleanEnd)) ? cleanEnd : await this.#recover(0);
      } else if (cleanEnd !== undefined) {
        // Only the last segment is in doubt. Recovering the others would mistake a gap between them for damage.
        logEndOffset = await this.#recover(this.#segments.last()![0]);
      } else {
        // If recovery is needed despite a clean shutdown marker, the recovery point cannot be trusted.
        // Rebuilding the leader epochs also requires the whole log.
        logEndOffset = await this.#recover(wasCleanlyClosed || !this.#areEpochsWhole ? 0 : this.#unverifiedFrom);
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
    if (!isNew) await this.#checkEnd(logEndOffset);
    await this.#truncateEpochs(logEndOffset, lastEpochStart);
    const start = this.#start;
    // The last epoch of the deleted records may be stale if no batch is left to correct it.
    if (start === logEndOffset && start === this.#segments.first()![0]) this.#epochs.truncateFromEnd(0);
    // Determine this before truncating from the start. That truncation is repeated at every startup, so it does not
    // require rewriting the checkpoint file.
    const areEpochsDirty = this.#epochs.version !== epochsVersion;
    this.#epochs.truncateFromStart(start);
    const names = this.#hasLostRecords ? this.#listNames() : this.#names;
    const isFlushed = wasCleanlyClosed === true && !this.#wasRecovered;
    return {
      storage: this.#storage,
      segments: this.#segments,
      logStartOffset: start,
      logEndOffset,
      recoveryPoint: isFlushed ? logEndOffset : Math.min(this.#recoveryPoint, logEndOffset),
      epochs: this.#epochs,
      producers: this.#producers,
      snapshots: this.#snapshots,
      areEpochsDirty,
      hasLostRecords: this.#hasLostRecords,
      discardedFiles: names.filter(isDiscarded),
      holes: await Holes.load(this.#storage, names, this.#segments, (offset) => this.#undecidedAt(offset)),
      manifest: this.#manifest,
      mayHaveGaps: this.#mayHaveGaps,
    };
  }

  /** A tiered log may start before its first local segment, so its start offset is always the stored one. */
  get #start(): number {
    const isTiered = this.#options.config.tiering !== null;
    return isTiered ? this.#logStartOffset : Math.max(this.#logStartOffset, this.#segments.first()![0]);
  }

  #listNames(): string[] {
    const { fs, directory } = this.#storage;
    return fs.startup.list(directory).flatMap((entry) => (entry.isDirectory ? [] : [entry.name]));
  }

  async #list(): Promise<void> {
    let names = this.#listNames();
    if (this.#options.manifest === 'outdated') await this.#manifest?.discard(names);
    else this.#manifest?.load(names, this.#logger);
    if (await completeSwap(this.#storage, names, this.#manifest, this.#logger)) names = this.#listNames();
    this.#names = names;
    const withTransactions = new IntegerSet();
    for (const name of names) {
      // Track which files exist, because trying to open a missing file costs 30 µs.
      if (name === LEADER_EPOCH_CHECKPOINT) this.#hasEpochs = true;
      const snapshot = offsetOfFile(name, '.snapshot');
      if (snapshot !== undefined) this.#snapshots.add(snapshot);
      const transactions = offsetOfFile(name, '.txnindex');
      if (transactions !== undefined) withTransactions.add(transactions);
      const indexed = offsetOfFile(name, '.index');
      if (indexed !== undefined) this.#indexed.add(indexed);
    }
    for (const name of names) {
      const baseOffset = offsetOfFile(name, '.log');
      if (baseOffset !== undefined) this.#addSegment(baseOffset, withTransactions.has(baseOffset));
    }
    this.#distrustTornTransactionIndexes(withTransactions);
    await this.#removeOrphans(names);
  }

  #addSegment(baseOffset: number, hasTransactions: boolean): Segment {
    const { fs, directory } = this.#storage;
    const { size, modifiedMs } = fs.startup.stat(`${directory}/${segmentFileName(baseOffset, '.log')}`);
    const segment = new Segment({
      storage: this.#storage,
      baseOffset,
      createdMs: this.#options.clock.now(),
      modifiedMs,
      sizeInBytes: size,
      hasIndexes: this.#indexed.has(baseOffset),
      hasTransactions,
    });
    this.#segments.set(baseOffset, segment);
    return segment;
  }

  /** Compares the manifest's list with the segments that exist. */
  async #checkManifest(): Promise<void> {
    const facts = this.#manifest?.facts;
    if (facts === undefined) return;
    if (await this.#disproves(facts)) return this.#manifest?.discard(this.#names);
    this.#logStartOffset = Math.max(this.#logStartOffset, facts.logStartOffset);
    await this.#completeLocalRetention(facts);
    await this.#restoreFirstSnapshot(facts);
    // Retention flushes the oldest segments before it stops listing them.
    const keptFrom = Math.min(facts.logStartOffset, facts.segments[0]?.[0] ?? facts.logStartOffset);
    this.#listedFlushedTo = this.#segments.floor(keptFrom)?.[0] ?? 0;
    // Go backwards, so that each missing segment gets its own replacement, whose offsets are sure to fit.
    for (const [baseOffset, flushedBytes, transactionChecksum] of facts.segments.toReversed()) {
      const segment = this.#segments.get(baseOffset);
      const next = this.#segments.higher(baseOffset)?.[1];
      if (flushedBytes > 0 && next !== undefined && (segment?.sizeInBytes ?? 0) <= flushedBytes) {
        this.#listedFlushedTo = Math.max(this.#listedFlushedTo, next.baseOffset);
      }
      if (next !== undefined && next.baseOffset <= this.#logStartOffset) continue;
      if (segment !== undefined) this.#checkTransactionIndex(segment, transactionChecksum, flushedBytes);
      const isHead = next !== undefined && this.#segments.floor(baseOffset) === undefined;
      if (isHead && this.#options.config.tiering !== null) await this.#recordLostHead(baseOffset);
      else if (segment === undefined && next === undefined) this.#lacksLastSegment = true;
      else if (segment === undefined && next !== undefined) {
        this.#decide('missing segment', baseOffset, `a file is missing before ${next.path('.log')}`);
        await this.#fillHole(baseOffset, next);
      } else if (segment !== undefined && segment.sizeInBytes < flushedBytes) {
        this.#shortened.add(baseOffset);
        this.#indexed.delete(baseOffset);
      } else if (segment !== undefined && flushedBytes > 0 && segment.sizeInBytes > flushedBytes) {
        // The file was restored after a loss, so whatever was derived without it is wrong.
        this.#indexed.delete(baseOffset);
        await this.#removeSnapshotsWhere((offset) => offset > baseOffset);
      }
    }
  }

  /**
   * Removes the uploaded segments whose removal a crash has interrupted. The manifest no longer has the transactions
   * that are open where they start.
   */
  async #completeLocalRetention({ expiredBelow }: LogFacts): Promise<void> {
    if (this.#options.config.tiering === null || expiredBelow === undefined || !this.#segments.has(expiredBelow))
      return;
    await this.#removeSegmentsBelow(expiredBelow);
  }

  /** Removes expired segments, and those of their holes that are below the log start offset. */
  async #removeSegmentsBelow(offset: number): Promise<void> {
    const expired = [...this.#segments.values(undefined, offset)];
    if (expired.length === 0) return;
    const holes = await Holes.load(this.#storage, this.#listNames(), this.#segments, async (from) => from);
    await this.#manifest?.unlist((baseOffset) => baseOffset < offset);
    await holes.startAt(Math.min(this.#logStartOffset, offset));
    for (const segment of expired) {
      this.#logger.info({ path: segment.path('.log') }, 'removing an expired local segment that a crash has left');
      this.#segments.delete(segment.baseOffset);
      await segment.remove();
    }
    await this.#storage.fs.syncDirectory(this.#storage.directory);
    this.#names = this.#listNames();
  }

  /**
   * Replaces a lost or unreadable producer snapshot at the local start with the manifest's copy of its open
   * transactions. No local batch shows them, so the manifest would otherwise remain their only record.
   */
  async #restoreFirstSnapshot({ localStartOffset: offset, openTransactions }: LogFacts): Promise<void> {
    if (offset === undefined || openTransactions === undefined || offset !== this.#segments.first()?.[0]) return;
    const { fs, directory } = this.#storage;
    const path = `${directory}/${segmentFileName(offset, '.snapshot')}`;
    const bytes = fs.startup.readFile(path);
    if (bytes !== null && decodeProducerSnapshot(bytes, () => false) !== undefined) return;
    this.#logger.warn({ path }, 'a producer snapshot is missing or unreadable; restoring its open transactions');
    try {
      await fs.replaceFile(path, Buffer.from(openTransactions, 'base64'));
      this.#snapshots.add(offset);
    } catch (error) {
      // The log loads without it, and the next startup tries again.
      if (!isOutOfSpace(error)) throw error;
    }
  }

  /** Has the indexes rebuilt if the `.txnindex` is not the listed one, since it would expose aborted records. */
  #checkTransactionIndex(segment: Segment, listed: number | undefined, flushedBytes: number): void {
    if (listed === undefined || listed === segment.transactionChecksum || !this.#indexed.delete(segment.baseOffset))
      return;
    // After a crash, an unflushed segment's index may simply be newer than the manifest.
    if (flushedBytes === 0 && this.#options.wasCleanlyClosed !== true) return;
    const path = segment.path('.txnindex');
    this.#logger.warn({ path }, 'a transaction index is missing or has changed; rebuilding the indexes from the log');
  }

  /**
   * Whether a missing segment's offsets are in the segment before it. Another broker has then compacted or truncated the
   * log without updating the manifest, and a hole would replace intact records.
   */
  async #disproves({ segments }: LogFacts): Promise<boolean> {
    let checked: Segment | undefined;
    for (const [baseOffset] of segments) {
      const before = this.#segments.floor(baseOffset)?.[1];
      if (before === undefined || before.baseOffset === baseOffset || before === checked) continue;
      checked = before;
      try {
        for await (const located of before.scan()) {
          if (located.some(({ batch }) => batch.lastOffset >= baseOffset && batch.isValid())) return true;
        }
      } catch (error) {
        // Recovery handles an invalid batch.
        if (!(error instanceof KafkaError)) throw error;
      }
    }
    return false;
  }

  /**
   * Records that a tiered log has lost one of its oldest local segments, so that a follower refetches it. It gets no
   * empty batch, which would hide a copy in remote storage.
   */
  async #recordLostHead(baseOffset: number): Promise<void> {
    this.#hasLostRecords = true;
    const kept = await recordHole(this.#storage, Math.max(baseOffset, this.#logStartOffset));
    this.#logger.error(
      { baseOffset, kept },
      `the local segment at offset ${baseOffset} is missing, and may not have been uploaded. ${ADVICE}`,
    );
  }

  /** Records a hole at the end of the log if it is known to have been longer. */
  async #checkEnd(logEndOffset: number): Promise<void> {
    // Apache Kafka lowers the recovery point only after a truncation, so a crash can leave it too high.
    const isShort = logEndOffset < this.#recoveryPoint && this.#options.manifest !== 'outdated';
    if (!isShort && !this.#lacksLastSegment) return;
    this.#decide('short tail', logEndOffset, `the end of ${this.#storage.directory}`);
    this.#hasLostRecords = true;
    const kept = await recordHole(this.#storage, logEndOffset);
    this.#logger.error(
      { logEndOffset, kept },
      `the log has lost its records from offset ${logEndOffset} on. ${ADVICE}`,
    );
    await this.#manifest?.unlist((baseOffset) => !this.#segments.has(baseOffset));
  }

  /** Records the offsets from `offset` up to the segment `next` as a hole, and creates a segment that covers them. */
  async #fillHole(offset: number, next: Segment): Promise<Segment> {
    const { fs, directory } = this.#storage;
    const from = Math.max(offset, this.#logStartOffset);
    const nextOffset = Math.min(next.baseOffset, offset + MAX_RELATIVE_OFFSET);
    if (from < nextOffset) {
      this.#hasLostRecords = true;
      const kept = await recordHole(this.#storage, from);
      this.#logger.error(
        { next: next.path('.log'), kept },
        `no segment has the offsets ${from} to ${nextOffset - 1}; all other records are available. ${ADVICE}`,
      );
    }
    // If the file was emptied rather than removed, it is replaced.
    await this.#segments.get(offset)?.close();
    this.#indexed.delete(offset);
    const path = `${directory}/${segmentFileName(offset, '.log')}`;
    const leaderEpoch = this.#epochBefore(nextOffset);
    await fs.replaceFile(path, Buffer.concat(emptyBatch({ offset, nextOffset, leaderEpoch })));
    // Retention goes by this time, because the segment has no timestamps.
    await fs.setModifiedMs(path, await next.lastModifiedMs());
    await this.#manifest?.unlist((baseOffset) => baseOffset === offset);
    return this.#addSegment(offset, await fs.exists(`${directory}/${segmentFileName(offset, '.txnindex')}`));
  }

  /**
   * The leader epoch for the empty batch of a hole that ends at `nextOffset`. A follower that copied an earlier epoch
   * would seem to diverge, and would truncate and refetch the batch forever.
   */
  #epochBefore(nextOffset: number): number {
    return this.#epochs.epochFor(nextOffset - 1) ?? -1;
  }

  /** The first offset of the transactions that are open at `offset`, or `offset` if there are none. */
  async #undecidedAt(offset: number): Promise<number> {
    const producers = new ProducerState(this.#options.topicPartition);
    // After further corruption, any transaction may be open.
    if (!(await this.#loadProducers(offset, producers))) return Math.min(this.#start, offset);
    const firsts = Array.from(producers.entries(), (entry) => entry.currentTransactionFirstOffset);
    return firsts.reduce((least, first) => (first < 0 ? least : Math.min(least, first)), offset);
  }

  /**
   * Marks each segment whose `.txnindex` file is unreadable as having no indexes, so that they are rebuilt from the
   * segment's batches.
   */
  #distrustTornTransactionIndexes(offsets: Iterable<number>): void {
    for (const baseOffset of offsets) {
      const path = this.#segments.get(baseOffset)?.path('.txnindex');
      const bytes = path === undefined ? null : this.#storage.fs.startup.readFile(path);
      if (bytes === null) continue;
      const index = new TransactionIndex(bytes);
      this.#segments.get(baseOffset)!.noteStored(index);
      if (index.isSane(baseOffset)) continue;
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
   * @param lastEpochStart the start offset of the last epoch in that file, which recovery may already have removed
   */
  async #truncateEpochs(logEndOffset: number, lastEpochStart: number): Promise<void> {
    const { fs, directory } = this.#storage;
    this.#epochs.truncateFromEnd(logEndOffset);
    if (lastEpochStart > logEndOffset)
      await fs.replaceFile(`${directory}/${LEADER_EPOCH_CHECKPOINT}`, formatEpochs(this.#epochs.entries));
  }

  /** Whether every non-empty segment has its index files. A missing index means that the log was not closed cleanly. */
  #hasAllIndexes(): boolean {
    for (const segment of this.#segments.values()) {
      if (segment.sizeInBytes > 0 && !this.#indexed.has(segment.baseOffset)) return false;
    }
    return this.#shortened.size === 0;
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
    const hasRemoteRecords = offset > this.#logStartOffset;
    await this.#removeSnapshotsWhere((at) => !hasRemoteRecords || at !== offset);
    if (hasRemoteRecords) await this.#loadProducers(offset);
    else this.#producers.reset(offset);
    return offset;
  }

  // Recovery

  get #mayHaveGaps(): boolean {
    const { wasCompacted, config } = this.#options;
    return this.#manifest?.facts?.mayHaveGaps === true || wasCompacted === true || config.cleanupPolicy.has('compact');
  }

  /** A manifest overrides the cleanup policy, which may have changed while a sealed segment was still unflushed. */
  get #mayHaveGapsBetweenSegments(): boolean {
    if (this.#manifest?.isMissing !== false) return this.#mayHaveGaps;
    return this.#manifest.facts!.mayHaveGaps || this.#options.wasCompacted === true;
  }

  /**
   * The offset from which a crash requires validation. A segment that was sealed just before the crash may be flushed,
   * but have no size in the manifest yet, so only its batches show whether it is complete.
   */
  get #unverifiedFrom(): number {
    const listed = this.#manifest?.facts?.segments ?? [];
    const [last, flushedBytes] = listed.at(-1) ?? [];
    if (last === undefined) return this.#recoveryPoint;
    return Math.min(this.#recoveryPoint, flushedBytes === 0 ? last : (this.#segments.higher(last)?.[0] ?? last));
  }

  /**
   * Whether the log may have a hole whose records remote storage will serve again. Only the later snapshots show what
   * those records did to the producer state.
   */
  get #mayHaveCopiedHole(): boolean {
    if (this.#options.config.tiering === null) return false;
    return this.#hasLostRecords || this.#names.some((name) => offsetOfKept(name, '.damaged') !== undefined);
  }

  #isFlushed(offset: number): boolean {
    const { keptWrites, wasCleanlyClosed } = this.#options;
    return (
      keptWrites === true || wasCleanlyClosed === true || offset < Math.max(this.#recoveryPoint, this.#listedFlushedTo)
    );
  }

  /**
   * Looks a fault up in the recovery table. Throws CORRUPT_MESSAGE if the log must not be loaded.
   * @param lastOffset the last offset that the fault affects, if it is known
   */
  #decide(fault: LogFault, offset: number, where: string, lastOffset = offset): Exclude<Remedy, 'refuse'> {
    const { committedOffset = -1, refusesDamage = false } = this.#options;
    const isFlushed = this.#isFlushed(lastOffset);
    const isCommitted = offset <= committedOffset;
    const remedy = remedyFor(fault, { isFlushed, isCommitted, refusesHoles: refusesDamage });
    if (remedy !== 'refuse') return remedy;
    const cause = fault.endsWith('tail') ? 'the cause is not an interrupted write' : 'valid records follow';
    const why = isCommitted ? `records up to ${committedOffset} were committed` : cause;
    throw new KafkaError('CORRUPT_MESSAGE', `the log is damaged at offset ${offset} (${where}), and ${why}`);
  }

  async #recover(from: number): Promise<number> {
    this.#wasRecovered = true;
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
    // Starting at the first segment needs no replay.
    if (!(await this.#loadProducers(firstBase)) && from > 0) return this.#recover(0);
    let nextOffset = firstBase;
    for (const [index, segment] of unflushed.entries()) {
      const isShortened = this.#shortened.has(unflushed[index - 1]?.baseOffset ?? -1);
      // Offsets below the log start offset are not needed, so a gap there is no fault.
      if (
        segment.baseOffset > Math.max(nextOffset, this.#logStartOffset) &&
        (isShortened || !this.#mayHaveGapsBetweenSegments)
      ) {
        const where = `a file is missing before ${segment.path('.log')}`;
        const fault = isShortened ? 'missing segment' : 'gap';
        if (this.#decide(fault, nextOffset, where, segment.baseOffset - 1) === 'truncate') {
          // The end of the previous segment was lost in a power failure, although this segment had reached the disk.
          this.#logger.warn(
            { nextOffset, next: segment.baseOffset },
            'the end of a segment is missing; truncating the log there',
          );
          await this.#cutSegmentsFrom(nextOffset + 1);
          break;
        }
        await this.#recoverSegment(await this.#fillHole(nextOffset, segment), segment.baseOffset);
      } else if (nextOffset < segment.baseOffset && segment.baseOffset <= this.#logStartOffset) {
        // The gap may have held transaction markers, which must not be waited for.
        this.#producers.forgetOpenTransactions();
        // If the log start offset were lost, a later recovery would truncate the log at this gap.
        await this.#removeSegmentsBelow(segment.baseOffset);
      }
      if (this.#mayHaveCopiedHole && this.#snapshots.has(segment.baseOffset)) {
        await this.#loadProducers(segment.baseOffset);
      }
      this.#producers.advanceTo(segment.baseOffset);
      const recovered = await this.#recoverSegment(segment, unflushed[index + 1]?.baseOffset);
      nextOffset = recovered.nextOffset;
      if (recovered.isCut) break;
    }
    // The broker may have been killed before it had flushed the truncation for which it saved these bytes.
    if (this.#names.some((name) => isDiscarded(name) || offsetOfKept(name, '.damaged') !== undefined)) {
      // `Segment.sync` would skip an empty segment, but the truncation may be what emptied it.
      await this.#segments.last()![1].use((file) => file.sync());
      await this.#storage.fs.syncDirectory(this.#storage.directory);
    }
    await this.#removeSnapshotsWhere((offset) => offset > nextOffset);
    await this.#manifest?.unlist((baseOffset) => this.#shortened.has(baseOffset));
    return nextOffset;
  }

  async #recoverSegment(segment: Segment, limit: number | undefined): Promise<{ nextOffset: number; isCut: boolean }> {
    const { clock, config, wasCleanlyClosed } = this.#options;
    // Only a clean shutdown records where the log ended. After a crash, a truncation may explain any gap.
    const isEndKnown = wasCleanlyClosed && this.#recoveryPoint > 0 && !this.#mayHaveGaps;
    const recovery = new SegmentRecovery(segment, {
      clock,
      indexIntervalBytes: config.indexIntervalBytes,
      logStartOffset: this.#logStartOffset,
      limit,
      gapsBelow: isEndKnown ? this.#recoveryPoint : Number.POSITIVE_INFINITY,
      flushedOffset: this.#recoveryPoint,
      logger: this.#logger,
      producers: this.#producers,
      epochs: this.#epochs,
      repair: (at) => this.#repair(segment, at, limit),
    });
    if (segment.sizeInBytes === 0) return recovery.run();
    // Retention, compaction and mirrors take the modification time for the time of the last append.
    return keepingModifiedTime(this.#storage.fs, segment.path('.log'), async () => {
      if (this.#isOnlyHole(segment, limit)) await raiseEpoch(segment, this.#epochBefore(segment.baseOffset));
      return recovery.run();
    });
  }

  #isOnlyHole({ baseOffset, sizeInBytes }: Segment, limit = baseOffset): boolean {
    if (sizeInBytes !== BATCH_HEADER_BYTES) return false;
    const holes = this.#listNames().flatMap((name) => offsetOfKept(name, '.damaged') ?? []);
    return holes.some((offset) => offset >= baseOffset && offset < limit);
  }

  /** Handles an invalid batch. Returns true if the segment was repaired, and false if it must be truncated there. */
  async #repair(segment: Segment, at: DamageAt, limit: number | undefined): Promise<boolean> {
    const found = await findDamage(segment, at, limit);
    const isChanged = found.length > 0 && (await wasWritten(segment, found[0]!));
    // A later range may still be a lost write, so it gets its own decision, unless everything is known to be flushed.
    const parts = isChanged && !this.#isFlushed(found.at(-1)!.offset) ? found.slice(0, 1) : found;
    const path = segment.path('.log');
    const end = segment.sizeInBytes;
    const tailFault = async (): Promise<LogFault> =>
      (await isTornEnd(segment, at.position)) ? 'torn tail' : 'invalid tail';
    const batchFault = isChanged ? 'changed batch' : 'invalid batch';
    const fault = parts.length > 0 ? batchFault : await tailFault();
    const remedy = this.#decide(fault, at.offset, `byte ${at.position} of ${path}`);
    if (remedy === 'hole') {
      this.#hasLostRecords = true;
      const isTail = parts.length === 0;
      const kept = isTail
        ? [await keepBytes(segment, this.#storage, { ...at, end, suffix: '.damaged' })]
        : await takeOut(
            segment,
            this.#storage,
            parts.map((part) => ({
              ...part,
              leaderEpoch: Math.max(part.leaderEpoch, this.#epochBefore(part.nextOffset)),
            })),
          );
      if (isTail) await this.#storage.fs.syncDirectory(this.#storage.directory);
      const lostOffsets = isTail
        ? [`${at.offset} and above`]
        : parts.map(({ offset, nextOffset }) => `${offset} to ${nextOffset - 1}`);
      this.#logger.error(
        { segment: path, lostOffsets, kept },
        `the log is damaged on disk: offsets ${lostOffsets.join(', ')} are unreadable; all other records are available. ` +
          `The damaged bytes are kept; read them with: samsa dump-log --print-data-log ${kept[0]}`,
      );
      return !isTail;
    }
    for (const [index, part] of parts.entries()) {
      await this.#keep(segment, part);
      const valid = { position: part.end, end: parts[index + 1]?.position ?? end, offset: part.nextOffset };
      await this.#keep(segment, valid);
    }
    if (limit !== undefined) await invalidateOffset(segment, this.#storage, at.position);
    // Remove the later segments first. After another crash, a compacted log would accept the gap before them.
    await this.#cutSegmentsFrom(segment.baseOffset + 1);
    return false;
  }

  /** Saves part of a segment to a `.truncated` file before truncation. Each run of valid batches gets its own file. */
  async #keep(segment: Segment, part: Pick<KeptBytes, 'position' | 'end' | 'offset'>): Promise<void> {
    if (part.position === part.end) return;
    const kept = await keepBytes(segment, this.#storage, { ...part, suffix: '.truncated' });
    this.#logger.warn(
      { kept, offset: part.offset, bytes: part.end - part.position },
      `part of the log was truncated, because it follows corrupt or unwritten data; read it with: ` +
        `samsa dump-log --print-data-log ${kept}`,
    );
  }

  /**
   * Loads the producer state at `offset` from the latest valid snapshot and the batches after it. Returns false if one
   * of those batches is invalid, which leaves the state incomplete.
   */
  async #loadProducers(offset: number, producers = this.#producers): Promise<boolean> {
    const { producerIdExpirationMs = DEFAULT_PRODUCER_ID_EXPIRATION_MS } = this.#options;
    try {
      await rebuildProducers({
        producers,
        storage: this.#storage,
        segments: this.#segments,
        snapshots: this.#snapshots,
        logStartOffset: this.#start,
        offset,
        localStart: this.#manifest?.facts,
        nowMs: expiryNow(this.#options),
        producerIdExpirationMs,
        logger: this.#logger,
      });
      return true;
    } catch (error) {
      if (!(error instanceof KafkaError)) throw error;
      this.#logger.warn({ err: error }, 'found an invalid batch while rebuilding the producer state');
      return false;
    }
  }

  /** Removes the segments past the log end offset, saving their records to `.truncated` files. */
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
    await this.#manifest?.unlist((baseOffset) => baseOffset >= offset);
    const removed = [...this.#segments.values(offset)].reverse();
    for (const segment of removed) {
      this.#segments.delete(segment.baseOffset);
      await segment.remove();
    }
    if (removed.length > 0) await this.#storage.fs.syncDirectory(this.#storage.directory);
  }

  async #removeSnapshotsWhere(shouldRemove: (offset: number) => boolean): Promise<void> {
    const removed = [...this.#snapshots].filter(shouldRemove);
    for (const offset of removed) {
      this.#snapshots.delete(offset);
      await this.#storage.fs.remove(`${this.#storage.directory}/${segmentFileName(offset, '.snapshot')}`);
    }
    // If a power failure brought one back, it could describe other batches than the log has by then.
    if (removed.length > 0) await this.#storage.fs.syncDirectory(this.#storage.directory);
  }
}
