/**
 * Reads and writes big-endian integers one byte at a time. This is faster than using `Buffer`'s own methods, which V8
 * does not inline, whereas it compiles these functions to a few instructions. Nothing is checked: the position must be
 * within the buffer, and the value must be within the range of its type.
 */

const TWO_31 = 2 ** 31;
const TWO_32 = 2 ** 32;

export function readInt8(bytes: Uint8Array, at: number): number {
  return (bytes[at]! << 24) >> 24;
}

export function readInt16(bytes: Uint8Array, at: number): number {
  return ((bytes[at]! << 24) >> 16) | bytes[at + 1]!;
}

export function readInt32(bytes: Uint8Array, at: number): number {
  return (bytes[at]! << 24) | (bytes[at + 1]! << 16) | (bytes[at + 2]! << 8) | bytes[at + 3]!;
}

export function readUint32(bytes: Uint8Array, at: number): number {
  return readInt32(bytes, at) >>> 0;
}

/** Reads an int64 as the nearest double, which is exact within ±2^53. */
export function readInt64(bytes: Uint8Array, at: number): number {
  return readInt32(bytes, at) * TWO_32 + readUint32(bytes, at + 4);
}

export function writeInt16(bytes: Uint8Array, value: number, at: number): void {
  bytes[at] = value >> 8;
  bytes[at + 1] = value;
}

/** Writes a 32-bit integer, which may be signed or unsigned. */
export function writeInt32(bytes: Uint8Array, value: number, at: number): void {
  bytes[at] = value >>> 24;
  bytes[at + 1] = value >>> 16;
  bytes[at + 2] = value >>> 8;
  bytes[at + 3] = value;
}

/**
 * Writes an int64. `value` must be an integer. The value 2^63 is written as 2^63 − 1, the int64 maximum, which
 * `readInt64` rounds back to 2^63.
 */
export function writeInt64(bytes: Uint8Array, value: number, at: number): void {
  const high = Math.floor(value / TWO_32);
  if (high === TWO_31) {
    writeInt32(bytes, TWO_31 - 1, at);
    writeInt32(bytes, -1, at + 4);
    return;
  }
  writeInt32(bytes, high, at);
  writeInt32(bytes, value - high * TWO_32, at + 4);
}
