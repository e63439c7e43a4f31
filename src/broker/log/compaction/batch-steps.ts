/**
 * The two compaction passes: first collect the latest offset of each key, then drop obsolete records. Both work on one
 * batch at a time without I/O, and are generators so that they can yield periodically. See Kafka's
 * `Cleaner.buildOffsetMapForSegment`, `Cleaner.cleanInto` and `MemoryRecords.filterTo`.
 */

import {
  type BatchView,
  type NewRecord,
  type Record,
  recordBytes,
  records,
  recordsIn,
} from '../../../../protocol/records/batch.ts';
import { type BatchOptions, buildBatch, buildFiltered } from '../../../../protocol/records/builder.ts';
import { type IntegerKey, integerKey } from '../../../common/collections/safe-keys.ts';
import { freeMemory } from '../../../common/platform/free-memory.ts';
import { checkRecordSizes } from '../record-sizes.ts';
import type { OffsetMap } from './offset-map.ts';
import type { TransactionTracker } from './transaction-tracker.ts';

/** The number of records processed between yields (about 0.5 ms of work). */
const RECORDS_PER_STEP = 256;
/** A few kilobytes of a compressed batch can hold millions of headers, which take gigabytes once decoded. */
const MAX_DECODED_HEADERS = 0;

export interface IndexOptions {
  readonly map: OffsetMap;
  readonly transactions: TransactionTracker;
  /** The first offset that has not been compacted yet. */
  readonly startOffset: number;
  readonly maxKeys: number;
  /** `max.decompressed.message.bytes` */
  readonly maxRecordBytes: number;
}

/**
 * Adds a batch's keys to the map. Returns true when the map is full; `map.latestOffset` is then the last offset added.
 */
export function* indexBatch(batch: BatchView, options: IndexOptions): Generator<undefined, boolean> {
  const { map, transactions, startOffset, maxKeys, maxRecordBytes } = options;
  const isAborted = transactions.pass(batch);
  if (!batch.isControl && !isAborted) {
    let count = 0;
    const body = bodyOf(batch, maxRecordBytes);
    for (const { key, offset } of recordsOf(batch, body)) {
      if (++count % RECORDS_PER_STEP === 0) yield;
      if (key === null || offset < startOffset) continue;
      if (map.size >= maxKeys) return true;
      if (map.needsGrowth) yield* map.grow();
      map.put(key, offset);
    }
    free(batch, body);
  }
  if (batch.lastOffset >= startOffset) map.latestOffset = batch.lastOffset;
  return false;
}

export interface LastRecord {
  /** The offset of the producer's last data record, or −1 if its last record is a transaction marker. */
  readonly lastDataOffset: number;
  readonly producerEpoch: number;
}

export interface FilterOptions {
  readonly map: OffsetMap;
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
  /** `max.decompressed.message.bytes` */
  readonly maxRecordBytes: number;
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
export function* filterBatch(batch: BatchView, options: FilterOptions): Generator<undefined, Buffer | undefined> {
  const { transactions, lastRecords, highWatermark } = options;
  const { isControl } = batch;
  const isObsolete = transactions.pass(batch);
  const dropsRecords = isObsolete && (!isControl || hasExpired(batch, options));
  const staysEmpty =
    batch.nextOffset === highWatermark || isLastOf(batch, lastRecords.get(integerKey(batch.producerId)));
  if (dropsRecords) return staysEmpty ? emptied(batch) : undefined;

  const body = bodyOf(batch, options.maxRecordBytes);
  const kept = yield* filterRecords(batch, body, isObsolete, options);
  free(batch, body);
  return kept ?? (staysEmpty ? emptied(batch) : undefined);
}

/** Returns undefined if no record is retained. */
function* filterRecords(
  batch: BatchView,
  body: Buffer | null,
  isObsolete: boolean,
  options: FilterOptions,
): Generator<undefined, Buffer | undefined> {
  const { isControl, deleteHorizonMs } = batch;
  // A batch can have millions of records, so decode them again in a second pass instead of keeping them in memory.
  const read = (): Generator<Record> => recordsOf(batch, body);
  const isKept = new Uint8Array(Math.max(body === null ? batch.count : Math.min(batch.count, body.length), 0));
  let count = 0;
  let keptCount = 0;
  let hasTombstones = false;
  for (const record of read()) {
    const index = count++;
    if (count % RECORDS_PER_STEP === 0) yield;
    if (!isControl && !shouldRetainRecord(record, batch, options)) continue;
    isKept[index] = 1;
    keptCount++;
    if (record.value === null) hasTombstones = true;
  }
  if (keptCount === 0) return undefined;
  const needsHorizon = deleteHorizonMs === null && (hasTombstones || (isControl && isObsolete));
  const horizonMs = needsHorizon ? horizonAfter(options) : deleteHorizonMs;
  if (batch.magic >= 2 && keptCount === count && horizonMs === deleteHorizonMs) return batch.bytes();
  const header = rebuiltHeaderOf(batch, horizonMs);
  return body === null ? converted(() => keptOf(read(), isKept), header) : buildFiltered(batch, body, isKept, header);
}

/** Returns the decompressed records, or null for the legacy message formats (magic 0 and 1). */
function bodyOf(batch: BatchView, maxRecordBytes: number): Buffer | null {
  if (batch.magic < 2) return null;
  const body = recordBytes(batch);
  checkRecordSizes(batch, body, maxRecordBytes);
  return body;
}

/** Frees the result of `bodyOf`, unless it is part of the batch, or may belong to the snappy addon. */
function free({ compression }: BatchView, body: Buffer | null): void {
  if (body !== null && compression !== 'none' && compression !== 'snappy') freeMemory(body);
}

function recordsOf(batch: BatchView, body: Buffer | null): Generator<Record> {
  return body === null ? records(batch) : recordsIn(batch, () => body, batch.count, MAX_DECODED_HEADERS);
}

function* keptOf(all: Iterable<Record>, isKept: Uint8Array): Generator<Record> {
  let index = 0;
  for (const record of all) if (isKept[index++] === 1) yield record;
}

function isLastOf(batch: BatchView, last: LastRecord | undefined): boolean {
  if (last === undefined || batch.producerId < 0) return false;
  if (last.lastDataOffset >= 0) return batch.lastOffset === last.lastDataOffset;
  // Keep the marker, because it carries the producer's latest epoch, which fences earlier epochs.
  return batch.isControl && batch.producerEpoch === last.producerEpoch;
}

function shouldRetainRecord({ key, value, offset }: Record, batch: BatchView, options: FilterOptions): boolean {
  const { map, keepsLegacyTombstones } = options;
  if (offset > map.latestOffset) return true;
  if (key === null || offset < map.get(key)) return false;
  if (value !== null) return true;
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

/** Builds a batch with magic 2 from the retained messages of a legacy message. */
function converted(kept: () => Iterable<Record>, header: BatchOptions): Buffer {
  const { baseOffset, lastOffset } = rangeOf(kept());
  return buildBatch(withDeltas(kept(), baseOffset), {
    ...header,
    baseOffset,
    lastOffsetDelta: lastOffset - baseOffset,
  });
}

function* withDeltas(all: Iterable<Record>, baseOffset: number): Generator<NewRecord> {
  for (const record of all) yield { ...record, offsetDelta: record.offset - baseOffset };
}

function rangeOf(all: Iterable<Record>): { readonly baseOffset: number; readonly lastOffset: number } {
  const offsets = Array.from(all, ({ offset }) => offset);
  return { baseOffset: offsets[0]!, lastOffset: offsets.at(-1)! };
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
