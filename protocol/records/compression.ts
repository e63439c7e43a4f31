/**
 * The five compression codecs for record batches, in the formats that Kafka uses. All of them are synchronous. Their
 * libraries are loaded lazily, because most brokers need only one or two codecs, and loading a library can take longer
 * than the rest of broker startup.
 */
import { KafkaError } from '../errors.ts';
import { compressGzip, decompressGzip } from './compression/gzip.ts';
import { compressLz4, decompressLz4 } from './compression/lz4.ts';
import { compressSnappy, decompressSnappy } from './compression/snappy.ts';
import { compressZstd, decompressZstd } from './compression/zstd.ts';

export { DecompressedTooLargeError } from './compression/failures.ts';

export type CompressionType = 'none' | 'gzip' | 'snappy' | 'lz4' | 'zstd';

const TYPE_BY_CODE: readonly CompressionType[] = ['none', 'gzip', 'snappy', 'lz4', 'zstd'];

/** The codec's ID in the batch attributes. */
export function compressionCode(type: CompressionType): number {
  return TYPE_BY_CODE.indexOf(type);
}

/**
 * Returns the compression codec for an ID from the batch attributes. Throws `UNSUPPORTED_COMPRESSION_TYPE` if the ID is
 * unknown.
 */
export function compressionType(code: number): CompressionType {
  const type = TYPE_BY_CODE[code];
  if (type === undefined) {
    throw new KafkaError('UNSUPPORTED_COMPRESSION_TYPE', `unknown compression type ${code}: expected 0 to 4`);
  }
  return type;
}

export interface CompressOptions {
  /**
   * The compression level: −1 to 9 for gzip, and up to 22 for zstd. It is ignored for lz4 and snappy. Defaults to the
   * codec's default level.
   */
  readonly level?: number;
  /** If the result would exceed this size, the codec may stop early with `MESSAGE_TOO_LARGE`, to save memory. */
  readonly maxBytes?: number;
  /**
   * The batch's format version (magic). For magic 0, lz4 frames are written with the same incorrect header checksum
   * that Kafka writes.
   */
  readonly magic?: number;
}

export interface DecompressOptions {
  /** The maximum size of the result. Default: `DEFAULT_MAX_DECOMPRESSED_BYTES`. */
  readonly maxBytes?: number;
  /** The batch's format version (magic). For magic 0, the header checksum of lz4 frames is not verified. */
  readonly magic?: number;
}

/**
 * The default limit on a batch's decompressed size, and of `samsa.max.decompressed.batch.bytes`. It equals the default
 * `socket.request.max.bytes`, so records that a producer can send without compression are also accepted with it.
 */
export const DEFAULT_MAX_DECOMPRESSED_BYTES = 100 * 1024 * 1024;

export function compress(type: CompressionType, data: Buffer, options: CompressOptions = {}): Buffer {
  switch (type) {
    case 'none':
      return data;
    case 'gzip':
      return compressGzip(data, options.level, options.maxBytes);
    case 'snappy':
      return compressSnappy(data, options.maxBytes);
    case 'lz4':
      return compressLz4(data, options.magic === 0, options.maxBytes);
    case 'zstd':
      return compressZstd(data, options.level);
  }
}

/**
 * Decompresses a batch's records. Throws `INVALID_RECORD` if the data is malformed. Throws `DecompressedTooLargeError`
 * rather than allocating more than `maxBytes`.
 */
export function decompress(type: CompressionType, data: Buffer, options: DecompressOptions = {}): Buffer {
  return decode(type, data, options, false);
}

/** A callback that has finished with its bytes when it returns, which a promise or a generator would not have. */
export type SynchronousReader<T> = (bytes: Buffer) => T extends PromiseLike<unknown> | Generator ? never : T;

let isBorrowed = false;

/**
 * Like `decompress`, but lends the result to `read`, which saves an allocation. The next decompression overwrites it,
 * so `read` must copy what it keeps. Decompressing anything within `read` throws.
 */
export function withDecompressed<T>(
  type: CompressionType,
  data: Buffer,
  options: DecompressOptions,
  read: SynchronousReader<T>,
): T {
  const content = decode(type, data, options, true);
  const wasBorrowed = isBorrowed;
  isBorrowed = true;
  try {
    return read(content);
  } finally {
    isBorrowed = wasBorrowed;
  }
}

function decode(type: CompressionType, data: Buffer, options: DecompressOptions, isTemporary: boolean): Buffer {
  if (type === 'none') return data;
  if (isBorrowed) {
    throw new Error(`cannot decompress ${type} data while the result of another decompression is borrowed`);
  }

  const { maxBytes = DEFAULT_MAX_DECOMPRESSED_BYTES } = options;
  switch (type) {
    case 'gzip':
      return decompressGzip(data, maxBytes);
    case 'snappy':
      return decompressSnappy(data, maxBytes, isTemporary);
    case 'lz4':
      return decompressLz4(data, maxBytes, options.magic === 0, isTemporary);
    case 'zstd':
      return decompressZstd(data, maxBytes, isTemporary);
  }
}
