/**
 * Compacts one log: collects the latest offset of each key in the dirty section, writes new segments without obsolete
 * records, and replaces the old segments. This file handles the file I/O and the segment swap. The records themselves
 * are processed by a job (`compaction-job.ts`), which runs on a worker thread if one is available. Equivalent to
 * Kafka's `Cleaner`.
 */

import { KafkaError } from '../../../../protocol/errors.ts';
import { nextIteration } from '../../../common/async/sleep.ts';
import type { Clock } from '../../../common/platform/clock.ts';
import { freeMemory } from '../../../common/platform/free-memory.ts';
import type { Executor } from '../../../common/platform/workers/executor.ts';
import { MAX_RELATIVE_OFFSET, type Segment } from '../segments/segment.ts';
import { type CompactableLog, CompactionAborted } from './compactable-log.ts';
import type { CompactionCommand, Done, KeptBatches, SegmentOptions } from './compaction-job.ts';
import { RunningJob } from './running-job.ts';

/** The minimum size of a chunk. A smaller one would split each batch into too many. */
const MIN_CHUNK_BYTES = 32 * 1024;
/** Indexes store positions in 32 bits. */
const MAX_SEGMENT_BYTES = 2 ** 31 - 1;
const CONTINUE: CompactionCommand = { type: 'continue' };

type Write = (kept: KeptBatches) => Promise<void>;

export interface CleanerOptions {
  readonly clock: Clock;
  readonly executor: Executor;
  /** The maximum size of the offset map, in bytes. */
  readonly mapBytes: number;
  /** `log.cleaner.io.buffer.load.factor`: the fraction of the offset map that may be filled. */
  readonly mapLoadFactor: number;
  /** The memory for two chunks of a segment: one that the job processes, and one that is being read. */
  readonly ioBytes: number;
  /**
   * Enforces the cleaner's I/O rate limit. Resolves once the limit allows another `bytes` bytes to be read or written.
   */
  readonly throttle: (bytes: number) => Promise<void>;
  /** The time with which delete horizons are compared, and from which new ones are computed. Default: now. */
  readonly nowMs?: number;
  /** The size that no new segment may exceed. Defaults to what an index can address. */
  readonly maxSegmentBytes?: number;
  /** Throws if the broker is shutting down. */
  readonly checkStopped: () => void;
  /** Whether a replica of the partition is out of sync. Tombstones and transaction markers then do not expire. */
  readonly isUnderReplicated?: () => boolean;
}

/** The part of a log to compact. */
export interface DirtyPart {
  /** Everything before this offset is already compacted. */
  readonly firstDirtyOffset: number;
  readonly firstUncleanableOffset: number;
  /** Throws `CompactionAborted` once these offsets are out of date (see `CompactableLog.watch`). */
  readonly check: () => void;
}

export interface CleanResult {
  /** The log is compacted up to this offset, which is lower than requested if the offset map filled up. */
  readonly endOffset: number;
  readonly readBytes: number;
  readonly writtenBytes: number;
}

/**
 * Compacts the dirty part of a log. Rejects with `CompactionAborted`, a `KafkaError` for corrupt data, an
 * `ExecutorError`, or a file system error. Even after a failure, each segment is either unchanged or fully replaced.
 */
export async function cleanLog(log: CompactableLog, dirty: DirtyPart, options: CleanerOptions): Promise<CleanResult> {
  const { check } = dirty;
  await log.settled();
  check();

  const { executor, mapBytes, mapLoadFactor, clock } = options;
  const job = new RunningJob(executor, {
    mapBytes,
    mapLoadFactor,
    startOffset: dirty.firstDirtyOffset,
    nowMs: options.nowMs ?? clock.now(),
    maxRecordBytes: log.config.maxDecompressedMessageBytes,
    maxBatchBytes: log.config.maxDecompressedBatchBytes,
  });
  try {
    return await new Cleaning(log, dirty, options, job).run();
  } finally {
    await job.stop();
  }
}

/** The main thread's side of one compaction: sends the segments to the job, and writes the records that it returns. */
class Cleaning {
  readonly #log: CompactableLog;
  readonly #dirty: DirtyPart;
  readonly #options: CleanerOptions;
  readonly #job: RunningJob;
  #readBytes = 0;
  #writtenBytes = 0;

  constructor(log: CompactableLog, dirty: DirtyPart, options: CleanerOptions, job: RunningJob) {
    this.#log = log;
    this.#dirty = dirty;
    this.#options = options;
    this.#job = job;
  }

  async run(): Promise<CleanResult> {
    const legacyHorizonMs = await this.#legacyHorizon();
    await this.#sendAborted();
    const endOffset = (await this.#index()) + 1;
    const sized: (SegmentSizes & { readonly segment: Segment })[] = [];
    for (const segment of this.#log.segments(0, endOffset)) {
      const indexSizes = await segment.withIndexes(({ offsets, times }) => ({
        offsetIndexBytes: offsets.bytes.length,
        timeIndexBytes: times.bytes.length,
      }));
      const { baseOffset, sizeInBytes } = segment;
      sized.push({ segment, baseOffset, sizeInBytes, ...indexSizes });
    }
    const { segmentBytes, segmentIndexBytes } = this.#log.config;
    const limits = { segmentBytes, segmentIndexBytes, endOffset: this.#dirty.firstUncleanableOffset };
    await this.#sendProducers();
    for (const group of groupSegments(sized, limits)) {
      await this.#clean(
        group.map(({ segment }) => segment),
        legacyHorizonMs,
      );
    }
    return { endOffset, readBytes: this.#readBytes, writtenBytes: this.#writtenBytes };
  }

  /**
   * Returns the cutoff time for tombstones in the legacy message formats (magic 0 and 1). They are removed from
   * segments last modified before this time.
   */
  async #legacyHorizon(): Promise<number> {
    const last = this.#log.segments(0, this.#dirty.firstDirtyOffset).at(-1);
    return last === undefined ? 0 : (await last.lastModifiedMs()) - this.#log.config.deleteRetentionMs;
  }

  /**
   * Sends the dirty section to the job, which builds the offset map. Returns the offset up to which all keys are in the
   * map.
   */
  async #index(): Promise<number> {
    const { firstDirtyOffset, firstUncleanableOffset } = this.#dirty;
    let latestOffset = -1;
    for (const segment of this.#log.segments(firstDirtyOffset, firstUncleanableOffset)) {
      const done = await this.#send(segment, await segment.startFor(firstDirtyOffset));
      if (done.isFull) return done.latestOffset;
      latestOffset = Math.min(this.#log.endOf(segment), firstUncleanableOffset) - 1;
      await this.#command({ type: 'indexed-to', latestOffset });
    }
    return latestOffset;
  }

  /**
   * Sends the producers' last records once for all groups. If they become stale, a batch is at worst kept until the
   * next compaction: later appends lie beyond the compacted segments, and a truncation aborts the compaction.
   */
  async #sendProducers(): Promise<void> {
    let isFirst = true;
    for (const slice of this.#log.lastRecords()) {
      if (!isFirst) await nextIteration(this.#options.clock);
      isFirst = false;
      this.#check();
      await this.#command({ type: 'producers', slice });
    }
  }

  /**
   * Sends the aborted transactions once for both passes. A transaction that is aborted later starts at or above the
   * first uncleanable offset and has its marker beyond the compacted segments, so its records are simply kept.
   */
  async #sendAborted(): Promise<void> {
    const last = this.#log.segments(0, this.#dirty.firstUncleanableOffset).at(-1);
    if (last === undefined) return;
    let isFirst = true;
    for await (const slice of this.#log.aborted(this.#log.endOf(last))) {
      if (!isFirst) await nextIteration(this.#options.clock);
      isFirst = false;
      this.#check();
      if (slice.length > 0) await this.#command({ type: 'aborted', slice });
    }
  }

  /** Compacts a group of segments into one replacement segment, or into several if one cannot hold the result. */
  async #clean(segments: readonly Segment[], legacyHorizonMs: number): Promise<void> {
    const cleaned = [await this.#log.newCleaned(segments[0]!)];
    let isWhole = false;
    try {
      let modifiedMs = 0;
      const write = this.#writer(cleaned, segments[0]!);
      for (const segment of segments) {
        modifiedMs = await segment.lastModifiedMs();
        this.#check();
        const highWatermark = await this.#log.flushedHighWatermark();
        const isUnderReplicated = this.#options.isUnderReplicated?.() === true;
        const options: SegmentOptions = {
          highWatermark,
          isUnderReplicated,
          deleteRetentionMs: this.#log.config.deleteRetentionMs,
          keepsLegacyTombstones: isUnderReplicated || modifiedMs > legacyHorizonMs,
        };

        await this.#command({ type: 'segment', ...options });
        await this.#send(segment, 0, write);
      }
      await this.#command({ type: 'end-of-group' });

      for (const segment of cleaned) {
        segment.seal();
        await segment.writeIndexes(true);
        await segment.sync();
        await segment.setModifiedMs(modifiedMs);
        await segment.close();
      }

      isWhole = true;
      await this.#log.replace(cleaned, segments, this.#dirty.check);
    } catch (error) {
      // If the swap itself failed, keep the files so that the next startup can complete it. Ignore cleanup errors, so
      // that the original failure is reported.
      const isOutside = !isWhole || error instanceof CompactionAborted;
      if (isOutside) for (const segment of cleaned) await segment.remove().catch(() => {});
      throw error;
    }
  }

  /**
   * Returns a function that writes retained batches to the last of the `cleaned` segments. A batch can grow when it is
   * compressed again, so that segment may fill up. Another one is then added.
   */
  #writer(cleaned: Segment[], firstOld: Segment): Write {
    const { maxSegmentBytes = MAX_SEGMENT_BYTES } = this.#options;
    let segment = cleaned[0]!;
    let nextOffset = segment.baseOffset;
    return async ({ bytes, batches, aborted }) => {
      const { length } = bytes;
      if (length === 0) return;
      if (segment.sizeInBytes > 0 && segment.sizeInBytes + length > maxSegmentBytes) {
        segment = await this.#log.newCleaned(firstOld, nextOffset);
        cleaned.push(segment);
      }

      for (const transaction of aborted) segment.stageAborted(transaction);
      for (let at = 0; at < batches.length; at += 3) {
        segment.stage(batches[at]!, batches[at + 1]!, batches[at + 2]!, this.#log.config.indexIntervalBytes);
      }
      await segment.write([Buffer.from(bytes.buffer, bytes.byteOffset, length)], segment.sizeInBytes);
      segment.publish();
      freeMemory(bytes);

      nextOffset = batches.at(-2)! + 1;
      this.#writtenBytes += length;
      await this.#options.throttle(length);
    };
  }

  /**
   * Sends a segment's bytes to the job, and returns its last response. Each chunk is read while the job processes the
   * previous one.
   * @param write undefined while keys are collected, which ends early if the offset map is full
   */
  async #send(segment: Segment, position: number, write?: Write): Promise<Done> {
    const end = segment.sizeInBytes;
    const endOffset = this.#log.endOf(segment);
    let command: CompactionCommand = { type: 'offsets', baseOffset: segment.baseOffset, endOffset };
    for (let at = position; at < end;) {
      const processing: Promise<Done> = this.#command(command, write);
      const reading = this.#read(segment, at, end);
      // If one fails, the other must not go on using files that are being removed.
      await Promise.allSettled([processing, reading]);
      const done = await processing;
      const bytes = await reading;
      if (done.isFull && write === undefined) return done;
      at += bytes.length;
      command = { type: 'bytes', bytes };
    }
    return this.#command(command, write);
  }

  /** Reads the next chunk, with throttling. */
  async #read(segment: Segment, at: number, end: number): Promise<Buffer> {
    const chunkBytes = Math.max(Math.floor(this.#options.ioBytes / 2), MIN_CHUNK_BYTES);
    const chunk = Buffer.allocUnsafeSlow(Math.min(chunkBytes, end - at));
    this.#check();
    const bytes = await segment.readInto(chunk, at);
    if (bytes === 0) {
      // A truncation may have shortened the file, which must not be reported as corruption.
      this.#check();
      throw new KafkaError('CORRUPT_MESSAGE', `${segment.path('.log')} ends at byte ${at} instead of ${end}`);
    }
    this.#readBytes += bytes;
    await this.#options.throttle(bytes);
    return chunk.subarray(0, bytes);
  }

  /** Has the job execute a command to its end. */
  async #command(command: CompactionCommand, write?: Write): Promise<Done> {
    for (let next = command; ; next = CONTINUE) {
      const response = await this.#job.send(next);
      this.#check();
      if (response.type === 'large-begin') await this.#permitLargeBatch();
      if ('bytes' in response) await write?.(response);
      if (response.type === 'done') return response;
    }
  }

  /** The large job lasts for one batch and includes no I/O, so a throttled compaction does not hold up producers. */
  async #permitLargeBatch(): Promise<void> {
    const job = async (): Promise<void> => {
      await this.#job.send(CONTINUE);
    };
    await (this.#options.executor.asLargeJob?.(job) ?? job());
  }

  #check(): void {
    this.#options.checkStopped();
    this.#dirty.check();
  }
}

// Decides which adjacent segments are merged, like Kafka's `Cleaner.groupSegmentsBySize`.

interface SegmentSizes {
  readonly baseOffset: number;
  readonly sizeInBytes: number;
  readonly offsetIndexBytes: number;
  readonly timeIndexBytes: number;
}

interface GroupLimits {
  /** `segment.bytes` */
  readonly segmentBytes: number;
  /** `segment.index.bytes`, the limit for each of the two indexes. */
  readonly segmentIndexBytes: number;
  /** The offset at which the last of the segments ends, exclusive. */
  readonly endOffset: number;
}

/**
 * Splits the segments into groups, each of which is compacted into one new segment. A group's total size before
 * compaction stays within the limits, except that an oversized segment forms a group of its own.
 */
export function groupSegments<T extends SegmentSizes>(segments: readonly T[], limits: GroupLimits): T[][] {
  const groups: T[][] = [];
  let sizes = { log: 0, offsets: 0, times: 0 };
  for (const [at, segment] of segments.entries()) {
    const group = groups.at(-1);
    const own = { log: segment.sizeInBytes, offsets: segment.offsetIndexBytes, times: segment.timeIndexBytes };
    const grown = { log: sizes.log + own.log, offsets: sizes.offsets + own.offsets, times: sizes.times + own.times };

    const lastOffset = (segments[at + 1]?.baseOffset ?? limits.endOffset) - 1;
    const fits =
      group !== undefined &&
      grown.log <= limits.segmentBytes &&
      grown.offsets <= limits.segmentIndexBytes &&
      grown.times <= limits.segmentIndexBytes &&
      (segment.sizeInBytes === 0 || lastOffset - group[0]!.baseOffset <= MAX_RELATIVE_OFFSET);

    if (fits) {
      group.push(segment);
      sizes = grown;
    } else {
      groups.push([segment]);
      sizes = own;
    }
  }

  return groups;
}
