import assert from 'node:assert';
import { basename, dirname } from 'node:path';
import type { KafkaError } from '../../../protocol/errors.ts';
import { Mutex } from '../../common/async/mutex.ts';
import type { ReadonlyOrderedMap } from '../../common/collections/ordered-map.ts';
import type { WriteBatch } from '../../common/platform/files/write-batch.ts';
import { isOutOfSpace } from './directories/disk-space.ts';
import type { Journal } from './journal/journal.ts';
import { JournaledSegment } from './journal/journaled-segment.ts';
import { LeaderEpochCheckpoint } from './leader-epoch-checkpoint.ts';
import type { LogConfig } from './log-config.ts';
import type { LoadedLog } from './log-loader.ts';
import type { LogOptions } from './log-options.ts';
import type { ManifestKeeper } from './manifest-keeper.ts';
import type { PartitionMetadataFile } from './partition-metadata-file.ts';
import type { Segment } from './segments/segment.ts';
import { type LogStorage, renameDirectory } from './segments/segment-files.ts';

/** The part of `LogState` that flushing depends on. */
interface FlushedLog {
  readonly storage: LogStorage;
  readonly config: LogConfig;
  readonly metadataFile: PartitionMetadataFile;
  readonly manifest: ManifestKeeper;
  readonly segments: ReadonlyOrderedMap<number, Segment>;
  readonly active: Segment;
  readonly logEndOffset: number;
  readonly nextOffset: number;
  readonly hasFailed: boolean;
  readonly hasFailedAlone: boolean;
  endOffsetOf(segment: Segment): number;
  fail(error: unknown, what: string): KafkaError;
  refusal(): KafkaError;
}

/**
 * Flushes a log, and is the only owner of what is durable up to where:
 *
 * - Records below the *durable offset* are as durable as the log's config requires. Only they may be acknowledged.
 * - Records below the *recovery point* are flushed in their segments. Later ones may be durable in the journal.
 * - The recovery point passes a record only once the name of its segment is flushed too.
 * - A sealed segment's index files are flushed after its roll, and the checkpointed recovery point waits for them.
 */
export class Flusher {
  readonly #log: FlushedLog;
  readonly #options: Pick<LogOptions, 'clock' | 'journal'>;
  readonly #lock = new Mutex();
  readonly #epochCheckpoint: LeaderEpochCheckpoint;
  #recoveryPoint: number;
  /** The first offset of the write that `persistStaged` is flushing. It stays set if that flush fails. */
  #persistingFrom: number | undefined;
  /** The end of the records that were written without a flush, until they are flushed. */
  #bufferedEnd: number | undefined;
  #lastFlushMs: number;
  /** The offsets without records that the last truncation left at the end of the log. */
  #gapAtEnd: { readonly from: number; readonly to: number } | undefined;
  /** Sealed segments whose index files are not durable yet, oldest first. */
  readonly #sealing = new Set<Segment>();
  /** Initially true, because the previous process may not have flushed the log's directory. */
  #isDirectoryDirty = true;
  #isNameSynced = false;
  /**
   * Writes the active segment's appends to the journal. It is defined for as long as the journal may have entries for
   * that segment.
   */
  #journaled: JournaledSegment | undefined;
  /** Whether everything needed for a clean shutdown has been written. */
  #isComplete = false;
  /** Whether the log has closed its files. */
  #isReleased = false;

  constructor(log: FlushedLog, options: LogOptions, loaded: LoadedLog) {
    this.#log = log;
    this.#options = options;
    this.#epochCheckpoint = new LeaderEpochCheckpoint(loaded.epochs, loaded.storage, loaded.areEpochsDirty);
    this.#recoveryPoint = loaded.recoveryPoint;
    this.#lastFlushMs = options.clock.now();
    options.journal?.noteNewLog();
  }

  // What is durable

  /** It is below the log end offset while a leader flushes records that its followers can already fetch. */
  get durableOffset(): number {
    return this.#persistingFrom ?? this.#log.logEndOffset;
  }

  /** Whether a power failure cannot lose an acknowledged record, not even one from before `flush.messages` became 1. */
  get isDurable(): boolean {
    return this.#log.config.flushMessages === 1 && this.#bufferedEnd === undefined;
  }

  get recoveryPoint(): number {
    return this.#recoveryPoint;
  }

  get lastFlushMs(): number {
    return this.#lastFlushMs;
  }

  /**
   * The recovery point to checkpoint. Startup trusts the indexes of all segments below it, so it stays below a
   * segment's end until that segment's index files are durable (ADR 0221). It is never in a gap at the end of the log,
   * because startup takes a log that ends below it for damaged.
   */
  get recoveryPointCheckpoint(): number {
    const offset = this.#indexedRecoveryPoint;
    const gap = this.#gapAtEnd;
    return gap !== undefined && offset <= gap.to ? Math.min(offset, gap.from) : offset;
  }

  get #indexedRecoveryPoint(): number {
    if (this.#isComplete) return this.#recoveryPoint;
    const { active, segments, logEndOffset } = this.#log;
    const [segment = active] = this.#sealing;
    if (segment === active && segment.areIndexesWritten) return this.#recoveryPoint;
    const end = segments.higher(segment.baseOffset)?.[0] ?? logEndOffset;
    return Math.min(this.#recoveryPoint, Math.max(segment.baseOffset, end - 1));
  }

  get isEndInGap(): boolean {
    return this.#gapAtEnd?.to === this.#log.logEndOffset;
  }

  /** Whether the records, the topic ID and the leader epochs are all on disk. */
  get isFlushed(): boolean {
    const { logEndOffset, metadataFile } = this.#log;
    const hasNewEpochs = this.#epochCheckpoint.pending(logEndOffset) !== undefined;
    return logEndOffset <= this.#recoveryPoint && metadataFile.isSynced && !hasNewEpochs;
  }

  isSealedAndFlushed(segment: Segment): boolean {
    const log = this.#log;
    // Recovery has flushed the segments that an earlier process sealed, although the recovery point may be lower.
    return segment !== log.active && (!this.#sealing.has(segment) || log.endOffsetOf(segment) <= this.#recoveryPoint);
  }

  // Changes to the log

  /** Call this after creating a file in the log's directory. */
  noteNewFile(): void {
    this.#isDirectoryDirty = true;
  }

  /** Call this when a roll seals a segment, and `flushSealed` once its index files are written. */
  noteSealed(segment: Segment): void {
    assert(this.#journaled === undefined, 'a segment is sealed while the journal has entries for it');
    this.#sealing.add(segment);
    this.noteNewFile();
  }

  async flushSealed(segment: Segment, endOffset: number): Promise<void> {
    this.noteNewFile();
    await this.flushTo(endOffset);
    this.#sealing.delete(segment);
  }

  /**
   * Call this under the lock, before a truncation to `offset`.
   * @param recordsEnd the end of the batches that the truncation keeps
   */
  beforeTruncation(recoveryPoint: number, recordsEnd: number, offset: number): void {
    assert(this.#journaled === undefined, 'a log is truncated while the journal has entries for it');
    this.#recoveryPoint = Math.min(this.#recoveryPoint, recoveryPoint);
    this.#gapAtEnd = recordsEnd < offset ? { from: recordsEnd, to: offset } : undefined;
  }

  /**
   * Flushes a truncation before anything else is appended. Otherwise a power failure could leave a mix of old and new
   * records.
   */
  async flushTruncation(): Promise<void> {
    const log = this.#log;
    await log.active.sync();
    await log.storage.fs.syncDirectory(log.storage.directory);
    await this.#epochCheckpoint.write(log.logEndOffset);
  }

  /** Renames the log's directory between two flushes, because a flush uses its path. */
  moveTo(directory: string, timeoutMs?: number): Promise<void> {
    assert(this.#journaled === undefined, 'a log is renamed while the journal has entries for it');
    return this.#lock.run(() => renameDirectory(this.#log.storage, directory, timeoutMs));
  }

  // Flushing

  flushTo(offset: number): Promise<void> {
    // Clamp the offset when the flush actually starts, because the log may have been truncated in the meantime.
    return this.withLock('flush', () => this.#flushNow(Math.min(offset, this.#log.logEndOffset)));
  }

  /** Flushes the log. If the leader epochs do not fit on the disk, the log stays online with its old recovery point. */
  flushUnlessFull(): Promise<void> {
    return this.withLock('flush', async () => {
      const end = this.#log.logEndOffset;
      await this.#syncBelow(end);
      await this.#syncNames();
      await this.#completeFlush(end).catch((error: unknown) => {
        if (!isOutOfSpace(error)) throw error;
      });
    });
  }

  /**
   * Flushes the oldest segments before they are removed, since later flushes skip them. If a power failure undid the
   * removal of an unflushed segment, recovery would truncate the log at its missing tail. Unlike `flushTo`, this needs
   * no free space.
   */
  flushLeaving(keptOffset: number): Promise<void> {
    const { storage } = this.#log;
    return this.withLock('flush', async () => {
      await this.#syncBelow(keptOffset);
      await storage.fs.syncDirectory(storage.directory);
    });
  }

  /** Makes sure that the log's directory itself survives a power failure. */
  flushNames(): Promise<void> {
    return this.withLock('flush', () => this.#syncNames());
  }

  /**
   * Flushes everything that a clean shutdown has written.
   * @param batch defers the flush; the caller must flush it before the recovery point is checkpointed
   */
  async flushForCleanStart(batch: WriteBatch | undefined): Promise<void> {
    const { logEndOffset } = this.#log;
    if (batch === undefined) {
      this.noteNewFile();
      await this.flushTo(logEndOffset);
    } else {
      await this.#epochCheckpoint.write(logEndOffset, (path, text) => batch.replaceFile(path, text));
      this.#advanceTo(logEndOffset);
    }
  }

  /** Call this once the next startup can skip recovery. */
  noteComplete(): void {
    assert(this.#recoveryPoint >= this.#log.logEndOffset, 'a log is closed cleanly with unflushed records');
    this.#isComplete = true;
  }

  /**
   * Runs a flush or a truncation while no other is in progress, and only if none has failed. The OS reports a failed
   * write to just one flush, so the next one would wrongly succeed.
   * @param what the verb for the error message
   */
  withLock(what: string, run: () => Promise<void>): Promise<void> {
    return this.#lock.run(async () => {
      // The directory of a released log may be gone, which must not count as a disk failure.
      if (this.#log.hasFailed || this.#isReleased) throw this.#log.refusal();
      try {
        await run();
      } catch (error) {
        throw this.#log.fail(error, what);
      }
    });
  }

  /** Resolves once no flush is running or waiting. */
  async settle(): Promise<void> {
    let flushes: Promise<void> | undefined;
    while (flushes !== this.#lock.settled()) {
      flushes = this.#lock.settled();
      await flushes;
    }
  }

  /** Call this when the log closes its files. */
  release(): void {
    this.#isReleased = true;
  }

  async #flushNow(end: number): Promise<void> {
    await this.#syncBelow(end);
    await this.#syncNames();
    await this.#completeFlush(end);
  }

  async #syncBelow(end: number): Promise<void> {
    if (end <= this.#recoveryPoint) return;
    const { segments } = this.#log;
    const from = segments.floor(this.#recoveryPoint)?.[0];
    for (const segment of [...segments.values(from, end)]) await segment.sync();
  }

  /**
   * Flushes the directory, because files count as durable only once their directory entries are. The first call also
   * flushes the parent directory and the topic ID file.
   */
  async #syncNames(): Promise<void> {
    if (!this.#isDirectoryDirty) return;
    this.#isDirectoryDirty = false;
    const { fs, directory } = this.#log.storage;
    if (!this.#isNameSynced) {
      this.#isNameSynced = true;
      await this.#log.metadataFile.sync();
      await fs.syncDirectory(dirname(directory));
    }
    await fs.syncDirectory(directory);
  }

  /** Stores the leader epochs of the flushed records, and then advances the recovery point. */
  async #completeFlush(end: number): Promise<void> {
    const { manifest, storage, logEndOffset } = this.#log;
    await this.#epochCheckpoint.write(Math.max(end, logEndOffset), async (path, text) => {
      // The text omits the epochs below the log start offset, so a crash must no longer bring back their records.
      if (manifest.lacksStart) await manifest.save();
      await storage.fs.replaceFile(path, text);
    });
    this.#lastFlushMs = this.#options.clock.now();
    this.#advanceTo(end);
    manifest.afterFlush(end);
  }

  #advanceTo(offset: number): void {
    assert(offset <= this.#log.nextOffset, 'the recovery point passes the last record');
    this.#recoveryPoint = Math.max(this.#recoveryPoint, offset);
    if (offset >= Math.min(this.#bufferedEnd ?? 0, this.#log.logEndOffset)) this.#bufferedEnd = undefined;
  }

  // Durable appends

  /**
   * Makes the staged batches durable if the log's config requires it. They may be published as soon as this returns and
   * they are written, because the durable offset stays below them until the promise resolves.
   * @param writing the pending write of these batches to the active segment, or undefined if it has already completed
   * @returns undefined if they need no flush; otherwise a promise that also waits for `writing`
   */
  persistStaged(buffers: readonly Buffer[], writing: Promise<void> | undefined): Promise<void> | undefined {
    const { logEndOffset, nextOffset, config } = this.#log;
    if (nextOffset - this.#recoveryPoint < config.flushMessages) {
      this.#bufferedEnd = nextOffset;
      return undefined;
    }
    assert(this.#persistingFrom === undefined, 'a write starts before the previous one is durable');
    this.#persistingFrom = logEndOffset;
    return this.#persist(buffers, writing).then(() => {
      this.#persistingFrom = undefined;
    });
  }

  #persist(buffers: readonly Buffer[], writing: Promise<void> | undefined): Promise<void> {
    const { active, config } = this.#log;
    const journal = config.flushMessages === 1 ? this.#options.journal : undefined;
    if (journal === undefined) return this.#flushStaged(writing);
    if (this.#journaled === undefined) return this.#joinJournal(journal, buffers, writing);
    return this.#journaled.append(active.sizeInBytes, buffers, writing) ?? this.#flushStaged(writing);
  }

  /** Flushes the segment itself, which also covers its earlier appends. */
  async #flushStaged(writing: Promise<void> | undefined): Promise<void> {
    await writing;
    await this.withLock('flush', () => this.#flushNow(this.#log.nextOffset));
    this.#journaled?.markFlushed();
  }

  /** Makes the first append to the active segment durable, and prepares the journal for the later ones. */
  async #joinJournal(journal: Journal, buffers: readonly Buffer[], writing: Promise<void> | undefined): Promise<void> {
    const { active: segment, metadataFile, storage } = this.#log;
    // Both change when the batches are published, which does not wait for the steps below.
    const position = segment.sizeInBytes;
    const isReplayable = this.#isReplayable;

    await writing;
    await Promise.all([journal.open(), metadataFile.sync()]);

    const key = {
      topicId: metadataFile.topicId,
      directory: basename(storage.directory),
      baseOffset: segment.baseOffset,
    };
    const journaled: JournaledSegment = new JournaledSegment(journal, segment, position, key, () =>
      this.#lock.run(async () => {
        if (this.#journaled === journaled) await this.#syncForJournal(segment);
      }),
    );
    this.#journaled = journaled;
    await ((isReplayable ? journaled.append(position, buffers, undefined) : undefined) ?? this.#flushStaged(undefined));
  }

  /**
   * Whether replay could restore an append to the active segment. It needs the segment's name and earlier records on
   * disk, except in a new log, whose files it can create.
   */
  get #isReplayable(): boolean {
    const { active, logEndOffset } = this.#log;
    return logEndOffset === 0 || (active.sizeInBytes > 0 && this.#recoveryPoint >= logEndOffset);
  }

  /**
   * Flushes a segment for a journal checkpoint. This may happen during shutdown, after the log has been closed without
   * a flush.
   */
  async #syncForJournal(segment: Segment): Promise<void> {
    const log = this.#log;
    if (log.hasFailed && !log.hasFailedAlone) throw log.refusal();
    const end = log.logEndOffset;
    try {
      await segment.sync();
      // If the partition was removed by hand, flushing its directory would take the whole log directory offline.
      if (this.#recoveryPoint === 0 && (await log.storage.fs.exists(log.storage.directory))) await this.#syncNames();
    } catch (error) {
      throw log.fail(error, 'flush');
    }
    // Advance the recovery point. Recovery treats a corrupt batch above that point as a lost write and truncates the
    // log there.
    this.#advanceTo(end);
    if (this.#isReleased) await segment.close();
  }

  /**
   * Flushes the active segment and cancels its journal entries. Call this before making any change to the segment or
   * its path, other than an append.
   */
  async leaveJournal(): Promise<void> {
    const journaled = this.#journaled;
    if (journaled === undefined) return;
    await (this.#log.hasFailedAlone ? journaled.flush() : this.flushTo(this.#log.logEndOffset));
    this.#journaled = undefined;
    await journaled.release();
  }
}
