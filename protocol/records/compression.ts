/**
 * The five codecs of record batches, in Kafka's formats. All are synchronous. Libraries are loaded at first use: most
 * brokers need one or two, and loading one can take longer than a broker's start.
 */
import { KafkaError } from '../errors.ts';
import { compressGzip, decompressGzip } from './compression/gzip.ts';
import { compressLz4, decompressLz4 } from './compression/lz4.ts';
import { compressSnappy, decompressSnappy } from './compression/snappy.ts';
import { compressZstd, decompressZstd } from './compression/zstd.ts';

export { DecompressedTooLargeError } from './compression/failures.ts';

export type CompressionType = 'none' | 'gzip' | 'snappy' | 'lz4' | 'zstd';

const TYPE_BY_CODE: readonly CompressionType[] = ['none', 'gzip', 'snappy', 'lz4', 'zstd'];

/** The codec's number in a batch's attributes. */
export function compressionCode(type: CompressionType): number {
  return TYPE_BY_CODE.indexOf(type);
}

/** The codec with a number in a batch's attributes. Throws `UNSUPPORTED_COMPRESSION_TYPE`. */
export function compressionType(code: number): CompressionType {
  const type = TYPE_BY_CODE[code];
  if (type === undefined) {
    throw new KafkaError('UNSUPPORTED_COMPRESSION_TYPE', `compression type ${code} is not one of 0 to 4`);
  }
  return type;
}

export interface CompressOptions {
  /** gzip: −1 to 9; zstd: its own range; lz4 and snappy ignore it. Default: the codec's own. */
  readonly level?: number;
  /** The batch's magic. With magic 0, the header checksum of lz4 frames is wrong, as Kafka writes it. */
  readonly magic?: number;
}

export interface DecompressOptions {
  /** The maximum size of the result. Default: `DEFAULT_MAX_DECOMPRESSED_BYTES`. */
  readonly maxBytes?: number;
  /** The batch's magic. With magic 0, the header checksum of lz4 frames is ignored. */
  readonly magic?: number;
  /** Provides the memory of the result, for codecs that can use it (lz4). Default: new memory. */
  readonly allocate?: ((bytes: number) => Buffer) | undefined;
}

/**
 * A batch of 1 MiB, the default of `message.max.bytes`, can decompress to a gigabyte. Real batches stay far below this
 * limit, because clients limit their size before compression.
 */
export const DEFAULT_MAX_DECOMPRESSED_BYTES = 256 * 1024 * 1024;

/** Loads the libraries that `decompress` needs. Throws `UNSUPPORTED_COMPRESSION_TYPE` if one does not load. */
export function loadDecompressors(): void {
  for (const type of ['snappy', 'zstd'] as const) compress(type, Buffer.alloc(1));
}

/** Compresses a batch's records. */
export function compress(type: CompressionType, data: Buffer, options: CompressOptions = {}): Buffer {
  switch (type) {
    case 'none':
      return data;
    case 'gzip':
      return compressGzip(data, options.level);
    case 'snappy':
      return compressSnappy(data);
    case 'lz4':
      return compressLz4(data, options.magic === 0);
    case 'zstd':
      return compressZstd(data, options.level);
  }
}

/**
 * Decompresses a batch's records. Throws `INVALID_RECORD` for invalid bytes, and a `DecompressedTooLargeError` before
 * more than `maxBytes` are allocated.
 */
export function decompress(type: CompressionType, data: Buffer, options: DecompressOptions = {}): Buffer {
  const { maxBytes = DEFAULT_MAX_DECOMPRESSED_BYTES } = options;
  switch (type) {
    case 'none':
      return data;
    case 'gzip':
      return decompressGzip(data, maxBytes);
    case 'snappy':
      return decompressSnappy(data, maxBytes);
    case 'lz4':
      return decompressLz4(data, maxBytes, options.magic === 0, options.allocate);
    case 'zstd':
      return decompressZstd(data, maxBytes);
  }
}
