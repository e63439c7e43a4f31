import { corrupt, outputTooLarge, tooLarge } from './failures.ts';

export function compressGzip(data: Buffer, level?: number, maxBytes?: number): Buffer {
  try {
    const options = { level, maxOutputLength: maxBytes, chunkSize: compressionChunkSize(data) };
    return process.getBuiltinModule('node:zlib').gzipSync(data, options);
  } catch (failure) {
    throw maxBytes !== undefined && isTooLarge(failure) ? outputTooLarge('gzip', maxBytes) : failure;
  }
}

const MIN_CHUNK_BYTES = 64;
const DEFAULT_CHUNK_BYTES = 16 * 1024;
/** Deflate's maximum compression ratio. */
const MAX_RATIO = 1032;

/** With zlib's default chunk size, compressing a small batch would leave many times its size in garbage. */
export function compressionChunkSize(data: Buffer): number {
  return Math.min(data.length + MIN_CHUNK_BYTES, DEFAULT_CHUNK_BYTES);
}

/** Decompresses gzip data. If it consists of several concatenated gzip members, all of them are read, as in Java. */
export function decompressGzip(data: Buffer, maxBytes: number): Buffer {
  try {
    // The sender chooses the trailer. Chunks that are no smaller than the input limit their number to `MAX_RATIO`.
    const expectedBytes = Math.min(Math.max(claimedBytes(data), data.length), data.length * MAX_RATIO);
    const chunkSize = Math.max(Math.min(expectedBytes, maxBytes) + 1, MIN_CHUNK_BYTES);
    return process.getBuiltinModule('node:zlib').gunzipSync(data, { maxOutputLength: maxBytes, chunkSize });
  } catch (failure) {
    if (isTooLarge(failure)) throw tooLarge('gzip', maxBytes);
    throw corrupt('gzip', 'cannot be read', failure);
  }
}

/**
 * Reads the uncompressed size from the gzip trailer. When this is used as the chunk size, the output fits in one chunk
 * and zlib does not need to copy it.
 */
function claimedBytes(data: Buffer): number {
  return data.length < 4 ? 0 : data.readUInt32LE(data.length - 4);
}

/**
 * Whether zlib failed because the output reached `maxOutputLength`. `instanceof` cannot be used here, because in Jest's
 * sandbox the error belongs to another JavaScript realm.
 */
export function isTooLarge(failure: unknown): boolean {
  if (typeof failure !== 'object' || failure === null) return false;
  return 'code' in failure && failure.code === 'ERR_BUFFER_TOO_LARGE';
}
