/**
 * Record batches: a zero-copy header view, and iterators over the batches in a buffer and the records in a batch.
 * Batches are written with magic 2; magic 0 and 1 are read-only.
 */
import { KafkaError } from '../errors.ts';
import {
  readInt8,
  readInt16,
  readInt32,
  readInt64,
  readUint32,
  writeInt16,
  writeInt32,
  writeInt64,
} from '../wire/integers.ts';
import { type CompressionType, compressionType, DEFAULT_MAX_DECOMPRESSED_BYTES, decompress } from './compression.ts';
import { crc32, crc32c } from './crc32c.ts';
import {
  ATTRIBUTES,
  BASE_SEQUENCE,
  BASE_TIMESTAMP,
  BATCH_HEADER_BYTES,
  COMPRESSION_MASK,
  CONTROL_FLAG,
  COUNT,
  CRC,
  DELETE_HORIZON_FLAG,
  LAST_OFFSET_DELTA,
  LEGACY_ATTRIBUTES,
  LEGACY_CRC,
  LEGACY_TIMESTAMP,
  LENGTH,
  LOG_APPEND_TIME_FLAG,
  LOG_OVERHEAD_BYTES,
  MAGIC,
  MAX_TIMESTAMP,
  PARTITION_LEADER_EPOCH,
  PRODUCER_EPOCH,
  PRODUCER_ID,
  TRANSACTIONAL_FLAG,
} from './layout.ts';
import { LEGACY_OVERHEAD_BYTES, type LegacyMessage, readLegacyMessages } from './legacy.ts';
import {
  incrementSequence,
  NO_PARTITION_LEADER_EPOCH,
  NO_PRODUCER_EPOCH,
  NO_PRODUCER_ID,
  NO_SEQUENCE,
  NO_TIMESTAMP,
  type Record,
  type RecordsOptions,
  readExactTimestamp,
  type TimestampType,
} from './record.ts';
import { readRecords } from './record-codec.ts';

export type { NewRecord, Record, RecordHeader, RecordsOptions, TimestampType } from './record.ts';
export { BATCH_HEADER_BYTES, LOG_OVERHEAD_BYTES } from './record.ts';

/**
 * A lazy view of a batch or legacy message header. The buffer must hold all `sizeInBytes` bytes, which `batches`
 * ensures. 64-bit fields are rounded to the nearest double: `batches` checks that offsets and producer IDs are safe
 * integers, and timestamps also have exact getters.
 * @example const { baseOffset, count } = new BatchView(bytes);
 */
export class BatchView {
  readonly buffer: Buffer;
  readonly start: number;
  /** Only a summary is cached, so that views of many compressed legacy messages do not hold all their content. */
  #legacySummary: { readonly baseOffset: number; readonly count: number } | undefined;

  /** @param start the position in `buffer` at which the batch starts */
  constructor(buffer: Buffer, start = 0) {
    this.buffer = buffer;
    this.start = start;
  }

  get magic(): number {
    return readInt8(this.buffer, this.start + MAGIC);
  }

  /** The offset of the first record. For a compressed legacy message, reading it requires decompressing the message. */
  get baseOffset(): number {
    if (this.magic >= 2 || this.compression === 'none') return readInt64(this.buffer, this.start);
    return this.#legacy().baseOffset;
  }

  get lastOffset(): number {
    const offset = readInt64(this.buffer, this.start);
    return this.magic >= 2 ? offset + this.lastOffsetDelta : offset;
  }

  get nextOffset(): number {
    return this.lastOffset + 1;
  }

  get sizeInBytes(): number {
    return LOG_OVERHEAD_BYTES + readInt32(this.buffer, this.start + LENGTH);
  }

  get lastOffsetDelta(): number {
    return this.magic >= 2
      ? readInt32(this.buffer, this.start + LAST_OFFSET_DELTA)
      : readInt64(this.buffer, this.start) - this.baseOffset;
  }

  /** The record count declared in the batch header. A wrong count is detected only when the records are read. */
  get count(): number {
    if (this.magic >= 2) return readInt32(this.buffer, this.start + COUNT);
    return this.compression === 'none' ? 1 : this.#legacy().count;
  }

  get partitionLeaderEpoch(): number {
    return this.magic >= 2 ? readInt32(this.buffer, this.start + PARTITION_LEADER_EPOCH) : NO_PARTITION_LEADER_EPOCH;
  }

  get producerId(): number {
    return this.magic >= 2 ? readInt64(this.buffer, this.start + PRODUCER_ID) : NO_PRODUCER_ID;
  }

  get producerEpoch(): number {
    return this.magic >= 2 ? readInt16(this.buffer, this.start + PRODUCER_EPOCH) : NO_PRODUCER_EPOCH;
  }

  get baseSequence(): number {
    return this.magic >= 2 ? readInt32(this.buffer, this.start + BASE_SEQUENCE) : NO_SEQUENCE;
  }

  get lastSequence(): number {
    const { baseSequence } = this;
    return baseSequence === NO_SEQUENCE ? NO_SEQUENCE : incrementSequence(baseSequence, this.lastOffsetDelta);
  }

  /**
   * The timestamp that the records' timestamp deltas are relative to. For a legacy message, this is the message's own
   * timestamp.
   */
  get baseTimestamp(): number {
    return this.magic >= 2 ? readInt64(this.buffer, this.start + BASE_TIMESTAMP) : this.maxTimestamp;
  }

  /** The exact 64-bit value of `baseTimestamp`. Available only for batches with magic 2. */
  get exactBaseTimestamp(): bigint {
    return this.buffer.readBigInt64BE(this.start + BASE_TIMESTAMP);
  }

  get maxTimestamp(): number {
    if (this.magic === 0) return NO_TIMESTAMP;
    return readInt64(this.buffer, this.start + (this.magic >= 2 ? MAX_TIMESTAMP : LEGACY_TIMESTAMP));
  }

  /** The exact 64-bit value of `maxTimestamp`. */
  get exactMaxTimestamp(): bigint {
    if (this.magic === 0) return BigInt(NO_TIMESTAMP);
    return this.buffer.readBigInt64BE(this.start + (this.magic >= 2 ? MAX_TIMESTAMP : LEGACY_TIMESTAMP));
  }

  get timestampType(): TimestampType {
    if (this.magic === 0) return 'NoTimestampType';
    return (this.attributes & LOG_APPEND_TIME_FLAG) !== 0 ? 'LogAppendTime' : 'CreateTime';
  }

  get attributes(): number {
    return this.magic >= 2
      ? readInt16(this.buffer, this.start + ATTRIBUTES)
      : readInt8(this.buffer, this.start + LEGACY_ATTRIBUTES);
  }

  /** The batch's compression codec. Throws `UNSUPPORTED_COMPRESSION_TYPE` if the codec is unknown. */
  get compression(): CompressionType {
    return compressionType(this.attributes & COMPRESSION_MASK);
  }

  get isTransactional(): boolean {
    return this.magic >= 2 && (this.attributes & TRANSACTIONAL_FLAG) !== 0;
  }

  get isControl(): boolean {
    return this.magic >= 2 && (this.attributes & CONTROL_FLAG) !== 0;
  }

  /**
   * The time after which compaction may remove the batch's tombstones and transaction markers, or null if the batch has
   * not been compacted yet. This value is stored in the base timestamp field.
   */
  get deleteHorizonMs(): number | null {
    return this.magic >= 2 && (this.attributes & DELETE_HORIZON_FLAG) !== 0 ? this.baseTimestamp : null;
  }

  /** The checksum stored in the batch header, as an unsigned integer. */
  get checksum(): number {
    return readUint32(this.buffer, this.start + (this.magic >= 2 ? CRC : LEGACY_CRC));
  }

  /** Whether the batch is large enough for its header and has a correct checksum. */
  isValid(): boolean {
    const { start, sizeInBytes } = this;
    if (this.magic >= 2) {
      return sizeInBytes >= BATCH_HEADER_BYTES && this.checksum === this.#computeChecksum();
    }
    const smallest = LOG_OVERHEAD_BYTES + LEGACY_OVERHEAD_BYTES[this.magic]!;
    return sizeInBytes >= smallest && this.checksum === crc32(this.buffer, start + MAGIC, start + sizeInBytes);
  }

  /** A zero-copy view of the whole batch. */
  bytes(): Buffer {
    return this.buffer.subarray(this.start, this.start + this.sizeInBytes);
  }

  /**
   * Overwrites the base offset, which the CRC does not cover. Like all setters of this class, it works only on batches
   * with magic 2.
   */
  setBaseOffset(offset: number): void {
    this.#requireMagic2();
    writeInt64(this.buffer, offset, this.start);
  }

  /** Overwrites the partition leader epoch, which the CRC does not cover. */
  setPartitionLeaderEpoch(epoch: number): void {
    this.#requireMagic2();
    writeInt32(this.buffer, epoch, this.start + PARTITION_LEADER_EPOCH);
  }

  /** @internal Overwrites the producer ID, and updates the CRC. */
  setProducerId(producerId: number): void {
    this.#requireMagic2();
    writeInt64(this.buffer, producerId, this.start + PRODUCER_ID);
    writeInt32(this.buffer, this.#computeChecksum(), this.start + CRC);
  }

  /** Overwrites attributes and max timestamp, and updates the CRC. */
  setMaxTimestamp(type: TimestampType, timestamp: number | bigint): void {
    this.#requireMagic2();
    const attributes =
      type === 'LogAppendTime' ? this.attributes | LOG_APPEND_TIME_FLAG : this.attributes & ~LOG_APPEND_TIME_FLAG;
    writeInt16(this.buffer, attributes, this.start + ATTRIBUTES);
    if (typeof timestamp === 'bigint') this.buffer.writeBigInt64BE(timestamp, this.start + MAX_TIMESTAMP);
    else writeInt64(this.buffer, timestamp, this.start + MAX_TIMESTAMP);
    writeInt32(this.buffer, this.#computeChecksum(), this.start + CRC);
  }

  /** @internal Returns the inner messages of a compressed legacy message, or the message itself if it is uncompressed. */
  legacyMessages(
    maxDecompressedBytes = DEFAULT_MAX_DECOMPRESSED_BYTES,
    maxMessages?: number,
  ): readonly LegacyMessage[] {
    const messages = readLegacyMessages(this.bytes(), maxDecompressedBytes, maxMessages);
    this.#legacySummary = { baseOffset: messages[0]!.offset, count: messages.length };
    return messages;
  }

  #legacy() {
    if (this.#legacySummary === undefined) this.legacyMessages();
    return this.#legacySummary!;
  }

  #computeChecksum(): number {
    return crc32c(this.buffer, this.start + ATTRIBUTES, this.start + this.sizeInBytes);
  }

  #requireMagic2(): void {
    if (this.magic !== 2) throw new TypeError(`cannot modify a batch with magic ${this.magic}`);
  }
}

/**
 * The complete batches in `[start, end)`. An incomplete one at the end is ignored. Throws `CORRUPT_MESSAGE` for an
 * invalid size, magic or base offset. A producer ID outside ±(2^53 − 1) is `INVALID_RECORD` in an intact batch, and
 * `CORRUPT_MESSAGE` otherwise. No other checksums are verified; use `isValid`.
 * @example for (const batch of batches(bytes)) console.log(batch.baseOffset, batch.isValid());
 */
export function* batches(buffer: Buffer, start = 0, end = buffer.length): Generator<BatchView> {
  let at = start;
  for (let batch = batchAt(buffer, at, end); batch !== undefined; batch = batchAt(buffer, at, end)) {
    yield batch;
    at += batch.sizeInBytes;
  }
}

export function allBatches(buffer: Buffer): BatchView[] {
  let batch = batchAt(buffer, 0);
  if (batch === undefined) return [];
  // Start with an array literal, because there is usually just one batch. Pushing onto an empty array would make V8
  // allocate room for 17 elements.
  const found = [batch];
  for (let at = batch.sizeInBytes; ; at += batch.sizeInBytes) {
    batch = batchAt(buffer, at);
    if (batch === undefined) return found;
    found.push(batch);
  }
}

function batchAt(buffer: Buffer, at: number, end = buffer.length): BatchView | undefined {
  if (end - at < LOG_OVERHEAD_BYTES) return undefined;
  const length = readInt32(buffer, at + LENGTH);
  if (length < LEGACY_OVERHEAD_BYTES[0]) throw corrupt(at, `a length of ${length}`);
  if (end - at <= MAGIC) return undefined;
  const fault = frameFault(buffer, at);
  if (fault !== undefined) throw corrupt(at, fault);
  if (length > end - at - LOG_OVERHEAD_BYTES) return undefined;
  const offset = readInt64(buffer, at);
  if (!Number.isSafeInteger(offset)) throw corrupt(at, `invalid base offset ${buffer.readBigInt64BE(at)}`);
  const batch = new BatchView(buffer, at);
  if (!Number.isSafeInteger(batch.producerId)) {
    if (!batch.isValid()) throw corrupt(at, 'an invalid checksum');
    const exact = buffer.readBigInt64BE(at + PRODUCER_ID);
    throw new KafkaError('INVALID_RECORD', `the batch at byte ${at} has producer ID ${exact}, outside ±(2^53 − 1)`);
  }
  return batch;
}

/**
 * Validates the size and magic byte of the batch at position `at`. The buffer must hold at least 17 bytes from that
 * position. Returns a description of the problem, or undefined if there is none.
 */
export function frameFault(buffer: Buffer, at: number): string | undefined {
  const length = readInt32(buffer, at + LENGTH);
  const magic = readInt8(buffer, at + MAGIC);
  const smallest = magic === 2 ? BATCH_HEADER_BYTES - LOG_OVERHEAD_BYTES : LEGACY_OVERHEAD_BYTES[magic];
  if (length < LEGACY_OVERHEAD_BYTES[0]) return `a length of ${length}`;
  if (smallest === undefined) return `magic ${magic}`;
  if (length < smallest) return `a length of ${length}, below the minimum of ${smallest} for magic ${magic}`;
  return undefined;
}

function corrupt(at: number, what: string): KafkaError {
  return new KafkaError('CORRUPT_MESSAGE', `the batch at byte ${at} has ${what}`);
}

/**
 * Iterates over a batch's records, decompressing on the first read. Throws `INVALID_RECORD` for invalid bytes,
 * `MESSAGE_TOO_LARGE` above `maxDecompressedBytes`, and `UNSUPPORTED_COMPRESSION_TYPE`. Does not verify the checksum.
 * @example for (const { offset, value } of records(new BatchView(bytes))) console.log(offset, value);
 */
export function records(batch: BatchView, options: RecordsOptions = {}): Generator<Record> {
  const maxBytes = options.maxDecompressedBytes ?? DEFAULT_MAX_DECOMPRESSED_BYTES;
  return batch.magic < 2 ? legacyRecords(batch, maxBytes) : recordsIn(batch, () => recordBytes(batch, maxBytes));
}

/** The decompressed record bytes of a magic 2 batch. Throws the same errors as `records`. */
export function recordBytes(batch: BatchView, maxBytes = DEFAULT_MAX_DECOMPRESSED_BYTES): Buffer {
  return decompress(batch.compression, storedRecordBytes(batch), { maxBytes });
}

/** The record bytes of a magic 2 batch as they are stored, which may be compressed. */
export function storedRecordBytes({ buffer, start, sizeInBytes }: BatchView): Buffer {
  return buffer.subarray(start + BATCH_HEADER_BYTES, start + sizeInBytes);
}

/**
 * Like `records`, but only for a magic 2 batch. `open` is called when the first record is read, and must return the
 * batch's `recordBytes`. To skip the leading records, pass a smaller `count` and make `open` return only the bytes of
 * the last `count` records.
 * @param maxHeaders a record with more keeps them encoded, which is enough to write it again
 */
export function recordsIn(
  batch: BatchView,
  open: () => Buffer,
  count = batch.count,
  maxHeaders = Number.POSITIVE_INFINITY,
): Generator<Record> {
  const { buffer, start } = batch;
  const fixedTimestamp = batch.timestampType === 'LogAppendTime';
  const timestamp = fixedTimestamp ? batch.maxTimestamp : batch.baseTimestamp;
  const base = {
    offset: batch.baseOffset,
    timestamp,
    exactTimestamp: readExactTimestamp(buffer, start + (fixedTimestamp ? MAX_TIMESTAMP : BASE_TIMESTAMP), timestamp),
    sequence: batch.baseSequence,
    fixedTimestamp,
    maxHeaders,
  };
  return readRecords(open, count, base);
}

function* legacyRecords(batch: BatchView, maxBytes: number): Generator<Record> {
  yield* batch.legacyMessages(maxBytes);
}
