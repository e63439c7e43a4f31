/**
 * Removes records from both ends of a log: truncation, retention, and moves of the log start. Runs exclusively in the
 * log's queue.
 */
import { KafkaError } from '../../../protocol/errors.ts';
import type { ProducerState } from './appends/producer-state.ts';
import { segmentFileName } from './directories/file-names.ts';
import type { LogConfig } from './log-config.ts';
import { DEFAULT_PRODUCER_ID_EXPIRATION_MS, type LogOptions } from './log-options.ts';
import type { LogState } from './log-state.ts';
import { rebuildProducers } from './recovery/rebuild-producers.ts';
import type { LocalStart } from './remote-part.ts';
import { segmentsToDelete } from './segments/retention.ts';
import type { Segment } from './segments/segment.ts';

const NO_LIMITS = { retentionMs: -1, retentionBytes: -1 };

interface Truncation {
  /** The new end. */
  readonly offset: number;
  /** The base offset of the last segment afterwards. Default: `offset`. */
  readonly lastSegmentOffset?: number;
  /** The log starts at or below it afterwards. Default: `offset`. */
  readonly start?: number;
}

export class LogShortener {
  readonly #log: LogState;
  readonly #options: LogOptions;
  /** `start` of the truncation that is running. */
  #nextStart = Number.POSITIVE_INFINITY;

  constructor(log: LogState, options: LogOptions) {
    this.#log = log;
    this.#options = options;
  }

  // The end

  async truncateTo(offset: number): Promise<void> {
    const log = this.#log;
    if (offset >= log.logEndOffset) {
      log.epochs.truncateFromEnd(log.logEndOffset);
      return;
    }
    if (offset < log.segments.first()![0]) {
      // The producer state at a tiered offset is not known here. The leader will send this follower behind its tier.
      await this.startAnew(Math.min(offset, log.logStartOffset));
      return;
    }
    const lastSegmentOffset = log.segments.floor(offset)![0];
    await this.#truncate({ offset, lastSegmentOffset }, async () => {
      await log.removeSegmentsAbove(offset);
      await log.active.truncateTo(offset);
      log.tail.clear();
      log.moveStartTo(Math.min(log.logStartOffset, offset));
    });
  }

  async startAnew(offset: number): Promise<void> {
    const log = this.#log;
    await this.#truncate({ offset }, async () => {
      await log.removeAllRecords(offset);
      log.moveStartTo(offset);
    });
  }

  /** The file of the segment is created last. After a crash before that, the log is empty, and begins again. */
  async startBehindTier({ offset, logStartOffset, epochs, producerSnapshot }: LocalStart): Promise<void> {
    const log = this.#log;
    const { fs, directory } = log.storage;
    const start = Math.min(logStartOffset, offset);
    await this.#truncate({ offset, start }, async () => {
      await log.removeSnapshots(() => true);
      await fs.writeFile(`${directory}/${segmentFileName(offset, '.snapshot')}`, producerSnapshot, { sync: true });
      log.snapshots.add(offset);
      const removed = log.removeAllRecords(offset);
      log.moveStartTo(start);
      for (const { epoch, startOffset } of epochs) log.epochs.assign(epoch, startOffset);
      log.epochs.truncateFromStart(log.logStartOffset);
      await removed;
    });
    await log.activate();
  }

  /**
   * Lowers the recovery point on disk before anything is removed, so that the log is checked after a crash in between.
   * The stored start is lowered too, or the log would begin again above its end, and skip records of its leader.
   * Also waits for background work on sealed segments, one of which may become the active one.
   */
  async #truncate(target: Truncation, cut: () => Promise<void>): Promise<void> {
    const log = this.#log;
    const { offset, lastSegmentOffset = offset, start = offset } = target;
    log.markTruncation();
    try {
      await log.backgroundDone();
      await log.betweenFlushes(async () => {
        // The recovery point must be below the end of the future last segment, whose index files will contain too much.
        log.lowerRecoveryPoint(Math.max(lastSegmentOffset, offset - 1));
        this.#nextStart = start;
        await this.#options.onTruncation?.(lastSegmentOffset, log.recoveryPoint, start);
        await cut();
        await this.#endAt(offset);
      });
    } finally {
      this.#nextStart = Number.POSITIVE_INFINITY;
      // Copies and compactions that began meanwhile have seen records that are gone now.
      log.markTruncation();
    }
  }

  async #endAt(offset: number): Promise<void> {
    const log = this.#log;
    log.moveEndTo(offset);
    await log.removeSnapshots((at) => at > offset);
    await this.producersAt(offset, log.producers);
    log.producers.onHighWatermark(log.highWatermark);
    await log.syncTruncation();
    await log.forgetDamage(offset);
  }

  /** Makes `producers` the state at `offset`, from the last snapshot before it and the records since. */
  producersAt(offset: number, producers: ProducerState): Promise<void> {
    const { clock, logger, producerIdExpirationMs = DEFAULT_PRODUCER_ID_EXPIRATION_MS } = this.#options;
    const { storage, segments, snapshots, logStartOffset } = this.#log;
    return rebuildProducers({
      producers,
      storage,
      segments,
      snapshots,
      logStartOffset,
      offset,
      producerIdExpirationMs,
      logger,
      mayHaveNone: false,
      nowMs: clock.now(),
    });
  }

  // The start

  /** See `Log.logStartCheckpoint`. During a truncation, it is already the start that the log will have. */
  get logStartCheckpoint(): number | undefined {
    const { config, logStartOffset, segments } = this.#log;
    const start = Math.min(logStartOffset, this.#nextStart);
    return config.tiering !== null || start > segments.first()![0] ? start : undefined;
  }

  /** Limited by the high watermark. */
  incrementLogStartOffset(offset: number): void {
    const log = this.#log;
    if (offset > log.highWatermark) {
      throw new KafkaError(
        'OFFSET_OUT_OF_RANGE',
        `the log start of ${log.name} cannot be ${offset}, above the high watermark ${log.highWatermark}`,
      );
    }
    if (offset <= log.logStartOffset) return;
    log.moveStartTo(offset);
    log.epochs.truncateFromStart(offset);
    log.producers.onHighWatermark(offset);
    log.producers.advanceTo(offset);
  }

  /** Without tiering, the log begins with its local records. */
  updateConfig(config: LogConfig): void {
    const log = this.#log;
    if (config.tiering === null) this.incrementLogStartOffset(Math.min(log.localStartOffset, log.highWatermark));
    log.updateConfig(config);
  }

  async deleteOldSegments(): Promise<number> {
    const log = this.#log;
    const { config, logStartOffset, logEndOffset, highWatermark } = log;
    const nowMs = this.#options.clock.now();
    const { retentionMs, retentionBytes } = config.cleanupPolicy.has('delete') ? config : NO_LIMITS;
    const limits = { retentionMs, retentionBytes, nowMs, logStartOffset, logEndOffset, highWatermark };
    const goes = await segmentsToDelete([...log.segments.values()], limits);
    if (goes.length === 0) return 0;
    if (goes.length === log.segments.size) await log.roll(log.logEndOffset);
    const kept = log.segments.higher(goes.at(-1)!.baseOffset)![0];
    this.incrementLogStartOffset(Math.min(kept, log.highWatermark));
    return this.removeOldest(goes);
  }

  /** Removes the oldest segments. The log start does not move. */
  async removeOldest(goes: readonly Segment[]): Promise<number> {
    const log = this.#log;
    const lastOffset = goes.at(-1)!.baseOffset;
    // Of a tiered log one by one. A crash must not leave a gap, because readers would not look for it in the store.
    if (log.config.tiering === null) await log.removeSegments(goes);
    else for (const segment of goes) await log.removeSegments([segment]);
    await log.removeSnapshots((at) => at <= lastOffset);
    const { logStartOffset, localStartOffset } = log;
    this.#options.logger.info(
      { log: log.name, segments: goes.length, logStartOffset, localStartOffset },
      'deleted old segments',
    );
    return goes.length;
  }
}
