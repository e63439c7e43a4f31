/** Reads and writes the (uncompressed) records in a magic 2 batch. */
import { KafkaError } from '../errors.ts';
import { DecodeError } from '../wire/decode-error.ts';
import { Reader } from '../wire/reader.ts';
import type { Writer } from '../wire/writer.ts';
import { uvarintSize } from '../wire/writer.ts';
import { incrementSequence, NO_SEQUENCE, type Record, type RecordHeader } from './record.ts';

/** The batch-level base values that record deltas are added to. */
export interface RecordBase {
  readonly offset: number;
  readonly timestamp: number;
  /** The exact base timestamp, or null if `timestamp` is already exact. See `Record.exactTimestamp`. */
  readonly exactTimestamp: bigint | null;
  readonly sequence: number;
  /** Whether all records have the batch's timestamp, as they do with LogAppendTime. */
  readonly fixedTimestamp: boolean;
  /** A record with more headers has `encodedHeaders` instead. */
  readonly maxHeaders: number;
}

const NO_HEADERS: readonly RecordHeader[] = Object.freeze([]);

/**
 * Reads `count` records from the bytes that `open` returns. `open` is called when the first record is read. Throws
 * `INVALID_RECORD` if the bytes end before the last record does, or if any bytes are left over.
 */
export function* readRecords(open: () => Buffer, count: number, base: RecordBase): Generator<Record> {
  if (count < 0) {
    throw new KafkaError('INVALID_RECORD', `the batch at offset ${base.offset} has a negative record count (${count})`);
  }
  if (count === 0) return;
  const reader = new Reader(open());
  for (let i = 0; i < count; i++) {
    let record: Record;
    try {
      record = readRecord(reader, base);
    } catch (failure) {
      if (!(failure instanceof DecodeError)) throw failure;
      const message = `record ${i} of ${count} in the batch at offset ${base.offset}: ${failure.message}`;
      throw new KafkaError('INVALID_RECORD', message, { cause: failure });
    }
    yield record;
  }
  if (reader.remaining > 0) {
    throw new KafkaError(
      'INVALID_RECORD',
      `${reader.remaining} bytes follow the ${count} records of the batch at offset ${base.offset}`,
    );
  }
}

function readRecord(reader: Reader, base: RecordBase): Record {
  const size = reader.varint();
  if (size < 0 || size > reader.remaining) {
    throw new DecodeError(
      `invalid record size ${size} before byte ${reader.position}: ${reader.remaining} bytes remain`,
    );
  }

  const end = reader.position + size;
  reader.int8(); // Skip the record attributes, which Kafka does not use.
  const delta = readTimestampDelta(reader);
  const offsetDelta = reader.varint();
  const key = nullableBytes(reader);
  const value = nullableBytes(reader);
  const headersAt = reader.position;
  const headers = readHeaders(reader, end, base.maxHeaders);
  if (reader.position !== end) {
    throw new DecodeError(`record of ${size} bytes has ${size + reader.position - end} bytes of fields`);
  }

  let { timestamp, exactTimestamp } = base;
  if (!base.fixedTimestamp) {
    if (typeof delta === 'number' && exactTimestamp === null) timestamp += delta;
    // Fall back to bigint arithmetic only if precision may have been lost. If the sum of the base timestamp and the
    // delta is a safe integer, it is exact.
    if (typeof delta === 'bigint' || exactTimestamp !== null || !Number.isSafeInteger(timestamp)) {
      const exact = BigInt.asIntN(64, (base.exactTimestamp ?? BigInt(base.timestamp)) + BigInt(delta));
      timestamp = Number(exact);
      exactTimestamp = Number.isSafeInteger(timestamp) ? null : exact;
    }
  }

  const record = {
    offset: base.offset + offsetDelta,
    timestamp,
    exactTimestamp,
    key,
    value,
    headers: headers ?? NO_HEADERS,
    sequence: base.sequence >= 0 ? incrementSequence(base.sequence, offsetDelta) : NO_SEQUENCE,
  };
  return headers === undefined ? { ...record, encodedHeaders: reader.buffer.subarray(headersAt, end) } : record;
}

/**
 * Reads a record's timestamp delta. Returns a number if the varint is at most four bytes long, which is the usual case,
 * and a bigint otherwise.
 */
function readTimestampDelta(reader: Reader): number | bigint {
  const { buffer, end } = reader;
  let at = reader.position;
  let bits = 0;
  for (let shift = 0; shift < 28 && at < end; shift += 7) {
    const byte = buffer[at++]!;
    bits |= (byte & 0x7f) << shift;
    if (byte < 0x80) {
      reader.position = at;
      return (bits >>> 1) ^ -(bits & 1);
    }
  }
  return reader.varlongBits();
}

/** Reads a length-prefixed byte array. As in Kafka, any negative length means null. */
function nullableBytes(reader: Reader): Buffer | null {
  const size = reader.varint();
  return size < 0 ? null : reader.slice(size);
}

/** Skips the headers, and returns undefined, if there are more than `max`. */
function readHeaders(reader: Reader, end: number, max: number): readonly RecordHeader[] | undefined {
  const count = reader.varint();
  if (count === 0) return NO_HEADERS;
  // Each header takes at least two bytes, which limits how many can fit in the rest of the record.
  if (count < 0 || count > (end - reader.position) / 2) {
    throw new DecodeError(
      `invalid header count ${count} before byte ${reader.position}: ${end - reader.position} bytes remain`,
    );
  }
  if (count > max) {
    reader.position = end;
    return undefined;
  }
  const headers: RecordHeader[] = [];
  for (let i = 0; i < count; i++) {
    headers.push({ key: reader.utf8(reader.varint()), value: nullableBytes(reader) });
  }
  return headers;
}

/**
 * A record's fields as they are stored in a batch, with the offset and timestamp given as deltas from the batch's base
 * values.
 */
export interface RecordFields {
  readonly timestampDelta: number | bigint;
  readonly offsetDelta: number;
  readonly key: Buffer | null;
  readonly value: Buffer | null;
  readonly headers: readonly RecordHeader[];
  /** Written instead of `headers`. */
  readonly encodedHeaders?: Buffer | undefined;
}

export function writeRecord(writer: Writer, record: RecordFields): void {
  writer.varint(recordSize(record));
  writer.int8(0);
  writer.varlong(record.timestampDelta);
  writer.varint(record.offsetDelta);
  writeNullable(writer, record.key);
  writeNullable(writer, record.value);
  if (record.encodedHeaders !== undefined) return void writer.raw(record.encodedHeaders);
  writer.varint(record.headers.length);
  for (const { key, value } of record.headers) {
    const keyBytes = Buffer.from(key);
    writer.varint(keyBytes.length);
    writer.raw(keyBytes);
    writeNullable(writer, value);
  }
}

function writeNullable(writer: Writer, bytes: Buffer | null): void {
  writer.varint(bytes === null ? -1 : bytes.length);
  if (bytes !== null) writer.raw(bytes);
}

/** The size of a record without its length prefix. */
function recordSize({ timestampDelta, offsetDelta, key, value, headers, encodedHeaders }: RecordFields): number {
  let size = 1 + varlongSize(timestampDelta) + varintSize(offsetDelta) + nullableSize(key) + nullableSize(value);
  if (encodedHeaders !== undefined) return size + encodedHeaders.length;
  size += varintSize(headers.length);
  for (const header of headers) {
    const keyBytes = Buffer.byteLength(header.key);
    size += varintSize(keyBytes) + keyBytes + nullableSize(header.value);
  }
  return size;
}

function nullableSize(bytes: Buffer | null): number {
  return bytes === null ? 1 : varintSize(bytes.length) + bytes.length;
}

export function varintSize(value: number): number {
  return uvarintSize(((value << 1) ^ (value >> 31)) >>> 0);
}

export function varlongSize(value: number | bigint): number {
  if (typeof value === 'number' && value >= -0x40000000 && value <= 0x3fffffff) return varintSize(value);
  const exact = BigInt(value);
  let bits = BigInt.asUintN(64, (exact << 1n) ^ (exact >> 63n));
  let size = 1;
  for (; bits > 0x7fn; bits >>= 7n) size++;
  return size;
}
