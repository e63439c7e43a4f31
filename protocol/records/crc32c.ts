// This module is imported statically so that it is included in the bundle. Loading it from a separate file would add 2
// ms to startup.
import portable from 'crc-32/crc32c.js';
import { nativeOr } from './package-require.ts';

type Checksum = (data: Uint8Array, seed?: number) => number;

/**
 * The minimum input size for which the native library is used. For smaller inputs, the call overhead outweighs the
 * library's higher speed.
 */
const NATIVE_FROM_BYTES = 256;

/**
 * The native library takes 5 to 13 ms to load, so to keep startup fast it is loaded only after this many bytes have
 * been checksummed. It is pinned to 1.10.7, because 1.10.8 is several times slower.
 */
const NATIVE_AFTER_BYTES = 64 * 1024;

let native: Checksum | undefined;
let untilNativeBytes = NATIVE_AFTER_BYTES;

/** CRC-32C (Castagnoli) of `data[start, end)` as an unsigned 32-bit number: the checksum of magic-2 batches. */
export function crc32c(data: Buffer, start = 0, end = data.length): number {
  const bytes = start === 0 && end === data.length ? data : data.subarray(start, end);
  if (bytes.length < NATIVE_FROM_BYTES) return portableCrc32c(bytes);
  if (native === undefined) {
    untilNativeBytes -= bytes.length;
    if (untilNativeBytes >= 0) return portableCrc32c(bytes);
    native = nativeOr('@node-rs/crc32', { crc32c: portableCrc32c }).crc32c;
  }
  return native(bytes);
}

/** CRC-32 (IEEE) of `data[start, end)` as an unsigned 32-bit number: the checksum of legacy messages. */
export function crc32(data: Uint8Array, start = 0, end = data.length): number {
  return process.getBuiltinModule('node:zlib').crc32(data.subarray(start, end));
}

/** Continues the checksum of a batch or legacy message that is read in pieces. Start with 0. */
export function extendChecksum(checksum: number, piece: Buffer, isLegacy: boolean): number {
  return isLegacy ? process.getBuiltinModule('node:zlib').crc32(piece, checksum) : portable.buf(piece, checksum) >>> 0;
}

function portableCrc32c(bytes: Uint8Array): number {
  return portable.buf(bytes) >>> 0;
}
