/**
 * The two compaction passes: first collect the latest offset of each key, then drop obsolete records. Both work on one
 * batch at a time without I/O, and are generators so that they can yield periodically. See Kafka's
 * `Cleaner.buildOffsetMapForSegment`, `Cleaner.cleanInto` and `MemoryRecords.filterTo`.
 */

import { BatchView, type NewRecord, type Record, recordBytes } from '../../../../protocol/records/batch.ts';
import { type BatchOptions, buildBatch, buildFiltered } from '../../../../protocol/records/builder.ts';
import { DecompressedTooLargeError } from '../../../../protocol/records/compression.ts';
import { RecordCursor } from '../../../../protocol/records/record-cursor.ts';
import { type IntegerKey, integerKey } from '../../../common/collections/safe-keys.ts';
import { freeMemory } from '../../../common/platform/free-memory.ts';
import type { Pause } from '../../../common/platform/workers/executor.ts';
import { expansionError, SHARED_THREAD_BYTES } from '../../../common/records/decompression.ts';
import { checkRecordSizes } from '../record-sizes.ts';
import type { ObsoleteOffsets } from './obsolete-offsets.ts';
import type { OffsetMap } from './offset-map.ts';
import type { TransactionTracker } from './transaction-tracker.ts';

/** The number of records processed between yields (about 0.5 ms of work). */
const RECORDS_PER_STEP = 256;
/** Records of up to this total size need no step of their own to be decompressed, and are not worth freeing. */
const SMALL_BODY_BYTES = 8 * 1024;

export type Steps<T> = Generator<Pause, T>;

export interface BatchLimits {
  /** `max.decompressed.message.bytes` */
  readonly maxRecordBytes: number;
  /** `samsa.max.decompressed.batch.bytes` */
  readonly maxBatchBytes: number;
  /** Runs steps that need much memory, while no other large job runs. */
  asLargeJob<T>(steps: Steps<T>): Steps<T>;
}

/** The decompressed records of a batch, or the messages in the legacy formats (magic 0 and 1). */
type Body = Buffer | readonly Record[];

export interface IndexOptions {
  readonly map: OffsetMap;
  readonly obsolete: ObsoleteOffsets;
  readonly transactions: TransactionTracker;
  /** The first offset that has not been compacted yet. */
  readonly startOffset: number;
  readonly maxKeys: number;
  readonly limits: BatchLimits;
}

/**
 * Adds a batch's keys to the map. Returns true when the map is full; `map.latestOffset` is then the last offset added.
 */
export function* indexBatch(batch: BatchView, options: IndexOptions): Steps<boolean> {
  const { map, transactions, startOffset, limits } = options;
  const isAborted = transactions.pass(batch);
  if (!batch.isControl && !isAborted) {
    const isFull = yield* withBody(batch, limits, (body) => indexRecords(batch, body, options));
    if (isFull) return true;
  }
  if (batch.lastOffset >= startOffset) map.latestOffset = batch.lastOffset;
  return false;
}

function* indexRecords(batch: BatchView, body: Body, options: IndexOptions): Steps<boolean> {
  const { map, obsolete, startOffset, maxKeys } = options;
  const { baseOffset, lastOffset } = batch;
  let count = 0;
  for (const cursor = cursorOver(batch, body); cursor.next();) {
    if (++count % RECORDS_PER_STEP === 0) yield;
    const offset = baseOffset + cursor.offsetDelta;
    if (!cursor.hasKey || offset < startOffset) continue;
    if (map.size >= maxKeys) return true;
    if (map.needsGrowth) yield* map.grow();
    if (offset < baseOffset || offset > lastOffset) obsolete.disable();
    const previous = map.put(cursor.key, offset);
    if (previous < offset) obsolete.add(previous);
  }
  return false;
}

export interface LastRecord {
  /** The offset of the producer's last data record, or −1 if its last record is a transaction marker. */
  readonly lastDataOffset: number;
  readonly producerEpoch: number;
}

export interface FilterOptions {
  readonly map: OffsetMap;
  readonly obsolete: ObsoleteOffsets;
  readonly transactions: TransactionTracker;
  readonly lastRecords: ReadonlyMap<IntegerKey, LastRecord>;
  /**
   * The log's high watermark. The batch that ends at the high watermark is always retained, so that compaction never
   * lowers the log end offset.
   */
  readonly highWatermark: number;
  readonly nowMs: number;
  /** `delete.retention.ms` */
  readonly deleteRetentionMs: number;
  /** Whether to keep tombstones and markers past their delete horizon, because a replica may not have them yet. */
  readonly isUnderReplicated: boolean;
  /** Whether to keep tombstones in the legacy message formats (magic 0 and 1), which have no delete horizon. */
  readonly keepsLegacyTombstones: boolean;
  readonly limits: BatchLimits;
}

/**
 * Returns the part of a batch to retain:
 * - the same bytes if all records are retained and the batch has magic 2;
 * - a new batch with the remaining records;
 * - an empty batch, if needed to preserve the producer state or the log end offset;
 * - or nothing.
 *
 * Tombstones, and markers of transactions without data, get a delete horizon in their first compaction and are removed
 * once it has passed.
 */
export function* filterBatch(batch: BatchView, options: FilterOptions): Steps<Buffer | undefined> {
  const { transactions, obsolete, lastRecords, highWatermark } = options;
  const { isControl } = batch;
  const isObsolete = transactions.pass(batch);
  const dropsRecords = isObsolete && (!isControl || hasExpired(batch, options));
  const staysEmpty =
    batch.nextOffset === highWatermark || isLastOf(batch, lastRecords.get(integerKey(batch.producerId)));
  if (dropsRecords || obsolete.hasAll(batch)) return staysEmpty ? emptied(batch) : undefined;

  const kept = yield* withBody(batch, options.limits, (body) => filterRecords(batch, body, isObsolete, options));
  return kept ?? (staysEmpty ? emptied(batch) : undefined);
}

/** Returns undefined if no record is retained. */
function* filterRecords(
  batch: BatchView,
  body: Body,
  isObsolete: boolean,
  options: FilterOptions,
): Steps<Buffer | undefined> {
  const { isControl, deleteHorizonMs } = batch;

  const isKept = new Uint8Array(Math.max(Math.min(batch.count, body.length), 0));
  let count = 0;
  let keptCount = 0;
  let hasTombstones = false;
  for (const cursor = cursorOver(batch, body); cursor.next();) {
    if (++count % RECORDS_PER_STEP === 0) yield;
    if (!isControl && !shouldRetainRecord(cursor, batch, options)) continue;
    isKept[cursor.index] = 1;
    keptCount++;
    if (cursor.isTombstone) hasTombstones = true;
  }
  if (keptCount === 0) return undefined;

  const needsHorizon = deleteHorizonMs === null && (hasTombstones || (isControl && isObsolete));
  const horizonMs = needsHorizon ? horizonAfter(options) : deleteHorizonMs;
  if (batch.magic >= 2 && keptCount === count && horizonMs === deleteHorizonMs) return batch.bytes();

  const header = rebuiltHeaderOf(batch, horizonMs);
  if (!Buffer.isBuffer(body)) {
    const kept = body.filter((_, index) => isKept[index] === 1);
    return converted(kept, header);
  }
  const maxBytes = batch.compression === 'none' ? Number.POSITIVE_INFINITY : options.limits.maxBatchBytes;
  return buildFiltered(batch, body, isKept, header, maxBytes, () => free(batch, body));
}

/**
 * Runs `work` on a batch's records, as a large job if they decompress to more than a shared thread may hold. This is
 * not a generator itself, because each level of delegation costs about as much as a record.
 */
function withBody<T>(batch: BatchView, limits: BatchLimits, work: (body: Body) => Steps<T>): Steps<T> {
  const body = bodyOf(batch, SHARED_THREAD_BYTES, limits.maxRecordBytes);
  if (body === undefined) return limits.asLargeJob(withLargeBody(batch, limits, work));
  return Buffer.isBuffer(body) && body.length <= SMALL_BODY_BYTES ? work(body) : thenFree(batch, body, work);
}

function* withLargeBody<T>(batch: BatchView, limits: BatchLimits, work: (body: Body) => Steps<T>): Steps<T> {
  const { maxBatchBytes, maxRecordBytes } = limits;
  const body = bodyOf(batch, maxBatchBytes, maxRecordBytes);
  if (body === undefined) throw expansionError(`the batch that ends at offset ${batch.lastOffset}`, maxBatchBytes);
  return yield* thenFree(batch, body, work);
}

function* thenFree<T>(batch: BatchView, body: Body, work: (body: Body) => Steps<T>): Steps<T> {
  // Decompressing was a step of its own. The thread may collect the codec's garbage before a rebuild adds more.
  if (batch.compression !== 'none') yield;
  const result = yield* work(body);
  free(batch, body);
  return result;
}

/** Returns undefined if the batch decompresses to more than `maxBytes`. */
function bodyOf(batch: BatchView, maxBytes: number, maxRecordBytes: number): Body | undefined {
  try {
    if (batch.magic < 2) return batch.legacyMessages(maxBytes);
    const body = recordBytes(batch, maxBytes);
    checkRecordSizes(batch, body, maxRecordBytes);
    return body;
  } catch (error) {
    if (error instanceof DecompressedTooLargeError) return undefined;
    throw error;
  }
}

/** Frees the result of `bodyOf`, unless it is part of the batch. */
function free({ compression }: BatchView, body: Body): void {
  if (Buffer.isBuffer(body) && compression !== 'none') freeMemory(body);
}

/** Legacy messages are converted first, because a cursor reads only magic 2. */
function cursorOver(batch: BatchView, body: Body): RecordCursor {
  return Buffer.isBuffer(body) ? new RecordCursor(batch, body) : new RecordCursor(new BatchView(converted(body)));
}

function isLastOf(batch: BatchView, last: LastRecord | undefined): boolean {
  if (last === undefined || batch.producerId < 0) return false;
  if (last.lastDataOffset >= 0) return batch.lastOffset === last.lastDataOffset;
  // Keep the marker, because it carries the producer's latest epoch, which fences earlier epochs.
  return batch.isControl && batch.producerEpoch === last.producerEpoch;
}

function shouldRetainRecord(cursor: RecordCursor, batch: BatchView, options: FilterOptions): boolean {
  const { map, keepsLegacyTombstones } = options;
  const offset = batch.baseOffset + cursor.offsetDelta;
  if (offset > map.latestOffset) return true;
  if (!cursor.hasKey || offset < map.get(cursor.key)) return false;
  if (!cursor.isTombstone) return true;
  return batch.magic < 2 ? keepsLegacyTombstones : !hasExpired(batch, options);
}

function hasExpired({ deleteHorizonMs }: BatchView, { nowMs, isUnderReplicated }: FilterOptions): boolean {
  return deleteHorizonMs !== null && deleteHorizonMs <= nowMs && !isUnderReplicated;
}

/**
 * Returns the time after which tombstones may be removed, or `null` (meaning never) if that time would overflow a
 * timestamp.
 */
function horizonAfter({ nowMs, deleteRetentionMs }: FilterOptions): number | null {
  const horizonMs = nowMs + deleteRetentionMs;
  return Number.isSafeInteger(horizonMs) ? horizonMs : null;
}

function rebuiltHeaderOf(batch: BatchView, deleteHorizonMs: number | null): BatchOptions {
  return {
    ...headerOf(batch),
    baseOffset: batch.baseOffset,
    compression: batch.compression,
    deleteHorizonMs,
    ...(batch.timestampType === 'LogAppendTime' ? { maxTimestamp: batch.exactMaxTimestamp } : {}),
  };
}

/** Builds a batch with magic 2 from one or more legacy messages. */
function converted(messages: readonly Record[], header: BatchOptions = {}): Buffer {
  const baseOffset = messages[0]!.offset;
  return buildBatch(withDeltas(messages, baseOffset), { ...header, baseOffset });
}

function* withDeltas(all: Iterable<Record>, baseOffset: number): Generator<NewRecord> {
  for (const record of all) yield { ...record, offsetDelta: record.offset - baseOffset };
}

function emptied(batch: BatchView): Buffer {
  return buildBatch([], {
    ...headerOf(batch),
    baseOffset: batch.baseOffset,
    lastOffsetDelta: batch.lastOffsetDelta,
    maxTimestamp: batch.exactMaxTimestamp,
  });
}

function headerOf(batch: BatchView): BatchOptions {
  const { timestampType, producerId, producerEpoch, baseSequence, isTransactional, isControl } = batch;
  const { partitionLeaderEpoch } = batch;
  return { timestampType, producerId, producerEpoch, baseSequence, isTransactional, isControl, partitionLeaderEpoch };
}
