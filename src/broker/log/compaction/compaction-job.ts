/**
 * The part of a compaction that runs in a worker thread. It receives the segments' bytes, first to collect keys and
 * then to filter records, and returns the records to retain. File I/O and throttling are left to the sender
 * (`cleaner.ts`).
 */

import { KafkaError } from '../../../../protocol/errors.ts';
import { BatchView, batches } from '../../../../protocol/records/batch.ts';
import { copyBytes } from '../../../../protocol/wire/copy.ts';
import { type IntegerKey, integerKey } from '../../../common/collections/safe-keys.ts';
import { freeMemory } from '../../../common/platform/free-memory.ts';
import { COLLECT_GARBAGE, type Job } from '../../../common/platform/workers/executor.ts';
import { batchFault } from '../appends/batch-fault.ts';
import { baseOffsetAt } from '../segments/batch-walk.ts';
import type { AbortedTransaction } from '../segments/transaction-index.ts';
import {
  type BatchLimits,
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

export interface CompactionInput extends Pick<BatchLimits, 'maxRecordBytes' | 'maxBatchBytes'> {
  /** The maximum size of the offset map, in bytes. */
  readonly mapBytes: number;
  readonly mapLoadFactor: number;
  /** The first offset that has not been compacted yet. */
  readonly startOffset: number;
  readonly nowMs: number;
}

/** A command for the job, which responds to each one before it gets the next. */
export type CompactionCommand =
  /** A slice of `CompactableLog.aborted`. All slices precede the first pass. */
  | { readonly type: 'aborted'; readonly slice: Float64Array }
  /** Precedes a segment's bytes in both passes. Its batches must lie in `[baseOffset, endOffset)`. */
  | { readonly type: 'offsets'; readonly baseOffset: number; readonly endOffset: number }
  /** The next chunk of a segment, of any size. The job takes over its memory. */
  | { readonly type: 'bytes'; readonly bytes: Uint8Array }
  /**
   * Signals that all of a segment's bytes have been sent for key collection. The next segment starts after
   * `latestOffset`.
   */
  | { readonly type: 'indexed-to'; readonly latestOffset: number }
  /** A slice of `CompactableLog.lastRecords`. All slices precede the first `segment`. */
  | { readonly type: 'producers'; readonly slice: Float64Array }
  | ({ readonly type: 'segment' } & SegmentOptions)
  | { readonly type: 'end-of-group' }
  /** Follows a response that has interrupted a command. */
  | { readonly type: 'continue' }
  | { readonly type: 'stop' };

export type SegmentOptions = Pick<
  FilterOptions,
  'highWatermark' | 'deleteRetentionMs' | 'isUnderReplicated' | 'keepsLegacyTombstones'
>;

/** Batches to retain. */
export interface KeptBatches {
  readonly bytes: Uint8Array;
  /** The size, last offset and max timestamp of each batch. */
  readonly batches: Float64Array;
  /** The aborted transactions whose markers are among the batches. */
  readonly aborted: readonly AbortedTransaction[];
}

/** Ends a command, and describes the offset map. Once that is full, no more bytes are needed for key collection. */
export interface Done extends KeptBatches {
  readonly type: 'done';
  readonly isFull: boolean;
  readonly latestOffset: number;
}

export type CompactionResponse =
  | Done
  /** Asks to run as a large job. The next response, `large-end`, ends that job. */
  | { readonly type: 'large-begin' | 'large-end' }
  /** Sent when the retained batches of a chunk are too large to wait for its end. */
  | ({ readonly type: 'kept' } & KeptBatches);

export const compactionJob: Job<CompactionInput, void> = {
  name: 'compaction',
  *run(input) {
    const steps = new CompactionSteps(input);
    try {
      yield* steps.run();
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
  readonly #map: OffsetMap;
  readonly #obsolete: ObsoleteOffsets;
  readonly #nowMs: number;
  readonly #indexing: IndexOptions;
  readonly #transactions = new TransactionTracker();
  /** The parts of the next `KeptBatches`. */
  readonly #kept: Buffer[] = [];
  readonly #measures: number[] = [];
  readonly #aborted: AbortedTransaction[] = [];
  readonly #cut = new CutBatches();
  readonly #lastRecords = new Map<IntegerKey, LastRecord>();
  /** The filter options while a segment is being filtered. Undefined during the earlier pass that collects keys. */
  #filtering: FilterOptions | undefined;
  #isFull = false;
  #compressedCount = 0;

  constructor(input: CompactionInput) {
    const { mapBytes, mapLoadFactor, startOffset, nowMs, maxRecordBytes, maxBatchBytes } = input;
    this.#map = new OffsetMap(mapBytes);
    this.#obsolete = new ObsoleteOffsets(startOffset, Math.floor(mapBytes * BITMAP_SHARE));
    this.#nowMs = nowMs;
    const transactions = new TransactionTracker();
    const maxKeys = Math.floor(this.#map.slots * mapLoadFactor);
    const limits = { maxRecordBytes, maxBatchBytes, asLargeJob };
    this.#indexing = { map: this.#map, obsolete: this.#obsolete, transactions, startOffset, maxKeys, limits };
    this.#transactions.onAborted = (transaction) => this.#aborted.push(transaction);
  }

  *run(): Steps<void> {
    for (;;) {
      const { latestOffset } = this.#map;
      const command = yield* respond({ type: 'done', isFull: this.#isFull, latestOffset, ...this.#takeKept() });
      if (command.type === 'stop') return;
      if (command.type === 'bytes') {
        this.#cut.add(command.bytes);
        freeMemory(command.bytes);
        yield* this.#filtering === undefined ? this.#index() : this.#filter(this.#filtering);
      } else {
        this.#handleCommand(command);
      }
    }
  }

  close(): void {
    this.#map.free();
    this.#obsolete.free();
  }

  #handleCommand(command: CompactionCommand): void {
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
    }
  }

  *#index(): Steps<void> {
    for (const batch of this.#cut.take()) {
      if (this.#isFull) continue;
      if (batch.compression !== 'none' && ++this.#compressedCount % BATCHES_PER_STEP === 0) yield;
      this.#isFull = yield* indexBatch(batch, this.#indexing);
    }
  }

  *#filter(options: FilterOptions): Steps<void> {
    let keptBytes = 0;
    for (const batch of this.#cut.take()) {
      if (batch.compression !== 'none' && ++this.#compressedCount % BATCHES_PER_STEP === 0) yield;
      const bytes = yield* filterBatch(batch, options);
      if (bytes === undefined) continue;
      const { lastOffset, maxTimestamp } = new BatchView(bytes);
      this.#measures.push(bytes.length, lastOffset, maxTimestamp);
      this.#kept.push(bytes);
      keptBytes += bytes.length;
      if (keptBytes < MAX_UNSENT_BYTES) continue;
      yield* interrupt({ type: 'kept', ...this.#takeKept() });
      keptBytes = 0;
    }
  }

  #takeKept(): KeptBatches {
    const bytes = Buffer.concat(this.#kept.splice(0));
    return { bytes, batches: Float64Array.from(this.#measures.splice(0)), aborted: this.#aborted.splice(0) };
  }
}

/** Sends a response, and returns the next command. */
function* respond(response: CompactionResponse): Steps<CompactionCommand> {
  return yield { message: response };
}

/** Sends a response in the middle of a command. */
function* interrupt(response: CompactionResponse): Steps<void> {
  const { type } = yield* respond(response);
  if (type === 'stop') throw new Error('the compaction was stopped');
}

/** If the steps fail, so does the whole job, which ends the large job too. */
function* asLargeJob<T>(steps: Steps<T>): Steps<T> {
  yield* interrupt({ type: 'large-begin' });
  const result = yield* steps;
  yield COLLECT_GARBAGE;
  yield* interrupt({ type: 'large-end' });
  return result;
}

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

  add(bytes: Uint8Array): void {
    const rest = this.#end - this.#start;
    const wanted = rest + bytes.length;
    // Double the buffer when a batch spans several chunks, to avoid reallocating for every chunk.
    const to = wanted > this.#bytes.length ? Buffer.allocUnsafeSlow(Math.max(wanted, rest * 2)) : this.#bytes;
    copyBytes(this.#bytes, to, 0, this.#start, this.#end);
    to.set(bytes, rest);
    this.#bytes = to;
    this.#start = 0;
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
