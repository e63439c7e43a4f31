import { KafkaError } from '../../../protocol/errors.ts';
import { ProducerState } from './appends/producer-state.ts';
import { segmentFileName } from './directories/file-names.ts';
import type { LogConfig } from './log-config.ts';
import { expiryNow, type LogOptions } from './log-options.ts';
import type { LogState } from './log-state.ts';
import { rebuildProducers } from './recovery/rebuild-producers.ts';
import { removeCheckpoint } from './recovery/segment-checkpoint.ts';
import type { LocalStart } from './remote-part.ts';
import { type DueRecords, type RetentionBounds, segmentsToDelete } from './segments/retention.ts';
import type { Segment } from './segments/segment.ts';
import { verifySearch } from './segments/verify-search.ts';

const NO_LIMITS = { retentionMs: -1, retentionBytes: -1 };

interface Truncation {
  /** The new log end offset. */
  readonly offset: number;
  /** The base offset of the last segment after the truncation. Default: `offset`. */
  readonly lastSegmentOffset?: number;
  /** The offset after the last batch that is kept, which a gap may put below `offset`. Default: 0, for none. */
  readonly recordsEnd?: number;
  /** The upper bound for the log start offset after the truncation. Default: `offset`. */
  readonly start?: number;
}

/**
 * Removes records from either end of a log, for truncation, for retention, or when the log start offset advances. These
 * operations run exclusively in the log's queue, except that appends continue while old segments are removed.
 */
export class LogShortener {
  readonly #log: LogState;
  readonly #options: LogOptions;
  /** The `Truncation.start` value of the truncation in progress, or infinity if there is none. */
  #nextStart = Number.POSITIVE_INFINITY;
  /** Where the records end that the last truncation has kept, and the high watermark up to which no others follow. */
  #kept: { readonly recordsEnd: number; readonly until: number } | undefined;

  constructor(log: LogState, options: LogOptions) {
    this.#log = log;
    this.#options = options;
  }

  // Truncation

  /**
   * Verifies the headers that determine where a truncation cuts, because a corrupt one could make it remove earlier
   * records. Corruption in the active segment takes the log offline, since only startup can repair that.
   */
  async verifyCut(offset: number): Promise<void> {
    const log = this.#log;
    const segment = log.segments.floor(offset)?.[1];
    if (segment === undefined || offset >= log.logEndOffset || offset === segment.baseOffset) return;
    try {
      if ((await segment.endBefore(offset)) !== offset) {
        await verifySearch(segment, offset, () => log.endOffsetOf(segment), true);
      }
    } catch (cause) {
      if (!(cause instanceof KafkaError)) throw cause;
      if (segment === log.active) {
        await log.flusher.withLock('truncate', async () => {
          // Startup would skip the corrupt batch if a checkpoint covered it.
          await removeCheckpoint(log.storage);
          throw needsRecovery(cause);
        });
      }
      this.#options.onCorruption?.(offset, offset + 1);
      throw cause;
    }
  }

  /** Where the log is to end after a truncation to `offset`. See `Log.truncateTo`. */
  async endAfterCut(offset: number, minEnd: number): Promise<number> {
    const { segments, logStartOffset, logEndOffset } = this.#log;
    const segment = segments.floor(offset)?.[1];
    const lowest = Math.max(minEnd, logStartOffset);
    if (segment === undefined || offset >= logEndOffset || offset <= lowest) return offset;
    return offset === segment.baseOffset ? offset : Math.max(lowest, await segment.endBefore(offset));
  }

  async truncateTo(offset: number): Promise<void> {
    const log = this.#log;
    if (offset >= log.logEndOffset) {
      log.epochs.truncateFromEnd(log.logEndOffset);
      await log.holes.truncateTo(log.logEndOffset);
      return;
    }
    if (offset < log.segments.first()![0]) {
      // The producer state for an offset in remote storage is not available locally, so restart with an empty log. The
      // leader will then tell this follower to skip the records in remote storage.
      await this.startAnew(Math.min(offset, log.logStartOffset));
      return;
    }
    const [lastSegmentOffset, last] = log.segments.floor(offset)!;
    const recordsEnd = await last.endBefore(offset);
    // If the log is going to end in a gap, the next roll leaves that gap between two segments.
    if (recordsEnd < offset) log.manifest.mayHaveGaps = true;
    await this.#truncate({ offset, lastSegmentOffset, recordsEnd }, async () => {
      await log.removeSegmentsAbove(offset);
      await log.active.truncateTo(offset);
      log.tail.clear();
      log.moveStartTo(Math.min(log.logStartOffset, offset));
    });
  }

  async startAnew(offset: number): Promise<void> {
    const log = this.#log;
    this.#logRestart(offset);
    await this.#truncate({ offset }, async () => {
      await log.removeAllRecords(offset);
      log.moveStartTo(offset);
      // After a crash, a tiered log returns to its checkpointed start offset, and would load an old snapshot.
      await log.removeSnapshots(() => true);
    });
    if (offset === 0) return;
    // The segment's file name is the only record of an empty log's offset. Without it, the log would restart at 0.
    await log.activate();
    await log.flusher.flushTruncation();
  }

  /**
   * Resets the log so that it starts at the first offset after the records in remote storage. The segment file is
   * created last, so a crash partway through leaves an empty log.
   */
  async startAfterTier({ offset, logStartOffset, epochs, producerSnapshot }: LocalStart): Promise<void> {
    const log = this.#log;
    const { fs, directory } = log.storage;
    const start = Math.min(logStartOffset, offset);
    this.#logRestart(offset);
    await this.#truncate({ offset, start }, async () => {
      // The old segments may start at the same offset, and depend on the snapshot that this replaces.
      await fs.replaceFile(`${directory}/${segmentFileName(offset, '.snapshot')}`, producerSnapshot);
      log.snapshots.add(offset);
      const removed = log.removeAllRecords(offset);
      log.moveStartTo(start);
      for (const { epoch, startOffset } of epochs) log.epochs.assign(epoch, startOffset);
      log.epochs.truncateFromStart(log.logStartOffset);
      await removed;
      // Until now, a crash could have left old segments, which need their snapshots.
      await log.removeSnapshots((at) => at !== offset);
    });
    await log.activate();
    if (await this.noteLocalStart()) await log.manifest.save();
  }

  #logRestart(offset: number): void {
    const { name, localStartOffset, logEndOffset, storage } = this.#log;
    if (localStartOffset >= logEndOffset) return;
    this.#options.logger.info(
      { log: name, directory: storage.directory },
      `removing offsets ${localStartOffset} to ${logEndOffset - 1} of ${name} to restart the log at offset ${offset}`,
    );
  }

  /**
   * Runs a truncation. First waits for background work on sealed segments, since one of them may become active. Then
   * lowers the checkpointed recovery point, so that a crash during the truncation triggers recovery, and the high
   * watermark, so that recovery reports no loss. Also lowers the checkpointed log start offset, which could otherwise
   * exceed the log end offset after a restart and make the follower skip records.
   */
  async #truncate(target: Truncation, cut: () => Promise<void>): Promise<void> {
    const log = this.#log;
    const { offset, lastSegmentOffset = offset, recordsEnd = 0, start = offset } = target;

    log.markTruncation();
    try {
      await log.backgroundDone();
      await log.flusher.leaveJournal();

      // A concurrent flush would report the removed records as durable.
      await log.flusher.withLock('truncate', async () => {
        await removeCheckpoint(log.storage);
        // The recovery point must be below the end of the new last segment, whose index files will contain stale
        // entries.
        const recoveryPoint = Math.max(target.lastSegmentOffset ?? 0, recordsEnd - 1);
        log.flusher.beforeTruncation(recoveryPoint, target.recordsEnd ?? offset, offset);

        this.#nextStart = start;
        this.#kept = { recordsEnd, until: Number.POSITIVE_INFINITY };
        await this.#options.onTruncation?.({
          cleanerOffset: lastSegmentOffset,
          recoveryPoint: log.flusher.recoveryPoint,
          highWatermark: recordsEnd,
          logStartOffset: start,
        });
        await log.manifest.beforeTruncation(target.lastSegmentOffset ?? 0, start);

        try {
          await cut();
          await this.#endAt(offset);
          this.#kept = { recordsEnd, until: offset };
        } catch (cause) {
          if (!(cause instanceof KafkaError)) throw cause;
          // A `KafkaError` would leave the log online with a half-built producer state. Startup validates this segment.
          throw needsRecovery(cause);
        }

        await log.holes.truncateTo(target.lastSegmentOffset === undefined ? 0 : offset);
      });

      log.assertInvariants();
      await log.saveStart();
    } finally {
      this.#nextStart = Number.POSITIVE_INFINITY;
      // Invalidate copies and compactions that started during the truncation: they may have read records that are now
      // gone.
      log.markTruncation();
    }
  }

  /** See `Log.highWatermarkCheckpoint`. */
  get highWatermarkCheckpoint(): number {
    const { highWatermark } = this.#log;
    const kept = this.#kept;
    return kept !== undefined && highWatermark <= kept.until ? Math.min(highWatermark, kept.recordsEnd) : highWatermark;
  }

  async #endAt(offset: number): Promise<void> {
    const log = this.#log;
    log.moveEndTo(offset);
    await log.removeSnapshots((at) => at > offset);
    await this.producersAt(offset, log.producers);
    log.producers.onHighWatermark(log.highWatermark);
    await log.flusher.flushTruncation();
  }

  /** Rebuilds `producers` as of `offset`, from the last snapshot before it and the records since. */
  producersAt(offset: number, producers: ProducerState, { needsOnlyOpen = false } = {}): Promise<void> {
    const { logger } = this.#options;
    const { storage, segments, snapshots, logStartOffset, manifest } = this.#log;
    return rebuildProducers({
      producers,
      storage,
      segments,
      snapshots,
      logStartOffset,
      offset,
      logger,
      localStart: manifest.localStart,
      needsOnlyOpen,
    });
  }

  /**
   * See `ManifestKeeper.noteLocalStart`. Does nothing unless the records below `offset` are in remote storage.
   * @param offset the base offset of the segment that is, or is about to be, the first local one. Its snapshot must
   * not be in the middle of being written.
   */
  async noteLocalStart(offset = this.#log.localStartOffset): Promise<boolean> {
    const log = this.#log;
    if (offset <= log.logStartOffset || log.config.tiering === null) return false;
    const producers = new ProducerState(this.#options.topicPartition);
    await this.producersAt(offset, producers, { needsOnlyOpen: true });
    return log.manifest.noteLocalStart(producers);
  }

  // Log start offset and retention

  /**
   * See `Log.logStartCheckpoint`. While a truncation is in progress, this returns the value that will apply once it
   * completes.
   */
  get logStartCheckpoint(): number | undefined {
    const { config, logStartOffset, segments, isRemovingSegments } = this.#log;
    const start = Math.min(logStartOffset, this.#nextStart);
    return config.tiering !== null || isRemovingSegments || start > segments.first()![0] ? start : undefined;
  }

  /** Advances the log start offset to `offset`, which must not exceed the high watermark. */
  incrementLogStartOffset(offset: number): void {
    const log = this.#log;
    if (offset > log.highWatermark) {
      throw new KafkaError(
        'OFFSET_OUT_OF_RANGE',
        `cannot advance the log start offset of ${log.name} to ${offset}, above the high watermark ${log.highWatermark}`,
      );
    }
    if (offset <= log.logStartOffset) return;
    log.head.beforeStartAt(offset);
    log.moveStartTo(offset);
    log.epochs.truncateFromStart(offset);
    log.producers.onHighWatermark(offset);
    log.producers.advanceTo(offset);
  }

  /** If tiering is disabled, advances the log start offset to the local log start offset. */
  updateConfig(config: LogConfig): void {
    const log = this.#log;
    if (config.tiering === null && log.config.tiering !== null) {
      this.incrementLogStartOffset(Math.min(log.localStartOffset, log.highWatermark));
    }
    log.updateConfig(config);
  }

  #retentionBounds(): RetentionBounds {
    const { config, logStartOffset, logEndOffset, highWatermark } = this.#log;
    const nowMs = expiryNow(this.#options);
    const { retentionMs, retentionBytes } = config.cleanupPolicy.has('delete') ? config : NO_LIMITS;
    return { retentionMs, retentionBytes, nowMs, logStartOffset, logEndOffset, highWatermark };
  }

  /** What `deleteOldSegments` would delete now; undefined if nothing. */
  async dueRecords(): Promise<DueRecords | undefined> {
    const log = this.#log;
    const bounds = this.#retentionBounds();
    const endWith = async (limits: Partial<RetentionBounds>): Promise<number | undefined> => {
      const last = (await segmentsToDelete([...log.segments.values()], { ...bounds, ...limits })).at(-1);
      return last && (log.segments.higher(last.baseOffset)?.[0] ?? bounds.logEndOffset);
    };
    const dueEnd = await endWith({});
    if (dueEnd === undefined) return undefined;
    return { dueEnd, explicitEnd: Math.min(dueEnd, (await endWith(log.config.ownRetention)) ?? 0) };
  }

  async deleteOldSegments(resumeAppends: () => void, allowedEnd = Number.POSITIVE_INFINITY): Promise<number> {
    const log = this.#log;
    const limits = { ...this.#retentionBounds(), allowedEnd };
    const deletable = await segmentsToDelete([...log.segments.values()], limits);
    if (deletable.length === 0) return 0;
    if (deletable.length === log.segments.size) await log.roll(log.logEndOffset);
    const kept = log.segments.higher(deletable.at(-1)!.baseOffset)![0];
    this.incrementLogStartOffset(Math.min(kept, log.highWatermark));
    resumeAppends();
    return this.removeOldest(deletable, limits);
  }

  /**
   * Lets go of the oldest segments if their files were deleted by hand, which frees their disk space. Returns whether
   * there were any.
   * @param copiedUntil returns the offset up to which remote storage has the records
   */
  async dropDeleted(copiedUntil: () => number): Promise<boolean> {
    const log = this.#log;
    await log.backgroundDone();
    const keptOffset = await log.head.findDeleted();
    if (keptOffset === undefined) return false;
    const deleted = [...log.segments.values(undefined, keptOffset)];
    const lostFrom = Math.max(copiedUntil(), log.localStartOffset);
    if (log.config.tiering !== null && lostFrom < keptOffset) await log.holes.addBeforeFirst(lostFrom, keptOffset);
    const bytes = deleted.reduce((sum, { sizeInBytes }) => sum + sizeInBytes, log.head.range?.bytes ?? 0);
    log.forgetOldest(keptOffset);
    log.head.note(bytes);
    for (const segment of deleted) await segment.remove();
    log.assertInvariants();
    await this.noteLocalStart();
    await log.manifest.save();
    return true;
  }

  /** Removes the oldest segments without changing the log start offset. Appends may run meanwhile. */
  async removeOldest(deletable: readonly Segment[], limits: RetentionBounds): Promise<number> {
    const log = this.#log;
    const lastOffset = deletable.at(-1)!.baseOffset;
    const [keptOffset] = log.segments.higher(lastOffset)!;
    if (log.flusher.recoveryPoint < keptOffset) await log.flusher.flushLeaving(keptOffset);
    // The snapshot of the last roll is about to become the only record of the producers in these segments.
    await log.backgroundDone();
    await this.noteLocalStart(keptOffset);
    await log.manifest.save(deletable);
    // In a tiered log, a hole without a segment would stand for all offsets up to the first local one.
    await log.holes.startAt(Math.min(log.logStartOffset, keptOffset));
    await log.removeSegments(deletable);
    await log.removeSnapshots((at) => at < keptOffset);
    log.assertInvariants();
    const { logStartOffset, localStartOffset } = log;
    const { retentionMs, retentionBytes } = limits;
    const fromOffset = deletable[0]!.baseOffset;
    const reason = localStartOffset <= limits.logStartOffset ? 'an advanced log start offset' : 'retention';
    this.#options.logger.info(
      { log: log.name, segments: deletable.length, logStartOffset, localStartOffset, retentionMs, retentionBytes },
      `deleted old segments of ${log.name} with offsets ${fromOffset} to ${localStartOffset - 1} because of ${reason}`,
    );
    return deletable.length;
  }
}

function needsRecovery(cause: KafkaError): Error {
  return new Error(`${cause.message}; restart the broker to recover the log`, { cause });
}
