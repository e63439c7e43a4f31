/**
 * Checks every batch of a segment after a crash, and rebuilds its indexes, the leader epochs and the producer state.
 * Truncates the segment after the last valid batch, unless `repair` mends it.
 */
import { KafkaError } from '../../../../protocol/errors.ts';
import type { BatchView } from '../../../../protocol/records/batch.ts';
import type { Clock } from '../../../common/platform/clock.ts';
import type { Logger } from '../../../common/platform/logging/logger.ts';
import { batchFault } from '../appends/batch-fault.ts';
import type { ProducerState } from '../appends/producer-state.ts';
import type { LeaderEpochs } from '../leader-epochs.ts';
import type { LocatedBatch } from '../segments/batch-walk.ts';
import { OffsetIndex } from '../segments/offset-index.ts';
import type { Segment } from '../segments/segment.ts';
import { TimeIndex, type TimestampOffset } from '../segments/time-index.ts';
import { TransactionIndex } from '../segments/transaction-index.ts';
import type { DamageAt } from './damage.ts';

export interface SegmentRecoveryOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly indexIntervalBytes: number;
  readonly producers: ProducerState;
  readonly epochs: LeaderEpochs;
  /** The base offset of the next segment; undefined for the last one. */
  readonly limit: number | undefined;
  /** Returns whether valid batches are at the place now. */
  readonly repair: (at: DamageAt) => Promise<boolean>;
}

/** The interval of log messages about progress. */
const PROGRESS_EVERY_MS = 5000;

export class SegmentRecovery {
  readonly #segment: Segment;
  readonly #options: SegmentRecoveryOptions;
  readonly #offsets: OffsetIndex;
  readonly #times: TimeIndex;
  readonly #transactions = new TransactionIndex();
  #largest: TimestampOffset;
  #firstTimestamp: number | undefined;
  #lastIndexed = 0;
  /** The end of the valid batches. */
  #end: DamageAt;
  #sayAfterMs: number;

  constructor(segment: Segment, options: SegmentRecoveryOptions) {
    const { baseOffset } = segment;
    this.#segment = segment;
    this.#options = options;
    this.#offsets = new OffsetIndex(baseOffset);
    this.#times = new TimeIndex(baseOffset);
    this.#largest = { timestamp: -1, offset: baseOffset };
    this.#end = { position: 0, offset: baseOffset, leaderEpoch: options.epochs.epochFor(baseOffset) ?? -1 };
    this.#sayAfterMs = options.clock.now() + PROGRESS_EVERY_MS;
  }

  /**
   * The last segment keeps its indexes in memory and writes no files: after another crash it is checked again, and a
   * clean stop writes them.
   */
  async run(): Promise<{ readonly nextOffset: number; readonly isCut: boolean }> {
    const segment = this.#segment;
    const { limit, logger, repair } = this.#options;
    await this.#check();
    while (this.#end.position < segment.sizeInBytes && (await repair(this.#end))) await this.#check();
    const { position, offset: nextOffset } = this.#end;
    const cutBytes = segment.sizeInBytes - position;
    if (cutBytes > 0) {
      logger.warn({ segment: segment.path('.log'), cutBytes, nextOffset }, 'a torn end of the log was cut');
      await segment.truncateAt(position);
      // Another power failure could otherwise keep the old bytes and lose the batches that are written over them.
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

  /** Goes on to the next invalid batch, or to the end. */
  async #check(): Promise<void> {
    const { clock, logger } = this.#options;
    const path = this.#segment.path('.log');
    try {
      for await (const located of this.#segment.scan(this.#end.position)) {
        for (const [index, each] of located.entries()) {
          const isAhead = each.batch.baseOffset > this.#end.offset;
          this.#take(each, isAhead ? (located[index + 1]?.batch ?? (await this.#batchBehind(each))) : undefined);
        }
        if (clock.now() > this.#sayAfterMs) {
          this.#sayAfterMs = clock.now() + PROGRESS_EVERY_MS;
          logger.info(
            { segment: path, checkedBytes: this.#end.position, of: this.#segment.sizeInBytes },
            'checking a segment after an unclean stop',
          );
        }
      }
    } catch (error) {
      if (!(error instanceof KafkaError)) throw error;
      logger.warn({ segment: path, position: this.#end.position, err: error }, 'found an invalid batch');
    }
  }

  /** @param next the next batch, if this one does not begin where the one before ended */
  #take({ batch, position }: LocatedBatch, next: BatchView | undefined): void {
    const { producers, epochs, indexIntervalBytes } = this.#options;
    const { baseOffset, lastOffset, maxTimestamp, partitionLeaderEpoch: leaderEpoch } = batch;
    const fault = batchFault(batch, this.#end.offset, this.#segment.baseOffset) ?? this.#offsetFault(batch, next);
    if (fault !== undefined) throw new KafkaError('CORRUPT_MESSAGE', `the batch at byte ${position} has ${fault}`);
    const aborted = producers.apply(batch);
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

  /** The checksum does not cover a batch's base offset. A damaged one is too high for what follows. */
  #offsetFault({ lastOffset }: BatchView, next: BatchView | undefined): string | undefined {
    const { offset } = this.#end;
    const { limit = Number.POSITIVE_INFINITY } = this.#options;
    if (lastOffset >= limit) return `last offset ${lastOffset}, and the next segment begins at ${limit}`;
    const isContradicted = next !== undefined && next.baseOffset >= offset && next.baseOffset <= lastOffset;
    return isContradicted && next.isValid() ? `last offset ${lastOffset}, and ${next.baseOffset} follows` : undefined;
  }

  /** The first batch of the next chunk. */
  async #batchBehind({ batch, position }: LocatedBatch): Promise<BatchView | undefined> {
    try {
      for await (const [next] of this.#segment.scan(position + batch.sizeInBytes)) return next?.batch;
    } catch (error) {
      // It is the next one that is invalid.
      if (!(error instanceof KafkaError)) throw error;
    }
    return undefined;
  }
}
