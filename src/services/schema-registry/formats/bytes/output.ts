import { copyBytes, copyString } from '../../../../../protocol/wire/copy.ts';

/** Thrown if an encoded or decoded value exceeds its size limit. */
export class ValueTooLargeError extends Error {
  override readonly name = 'ValueTooLargeError';
}

/** Below this length, a loop is faster than a native copy. */
const SHORT_BYTES = 64;
const MAX_VARINT_BYTES = 10;

/** A growable buffer that the values of one task are written to, one after another. */
export class Output {
  /** To write to it directly, call `reserve` first, which may replace it. */
  bytes: Buffer;
  /** The number of bytes written. Lower it to discard the last ones. */
  length = 0;
  /** The length that the current value must not exceed. */
  #limit = Number.POSITIVE_INFINITY;
  /** The lower of the limit and the capacity, so that a write needs only one check. */
  #stop: number;

  constructor(capacity = 64) {
    this.bytes = Buffer.alloc(capacity);
    this.#stop = capacity;
  }

  /** How many more bytes the current value may take. It is negative once the limit has been exceeded. */
  get bytesLeft(): number {
    return this.#limit - this.length;
  }

  /** Limits what is written from now on, because a few bytes can stand for billions of nulls or default values. */
  limitTo(bytes: number): void {
    this.#limit = this.length + bytes;
    this.#stop = Math.min(this.#limit, this.bytes.length);
  }

  /** A write may exceed the limit, which only the next one notices. So call this after the last write of a value. */
  checkLimit(): void {
    if (this.length > this.#limit) throw new ValueTooLargeError('the value exceeds its size limit');
  }

  /** Makes sure that `count` more bytes fit, and returns the buffer. */
  reserve(count: number): Buffer {
    if (this.length + count > this.#stop) this.#grow(count);
    return this.bytes;
  }

  #grow(count: number): void {
    this.checkLimit();
    const needed = this.length + count;
    if (needed <= this.bytes.length) return;

    const grown = Buffer.alloc(Math.max(needed, 2 * this.bytes.length));
    copyBytes(this.bytes, grown, 0, 0, this.length);
    this.bytes = grown;
    this.limitTo(this.bytesLeft);
  }

  byte(value: number): void {
    this.reserve(1)[this.length++] = value;
  }

  copy(source: Uint8Array, start = 0, end = source.length): void {
    const bytes = this.reserve(end - start);
    let to = this.length;
    this.length += end - start;
    if (end - start > SHORT_BYTES) bytes.set(new Uint8Array(source.buffer, source.byteOffset + start, end - start), to);
    else for (let at = start; at < end; at++) bytes[to++] = source[at]!;
  }

  ascii(text: string): void {
    const bytes = this.reserve(text.length);
    if (text.length > SHORT_BYTES) copyString(bytes, text, this.length, 'latin1');
    else for (let at = 0; at < text.length; at++) bytes[this.length + at] = text.charCodeAt(at);
    this.length += text.length;
  }

  /** Writes a little-endian IEEE 754 number. */
  float(value: number, kind: 'float' | 'double'): void {
    const bytes = this.reserve(8);
    this.length = kind === 'float' ? bytes.writeFloatLE(value, this.length) : bytes.writeDoubleLE(value, this.length);
  }

  /** Writes a safe integer that is not negative. */
  varint(value: number): void {
    const bytes = this.reserve(MAX_VARINT_BYTES);
    let to = this.length;
    let rest = value;
    for (; rest > 0x7fff_ffff; rest = Math.floor(rest / 128)) bytes[to++] = rest | 0x80;
    let low = rest | 0;
    for (; low > 0x7f; low >>= 7) bytes[to++] = low | 0x80;
    bytes[to] = low;
    this.length = to + 1;
  }

  /** Writes the lowest 64 bits of an integer, in two's complement. */
  bigVarint(value: bigint): void {
    let rest = BigInt.asUintN(64, value);
    for (; rest > Number.MAX_SAFE_INTEGER; rest >>= 7n) this.byte(Number(rest & 0x7fn) | 0x80);
    this.varint(Number(rest));
  }

  /** Writes an Avro long, which is also a Protobuf sint64. */
  zigzag(value: number | bigint): void {
    if (typeof value === 'number' && Math.abs(value) < 2 ** 52) this.varint(value < 0 ? -2 * value - 1 : 2 * value);
    else this.bigVarint((BigInt(value) << 1n) ^ (BigInt(value) >> 63n));
  }
}
