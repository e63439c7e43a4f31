/**
 * Output memory for records that are read once, right after decompression. Leaving a buffer per batch to the garbage
 * collector would cost more than decompressing it (ADR 0032).
 */

const MIN_BYTES = 256 * 1024;
/** Larger output is rare, and every thread would keep its memory. */
const MAX_BYTES = 8 * 1024 ** 2;

const reused = new WeakSet<ArrayBufferLike>();
let shared: Buffer | undefined;

/** Returns an uninitialized buffer. A temporary one may be handed out again by the next call. */
export function outputBuffer(size: number, isTemporary: boolean): Buffer {
  if (!isTemporary || size > MAX_BYTES) return Buffer.allocUnsafe(size);

  if (shared === undefined || shared.length < size) {
    shared = markReused(Buffer.allocUnsafeSlow(Math.max(size, MIN_BYTES)));
  }
  return shared.subarray(0, size);
}

/** Declares that a codec will write to this buffer's memory again. */
export function markReused(bytes: Buffer): Buffer {
  reused.add(bytes.buffer);
  return bytes;
}

/** Whether decompressed data is in memory that belongs to a codec, and so must not be freed. */
export function isReused(bytes: Buffer): boolean {
  return reused.has(bytes.buffer);
}
