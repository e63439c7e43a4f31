/**
 * Buffers up to this size are copied with a loop, because `Buffer.copy` has a fixed cost per call. That cost is many
 * times higher when the CPU caches are cold, and a gap of just one millisecond between requests is enough for them to
 * go cold.
 */
const MAX_LOOP_COPY_BYTES = 256;

/** Copies `bytes[start, end)` into a new buffer. */
export function copyOf(bytes: Buffer, start: number, end: number): Buffer {
  const copy = Buffer.allocUnsafe(end - start);
  if (copy.length > MAX_LOOP_COPY_BYTES) bytes.copy(copy, 0, start, end);
  else for (let at = 0; at < copy.length; at++) copy[at] = bytes[start + at]!;
  return copy;
}
