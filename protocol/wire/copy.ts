/**
 * Buffers up to this size are copied with a loop, because `Buffer.copy` has a fixed cost per call. That cost is many
 * times higher when the CPU caches are cold, and a gap of just one millisecond between requests is enough for them to
 * go cold.
 */
const MAX_LOOP_COPY_BYTES = 256;

/** Copies `bytes[start, end)` into a new buffer. */
export function copyOf(bytes: Buffer, start: number, end: number): Buffer {
  const copy = Buffer.allocUnsafe(end - start);
  if (copy.length > MAX_LOOP_COPY_BYTES) copyBytes(bytes, copy, 0, start, end);
  else for (let at = 0; at < copy.length; at++) copy[at] = bytes[start + at]!;
  return copy;
}

/** Use this instead of `Buffer.copy`, which can abort Node 26; see `offHeap`. Returns the number of bytes copied. */
export function copyBytes(source: Buffer, target: Buffer, targetStart = 0, start = 0, end = source.length): number {
  // oxlint-disable-next-line typescript/no-deprecated
  return offHeap(source).copy(offHeap(target), targetStart, start, end);
}

/** Use this instead of `Buffer.write`, for the same reason. Returns the number of bytes written. */
export function copyString(target: Buffer, text: string, start = 0, encoding: BufferEncoding = 'utf8'): number {
  // Measuring a concatenated string also flattens it, which would otherwise allocate inside the call.
  const maxBytes = Math.min(Buffer.byteLength(text), target.length);
  // oxlint-disable-next-line typescript/no-deprecated
  return offHeap(target).write(text, start, maxBytes, encoding);
}

const MAX_ON_HEAP_BYTES = 64;

/**
 * V8 keeps the bytes of a small new buffer on its heap, until something needs its ArrayBuffer. If that is a fast API call
 * of Node 26, and the allocation starts a garbage collection that deoptimizes the caller, the process aborts
 * (nodejs/node#66870). Taking a view allocates beforehand.
 */
function offHeap(bytes: Buffer): Buffer {
  return bytes.length > MAX_ON_HEAP_BYTES ? bytes : bytes.subarray();
}
