import type { LogOptions } from './log-options.ts';
import type { LogState } from './log-state.ts';
import { encodeCheckpoint, lastBatchOf, writeCheckpoint } from './recovery/segment-checkpoint.ts';
import type { Segment } from './segments/segment.ts';

/** Recovery validates a smaller segment with a single read. */
const MIN_CHECKPOINT_BYTES = 1024 ** 2;
/** A checkpoint contains the whole indexes, so it is renewed only once it misses this share of the segment. */
const MAX_UNCOVERED_SHARE = 1 / 16;
/** Serializing more producers would block the event loop for too long. */
const MAX_PRODUCERS = 10_000;
/** A busy segment is written back in steps of this size, because one large fsync delays requests (ADR 0221). */
const WRITE_BACK_BYTES = 2 * 1024 ** 2;

/** The part of a segment that a checkpoint covers, until the log's next truncation. */
interface Covered {
  readonly segment: Segment;
  readonly position: number;
  readonly truncations: number;
}

/** Runs a step exclusively in the log's queue. */
type Alone = <T>(run: () => Promise<T>) => Promise<T>;

/** Flushes a log and checkpoints its active segment, so that a crash leaves little to recover (ADR 0221). */
export class BackgroundFlush {
  readonly #log: LogState;
  readonly #options: LogOptions;
  readonly #alone: Alone;
  #covered: Covered | undefined;
  /** The size of the active segment at the last write-back. */
  #writtenBackBytes = 0;

  constructor(log: LogState, options: LogOptions, alone: Alone) {
    this.#log = log;
    this.#options = options;
    this.#alone = alone;
  }

  get isDue(): boolean {
    const { life, flusher, logEndOffset } = this.#log;
    if (life !== 'open' || this.#options.diskSpace?.isFull === true) return false;
    return flusher.recoveryPoint < logEndOffset || this.needsCheckpoint;
  }

  get needsCheckpoint(): boolean {
    const { active, truncations, producers, flusher } = this.#log;
    const { minCheckpointBytes = MIN_CHECKPOINT_BYTES } = this.#options;
    if (active.sizeInBytes < minCheckpointBytes || producers.size > MAX_PRODUCERS || flusher.isEndInGap) return false;
    const covered = this.#covered;
    const position = covered?.segment === active && covered.truncations === truncations ? covered.position : 0;
    return active.sizeInBytes - position > active.sizeInBytes * MAX_UNCOVERED_SHARE;
  }

  get needsWriteBack(): boolean {
    const { life, flusher, logEndOffset, active } = this.#log;
    const isFlushed = flusher.recoveryPoint >= logEndOffset;
    if (life !== 'open' || isFlushed || this.#options.diskSpace?.isFull === true) return false;
    // The size decreases with a roll or a truncation.
    return Math.abs(active.sizeInBytes - this.#writtenBackBytes) >= WRITE_BACK_BYTES;
  }

  /** Leaves less for the next flush to write. The recovery point does not advance. */
  async writeBack(): Promise<void> {
    const log = this.#log;
    this.#writtenBackBytes = log.active.sizeInBytes;
    if (await this.#exists()) await log.flusher.withLock('flush', () => log.active.sync());
  }

  /** Appends continue while the disk is busy. */
  async run(): Promise<void> {
    const log = this.#log;
    if (!(await this.#exists())) return;
    const captured = this.needsCheckpoint ? await this.#alone(() => this.#capture()) : undefined;
    await log.flusher.flushUnlessFull();
    if (captured === undefined) return;
    const { covered, endOffset, body } = captured;
    await log.flusher.withLock('checkpoint', async () => {
      const { segment, truncations } = covered;
      const isCurrent = log.life === 'open' && log.active === segment && log.truncations === truncations;
      if (!isCurrent || log.flusher.recoveryPoint < endOffset) return;
      if (await writeCheckpoint(log.storage, body)) this.#covered = covered;
    });
  }

  /** If the partition was removed by hand, a flush would fail and take the whole log directory offline. */
  #exists(): Promise<boolean> {
    return this.#log.storage.fs.exists(this.#log.active.path('.log'));
  }

  async #capture(): Promise<{ covered: Covered; endOffset: number; body: Buffer } | undefined> {
    if (!this.needsCheckpoint) return undefined;
    const { active: segment, logEndOffset: endOffset, truncations, epochs, producers } = this.#log;
    await this.#log.activate();
    const lastBatch = await lastBatchOf(segment, endOffset);
    if (lastBatch === undefined) return undefined;
    const identity = { topicId: this.#log.metadataFile.topicId, partition: this.#options.topicPartition.partition };
    const position = segment.sizeInBytes;
    const end = { position, offset: endOffset, leaderEpoch: epochs.epochFor(endOffset - 1) ?? -1 };
    const body = encodeCheckpoint({
      ...identity,
      ...segment.state,
      end,
      lastBatch,
      producers: [...producers.entries()],
    });
    return { covered: { segment, position, truncations }, endOffset, body };
  }
}
