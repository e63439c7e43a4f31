/**
 * Zstandard in WebAssembly, from `@bokuweb/zstd-wasm`. The package's own API is unsuitable: it initializes
 * asynchronously, and it assumes 1 MiB of output for a frame that does not declare its content size, as is the case for
 * frames from Kafka clients. This file therefore instantiates the module synchronously (11 ms on first use) and
 * computes the output size from the block headers.
 */
import { dirname, join } from 'node:path';
import { KafkaError } from '../../errors.ts';
import { packageRequire } from '../package-require.ts';
import { corrupt, tooLarge } from './failures.ts';
import { notLoaded } from './native.ts';
import { outputBuffer } from './reused-memory.ts';
import { instantiateFile } from './webassembly.ts';
import { zstdBound } from './zstd-frame.ts';

export interface Zstd {
  compress(data: Buffer, level: number): Buffer;
  /**
   * Decompresses zstd data. Throws `INVALID_RECORD` if the data is malformed, or `MESSAGE_TOO_LARGE` if the output
   * exceeds `maxBytes`.
   * @param isTemporary allows a result that the next decompression overwrites
   */
  decompress(data: Buffer, maxBytes: number, isTemporary?: boolean): Buffer;
  /** Discards the module if its memory has grown. */
  trim(): void;
}

/** The package's Emscripten module: zstd's C functions and their linear memory. */
interface ZstdModule {
  instantiateWasm?: (imports: object, receive: (instance: { readonly exports: object }) => void) => object;
  init(): void;
  readonly HEAPU8: Uint8Array;
  _malloc(size: number): number;
  _free(address: number): void;
  _ZSTD_isError(code: number): number;
  _ZSTD_compressBound(size: number): number;
  _ZSTD_compress(to: number, capacity: number, from: number, size: number, level: number): number;
  _ZSTD_decompress(to: number, capacity: number, from: number, size: number): number;
}

/** The value that zstd returns when the output buffer is too small (`ZSTD_error_dstSize_tooSmall`). */
const TARGET_TOO_SMALL = -70;
/**
 * WebAssembly memory never shrinks, so a module whose memory exceeds this size is discarded after the call. Batches
 * within the default limit need less, because discarded modules add up until they are garbage collected.
 */
const KEEP_MEMORY_BYTES = 192 * 1024 * 1024;
/** A new module has about 16 MiB, of which only the part that is used takes memory. */
const TRIM_MEMORY_BYTES = 17 * 1024 * 1024;

export function wasmZstd(): Zstd {
  let loaded: ZstdModule | undefined;

  /**
   * Copies `data` into WebAssembly memory, calls `run` with the input and output addresses, and returns its output of
   * at most `capacity` bytes.
   */
  function convert(
    data: Buffer,
    capacity: number,
    run: (module: ZstdModule, to: number, from: number) => number,
    fail: (code: number) => Error,
    isTemporary = false,
  ): Buffer {
    loaded ??= load();
    const module = loaded;

    const from = module._malloc(data.length);
    const to = module._malloc(capacity);
    try {
      if (from === 0 || to === 0) {
        throw new RangeError(`zstd cannot allocate ${data.length} input and ${capacity} output bytes`);
      }

      module.HEAPU8.set(data, from);
      const size = run(module, to, from);
      if (module._ZSTD_isError(size) !== 0) throw fail(size);

      const output = outputBuffer(size, isTemporary);
      output.set(module.HEAPU8.subarray(to, to + size));
      return output;
    } catch (failure) {
      // Discard the module, because its memory may be corrupt after a WebAssembly trap.
      if (!(failure instanceof KafkaError)) loaded = undefined;
      throw failure;
    } finally {
      module._free(to);
      module._free(from);
      if (module.HEAPU8.length > KEEP_MEMORY_BYTES) loaded = undefined;
    }
  }

  return {
    trim() {
      if (loaded !== undefined && loaded.HEAPU8.length > TRIM_MEMORY_BYTES) loaded = undefined;
    },
    compress(data, level) {
      loaded ??= load();
      const capacity = loaded._ZSTD_compressBound(data.length);
      return convert(
        data,
        capacity,
        (module, to, from) => module._ZSTD_compress(to, capacity, from, data.length, level),
        (code) => new Error(`zstd cannot compress ${data.length} bytes: error ${code}`),
      );
    },
    decompress(data, maxBytes, isTemporary) {
      const capacity = Math.min(zstdBound(data), maxBytes);
      return convert(
        data,
        capacity,
        (module, to, from) => module._ZSTD_decompress(to, capacity, from, data.length),
        (code) =>
          code === TARGET_TOO_SMALL && capacity === maxBytes
            ? tooLarge('zstd', maxBytes)
            : corrupt('zstd', `cannot be read: error ${code}`),
        isTemporary,
      );
    },
  };
}

function load(): ZstdModule {
  try {
    return instantiate();
  } catch (failure) {
    throw notLoaded('@bokuweb/zstd-wasm', failure);
  }
}

function instantiate(): ZstdModule {
  const require = packageRequire();
  // The package exports only its asynchronous API, so load the Emscripten module file directly.
  const directory = dirname(require.resolve('@bokuweb/zstd-wasm'));
  const glue = join(directory, 'zstd.js');
  delete require.cache[glue];
  const module: ZstdModule = require(glue).Module;
  // The cache would keep the memory of a discarded module alive.
  delete require.cache[glue];
  module.instantiateWasm = (imports, receive) => {
    const instance = instantiateFile<object>(join(directory, 'zstd.wasm'), imports);
    receive(instance);
    return instance.exports;
  };
  module.init();
  return module;
}
