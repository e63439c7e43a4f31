/**
 * Zstandard, from WebAssembly and from Node's built-in implementation (22.15, 23.8 and later). Node's is faster per
 * byte, but each call allocates a stream, a window and an output buffer. So a single block, which is all that most
 * batches have, is decompressed in WebAssembly on every version of Node (ADR 0280).
 */
import { KafkaError } from '../../errors.ts';
import { corrupt, tooLarge } from './failures.ts';
import { compressionChunkSize, isTooLarge } from './gzip.ts';
import { fallbacks } from './native.ts';
import { zstdBound, zstdFrames } from './zstd-frame.ts';
import { wasmZstd, type Zstd } from './zstd-wasm.ts';

/** The default level in both Kafka and zstd. */
const DEFAULT_LEVEL = 3;
const MIN_LEVEL = -131072;
const MAX_LEVEL = 22;

/** The smallest chunk size that `node:zlib` accepts. */
const MIN_CHUNK_BYTES = 64;

let builtIn: Zstd | undefined;
let wasm: Zstd | undefined;
/** Replaces `wasm` in a bundle that is deployed without its package. */
let substitute: Zstd['decompress'] | undefined;

export function compressZstd(data: Buffer, level = DEFAULT_LEVEL): Buffer {
  if (!Number.isInteger(level) || level < MIN_LEVEL || level > MAX_LEVEL) {
    throw new KafkaError('INVALID_CONFIG', `zstd level ${level} is not an integer from ${MIN_LEVEL} to ${MAX_LEVEL}`);
  }
  builtIn ??= nodeZstd();
  wasm ??= wasmZstd();
  return (builtIn ?? wasm).compress(data, level);
}

export function decompressZstd(data: Buffer, maxBytes: number, isTemporary = false): Buffer {
  if (substitute !== undefined) return substitute(data, maxBytes);
  builtIn ??= nodeZstd();
  if (builtIn !== undefined && !fitsOneBlock(data)) return builtIn.decompress(data, maxBytes);

  wasm ??= wasmZstd();
  try {
    return wasm.decompress(data, maxBytes, isTemporary);
  } catch (failure) {
    const isMissing = failure instanceof KafkaError && failure.error === 'UNSUPPORTED_COMPRESSION_TYPE';
    if (isMissing) substitute = builtIn?.decompress ?? fallbackDecompressor();
    if (substitute === undefined) throw failure;
    return substitute(data, maxBytes);
  }
}

function fitsOneBlock(data: Buffer): boolean {
  const frames = zstdFrames(data);
  return frames.length === 1 && frames[0]!.bound <= frames[0]!.maxBlockBytes;
}

/** @internal Leaves the WebAssembly memory to the garbage collector if large data has made it grow. */
export function trimZstd(): void {
  wasm?.trim?.();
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

  return {
    compress: (data, level) =>
      zlib.zstdCompressSync(data, {
        params: { [zlib.constants.ZSTD_c_compressionLevel]: level },
        chunkSize: compressionChunkSize(data),
      }),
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
