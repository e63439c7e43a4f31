/**
 * Buffers up to this size are copied with a loop. `Buffer.copy` has a fixed overhead, which is many times higher when
 * the CPU caches are cold, as they are at a rate of one request per millisecond.
 */
const MAX_LOOP_COPY_BYTES = 256;

/** Copies `bytes[start, end)` into a new buffer. */
export function copyOf(bytes: Buffer, start: number, end: number): Buffer {
  const copy = Buffer.allocUnsafe(end - start);
  if (copy.length > MAX_LOOP_COPY_BYTES) bytes.copy(copy, 0, start, end);
  else for (let at = 0; at < copy.length; at++) copy[at] = bytes[start + at]!;
  return copy;
}
