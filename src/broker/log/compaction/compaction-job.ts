/**
 * The part of a compaction that runs in a worker thread. It receives the segments' bytes, first to collect keys and
 * then to filter records, and returns the records to retain. File I/O and throttling are left to the sender
 * (`cleaner.ts`).
 */

import { KafkaError } from '../../../../protocol/errors.ts';
import { BatchView, batches } from '../../../../protocol/records/batch.ts';
import { copyBytes } from '../../../../protocol/wire/copy.ts';
import { type IntegerKey, integerKey } from '../../../common/collections/safe-keys.ts';
import { ChannelClosed, ChannelReader, ChannelWriter } from '../../../common/collections/shared-channel.ts';
import { COLLECT_GARBAGE, type Job } from '../../../common/platform/workers/executor.ts';
import { batchFault } from '../appends/batch-fault.ts';
import { baseOffsetAt } from '../segments/batch-walk.ts';
import type { AbortedTransaction } from '../segments/transaction-index.ts';
import {
  type FilterOptions,
  filterBatch,
  type IndexOptions,
  indexBatch,
  type LastRecord,
  type Steps,
} from './batch-steps.ts';
import { ObsoleteOffsets } from './obsolete-offsets.ts';
import { OffsetMap } from './offset-map.ts';
import { TransactionTracker } from './transaction-tracker.ts';

export interface CompactionInput {
  /** The two ring buffers: `inbound` carries commands and segment bytes, `outbound` carries responses. */
  readonly inbound: SharedArrayBuffer;
  readonly outbound: SharedArrayBuffer;
  /** Carries the responses to `large-begin`, which cannot wait behind the segment bytes in `inbound`. */
  readonly permits: SharedArrayBuffer;
  /** The maximum size of the offset map, in bytes. */
  readonly mapBytes: number;
  readonly mapLoadFactor: number;
  /** The first offset that has not been compacted yet. */
  readonly startOffset: number;
  readonly nowMs: number;
  /** `max.decompressed.message.bytes` */
  readonly maxRecordBytes: number;
  /** `samsa.max.decompressed.batch.bytes` */
  readonly maxBatchBytes: number;
}

/** A command for the job. Segment bytes follow their command, in order and in chunks of any size. */
export type CompactionCommand =
  /** A slice of `CompactableLog.aborted`. All slices precede the first pass. */
  | { readonly type: 'aborted'; readonly slice: Float64Array }
  /** Precedes a segment's bytes in both passes. Its batches must lie in `[baseOffset, endOffset)`. */
  | { readonly type: 'offsets'; readonly baseOffset: number; readonly endOffset: number }
  /**
   * Signals that all of a segment's bytes have been sent for key collection. The next segment starts after
   * `latestOffset`.
   */
  | { readonly type: 'indexed-to'; readonly latestOffset: number }
  | { readonly type: 'end-of-index' }
  /** A slice of `CompactableLog.lastRecords`. All slices precede the first `segment`. */
  | { readonly type: 'producers'; readonly slice: Float64Array }
  | ({ readonly type: 'segment' } & SegmentOptions)
  | { readonly type: 'end-of-group' };

export type SegmentOptions = Pick<
  FilterOptions,
  'highWatermark' | 'deleteRetentionMs' | 'isUnderReplicated' | 'keepsLegacyTombstones'
>;

export type CompactionResponse =
  /** Asks to run as a large job. The next response, `large-end`, ends that job. */
  | { readonly type: 'large-begin' | 'large-end' }
  /** Reports that the offset map is full, so the sender must stop sending segment bytes for key collection. */
  | { readonly type: 'full' }
  | { readonly type: 'index'; readonly latestOffset: number }
  | { readonly type: 'aborted'; readonly transaction: AbortedTransaction }
  /** Sent before the bytes of the retained batches, with the size, last offset and max timestamp of each batch. */
  | { readonly type: 'kept'; readonly batches: Float64Array; readonly sizeInBytes: number }
  | { readonly type: 'end-of-group' };

export const compactionJob: Job<CompactionInput, void> = {
  name: 'compaction',
  *run(input) {
    const steps = new CompactionSteps(input);
    try {
      yield* steps.run();
    } catch (error) {
      // Ignore `ChannelClosed`: it means that the main thread closed the channel, so the main thread already knows what
      // went wrong.
      if (!(error instanceof ChannelClosed)) throw error;
    } finally {
      steps.close();
    }
  },
};

/** The batches of one chunk can be far larger once they have been compressed again. */
const MAX_UNSENT_BYTES = 1024 ** 2;
/** The number of small compressed batches between yields. Larger batches yield by themselves. */
const BATCHES_PER_STEP = 8;
/** The size of `ObsoleteOffsets`, relative to the offset map. By default, it covers 33 million offsets. */
const BITMAP_SHARE = 1 / 32;

/** The state of one compaction job, and the steps that process its incoming commands and batches. */
class CompactionSteps {
  readonly #input: ChannelReader<CompactionCommand>;
  readonly #output: ChannelWriter<CompactionResponse>;
  readonly #permits: ChannelReader<null>;
  readonly #map: OffsetMap;
  readonly #obsolete: ObsoleteOffsets;
  readonly #nowMs: number;
  readonly #indexing: IndexOptions;
  readonly #transactions = new TransactionTracker();
  readonly #aborted: AbortedTransaction[] = [];
  readonly #cut = new CutBatches();
  readonly #lastRecords = new Map<IntegerKey, LastRecord>();
  /** The filter options while a segment is being filtered. Undefined during the earlier pass that collects keys. */
  #filtering: FilterOptions | undefined;
  #isFull = false;
  #compressedCount = 0;

  constructor(input: CompactionInput) {
    const { inbound, outbound, mapBytes, mapLoadFactor, startOffset, nowMs, maxRecordBytes, maxBatchBytes } = input;
    this.#input = new ChannelReader(inbound);
    this.#output = new ChannelWriter(outbound);
    this.#permits = new ChannelReader(input.permits);
    this.#map = new OffsetMap(mapBytes);
    this.#obsolete = new ObsoleteOffsets(startOffset, Math.floor(mapBytes * BITMAP_SHARE));
    this.#nowMs = nowMs;
    const transactions = new TransactionTracker();
    const maxKeys = Math.floor(this.#map.slots * mapLoadFactor);
    const limits = { maxRecordBytes, maxBatchBytes, asLargeJob: this.#asLargeJob.bind(this) };
    this.#indexing = { map: this.#map, obsolete: this.#obsolete, transactions, startOffset, maxKeys, limits };
    this.#transactions.onAborted = (transaction) => this.#aborted.push(transaction);
  }

  *run(): Steps<void> {
    for (;;) {
      const message = yield* this.#input.take();
      if ('value' in message) {
        yield* this.#handleCommand(message.value);
        continue;
      }
      this.#cut.add(message.bytes);
      this.#input.release();
      yield* this.#filtering === undefined ? this.#index() : this.#filter(this.#filtering);
    }
  }

  close(): void {
    this.#input.close();
    this.#output.close();
    this.#map.free();
    this.#obsolete.free();
  }

  *#handleCommand(command: CompactionCommand): Steps<void> {
    // Dropping the rest of a segment would remove all the valid batches after a corrupt length.
    if (this.#filtering !== undefined && !this.#cut.isEmpty) {
      throw new KafkaError('CORRUPT_MESSAGE', 'a batch extends past the end of its segment');
    }
    this.#cut.clear();

    switch (command.type) {
      case 'aborted':
        this.#indexing.transactions.expect(command.slice, this.#indexing.startOffset);
        this.#transactions.expect(command.slice, 0);
        return;
      case 'offsets':
        this.#cut.expect(command.baseOffset, command.endOffset);
        return;
      case 'indexed-to':
        if (!this.#isFull) this.#map.latestOffset = command.latestOffset;
        return;
      case 'end-of-index':
        return yield* this.#response({ type: 'index', latestOffset: this.#map.latestOffset });
      case 'producers': {
        const { slice } = command;
        for (let at = 0; at < slice.length; at += 3) {
          this.#lastRecords.set(integerKey(slice[at]!), {
            producerEpoch: slice[at + 1]!,
            lastDataOffset: slice[at + 2]!,
          });
        }
        return;
      }
      case 'segment': {
        const { highWatermark, deleteRetentionMs, isUnderReplicated, keepsLegacyTombstones } = command;
        this.#filtering = {
          map: this.#map,
          obsolete: this.#obsolete,
          transactions: this.#transactions,
          lastRecords: this.#lastRecords,
          nowMs: this.#nowMs,
          highWatermark,
          deleteRetentionMs,
          isUnderReplicated,
          keepsLegacyTombstones,
          limits: this.#indexing.limits,
        };
        return;
      }
      case 'end-of-group':
        return yield* this.#response({ type: 'end-of-group' });
    }
  }

  /** If the steps fail, the job closes its channels, which ends the large job too. */
  *#asLargeJob<T>(steps: Steps<T>): Steps<T> {
    yield* this.#response({ type: 'large-begin' });
    yield* this.#permits.take();
    const result = yield* steps;
    yield COLLECT_GARBAGE;
    yield* this.#response({ type: 'large-end' });
    return result;
  }

  *#index(): Steps<void> {
    for (const batch of this.#cut.take()) {
      if (this.#isFull) continue;
      if (batch.compression !== 'none' && ++this.#compressedCount % BATCHES_PER_STEP === 0) yield;
      this.#isFull = yield* indexBatch(batch, this.#indexing);
      if (this.#isFull) yield* this.#response({ type: 'full' });
    }
  }

  *#filter(options: FilterOptions): Steps<void> {
    const kept: Buffer[] = [];
    const measures: number[] = [];
    let keptBytes = 0;
    for (const batch of this.#cut.take()) {
      if (batch.compression !== 'none' && ++this.#compressedCount % BATCHES_PER_STEP === 0) yield;
      const bytes = yield* filterBatch(batch, options);
      while (this.#aborted.length > 0) yield* this.#response({ type: 'aborted', transaction: this.#aborted.shift()! });
      if (bytes === undefined) continue;
      const { lastOffset, maxTimestamp } = new BatchView(bytes);
      measures.push(bytes.length, lastOffset, maxTimestamp);
      kept.push(bytes);
      keptBytes += bytes.length;
      if (keptBytes < MAX_UNSENT_BYTES) continue;
      yield* this.#send(kept.splice(0), measures.splice(0));
      keptBytes = 0;
    }
    yield* this.#send(kept, measures);
  }

  *#send(kept: Buffer[], measures: number[]): Steps<void> {
    if (kept.length === 0) return;
    const sizeInBytes = kept.reduce((sum, { length }) => sum + length, 0);
    yield* this.#response({ type: 'kept', batches: Float64Array.from(measures), sizeInBytes });
    yield* this.#output.bytes(kept);
  }

  #response(response: CompactionResponse): Steps<void> {
    return this.#output.value(response);
  }
}

const WORD_BYTES = 8;

/** Reassembles complete batches from chunks of any size. */
class CutBatches {
  #bytes = Buffer.alloc(0);
  #start = 0;
  #end = 0;
  #baseOffset = 0;
  #nextOffset = 0;
  #endOffset = 0;

  get isEmpty(): boolean {
    return this.#start === this.#end;
  }

  /** Sets the offset range of the segment whose bytes follow. */
  expect(baseOffset: number, endOffset: number): void {
    this.#baseOffset = baseOffset;
    this.#nextOffset = baseOffset;
    this.#endOffset = endOffset;
  }

  add(bytes: Buffer): void {
    const rest = this.#end - this.#start;
    // V8 copies shared memory one byte at a time, unless the source and the target have the same alignment. Aligning
    // moves the incomplete batch, which is not worth it once that is larger than a chunk.
    const start = rest > bytes.length ? 0 : (bytes.byteOffset - rest) & (WORD_BYTES - 1);
    const wanted = start + rest + bytes.length;
    // Double the buffer when a batch spans several chunks, to avoid reallocating for every chunk.
    const to = wanted > this.#bytes.length ? Buffer.allocUnsafeSlow(Math.max(wanted, rest * 2)) : this.#bytes;
    copyBytes(this.#bytes, to, start, this.#start, this.#end);
    copyBytes(bytes, to, start + rest);
    this.#bytes = to;
    this.#start = start;
    this.#end = wanted;
  }

  /** Yields the complete batches received so far. They remain valid only until the next call to `add`. */
  *take(): Generator<BatchView> {
    for (const batch of batches(this.#bytes, this.#start, this.#end)) {
      // Verify the batch before compacting. Rewriting a corrupt batch would give it a valid checksum, and a corrupted
      // key or base offset could cause a key's latest record to be removed.
      const fault =
        batchFault(batch, this.#nextOffset, this.#baseOffset) ??
        (batch.nextOffset > this.#endOffset ? `last offset ${batch.lastOffset}, beyond its segment` : undefined);
      if (fault !== undefined) {
        const offset = baseOffsetAt(batch.buffer, batch.start);
        throw new KafkaError('CORRUPT_MESSAGE', `the batch at offset ${offset} has ${fault}`);
      }
      this.#nextOffset = batch.nextOffset;
      yield batch;
      this.#start = batch.start + batch.sizeInBytes;
    }
  }

  clear(): void {
    this.#start = 0;
    this.#end = 0;
  }
}
