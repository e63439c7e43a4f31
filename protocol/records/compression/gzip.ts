import { corrupt, tooLarge } from './failures.ts';

export function compressGzip(data: Buffer, level?: number): Buffer {
  return process.getBuiltinModule('node:zlib').gzipSync(data, level === undefined ? {} : { level });
}

const MIN_CHUNK_BYTES = 64;
/** Deflate's maximum compression ratio. */
const MAX_RATIO = 1032;

/** Reads all gzip members, as Java does. */
export function decompressGzip(data: Buffer, maxBytes: number): Buffer {
  try {
    const chunkSize = Math.max(Math.min(claimedBytes(data), maxBytes, data.length * MAX_RATIO) + 1, MIN_CHUNK_BYTES);
    return process.getBuiltinModule('node:zlib').gunzipSync(data, { maxOutputLength: maxBytes, chunkSize });
  } catch (failure) {
    if (isTooLarge(failure)) throw tooLarge('gzip', maxBytes);
    throw corrupt('gzip', 'cannot be read', failure);
  }
}

/** The uncompressed size from the gzip trailer. Using it as the chunk size saves zlib from copying its output. */
function claimedBytes(data: Buffer): number {
  return data.length < 4 ? 0 : data.readUInt32LE(data.length - 4);
}

/**
 * Whether zlib stopped at `maxOutputLength`. In jest's sandboxes the error belongs to another realm, so `instanceof`
 * does not work.
 */
export function isTooLarge(failure: unknown): boolean {
  if (typeof failure !== 'object' || failure === null) return false;
  return 'code' in failure && failure.code === 'ERR_BUFFER_TOO_LARGE';
}
