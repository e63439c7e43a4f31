/** Zstandard: Node's built-in implementation (22.15, 23.8 and later), with a WebAssembly fallback. */
import { KafkaError } from '../../errors.ts';
import { corrupt, tooLarge } from './failures.ts';
import { isTooLarge } from './gzip.ts';
import { fallbacks } from './native.ts';
import { zstdFrames } from './zstd-frame.ts';
import { wasmZstd, type Zstd } from './zstd-wasm.ts';

/** The default level in both Kafka and zstd. */
const DEFAULT_LEVEL = 3;
const MIN_LEVEL = -131072;
const MAX_LEVEL = 22;

/** The smallest chunk size that `node:zlib` accepts. */
const MIN_CHUNK_BYTES = 64;

let zstd: Zstd | undefined;

export function compressZstd(data: Buffer, level = DEFAULT_LEVEL): Buffer {
  if (!Number.isInteger(level) || level < MIN_LEVEL || level > MAX_LEVEL) {
    throw new KafkaError('INVALID_CONFIG', `zstd level ${level} is not an integer from ${MIN_LEVEL} to ${MAX_LEVEL}`);
  }
  zstd ??= nodeZstd() ?? wasmZstd();
  return zstd.compress(data, level);
}

export function decompressZstd(data: Buffer, maxBytes: number, allocate?: (bytes: number) => Buffer): Buffer {
  zstd ??= nodeZstd() ?? wasmZstd();
  try {
    return zstd.decompress(data, maxBytes, allocate);
  } catch (failure) {
    const fallback = fallbacks.zstd;
    const isMissing = failure instanceof KafkaError && failure.error === 'UNSUPPORTED_COMPRESSION_TYPE';
    if (!isMissing || fallback === undefined) throw failure;
    zstd = { compress: zstd.compress, decompress: (bytes, max) => decompressWith(fallback, bytes, max) };
    return zstd.decompress(data, maxBytes);
  }
}

/** @internal Leaves the WebAssembly memory to the garbage collector if large data has made it grow. */
export function trimZstd(): void {
  zstd?.trim?.();
}

function decompressWith(fallback: (frame: Buffer) => Uint8Array, data: Buffer, maxBytes: number): Buffer {
  const frames = zstdFrames(data);
  if (frames.reduce((sum, { bound }) => sum + bound, 0) > maxBytes) throw tooLarge('zstd', maxBytes);
  try {
    return Buffer.concat(frames.map(({ start, end }) => fallback(data.subarray(start, end))));
  } catch (failure) {
    throw corrupt('zstd', 'cannot be read', failure);
  }
}

/** Typings for `node:zlib` functions that are missing from the Node 20 types. */
interface ZlibWithZstd {
  readonly constants: { readonly ZSTD_c_compressionLevel: number };
  zstdCompressSync(data: Buffer, options: { params: { [parameter: number]: number } }): Buffer;
  zstdDecompressSync(data: Buffer, options: { maxOutputLength: number; chunkSize: number }): Buffer;
}

function hasZstd(zlib: object): zlib is ZlibWithZstd {
  return 'zstdCompressSync' in zlib && 'zstdDecompressSync' in zlib;
}

/** Returns Node's built-in zstd implementation, or undefined if this version of Node does not have one. */
export function nodeZstd(): Zstd | undefined {
  const zlib: object = process.getBuiltinModule('node:zlib');
  if (!hasZstd(zlib)) return undefined;
  return {
    compress: (data, level) =>
      zlib.zstdCompressSync(data, { params: { [zlib.constants.ZSTD_c_compressionLevel]: level } }),
    decompress: (data, maxBytes) => {
      // Decompress the frames one at a time, because Node (as of 24.21) stops after the first frame.
      const parts: Buffer[] = [];
      let left = maxBytes;
      for (const { start, end, bound } of zstdFrames(data)) {
        try {
          const maxOutputLength = Math.max(left, 1);
          // Make the chunk large enough for the whole output, so that zlib does not have to copy the result.
          const chunkSize = Math.max(Math.min(bound, left) + 1, MIN_CHUNK_BYTES);
          const part = zlib.zstdDecompressSync(data.subarray(start, end), { maxOutputLength, chunkSize });
          parts.push(part);
          left -= part.length;
        } catch (failure) {
          if (isTooLarge(failure)) throw tooLarge('zstd', maxBytes);
          throw corrupt('zstd', 'cannot be read', failure);
        }
      }
      if (left < 0) throw tooLarge('zstd', maxBytes);
      return parts.length === 1 ? parts[0]! : Buffer.concat(parts);
    },
  };
}
