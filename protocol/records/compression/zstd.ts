/**
 * Zstandard. Node's built-in implementation (22.15, 23.8 and later) compresses, and decompresses ordinary frames.
 * WebAssembly does everything else.
 */
import { KafkaError } from '../../errors.ts';
import { corrupt, tooLarge } from './failures.ts';
import { compressionChunkSize } from './gzip.ts';
import { fallbacks } from './native.ts';
import { outputBuffer } from './reused-memory.ts';
import { type ZstdFrame, zstdBound, zstdFrames } from './zstd-frame.ts';
import { reusingDecoder, type ZstdStream } from './zstd-stream.ts';
import { wasmZstd, type Zstd } from './zstd-wasm.ts';

/** The default level in both Kafka and zstd. */
const DEFAULT_LEVEL = 3;
const MIN_LEVEL = -131072;
const MAX_LEVEL = 22;

/** The stream keeps as much memory as its largest output needed, so it is not used for more than this. */
const MAX_STREAMED_BYTES = 2 * 1024 ** 2;

let implementation: Zstd | undefined;

export function compressZstd(data: Buffer, level = DEFAULT_LEVEL): Buffer {
  if (!Number.isInteger(level) || level < MIN_LEVEL || level > MAX_LEVEL) {
    throw new KafkaError('INVALID_CONFIG', `zstd level ${level} is not an integer from ${MIN_LEVEL} to ${MAX_LEVEL}`);
  }
  implementation ??= loadZstd();
  return implementation.compress(data, level);
}

export function decompressZstd(data: Buffer, maxBytes: number, isTemporary = false): Buffer {
  implementation ??= loadZstd();
  return implementation.decompress(data, maxBytes, isTemporary);
}

/** @internal Leaves the WebAssembly memory to the garbage collector if large data has made it grow. */
export function trimZstd(): void {
  implementation?.trim();
}

function loadZstd(): Zstd {
  const wasm = withFallback(wasmZstd());
  return nodeZstd(wasm) ?? wasm;
}

/** Replaces the WebAssembly decoder in a bundle that is deployed without its package. */
function withFallback(wasm: Zstd): Zstd {
  let substitute: Zstd['decompress'] | undefined;

  function decompress(data: Buffer, maxBytes: number, isTemporary?: boolean): Buffer {
    if (substitute !== undefined) return substitute(data, maxBytes);
    try {
      return wasm.decompress(data, maxBytes, isTemporary);
    } catch (failure) {
      const isMissing = failure instanceof KafkaError && failure.error === 'UNSUPPORTED_COMPRESSION_TYPE';
      if (isMissing) substitute = fallbackDecompressor();
      if (substitute === undefined) throw failure;
      return substitute(data, maxBytes);
    }
  }

  return { ...wasm, decompress };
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

/** The parts of `node:zlib` that other runtimes may lack. */
interface ZlibWithZstd {
  readonly constants: { readonly ZSTD_c_compressionLevel: number };
  createZstdDecompress(): ZstdStream;
  zstdCompressSync(data: Buffer, options: { params: { [parameter: number]: number }; chunkSize: number }): Buffer;
}

function hasZstd(zlib: object): zlib is ZlibWithZstd {
  return 'zstdCompressSync' in zlib && 'createZstdDecompress' in zlib;
}

/**
 * Returns Node's built-in zstd implementation, or undefined in a runtime that lacks it.
 * @param wasm decompresses the frames that Node's stream cannot, or must not
 */
export function nodeZstd(wasm = wasmZstd()): Zstd | undefined {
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
      const frame = frames[0]!;
      if (frames.length > 1 || !isStreamable(frame, maxBytes)) return wasm.decompress(data, maxBytes, isTemporary);

      // The spare byte reveals content beyond the limit.
      const output = outputBuffer(Math.min(frame.bound, maxBytes) + 1, true);
      const size = decodeFrame(data.subarray(frame.start, frame.end), output);
      if (size === undefined || size > frame.bound) return wasm.decompress(data, maxBytes, isTemporary);
      if (size > maxBytes) throw tooLarge('zstd', maxBytes);

      const content = output.subarray(0, size);
      return isTemporary ? content : Buffer.from(content);
    },
    trim: wasm.trim,
  };
}

/**
 * Whether a streaming decoder's result depends only on the frame. That holds while the content fits the frame's window,
 * and a declared content size fits the output. Decoding in one piece has no such conditions (ADR 0032).
 */
function isStreamable({ bound, windowBytes, contentBytes = 0 }: ZstdFrame, maxBytes: number): boolean {
  return bound <= Math.min(windowBytes, MAX_STREAMED_BYTES) && contentBytes <= Math.min(bound, maxBytes);
}
