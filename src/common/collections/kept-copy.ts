/**
 * Copies bytes into a buffer of their own, for data that outlives its request. `Buffer.from` would allocate from Node's
 * shared pool, where retaining a few bytes keeps a whole 64 KiB block alive.
 */
export function keptCopy(bytes: Uint8Array): Buffer {
  const copy = Buffer.allocUnsafeSlow(bytes.length);
  copy.set(bytes);
  return copy;
}

/**
 * Whether `view` keeps more than three times its size in memory. A read that ends at a batch boundary usually fills over
 * a third of its buffer, and so is not worth copying.
 */
export function isSmallSlice(view: Buffer): boolean {
  return 3 * view.length < view.buffer.byteLength;
}

/** Returns `view`, or a copy if it is a small slice. Use it for bytes that are charged by their length. */
export function fitted(view: Buffer): Buffer {
  return isSmallSlice(view) ? keptCopy(view) : view;
}

/**
 * Wraps the bytes in a `Buffer` without copying them. This is needed because a `Buffer` arrives in a worker thread as a
 * plain `Uint8Array`.
 */
export function bufferOf(bytes: Uint8Array): Buffer {
  return Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}
