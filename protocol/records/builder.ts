import { Writer } from '../wire/writer.ts';
import type { BatchView } from './batch.ts';
import { type CompressionType, compress, compressionCode } from './compression.ts';
import { crc32c } from './crc32c.ts';
import {
  ATTRIBUTES,
  BATCH_HEADER_BYTES,
  COMPRESSION_MASK,
  CONTROL_FLAG,
  CRC,
  DELETE_HORIZON_FLAG,
  LENGTH,
  LOG_APPEND_TIME_FLAG,
  LOG_OVERHEAD_BYTES,
  TRANSACTIONAL_FLAG,
} from './layout.ts';
import {
  type NewRecord,
  NO_PARTITION_LEADER_EPOCH,
  NO_PRODUCER_EPOCH,
  NO_PRODUCER_ID,
  NO_SEQUENCE,
  NO_TIMESTAMP,
  type TimestampType,
} from './record.ts';
import { varintSize, varlongSize, writeRecord } from './record-codec.ts';
import { RecordCursor } from './record-cursor.ts';

/**
 * The header fields and compression of a new batch.
 * @example buildBatch([], { baseOffset: 10, producerId: 7, producerEpoch: 0 });
 */
export interface BatchOptions {
  readonly baseOffset?: number;
  readonly compression?: CompressionType;
  /** Compression level. Defaults to the codec's default level. */
  readonly level?: number;
  /** The batch's timestamp type. If it is LogAppendTime, every record has the timestamp given by `maxTimestamp`. */
  readonly timestampType?: TimestampType;
  /** The batch's maximum timestamp. Defaults to the largest timestamp among its records. */
  readonly maxTimestamp?: number | bigint;
  readonly producerId?: number;
  readonly producerEpoch?: number;
  readonly baseSequence?: number;
  readonly isTransactional?: boolean;
  readonly isControl?: boolean;
  readonly partitionLeaderEpoch?: number;
  /**
   * The delete horizon that compaction sets. It is stored in the header field that otherwise holds the base timestamp.
   */
  readonly deleteHorizonMs?: number | null;
  /**
   * The offset of the batch's last record, relative to the base offset. By default, it is taken from the last record.
   * Compaction passes the original value when it removes records from the end of a batch.
   */
  readonly lastOffsetDelta?: number;
}

/**
 * Builds a magic 2 batch. Offset deltas count up from 0 unless the records specify them. With no records, the result is
 * the empty batch that compaction leaves for an idempotent producer.
 * @example const batch = buildBatch([{ timestamp: Date.now(), key: null, value: Buffer.from('tea') }]);
 */
export function buildBatch(newRecords: Iterable<NewRecord>, options: BatchOptions = {}): Buffer {
  return sealed(Buffer.concat(batchParts(newRecords, options)));
}

/** Builds one batch for each group of records, in a single buffer. */
export function buildBatches(groups: readonly Iterable<NewRecord>[], options: BatchOptions): Buffer {
  const batches = groups.map((group) => batchParts(group, options));
  const bytes = Buffer.concat(batches.flat());
  let start = 0;
  for (const parts of batches) {
    const end = parts.reduce((at, part) => at + part.length, start);
    sealed(bytes.subarray(start, end));
    start = end;
  }
  return bytes;
}

/** Encodes a batch's header and records. The size and checksum are not set yet. */
function batchParts(newRecords: Iterable<NewRecord>, options: BatchOptions): Buffer[] {
  return partsOf(writeRecords(newRecords, options.deleteHorizonMs ?? null), options);
}

/**
 * @internal Builds a batch from some records of another, with a single copy of their bytes. Timestamps are stored
 * relative to the delete horizon or the first record, so each record can grow by ten bytes. If the result would then be
 * larger than `maxBytes`, it keeps the base timestamp and the delete horizon of `batch` instead.
 * @param body the decompressed records of `batch`
 * @param isKept 1 at the index of each record to keep, of which there must be at least one
 * @param onCopied called once `body` is no longer needed, before the copy is compressed
 */
export function buildFiltered(
  batch: BatchView,
  body: Buffer,
  isKept: Uint8Array,
  options: BatchOptions,
  maxBytes: number,
  onCopied: () => void,
): Buffer {
  const fixed = batch.timestampType === 'LogAppendTime' ? batch.exactMaxTimestamp : undefined;
  const forEachKept = (visit: (cursor: RecordCursor, timestamp: number | bigint) => void): void => {
    for (const cursor = new RecordCursor(batch, body); cursor.next();) {
      if (isKept[cursor.index] === 1) visit(cursor, fixed ?? cursor.timestamp);
    }
  };
  const sizeOf = (cursor: RecordCursor, delta: number | bigint): number =>
    1 + varlongSize(delta) + cursor.end - cursor.offsetDeltaAt;

  // Measure the records first, because their size determines whether the timestamps can be rebased.
  let base: number | bigint | null = options.deleteHorizonMs ?? null;
  let maxTimestamp: number | bigint = NO_TIMESTAMP;
  let count = 0;
  let bytes = 0;
  forEachKept((cursor, timestamp) => {
    base ??= timestamp;
    if (timestamp > maxTimestamp) maxTimestamp = timestamp;
    const size = sizeOf(cursor, timestampDelta(timestamp, base));
    bytes += varintSize(size) + size;
    count++;
  });

  const fits = bytes <= Math.max(maxBytes, body.length);
  if (!fits && count === batch.count) return batch.bytes();

  const baseTimestamp = fits ? base! : batch.exactBaseTimestamp;
  const writer = new Writer(fits ? bytes : body.length);
  forEachKept((cursor, timestamp) => {
    if (fits) {
      const delta = timestampDelta(timestamp, baseTimestamp);
      writer.varint(sizeOf(cursor, delta));
      writer.int8(0);
      writer.varlong(delta);
    }
    writer.copy(body, fits ? cursor.offsetDeltaAt : cursor.start, cursor.end);
  });
  onCopied();

  const { lastOffsetDelta, deleteHorizonMs } = batch;
  const written = { buffers: writer.buffers(), count, lastOffsetDelta, baseTimestamp, maxTimestamp };
  return sealed(Buffer.concat(partsOf(written, fits ? options : { ...options, deleteHorizonMs })));
}

function partsOf(body: WrittenRecords, options: BatchOptions): Buffer[] {
  const compression = body.count === 0 ? 'none' : (options.compression ?? 'none');

  const writer = new Writer(BATCH_HEADER_BYTES);
  writer.int64(options.baseOffset ?? 0);
  writer.int32(0);
  writer.int32(options.partitionLeaderEpoch ?? NO_PARTITION_LEADER_EPOCH);
  writer.int8(2);
  writer.uint32(0);
  writer.int16(attributesOf(compression, options));
  writer.int32(options.lastOffsetDelta ?? body.lastOffsetDelta);
  writer.int64bits(BigInt(body.baseTimestamp));
  writer.int64bits(BigInt(options.maxTimestamp ?? body.maxTimestamp));
  writer.int64(options.producerId ?? NO_PRODUCER_ID);
  writer.int16(options.producerEpoch ?? NO_PRODUCER_EPOCH);
  writer.int32(options.baseSequence ?? NO_SEQUENCE);
  writer.int32(body.count);
  const header = writer.toBuffer();

  const level = options.level === undefined ? {} : { level: options.level };
  const { buffers } = body;
  if (compression === 'none') return [header, ...buffers];
  return [header, compress(compression, buffers.length === 1 ? buffers[0]! : Buffer.concat(buffers), level)];
}

/**
 * Copies a batch, changing its compression codec. `stored` holds the records, already compressed with the new codec.
 */
export function withCodec(batch: BatchView, compression: CompressionType, stored: Buffer | readonly Buffer[]): Buffer {
  const copy = Buffer.concat([batch.bytes().subarray(0, BATCH_HEADER_BYTES), stored].flat());
  copy.writeInt16BE((batch.attributes & ~COMPRESSION_MASK) | compressionCode(compression), ATTRIBUTES);
  return sealed(copy);
}

/** Writes the size and checksum into the header. */
export function sealed(batch: Buffer): Buffer {
  batch.writeInt32BE(batch.length - LOG_OVERHEAD_BYTES, LENGTH);
  batch.writeUInt32BE(crc32c(batch, ATTRIBUTES), CRC);
  return batch;
}

interface WrittenRecords {
  readonly buffers: readonly Buffer[];
  readonly count: number;
  readonly lastOffsetDelta: number;
  readonly baseTimestamp: number | bigint;
  readonly maxTimestamp: number | bigint;
}

/**
 * Encodes the records of a batch.
 * @param base the batch's base timestamp, or null to use the timestamp of the first record
 */
function writeRecords(newRecords: Iterable<NewRecord>, base: number | null): WrittenRecords {
  const writer = new Writer(1024);
  let baseTimestamp: number | bigint | null = base;
  let maxTimestamp: number | bigint = NO_TIMESTAMP;
  let lastOffsetDelta = 0;
  let count = 0;
  for (const record of newRecords) {
    const timestamp = timestampOf(record);
    baseTimestamp ??= timestamp;
    if (timestamp > maxTimestamp) maxTimestamp = timestamp;
    lastOffsetDelta = record.offsetDelta ?? count;
    writeRecord(writer, {
      timestampDelta: timestampDelta(timestamp, baseTimestamp),
      offsetDelta: lastOffsetDelta,
      key: record.key,
      value: record.value,
      headers: record.headers ?? [],
      encodedHeaders: record.encodedHeaders,
    });
    count++;
  }
  baseTimestamp ??= NO_TIMESTAMP;
  return { buffers: writer.buffers(), count, lastOffsetDelta, baseTimestamp, maxTimestamp };
}

function timestampOf(record: NewRecord): number | bigint {
  return record.exactTimestamp ?? record.timestamp;
}

function timestampDelta(timestamp: number | bigint, base: number | bigint): number | bigint {
  if (typeof timestamp === 'number' && typeof base === 'number') {
    const delta = timestamp - base;
    if (Number.isSafeInteger(delta)) return delta;
  }
  return BigInt.asIntN(64, BigInt(timestamp) - BigInt(base));
}

function attributesOf(compression: CompressionType, options: BatchOptions): number {
  return (
    compressionCode(compression) |
    (options.timestampType === 'LogAppendTime' ? LOG_APPEND_TIME_FLAG : 0) |
    (options.isTransactional === true ? TRANSACTIONAL_FLAG : 0) |
    (options.isControl === true ? CONTROL_FLAG : 0) |
    (options.deleteHorizonMs == null ? 0 : DELETE_HORIZON_FLAG)
  );
}
