import type { LogConfig } from '../log-config.ts';
import type { LogState } from '../log-state.ts';
import { Segment } from '../segments/segment.ts';
import { abortedSlices } from '../segments/transaction-index.ts';
import type { Exclusive } from '../work-queue.ts';

const PRODUCERS_PER_SLICE = 2048;

/** Thrown when a compaction is aborted by a truncation, a deletion, a cleanup policy change or broker shutdown. */
export class CompactionAborted extends Error {
  readonly code = 'COMPACTION_ABORTED';
  override readonly name = 'CompactionAborted';
}

/** The cleaner's view of a log: its segments, how far they may be compacted, and how to replace them. */
export class CompactableLog {
  readonly #state: LogState;
  readonly #alone: (run: Exclusive<void>) => Promise<void>;

  /** @param alone runs a change exclusively in the log's queue */
  constructor(state: LogState, alone: (run: Exclusive<void>) => Promise<void>) {
    this.#state = state;
    this.#alone = alone;
  }

  get name(): string {
    return this.#state.name;
  }

  get config(): LogConfig {
    return this.#state.config;
  }

  get logStartOffset(): number {
    return this.#state.logStartOffset;
  }

  get logEndOffset(): number {
    return this.#state.logEndOffset;
  }

  get lastStableOffset(): number {
    return this.#state.lastStableOffset;
  }

  get activeOffset(): number {
    return this.#state.active.baseOffset;
  }

  /** The segments that overlap the offset range `[from, to)`. */
  segments(from: number, to: number): Segment[] {
    if (from >= to) return [];
    return [...this.#state.segments.values(this.#state.segments.floor(from)?.[0], to)];
  }

  /** Like `segments`, but excludes the active segment. */
  sealedSegments(from: number): Segment[] {
    return this.segments(from, this.activeOffset);
  }

  /**
   * Returns the offset at which a segment ends: the base offset of the next segment, or the log end offset if it is the
   * last one.
   */
  endOf(segment: Segment): number {
    return this.#state.segments.higher(segment.baseOffset)?.[0] ?? this.#state.logEndOffset;
  }

  /**
   * Returns the high watermark, once the records below it are flushed. Compaction removes records because of later
   * records and markers. If a power failure lost those, a key could be left without a value, or the log could end in a
   * gap, whose end no consumer or follower can reach.
   */
  async flushedHighWatermark(): Promise<number> {
    const { highWatermark, flusher } = this.#state;
    if (flusher.recoveryPoint < highWatermark) await flusher.flushTo(this.logEndOffset);
    return highWatermark;
  }

  /** Seals the active segment unless it is empty, so that its records can be compacted. */
  roll(): Promise<void> {
    return this.#alone(async () => {
      if (this.activeOffset < this.logEndOffset) await this.#state.roll(this.logEndOffset);
    });
  }

  /** Stores in the manifest that the log may have gaps, once its sealed segments are flushed. */
  async allowGaps(): Promise<void> {
    const { manifest } = this.#state;
    let isSaved = false;
    await this.#alone(async (resumeAppends) => {
      resumeAppends();
      await this.#state.flusher.flushTo(this.activeOffset);
      isSaved = await manifest.save();
    });
    if (!isSaved) throw new CompactionAborted(`the disk of ${this.name} is full`);
  }

  /**
   * Yields the ID, epoch and last data offset (see `LastRecord`) of each producer, in slices. The log may be appended
   * to between slices. Producers that are added meanwhile come last, and may be left out.
   */
  *lastRecords(): Generator<Float64Array> {
    const { producers } = this.#state;
    let left = producers.size;
    let slice: number[] = [];
    for (const { producerId, producerEpoch, batches } of producers.entries()) {
      slice.push(producerId, producerEpoch, batches.at(-1)?.lastOffset ?? -1);
      if (--left === 0) break;
      if (slice.length < 3 * PRODUCERS_PER_SLICE) continue;
      yield Float64Array.from(slice);
      slice = [];
    }
    if (slice.length > 0) yield Float64Array.from(slice);
  }

  /** The aborted transactions that start below `to`. See `abortedSlices`. */
  aborted(to: number): AsyncGenerator<Float64Array> {
    return abortedSlices(this.#state.segments.values(), to);
  }

  /** Returns a function that throws `CompactionAborted` if the log has since been truncated, closed or reconfigured. */
  watch(): () => void {
    const { truncations } = this.#state;
    return () => {
      const { life, config } = this.#state;
      if (life === 'open' && truncations === this.#state.truncations && config.cleanupPolicy.has('compact')) return;
      throw new CompactionAborted(`${this.name} was truncated, closed or reconfigured during its compaction`);
    };
  }

  /** Resolves when the files of the sealed segments are complete. */
  settled(): Promise<void> {
    return this.#state.backgroundDone();
  }

  /** Creates an empty segment that will replace the segments starting at `first`, or their part from `baseOffset`. */
  async newCleaned(first: Segment, baseOffset = first.baseOffset): Promise<Segment> {
    const cleaned = new Segment({
      storage: this.#state.storage,
      baseOffset,
      createdMs: await first.lastModifiedMs(),
      suffix: '.cleaned',
    });
    // Remove files left by an aborted compaction.
    await cleaned.remove();
    await cleaned.activate();
    return cleaned;
  }

  /** Handles a disk failure during compaction by marking the log as failed and taking its log directory offline. */
  fail(error: unknown): void {
    this.#state.fail(error, 'compact');
  }

  /** Replaces `old` with `cleaned`. Throws `CompactionAborted` if the old segments are no longer in the log. */
  async replace(cleaned: readonly Segment[], old: readonly Segment[], check: () => void): Promise<void> {
    let aborted: unknown;
    await this.#alone(async (resumeAppends) => {
      resumeAppends();
      // An error that escaped from the log's queue would fail the log, although nothing has changed yet.
      try {
        check();
        if (old.some((segment) => this.#state.segments.get(segment.baseOffset) !== segment)) {
          throw new CompactionAborted(`segments of ${this.name} were deleted during their compaction`);
        }
      } catch (error) {
        aborted = error;
        return;
      }
      await this.#state.replaceSegments(cleaned, old);
    });
    if (aborted !== undefined) throw aborted;
  }
}
