import { DecodeError, TooManyElements } from './decode-error.ts';
import { readInt8, readInt16, readInt32, readInt64, readUint32 } from './integers.ts';
import type { NameCache } from './name-cache.ts';

/**
 * The maximum number of array elements and tagged fields per reader, far above any real request. Without this limit, a
 * 100 MB frame full of empty strings takes 3 GB and tens of seconds to decode. Kafka applies its limit per array.
 */
export const MAX_ELEMENTS = 1_000_000;
/** Kafka's limit for one tagged field section. */
const MAX_TAGGED_FIELDS = 10_000;
/**
 * The limit per reader. An unknown tagged field takes two bytes, but an object and a buffer once it is decoded, and
 * incremental decoding cannot pause between them.
 */
const MAX_UNKNOWN_TAGS = 100_000;
/**
 * The number of string bytes that count as one array element toward the element limit. Counting strings this way means
 * that a request with many megabytes of strings is decoded incrementally, like one with many elements, and does not
 * block the event loop.
 */
const STRING_BYTES_PER_ELEMENT = 2048;
/**
 * These limits protect against hash collision attacks. At most about 500 of the IDs below `SMALL_IDS` can fall into the
 * same bucket of a map. There is no such bound for larger IDs, so a message may contain at most 500 distinct large IDs.
 */
const SMALL_IDS = 2 ** 17;
const MAX_LARGE_IDS = 500;
/**
 * How much incremental decoding reads before it yields at the next array element. Steps are measured in bytes, because
 * a few elements can hold megabytes of strings, tagged fields or nested arrays.
 */
const STEP_BYTES = 2048;

/**
 * Reads Kafka's primitive types from a buffer, forward only. Checks that the bytes exist before it reads or allocates
 * anything, and throws `DecodeError` otherwise. Returned buffers are views, not copies.
 * @example const frameSize = new Reader(bytes).int32();
 */
export class Reader {
  readonly buffer: Buffer;
  position: number;
  /** The end position, exclusive. */
  readonly end: number;
  /** @internal How many more array elements and tagged fields may be read before `TooManyElements` is thrown. */
  elementsLeft = MAX_ELEMENTS;
  /** @internal How many more unknown tagged fields may be read. */
  unknownTagsLeft = MAX_UNKNOWN_TAGS;
  /** @internal Describes the first value that exceeded a limit of `request-limits.ts`. */
  violation: string | undefined;
  readonly #names: NameCache | undefined;
  #idCount = 0;
  #stepEnd = 0;
  #largeIds: Set<number> | undefined;

  constructor(buffer: Buffer, position?: number, end?: number);
  /** @internal `names` caches decoded strings and UUIDs. */
  constructor(buffer: Buffer, position: number | undefined, end: number | undefined, names: NameCache | undefined);
  constructor(buffer: Buffer, position = 0, end = buffer.length, names?: NameCache) {
    this.buffer = buffer;
    this.position = position;
    this.end = end;
    this.#names = names;
  }

  get remaining(): number {
    return this.end - this.position;
  }

  /** @internal Whether incremental decoding should yield now. If so, the next step begins here. */
  endsStep(): boolean {
    if (this.position < this.#stepEnd) return false;
    this.#stepEnd = this.position + STEP_BYTES;
    return true;
  }

  /** Advances by `size` bytes and returns their start position. */
  #take(size: number): number {
    const at = this.position;
    if (size > this.end - at) {
      throw new DecodeError(`${size} bytes needed at byte ${at}, but only ${this.end - at} remain`);
    }
    this.position = at + size;
    return at;
  }

  bool(): boolean {
    return this.buffer[this.#take(1)] !== 0;
  }
  int8(): number {
    return readInt8(this.buffer, this.#take(1));
  }
  uint8(): number {
    return this.buffer[this.#take(1)]!;
  }
  int16(): number {
    return readInt16(this.buffer, this.#take(2));
  }
  uint16(): number {
    return readInt16(this.buffer, this.#take(2)) & 0xffff;
  }
  int32(): number {
    return readInt32(this.buffer, this.#take(4));
  }
  uint32(): number {
    return readUint32(this.buffer, this.#take(4));
  }
  float64(): number {
    return this.buffer.readDoubleBE(this.#take(8));
  }
  int64bits(): bigint {
    return this.buffer.readBigInt64BE(this.#take(8));
  }
  /** Reads an int64, rounded to the nearest double (ADR 0001). */
  int64(): number {
    return readInt64(this.buffer, this.#take(8));
  }

  /** An unsigned varint of at most 32 bits. */
  uvarint(): number {
    const { buffer, end } = this;
    let at = this.position;
    let value = 0;
    for (let shift = 0; shift <= 28; shift += 7) {
      if (at >= end) throw new DecodeError(`varint at byte ${this.position} runs past the end`);
      const byte = buffer[at++]!;
      value |= (byte & 0x7f) << shift;
      if (byte < 0x80) {
        this.position = at;
        return value >>> 0;
      }
    }
    throw new DecodeError(`varint at byte ${this.position} is longer than 5 bytes`);
  }

  /** A 32-bit zigzag varint, as used in records. */
  varint(): number {
    const value = this.uvarint();
    return (value >>> 1) ^ -(value & 1);
  }

  /** A 64-bit zigzag varint whose value must be a safe integer. */
  varlong(): number {
    const { buffer, end } = this;
    const start = this.position;
    let at = start;
    // Nearly all timestamp and offset deltas are below 2^28 and take this fast path.
    let small = 0;
    for (let shift = 0; shift < 28; shift += 7) {
      if (at >= end) throw new DecodeError(`varlong at byte ${start} runs past the end`);
      const byte = buffer[at++]!;
      small |= (byte & 0x7f) << shift;
      if (byte < 0x80) {
        this.position = at;
        return (small >>> 1) ^ -(small & 1);
      }
    }
    const value = this.varlongBits();
    const number = Number(value);
    if (!Number.isSafeInteger(number)) {
      throw new DecodeError(`varlong at byte ${start} is ${value}, outside ±(2^53 − 1)`);
    }
    return number;
  }

  /** A 64-bit zigzag varint, without loss of precision. */
  varlongBits(): bigint {
    const { buffer, end } = this;
    let at = this.position;
    let value = 0n;
    for (let shift = 0n; shift <= 63n; shift += 7n) {
      if (at >= end) throw new DecodeError(`varlong at byte ${this.position} runs past the end`);
      const byte = buffer[at++]!;
      value |= BigInt(byte & 0x7f) << shift;
      if (byte < 0x80) {
        this.position = at;
        const bits = BigInt.asUintN(64, value);
        return BigInt.asIntN(64, (bits >> 1n) ^ -(bits & 1n));
      }
    }
    throw new DecodeError(`varlong at byte ${this.position} is longer than 10 bytes`);
  }

  uuid(): string {
    const at = this.#take(16);
    return this.#names?.uuid(this.buffer, at) ?? this.buffer.toString('base64url', at, at + 16);
  }

  /** Reads the next `size` bytes, returning a view of the buffer instead of a copy. */
  slice(size: number): Buffer {
    if (size < 0) throw new DecodeError(`negative length ${size} before byte ${this.position}`);
    const at = this.#take(size);
    return this.buffer.subarray(at, at + size);
  }

  utf8(size: number): string {
    if (size < 0) throw new DecodeError(`negative length ${size} before byte ${this.position}`);
    const at = this.#take(size);
    if (size >= STRING_BYTES_PER_ELEMENT) this.#count(Math.floor(size / STRING_BYTES_PER_ELEMENT));
    return this.#names?.utf8(this.buffer, at, at + size) ?? this.buffer.toString('utf8', at, at + size);
  }

  /**
   * @internal Checks the length of a name, and sets `violation` if the name is too long. Returns the name unchanged.
   */
  checkName(name: string, maxLength: number, field: string): string {
    if (name.length > maxLength) {
      this.violation ??= `${field} has ${name.length} characters, which exceeds the limit of ${maxLength}`;
    }
    return name;
  }

  /**
   * @internal Checks an ID, and sets `violation` if the message contains too many large IDs. IDs that count up
   * sequentially from 0 are never treated as large. Returns the ID unchanged.
   */
  checkId<Id extends number | bigint>(id: Id, field: string): Id {
    const bound = SMALL_IDS + this.#idCount++;
    if ((id < bound && id > -SMALL_IDS) || this.violation !== undefined) return id;
    this.#largeIds ??= new Set();
    if (this.#largeIds.add(Number(id)).size > MAX_LARGE_IDS) {
      this.violation = `${field} has more than ${MAX_LARGE_IDS} different IDs above ${SMALL_IDS}; send fewer per request`;
    }
    return id;
  }

  /**
   * Reads an array's length, or −1 for a null array. Throws if that many elements, each at least `minimumBytes` long,
   * cannot fit in the remaining bytes. If `compact` is set, the length is stored as an unsigned varint whose value is
   * the length plus one.
   */
  arrayLength(compact: boolean, minimumBytes: number): number {
    const length = compact ? this.uvarint() - 1 : this.int32();
    if (length > 0 && length * minimumBytes > this.remaining) {
      throw new DecodeError(
        `array of ${length} elements before byte ${this.position} exceeds the remaining ${this.remaining} bytes`,
      );
    }
    if (length < -1) throw new DecodeError(`negative array length ${length} before byte ${this.position}`);
    this.#count(Math.max(length, 0));
    return length;
  }

  #count(elements: number): void {
    this.elementsLeft -= elements;
    if (this.elementsLeft < 0) {
      throw new TooManyElements(`more than ${MAX_ELEMENTS} array elements and tagged fields in one message`);
    }
  }

  /**
   * Reads the field count of a tagged section. Rejects a count that exceeds the limit or cannot fit in the remaining
   * bytes.
   */
  taggedFieldCount(): number {
    const count = this.uvarint();
    if (count === 0) return 0;
    if (count > MAX_TAGGED_FIELDS) {
      throw new DecodeError(
        `${count} tagged fields before byte ${this.position} exceed the limit of ${MAX_TAGGED_FIELDS}`,
      );
    }
    if (count * 2 > this.remaining) {
      throw new DecodeError(
        `${count} tagged fields before byte ${this.position} exceed the remaining ${this.remaining} bytes`,
      );
    }
    this.#count(count);
    return count;
  }

  /** Reads a string's length; −1 for null. */
  stringLength(compact: boolean): number {
    const length = compact ? this.uvarint() - 1 : this.int16();
    if (length > 0x7fff) {
      throw new DecodeError(`string of ${length} bytes before byte ${this.position} exceeds the limit of 32767`);
    }
    if (length < -1) throw new DecodeError(`negative string length ${length} before byte ${this.position}`);
    return length;
  }

  /**
   * Reads a tagged field section for which the schema defines no fields. Returns `undefined` if the section is empty.
   */
  unknownTaggedFields(): { tag: number; data: Buffer }[] | undefined {
    let fields: { tag: number; data: Buffer }[] | undefined;
    for (let count = this.taggedFieldCount(); count > 0; count--) {
      const tag = this.uvarint();
      fields ??= [];
      fields.push(this.unknownTag(tag, this.uvarint()));
    }
    return fields;
  }

  /** @internal Reads the data of a tagged field that the schema does not define. */
  unknownTag(tag: number, size: number): { tag: number; data: Buffer } {
    if (--this.unknownTagsLeft < 0) throw new DecodeError(`too many tagged fields before byte ${this.position}`);
    return { tag, data: this.slice(size) };
  }

  /** Reads the length of a byte array; −1 for null. */
  bytesLength(compact: boolean): number {
    const length = compact ? this.uvarint() - 1 : this.int32();
    if (length < -1) throw new DecodeError(`negative bytes length ${length} before byte ${this.position}`);
    return length;
  }
}
