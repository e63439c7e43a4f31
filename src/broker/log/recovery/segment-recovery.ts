import { KafkaError } from '../../../../protocol/errors.ts';
import type { BatchView } from '../../../../protocol/records/batch.ts';
import { NO_PARTITION_LEADER_EPOCH } from '../../../../protocol/records/record.ts';
import type { Clock } from '../../../common/platform/clock.ts';
import type { Logger } from '../../../common/platform/logging/logger.ts';
import { batchFault } from '../appends/batch-fault.ts';
import type { ProducerState } from '../appends/producer-state.ts';
import type { LeaderEpochs } from '../leader-epochs.ts';
import { contradictsCheckpoint, type EpochOf } from '../segments/batch-epochs.ts';
import type { LocatedBatch } from '../segments/batch-walk.ts';
import { OffsetIndex } from '../segments/offset-index.ts';
import type { Segment } from '../segments/segment.ts';
import { TimeIndex, type TimestampOffset } from '../segments/time-index.ts';
import { TransactionIndex } from '../segments/transaction-index.ts';
import type { DamageAt } from './damage.ts';
import type { Evidence } from './evidence.ts';
import type { SegmentCheckpoint } from './segment-checkpoint.ts';

export interface SegmentRecoveryOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly indexIntervalBytes: number;
  readonly producers: ProducerState;
  readonly epochs: LeaderEpochs;
  /** The epochs in the checkpoint file. They are complete for the sealed segments below `flushedOffset`. */
  readonly storedEpochOf: EpochOf;
  readonly logStartOffset: number;
  readonly evidence: Evidence;
  /** The base offset of the next segment, or undefined if this is the last segment. */
  readonly limit: number | undefined;
  readonly nextSegment: Segment | undefined;
  /** The recovery point. The batches above it may exist only in the page cache. */
  readonly flushedOffset: number;
  /** If given, only the batches after it are validated. */
  readonly checkpoint: SegmentCheckpoint | undefined;
  /**
   * Tries to repair the segment at the given position, and returns whether valid batches can now be read from there.
   */
  readonly repair: (at: DamageAt) => Promise<boolean>;
}

/** The interval between progress log messages. */
const PROGRESS_EVERY_MS = 5000;

/**
 * Validates every batch of a segment after a crash, and rebuilds its indexes, the leader epochs and the producer state.
 * Truncates the segment after the last valid batch, unless `repair` succeeds.
 */
export class SegmentRecovery {
  readonly #segment: Segment;
  readonly #options: SegmentRecoveryOptions;
  readonly #offsets: OffsetIndex;
  readonly #times: TimeIndex;
  readonly #transactions: TransactionIndex;
  #largest: TimestampOffset;
  #firstTimestamp: number | undefined;
  #lastIndexed: number;
  /** The point at which the valid batches scanned so far end. */
  #end: DamageAt;
  #nextProgressLogMs: number;
  rewrittenBytes = 0;

  constructor(segment: Segment, options: SegmentRecoveryOptions) {
    const { baseOffset } = segment;
    this.#segment = segment;
    this.#options = options;
    const { checkpoint, epochs } = options;
    this.#end = checkpoint?.end ?? { position: 0, offset: baseOffset, leaderEpoch: epochs.epochFor(baseOffset) ?? -1 };
    this.#offsets = new OffsetIndex(baseOffset, checkpoint?.offsets);
    // The index may have been loaded from a file with a corrupt last entry, which would make the next one fail.
    this.#offsets.truncateTo(this.#end.offset);
    this.#lastIndexed = this.#offsets.lastPosition;
    this.#times = new TimeIndex(baseOffset, checkpoint?.times);
    this.#transactions = new TransactionIndex(checkpoint?.transactions);
    this.#largest = checkpoint?.largest ?? { timestamp: -1, offset: baseOffset };
    this.#firstTimestamp = checkpoint?.firstTimestamp;
    this.#nextProgressLogMs = options.clock.now() + PROGRESS_EVERY_MS;
  }

  /**
   * Recovers the segment. The last segment's indexes stay in memory until a clean shutdown writes them; after another
   * crash, they are rebuilt.
   */
  async run(): Promise<{ readonly nextOffset: number; readonly isCut: boolean }> {
    const segment = this.#segment;
    const { limit, logger, repair } = this.#options;
    await this.#check();
    while (this.#end.position < segment.sizeInBytes && (await repair(this.#end))) await this.#check();
    const { position, offset: nextOffset } = this.#end;
    const cutBytes = segment.sizeInBytes - position;
    if (cutBytes > 0) {
      logger.warn(
        { segment: segment.path('.log'), cutBytes, nextOffset },
        'truncated a torn write at the end of the log',
      );
      await segment.truncateAt(position);
      // Flush the truncation to disk. Otherwise, after another power failure, the truncated bytes could reappear in
      // place of newer batches.
      await segment.sync();
    }
    const indexes = { offsets: this.#offsets, times: this.#times, transactions: this.#transactions };
    if (limit === undefined || cutBytes > 0) {
      segment.resume(indexes, this.#largest, this.#firstTimestamp);
      return { nextOffset, isCut: cutBytes > 0 };
    }
    this.#times.maybeAppend(this.#largest.timestamp, this.#largest.offset);
    await segment.replaceIndexes(indexes, this.#largest);
    await segment.sync();
    return { nextOffset, isCut: false };
  }

  /** Validates the segment's batches until it reaches an invalid batch or the end of the segment. */
  async #check(): Promise<void> {
    const { clock, logger } = this.#options;
    const path = this.#segment.path('.log');
    try {
      for await (const located of this.#segment.scan(this.#end.position)) {
        try {
          for (const [index, each] of located.entries()) {
            const { baseOffset, partitionLeaderEpoch } = each.batch;
            const continues = baseOffset <= this.#end.offset && partitionLeaderEpoch === this.#end.leaderEpoch;
            this.#take(each, !continues ? (located[index + 1]?.batch ?? (await this.#batchAfter(each))) : undefined);
          }
        } finally {
          await this.#rewriteUnflushed(located);
        }
        if (clock.now() > this.#nextProgressLogMs) {
          this.#nextProgressLogMs = clock.now() + PROGRESS_EVERY_MS;
          logger.info(
            { segment: path, checkedBytes: this.#end.position, of: this.#segment.sizeInBytes },
            'recovering a segment after an unclean shutdown',
          );
        }
      }
    } catch (error) {
      if (!(error instanceof KafkaError)) throw error;
      logger.warn({ segment: path, position: this.#end.position, err: error }, 'found an invalid batch');
    }
  }

  /**
   * Writes the validated batches of a chunk again if they are above the recovery point. After a failed flush, Linux
   * keeps them readable but marks their pages as clean, so another flush would succeed without writing them.
   */
  async #rewriteUnflushed(located: readonly LocatedBatch[]): Promise<void> {
    const first = located.find(({ batch }) => batch.nextOffset > this.#options.flushedOffset);
    if (first === undefined || first.position >= this.#end.position) return;
    const { buffer, start } = first.batch;
    const bytes = buffer.subarray(start, start + this.#end.position - first.position);
    await this.#segment.write([bytes], first.position);
    this.rewrittenBytes += bytes.length;
  }

  /**
   * Validates a batch and adds it to the state being rebuilt.
   * @param next the following batch, passed only if this one follows an offset gap, or has another leader epoch
   */
  #take({ batch, position }: LocatedBatch, next: BatchView | undefined): void {
    const { producers, epochs, indexIntervalBytes } = this.#options;
    const { baseOffset, lastOffset, maxTimestamp, partitionLeaderEpoch: leaderEpoch } = batch;
    const fault =
      batchFault(batch, this.#end.offset, this.#segment.baseOffset) ??
      this.#offsetFault(batch, next) ??
      this.#epochFault(batch, next);
    if (fault !== undefined) throw new KafkaError('CORRUPT_MESSAGE', `the batch at byte ${position} has ${fault}`);
    const aborted = producers.apply(batch);
    // A hole may have contained transaction markers. Below the log start offset it is never reported, so forget the
    // open transactions, which would otherwise block the last stable offset forever.
    const isDeletedHole = batch.count === 0 && batch.producerId < 0 && lastOffset < this.#options.logStartOffset;
    if (isDeletedHole) producers.forgetOpenTransactions();
    if (aborted !== undefined) this.#transactions.append(aborted);
    epochs.observe(leaderEpoch, baseOffset);
    this.#firstTimestamp ??= maxTimestamp;
    if (maxTimestamp > this.#largest.timestamp) this.#largest = { timestamp: maxTimestamp, offset: lastOffset };
    if (position - this.#lastIndexed > indexIntervalBytes) {
      this.#offsets.append(lastOffset, position);
      this.#times.maybeAppend(this.#largest.timestamp, this.#largest.offset);
      this.#lastIndexed = position;
    }
    this.#end = { position: position + batch.sizeInBytes, offset: lastOffset + 1, leaderEpoch };
  }

  /**
   * The checksum does not cover the base offset, so detect a corrupt one by checking whether the batch overlaps the
   * next batch or segment. The log's last batch has neither, so it must not follow an unexplained gap.
   */
  #offsetFault({ baseOffset, lastOffset }: BatchView, next: BatchView | undefined): string | undefined {
    const { offset } = this.#end;
    const { limit = Number.POSITIVE_INFINITY, evidence, logStartOffset } = this.#options;
    const { cleanEnd = Number.POSITIVE_INFINITY, highWatermark } = evidence;
    if (lastOffset >= limit) return `last offset ${lastOffset}, but the next segment starts at ${limit}`;
    if (baseOffset === offset) return undefined;
    const isLast = next === undefined && this.#options.limit === undefined;
    // Without the gap, the batch would end exactly at the high watermark.
    const hasMoved = offset + lastOffset - baseOffset + 1 === highWatermark && highWatermark > logStartOffset;
    if (isLast && (lastOffset >= cleanEnd || hasMoved)) {
      return `base offset ${baseOffset}, but the next offset is ${offset}`;
    }
    const isContradicted = next !== undefined && next.baseOffset >= offset && next.baseOffset <= lastOffset;
    return isContradicted && next.isValid()
      ? `last offset ${lastOffset}, but the next batch starts at ${next.baseOffset}`
      : undefined;
  }

  /**
   * The checksum does not cover the leader epoch either, so the batches before and after it and the epoch checkpoint
   * must vouch for it. The first row that applies decides, here for a batch with the epoch 6:
   *
   *   before  after  checkpoint                       verdict
   *   6       any    any                              valid: a neighbour has the same epoch
   *   any     6      any                              valid, likewise
   *   any     any    6 starts with this batch         valid, even after an 8: copied segments restart their epochs
   *   8       any    any                              corrupt: epochs never descend
   *   4       4      none here, 4 for the next batch  valid: when epochs restart, the checkpoint drops the higher ones
   *   4       5      any                              corrupt: only this batch breaks the order
   *   4       7      5, in a flushed, sealed segment  corrupt: the checkpoint is complete there
   *   4       2      anything else                    valid: the next batch is judged in its turn
   */
  #epochFault(batch: BatchView, next: BatchView | undefined): string | undefined {
    const { epochs, storedEpochOf, limit, flushedOffset } = this.#options;
    const { partitionLeaderEpoch: epoch, baseOffset, nextOffset } = batch;
    if (epoch === this.#end.leaderEpoch || epoch === NO_PARTITION_LEADER_EPOCH) return undefined;
    // A lost write can leave zeros in the next header, and a message of magic 0 or 1 has no epoch.
    const isWitness = next !== undefined && next.baseOffset >= nextOffset && next.isValid();
    const after =
      isWitness && next.partitionLeaderEpoch !== NO_PARTITION_LEADER_EPOCH ? next.partitionLeaderEpoch : undefined;
    if (epoch === after) return undefined;

    const stored = storedEpochOf(baseOffset);
    if (stored === epoch && storedEpochOf(baseOffset - 1) !== epoch) return undefined;
    const isDropped = stored === undefined && after !== undefined && storedEpochOf(next!.baseOffset) === after;

    // The checkpoint can have an epoch without records at the start of the segment, even before a gap.
    const { position, leaderEpoch, offset } = this.#end;
    const before = position > 0 ? leaderEpoch : (epochs.epochFor(offset - 1) ?? 0);
    const isOutOfOrder = epoch < before || (after !== undefined && before <= after && after < epoch && !isDropped);
    const isStored = limit !== undefined && nextOffset <= flushedOffset;
    const isCorrupt = isOutOfOrder || (isStored && contradictsCheckpoint(batch, storedEpochOf));
    return isCorrupt ? `an invalid leader epoch, ${epoch}` : undefined;
  }

  /**
   * Reads the next batch of the log. This is needed for the last batch in a chunk, whose successor has not been read
   * yet.
   */
  async #batchAfter({ batch, position }: LocatedBatch): Promise<BatchView | undefined> {
    const end = position + batch.sizeInBytes;
    const scan = end < this.#segment.sizeInBytes ? this.#segment.scan(end) : this.#options.nextSegment?.scan();
    try {
      for await (const [next] of scan ?? []) return next?.batch;
    } catch (error) {
      // Ignore an invalid batch here. It is handled when the main scan reaches it.
      if (!(error instanceof KafkaError)) throw error;
    }
    return undefined;
  }
}
