import { isUtf8 } from 'node:buffer';
import { KafkaError } from '../errors.ts';
import { BATCH_HEADER_BYTES, type BatchView, type RecordHeader } from './batch.ts';

/**
 * Iterates over the records in a magic 2 batch without allocating an object per record. It validates sizes and lengths
 * like `readRecords`, but is several times faster.
 */
export class RecordCursor {
  /** The current record's index in the batch; −1 before the first `next`. */
  index = -1;
  /** The current record's offset, relative to the batch's base offset. */
  offsetDelta = 0;
  /**
   * The current record's timestamp, relative to the batch's base timestamp. It is `Infinity` if the delta is outside
   * ±2^52.
   */
  timestampDelta = 0;
  hasKey = false;
  /** The start position of the current record, including its size prefix. */
  start: number;
  /** The position just after the current record. */
  end: number;
  #keyStart = 0;
  #keyEnd = 0;
  #headersAt = 0;
  /** The position just after the varint that `#finishVarint` has read. */
  #varintEnd = 0;
  readonly #bytes: Buffer;
  readonly #limit: number;
  readonly #count: number;
  readonly #baseTimestamp: number | bigint;

  /**
   * @param batch a magic 2 batch
   * @param body the batch's decompressed records; omit it for an uncompressed batch
   */
  constructor(batch: BatchView, body?: Buffer) {
    this.#bytes = body ?? batch.buffer;
    this.end = body === undefined ? batch.start + BATCH_HEADER_BYTES : 0;
    this.start = this.end;
    this.#limit = body?.length ?? batch.start + batch.sizeInBytes;
    this.#count = batch.count;
    if (this.#count < 0) throw malformed(`${this.#count} records`);
    const { baseTimestamp } = batch;
    this.#baseTimestamp = Number.isSafeInteger(baseTimestamp) ? baseTimestamp : batch.exactBaseTimestamp;
  }

  /**
   * Advances to the next record. Returns false after the last record. Throws `INVALID_RECORD` if a record is malformed,
   * or if the batch ends too early or has bytes left over.
   */
  next(): boolean {
    const bytes = this.#bytes;
    this.start = this.end;
    this.index++;
    if (this.index === this.#count) {
      if (this.end !== this.#limit) throw this.#fault(`${this.#limit - this.end} bytes follow the last record`);
      return false;
    }

    // It is harmless if this code reads a few bytes past the end of the record, because the record's bounds are checked
    // before its fields are used. This is the hot path for Produce requests, so the common case of a one-byte varint is
    // handled inline.
    let at = this.start;
    let field = bytes[at++]!;
    if (field >= 0x80) {
      field = this.#finishVarint(field, at);
      at = this.#varintEnd;
    }
    const size = field >>> 1;
    const end = at + size;
    if (isNegative(field) || end > this.#limit) throw this.#fault('it does not fit into the batch');
    this.end = end;

    at++; // Skip the record attributes, which Kafka does not use.
    field = bytes[at++]!;
    if (field < 0x80) this.timestampDelta = signed(field);
    else {
      this.timestampDelta = varlong(bytes, at - 1);
      at = skipVarint(bytes, at);
    }

    field = bytes[at++]!;
    if (field >= 0x80) {
      field = this.#finishVarint(field, at);
      at = this.#varintEnd;
    }
    this.offsetDelta = signed(field);

    field = bytes[at++]!;
    if (field >= 0x80) {
      field = this.#finishVarint(field, at);
      at = this.#varintEnd;
    }
    // Any negative key length means that the key is null.
    this.hasKey = !isNegative(field);
    this.#keyStart = at;
    if (this.hasKey) at += field >>> 1;
    this.#keyEnd = at;
    if (at >= end) throw this.#fault('its key does not fit');

    field = bytes[at++]!;
    if (field >= 0x80) {
      field = this.#finishVarint(field, at);
      at = this.#varintEnd;
    }
    if (!isNegative(field)) at += field >>> 1;
    if (at >= end) throw this.#fault('its value does not fit');

    this.#headersAt = at;
    at = bytes[at] === 0 ? at + 1 : skipHeaders(bytes, at, end);
    if (at !== end) throw this.#fault(`its fields do not match its declared size of ${size} bytes`);
    return true;
  }

  /**
   * The number of objects that decoding the current record would allocate: one for the record and one for each header.
   */
  get objects(): number {
    return 1 + (uvarint(this.#bytes, this.#headersAt) >>> 1);
  }

  /** The size in bytes of the current record's longest header key. */
  get longestHeaderKey(): number {
    const bytes = this.#bytes;
    let longest = 0;
    for (let at = skipVarint(bytes, this.#headersAt); at < this.end;) {
      const keyBytes = uvarint(bytes, at) >>> 1;
      longest = Math.max(longest, keyBytes);
      at = skipVarint(bytes, at) + keyBytes;
      const value = uvarint(bytes, at);
      at = skipVarint(bytes, at) + (isNegative(value) ? 0 : value >>> 1);
    }
    return longest;
  }

  /** Whether all header keys of the current record are valid UTF-8. */
  get hasUtf8HeaderKeys(): boolean {
    const bytes = this.#bytes;
    for (let at = skipVarint(bytes, this.#headersAt); at < this.end;) {
      const start = skipVarint(bytes, at);
      at = start + (uvarint(bytes, at) >>> 1);
      // Most keys are short and ASCII, which takes less time to find out than a call of `isUtf8`.
      let ascii = start;
      while (ascii < at && ascii < start + 64 && bytes[ascii]! < 0x80) ascii++;
      if (ascii < at && !isUtf8(bytes.subarray(start, at))) return false;
      const value = uvarint(bytes, at);
      at = skipVarint(bytes, at) + (isNegative(value) ? 0 : value >>> 1);
    }
    return true;
  }

  /** Whether the current record has a header with one of these keys. */
  hasHeader(keys: readonly Buffer[]): boolean {
    const bytes = this.#bytes;
    for (let at = skipVarint(bytes, this.#headersAt); at < this.end;) {
      const keyBytes = uvarint(bytes, at) >>> 1;
      at = skipVarint(bytes, at);
      for (const key of keys) {
        if (key.length === keyBytes && isAt(key, bytes, at)) return true;
      }
      at += keyBytes;
      const value = uvarint(bytes, at);
      at = skipVarint(bytes, at) + (isNegative(value) ? 0 : value >>> 1);
    }
    return false;
  }

  /** Decodes only those headers of the current record that have one of these keys, and at most `maxCount` of them. */
  headersWith(keys: readonly Buffer[], maxCount: number): RecordHeader[] {
    const bytes = this.#bytes;
    const found: RecordHeader[] = [];
    for (let at = skipVarint(bytes, this.#headersAt); at < this.end && found.length < maxCount;) {
      const keyAt = skipVarint(bytes, at);
      const keyBytes = uvarint(bytes, at) >>> 1;
      const size = uvarint(bytes, keyAt + keyBytes);
      const valueAt = skipVarint(bytes, keyAt + keyBytes);
      at = valueAt + (isNegative(size) ? 0 : size >>> 1);
      for (const key of keys) {
        if (key.length !== keyBytes || !isAt(key, bytes, keyAt)) continue;
        found.push({ key: key.toString(), value: isNegative(size) ? null : bytes.subarray(valueAt, at) });
      }
    }
    return found;
  }

  /** @internal Whether the current record's key or value starts with one of these bytes. */
  hasDataStartingWith(firstBytes: readonly number[]): boolean {
    const bytes = this.#bytes;
    for (let at = skipVarint(bytes, this.offsetDeltaAt); at < this.#headersAt;) {
      const field = uvarint(bytes, at);
      const size = isNegative(field) ? 0 : field >>> 1;
      at = skipVarint(bytes, at);
      if (size > 0 && firstBytes.includes(bytes[at]!)) return true;
      at += size;
    }
    return false;
  }

  /** @internal Where the current record's key is, which is cheaper than a view of it. Empty if it has none. */
  get key(): { readonly bytes: Buffer; readonly start: number; readonly end: number } {
    return { bytes: this.#bytes, start: this.#keyStart, end: this.#keyEnd };
  }

  /** The range of the record's value, which is empty if the value is null. */
  get value(): { readonly bytes: Buffer; readonly start: number; readonly end: number } {
    return { bytes: this.#bytes, start: skipVarint(this.#bytes, this.#keyEnd), end: this.#headersAt };
  }

  /** @internal Whether the current record's value is null. */
  get isTombstone(): boolean {
    return isNegative(uvarint(this.#bytes, this.#keyEnd));
  }

  /** Whether the current record has any headers. */
  get hasHeaders(): boolean {
    return this.#bytes[this.#headersAt] !== 0;
  }

  /** @internal The position of the current record's offset delta, which follows its timestamp delta. */
  get offsetDeltaAt(): number {
    return skipVarint(this.#bytes, skipVarint(this.#bytes, this.start) + 1);
  }

  /** The current record's size, as given by its size prefix. */
  get sizeInBytes(): number {
    return this.end - skipVarint(this.#bytes, this.start);
  }

  /**
   * The current record's timestamp, as a bigint if it is outside ±(2^53 − 1). This is always the record's own
   * timestamp, even in a LogAppendTime batch, where the batch's timestamp applies to all records.
   */
  get timestamp(): number | bigint {
    if (typeof this.#baseTimestamp === 'number') {
      const timestamp = this.#baseTimestamp + this.timestampDelta;
      if (Number.isSafeInteger(timestamp)) return timestamp;
    }
    const exact = BigInt.asIntN(64, BigInt(this.#baseTimestamp) + this.#exactTimestampDelta());
    const nearest = Number(exact);
    return Number.isSafeInteger(nearest) ? nearest : exact;
  }

  /** Reads the rest of a varint, from position `start`, and returns its 32 bits. */
  #finishVarint(firstByte: number, start: number): number {
    let bits = firstByte & 0x7f;
    for (let at = start, shift = 7; shift <= 28; shift += 7) {
      const byte = this.#bytes[at++]!;
      bits |= (byte & 0x7f) << shift;
      if (byte < 0x80) {
        this.#varintEnd = at;
        return bits;
      }
    }
    throw malformed('a varint is longer than 5 bytes');
  }

  #exactTimestampDelta(): bigint {
    if (this.timestampDelta !== Number.POSITIVE_INFINITY) return BigInt(this.timestampDelta);
    let bits = 0n;
    // Skip the record's size prefix and attributes byte to reach the timestamp delta.
    let at = skipVarint(this.#bytes, this.start) + 1;
    for (let shift = 0n; ; shift += 7n) {
      const byte = this.#bytes[at++]!;
      bits |= BigInt(byte & 0x7f) << shift;
      if (byte < 0x80) break;
    }
    bits = BigInt.asUintN(64, bits);
    return BigInt.asIntN(64, (bits >> 1n) ^ -(bits & 1n));
  }

  #fault(what: string): KafkaError {
    return malformed(`record ${Math.min(this.index, this.#count - 1)} of ${this.#count}: ${what}`);
  }
}

function malformed(what: string): KafkaError {
  return new KafkaError('INVALID_RECORD', `malformed record: ${what}`);
}

/** For short keys, this loop is several times faster than `Buffer.compare`. */
function isAt(key: Buffer, bytes: Buffer, at: number): boolean {
  for (let i = 0; i < key.length; i++) if (key[i] !== bytes[at + i]) return false;
  return true;
}

/** Whether this zigzag-encoded value is negative. */
function isNegative(unsigned: number): boolean {
  return (unsigned & 1) !== 0;
}

function signed(unsigned: number): number {
  return (unsigned >>> 1) ^ -(unsigned & 1);
}

/** Reads an unsigned varint of up to five bytes. The common one- and two-byte cases are unrolled for speed. */
function uvarint(bytes: Buffer, start: number): number {
  const first = bytes[start]!;
  if (first < 0x80) return first;
  const second = bytes[start + 1]!;
  return second < 0x80 ? (first & 0x7f) | (second << 7) : longUvarint(bytes, start);
}

function longUvarint(bytes: Buffer, start: number): number {
  let value = 0;
  for (let at = start, shift = 0; shift <= 28; shift += 7) {
    const byte = bytes[at++]!;
    value |= (byte & 0x7f) << shift;
    if (byte < 0x80) return value >>> 0;
  }
  throw malformed('a varint is longer than 5 bytes');
}

/** Reads a zigzag varint of two to ten bytes. Returns `Infinity` for values outside ±2^52. */
function varlong(bytes: Buffer, start: number): number {
  return bytes[start + 1]! < 0x80 ? signed(uvarint(bytes, start)) : longVarlong(bytes, start);
}

function longVarlong(bytes: Buffer, start: number): number {
  let value = 0;
  let factor = 1;
  for (let at = start; at < start + 10; at++) {
    const byte = bytes[at]!;
    value += (byte & 0x7f) * factor;
    if (byte < 0x80) {
      if (value >= 2 ** 53) return Number.POSITIVE_INFINITY;
      return value % 2 === 0 ? value / 2 : -(value + 1) / 2;
    }
    factor *= 0x80;
  }
  throw malformed('a varint is longer than 10 bytes');
}

/** Returns the position just after the end of a varint. `start` may point to any byte of that varint. */
function skipVarint(bytes: Buffer, start: number): number {
  if (bytes[start]! < 0x80) return start + 1;
  return bytes[start + 1]! < 0x80 ? start + 2 : skipLongVarint(bytes, start + 2);
}

function skipLongVarint(bytes: Buffer, start: number): number {
  let last = start;
  while (bytes[last]! >= 0x80) last++;
  return last + 1;
}

/** Skips a record's headers and returns the position just after them. `start` is the position of the header count. */
function skipHeaders(bytes: Buffer, start: number, end: number): number {
  const count = uvarint(bytes, start);
  if (isNegative(count)) throw malformed('a negative number of headers');
  let at = skipVarint(bytes, start);
  for (let left = count >>> 1; left > 0; left--) {
    const key = uvarint(bytes, at);
    if (isNegative(key)) throw malformed('a header without a key');
    at = skipVarint(bytes, at) + (key >>> 1);
    const value = uvarint(bytes, at);
    at = skipVarint(bytes, at) + (isNegative(value) ? 0 : value >>> 1);
    if (at > end) throw malformed('headers do not fit into their record');
  }
  return at;
}
