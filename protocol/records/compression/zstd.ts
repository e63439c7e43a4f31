/** Zstandard, from Node's built-in implementation (22.15, 23.8 and later), or else from WebAssembly. */
import { KafkaError } from '../../errors.ts';
import { corrupt, tooLarge } from './failures.ts';
import { compressionChunkSize, isTooLarge } from './gzip.ts';
import { fallbacks } from './native.ts';
import { outputBuffer } from './reused-memory.ts';
import { type ZstdFrame, zstdBound, zstdFrames } from './zstd-frame.ts';
import { reusingDecoder, type ZstdStream } from './zstd-stream.ts';
import { wasmZstd, type Zstd } from './zstd-wasm.ts';

/** The default level in both Kafka and zstd. */
const DEFAULT_LEVEL = 3;
const MIN_LEVEL = -131072;
const MAX_LEVEL = 22;

/** The smallest chunk size that `node:zlib` accepts. */
const MIN_CHUNK_BYTES = 64;
/** A larger frame gets a stream of its own, because the reused stream would keep its window in memory. */
const MAX_REUSING_BYTES = 2 * 1024 ** 2;

let implementation: Zstd | undefined;
/** Replaces the WebAssembly decoder in a bundle that is deployed without its package. */
let substitute: Zstd['decompress'] | undefined;

export function compressZstd(data: Buffer, level = DEFAULT_LEVEL): Buffer {
  if (!Number.isInteger(level) || level < MIN_LEVEL || level > MAX_LEVEL) {
    throw new KafkaError('INVALID_CONFIG', `zstd level ${level} is not an integer from ${MIN_LEVEL} to ${MAX_LEVEL}`);
  }
  implementation ??= nodeZstd() ?? wasmZstd();
  return implementation.compress(data, level);
}

export function decompressZstd(data: Buffer, maxBytes: number, isTemporary = false): Buffer {
  if (substitute !== undefined) return substitute(data, maxBytes);
  implementation ??= nodeZstd() ?? wasmZstd();
  try {
    return implementation.decompress(data, maxBytes, isTemporary);
  } catch (failure) {
    const isMissing = failure instanceof KafkaError && failure.error === 'UNSUPPORTED_COMPRESSION_TYPE';
    if (isMissing) substitute = fallbackDecompressor();
    if (substitute === undefined) throw failure;
    return substitute(data, maxBytes);
  }
}

/** @internal Leaves the WebAssembly memory to the garbage collector if large data has made it grow. */
export function trimZstd(): void {
  implementation?.trim?.();
}

function fallbackDecompressor(): Zstd['decompress'] | undefined {
  const decompressFrame = fallbacks.zstd;
  if (decompressFrame === undefined) return undefined;
  return (data, maxBytes) => {
    if (zstdBound(data) > maxBytes) throw tooLarge('zstd', maxBytes);
    try {
      return Buffer.concat(zstdFrames(data).map(({ start, end }) => decompressFrame(data.subarray(start, end))));
    } catch (failure) {
      throw corrupt('zstd', 'cannot be read', failure);
    }
  };
}

/** Typings for `node:zlib` functions that are missing from the Node 20 types. */
interface ZlibWithZstd {
  readonly constants: { readonly ZSTD_c_compressionLevel: number };
  createZstdDecompress(): ZstdStream;
  zstdCompressSync(data: Buffer, options: { params: { [parameter: number]: number }; chunkSize: number }): Buffer;
  zstdDecompressSync(data: Buffer, options: { maxOutputLength: number; chunkSize: number }): Buffer;
}

function hasZstd(zlib: object): zlib is ZlibWithZstd {
  return 'zstdCompressSync' in zlib && 'zstdDecompressSync' in zlib;
}

/** Returns Node's built-in zstd implementation, or undefined if this version of Node does not have one. */
export function nodeZstd(): Zstd | undefined {
  const zlib: object = process.getBuiltinModule('node:zlib');
  if (!hasZstd(zlib)) return undefined;
  const decodeFrame = reusingDecoder(() => zlib.createZstdDecompress());

  return {
    compress: (data, level) =>
      zlib.zstdCompressSync(data, {
        params: { [zlib.constants.ZSTD_c_compressionLevel]: level },
        chunkSize: compressionChunkSize(data),
      }),
    decompress: (data, maxBytes, isTemporary = false) => {
      const frames = zstdFrames(data);
      const { start, end, bound } = frames[0]!;
      const limit = Math.min(bound, maxBytes);
      if (frames.length > 1 || limit > MAX_REUSING_BYTES) return decompressFrames(zlib, data, frames, maxBytes);

      // The spare byte reveals content beyond the limit.
      const output = outputBuffer(limit + 1, true);
      const size = decodeFrame(data.subarray(start, end), output);
      if (size === undefined || size > bound) return decompressFrames(zlib, data, frames, maxBytes);
      if (size > maxBytes) throw tooLarge('zstd', maxBytes);

      const content = output.subarray(0, size);
      return isTemporary ? content : Buffer.from(content);
    },
  };
}

/** Uses a new stream for each frame, because Node (as of 24.21) stops after the first one. */
function decompressFrames(zlib: ZlibWithZstd, data: Buffer, frames: readonly ZstdFrame[], maxBytes: number): Buffer {
  const parts: Buffer[] = [];
  let left = maxBytes;
  for (const { start, end, bound } of frames) {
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
}
