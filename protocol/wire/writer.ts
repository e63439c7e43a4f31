import { copyBytes, copyString } from './copy.ts';
import { EncodeError, StringTooLong, TooManyElements } from './decode-error.ts';
import { writeInt16, writeInt32, writeInt64 } from './integers.ts';
import { inMemory, type MessagePart } from './message-part.ts';
import { UUID_BYTES, writeUuid } from './uuid-text.ts';

/**
 * Byte arrays below this size are copied into the output. Larger ones are not copied; they become separate parts of the
 * message.
 */
const COPY_BELOW_BYTES = 1024;
/**
 * Once a chunk reaches this size, the writer starts a new chunk instead of growing it, because copying so much data
 * would be slow.
 */
const MAX_CHUNK_BYTES = 64 * 1024;
/**
 * Stands for "no limit". The value is larger than the element count of any message, but still small enough for V8 to
 * store as a small integer (Smi).
 */
const UNLIMITED = 2 ** 30 - 1;
/**
 * The number of string bytes that count as one array element. A response with many megabytes of strings is therefore
 * encoded incrementally, like one with many elements, and does not block the event loop.
 */
const STRING_BYTES_PER_ELEMENT = 512;

const TWO_63 = 2 ** 63;

/**
 * Writes Kafka's primitive types into a list of parts. Large byte arrays are referenced, so fetched records go from log
 * to socket without being copied.
 * @example
 * const writer = new Writer();
 * writer.int32(42);
 * const bytes = writer.toBuffer();
 */
export class Writer {
  #chunk: Buffer;
  #start = 0;
  #position = 0;
  #finished: MessagePart[] = [];
  #finishedBytes = 0;
  /** @internal How many more array elements may be written before `TooManyElements` is thrown. */
  elementsLeft = UNLIMITED;
  /** @internal How many more bytes of error messages may be written. Later ones become null. */
  messageBytesLeft = UNLIMITED;
  /** @internal The part of `size` that is records. */
  recordBytes = 0;

  constructor(initialBytes = 256) {
    this.#chunk = Buffer.allocUnsafe(initialBytes);
  }

  /** The number of bytes written so far. */
  get size(): number {
    return this.#finishedBytes + this.#position - this.#start;
  }

  /** Returns everything that has been written, as an ordered list of parts. Do not use the writer afterwards. */
  parts(): MessagePart[] {
    if (this.#finished.length === 0 && this.#position === this.#chunk.length) return [this.#chunk];
    this.#cut();
    return this.#finished;
  }

  /** Like `parts`, but throws `EncodeError` if a part is a file region. */
  buffers(): Buffer[] {
    return inMemory(this.parts());
  }

  /** Returns everything that has been written, as a single buffer. Do not use the writer afterwards. */
  toBuffer(): Buffer {
    const buffers = this.buffers();
    return buffers.length === 1 ? buffers[0]! : Buffer.concat(buffers);
  }

  #cut(): void {
    if (this.#position > this.#start) {
      const isWhole = this.#start === 0 && this.#position === this.#chunk.length;
      this.#finished.push(isWhole ? this.#chunk : this.#chunk.subarray(this.#start, this.#position));
      this.#finishedBytes += this.#position - this.#start;
      this.#start = this.#position;
    }
  }

  /** Reserves `size` bytes in the current chunk and returns their position. */
  #reserve(size: number): number {
    const at = this.#position;
    if (at + size > this.#chunk.length) {
      const isLarge = this.#chunk.length >= MAX_CHUNK_BYTES;
      if (this.#finished.length === 0 && !isLarge) {
        const grown = Buffer.allocUnsafe(Math.max(this.#chunk.length * 2, at + size));
        copyBytes(this.#chunk, grown, 0, 0, at);
        this.#chunk = grown;
      } else {
        this.#cut();
        this.#chunk = Buffer.allocUnsafe(Math.max(isLarge ? MAX_CHUNK_BYTES : 1024, size));
        this.#start = 0;
        this.#position = size;
        return 0;
      }
    }
    this.#position = at + size;
    return at;
  }

  bool(value: boolean): void {
    const at = this.#reserve(1);
    this.#chunk[at] = value ? 1 : 0;
  }
  int8(value: number): void {
    if (value !== (value << 24) >> 24) throw invalidValue('int8', value);
    const at = this.#reserve(1);
    this.#chunk[at] = value;
  }
  uint8(value: number): void {
    if (value !== (value & 0xff)) throw invalidValue('uint8', value);
    const at = this.#reserve(1);
    this.#chunk[at] = value;
  }
  int16(value: number): void {
    if (value !== (value << 16) >> 16) throw invalidValue('int16', value);
    const at = this.#reserve(2);
    writeInt16(this.#chunk, value, at);
  }
  uint16(value: number): void {
    if (value !== (value & 0xffff)) throw invalidValue('uint16', value);
    const at = this.#reserve(2);
    writeInt16(this.#chunk, value, at);
  }
  int32(value: number): void {
    if (value !== (value | 0)) throw invalidValue('int32', value);
    const at = this.#reserve(4);
    writeInt32(this.#chunk, value, at);
  }
  uint32(value: number): void {
    if (value !== value >>> 0) throw invalidValue('uint32', value);
    const at = this.#reserve(4);
    writeInt32(this.#chunk, value, at);
  }
  float64(value: number): void {
    const at = this.#reserve(8);
    this.#chunk.writeDoubleBE(value, at);
  }
  int64bits(value: bigint): void {
    const at = this.#reserve(8);
    this.#chunk.writeBigInt64BE(value, at);
  }
  /** Writes an int64. A double cannot represent the int64 maximum exactly, so the value 2^63 is written as 2^63 − 1. */
  int64(value: number): void {
    if (!Number.isInteger(value) || Math.abs(value) > TWO_63) throw invalidValue('int64', value);
    const at = this.#reserve(8);
    writeInt64(this.#chunk, value, at);
  }

  uvarint(value: number): void {
    let at = this.#reserve(uvarintSize(value));
    const chunk = this.#chunk;
    while (value > 0x7f) {
      chunk[at++] = (value & 0x7f) | 0x80;
      value >>>= 7;
    }
    chunk[at] = value;
  }

  /** A 32-bit zigzag varint, as used in records. */
  varint(value: number): void {
    this.uvarint(((value << 1) ^ (value >> 31)) >>> 0);
  }

  /** A 64-bit zigzag varint. */
  varlong(value: number | bigint): void {
    if (typeof value === 'number' && value >= -0x40000000 && value <= 0x3fffffff) {
      this.varint(value);
      return;
    }
    const exact = BigInt(value);
    let bits = BigInt.asUintN(64, (exact << 1n) ^ (exact >> 63n));
    while (bits > 0x7fn) {
      this.uint8(Number(bits & 0x7fn) | 0x80);
      bits >>= 7n;
    }
    this.uint8(Number(bits));
  }

  uuid(value: string): void {
    const at = this.#reserve(UUID_BYTES);
    if (!writeUuid(this.#chunk, value, at)) {
      throw new EncodeError(`${JSON.stringify(value)} is not a UUID of 22 base64url characters`);
    }
  }

  /**
   * Writes bytes without a length prefix. Small buffers are copied into the output, whereas large buffers are added by
   * reference.
   */
  raw(value: Buffer): void {
    if (value.length >= COPY_BELOW_BYTES) {
      this.#appendPart(value);
    } else {
      const at = this.#reserve(value.length);
      this.#chunk.set(value, at);
    }
  }

  /** @internal Copies a range of bytes into the output, however long it is. */
  copy(source: Buffer, start: number, end: number): void {
    const at = this.#reserve(end - start);
    copyBytes(source, this.#chunk, at, start, end);
  }

  #appendPart(part: MessagePart): void {
    this.#cut();
    this.#finished.push(part);
    this.#finishedBytes += part.length;
  }

  string(value: string, compact: boolean): void {
    const size = Buffer.byteLength(value);
    if (size > 0x7fff) throw new StringTooLong(`string of ${size} bytes exceeds the limit of 32767`);
    if (size >= STRING_BYTES_PER_ELEMENT) this.#count(Math.floor(size / STRING_BYTES_PER_ELEMENT));
    if (compact) this.uvarint(size + 1);
    else this.int16(size);
    const at = this.#reserve(size);
    copyString(this.#chunk, value, at);
  }

  /**
   * @internal Writes a human-readable message, and truncates it if it exceeds the protocol's string limit. That can
   * happen when the message quotes an ID that itself has the maximum length.
   */
  text(value: string, compact: boolean): void {
    // 10,000 UTF-16 code units are always within the limit, because each takes at most 3 bytes in UTF-8.
    this.string(Buffer.byteLength(value) > 0x7fff ? `${value.slice(0, 10_000)}...` : value, compact);
  }

  /** @internal Like `text`, for a nullable error message. */
  errorMessage(value: string, compact: boolean): void {
    if (this.messageBytesLeft <= 0 && value !== '') {
      this.nullString(compact);
      return;
    }
    this.messageBytesLeft -= Buffer.byteLength(value);
    this.text(value, compact);
  }

  bytes(value: Buffer | readonly MessagePart[], compact: boolean): void {
    this.#bytesLength(sizeOf(value), compact);
    if (!isParts(value)) {
      this.raw(value);
      return;
    }
    for (const part of value) {
      if (Buffer.isBuffer(part)) this.raw(part);
      else this.#appendPart(part);
    }
  }

  records(value: Buffer | readonly MessagePart[], compact: boolean): void {
    this.recordBytes += sizeOf(value);
    this.bytes(value, compact);
  }

  #bytesLength(size: number, compact: boolean): void {
    if (compact) this.uvarint(size + 1);
    else this.int32(size);
  }

  #count(elements: number): void {
    this.elementsLeft -= elements;
    if (this.elementsLeft < 0) throw new TooManyElements('too many array elements in one message');
  }

  arrayLength(length: number, compact: boolean): void {
    this.#count(length);
    if (compact) this.uvarint(length + 1);
    else this.int32(length);
  }

  nullString(compact: boolean): void {
    if (compact) this.uvarint(0);
    else this.int16(-1);
  }

  /** Writes the null value for a field of type bytes, records or array. */
  nullBytes(compact: boolean): void {
    if (compact) this.uvarint(0);
    else this.int32(-1);
  }

  /** Writes a tagged section: the field count, then each field's tag, size and data, in the given order. */
  taggedFields(fields: readonly { readonly tag: number; readonly data: Buffer }[]): void {
    this.uvarint(fields.length);
    for (const { tag, data } of fields) {
      this.uvarint(tag);
      this.uvarint(data.length);
      this.raw(data);
    }
  }

  /**
   * @internal Writes `value` into a separate buffer. Tagged fields need this, because their size precedes their data.
   */
  detached<T>(write: (writer: Writer, value: T) => void, value: T): Buffer {
    const writer = new Writer(64);
    write(writer, value);
    return writer.toBuffer();
  }
}

function invalidValue(kind: string, value: number): EncodeError {
  return new EncodeError(`${value} is not a valid ${kind}`);
}

/** Returns the number of bytes needed to encode an unsigned 32-bit integer as a varint. */
export function uvarintSize(value: number): number {
  if (value < 0x80) return 1;
  if (value < 0x4000) return 2;
  if (value < 0x200000) return 3;
  if (value < 0x10000000) return 4;
  return 5;
}

function isParts(value: Buffer | readonly MessagePart[]): value is readonly MessagePart[] {
  return Array.isArray(value);
}

function sizeOf(value: Buffer | readonly MessagePart[]): number {
  if (!isParts(value)) return value.length;
  let size = 0;
  for (const part of value) size += part.length;
  return size;
}
