/**
 * Reads and writes LZ4 frames. The frame format is read here, because it must accept exactly what Kafka's own reader
 * accepts (ADR 0032). Libraries compress and decompress the blocks.
 */
import { nativeOr } from '../package-require.ts';
import { corrupt, outputTooLarge, tooLarge } from './failures.ts';
import { type Lz4BlockDecoder, wasmLz4 } from './lz4-wasm.ts';
import { compressLz4Block, portableLz4 } from './portable-blocks.ts';
import { outputBuffer } from './reused-memory.ts';
import { xxhash32 } from './xxhash32.ts';

interface Lz4 {
  compressFrameSync(data: Buffer): Buffer;
}

let library: Lz4 | undefined;
let decodeBlock: Lz4BlockDecoder | undefined;

const MAGIC = 0x184d2204;
const MAGIC_BYTES = 4;
/**
 * The size of a frame header: the magic number, flags, block descriptor and header checksum. It excludes the optional
 * content size field, which precedes the checksum.
 */
const HEADER_BYTES = 7;

const VERSION_MASK = 0xc0;
const VERSION = 0x40;
const INDEPENDENT_FLAG = 0x20;
const BLOCK_CHECKSUM_FLAG = 0x10;
const CONTENT_SIZE_FLAG = 0x08;
const CONTENT_CHECKSUM_FLAG = 0x04;
/** The flags that Kafka does not use: a reserved bit and the dictionary ID flag. */
const UNSUPPORTED_FLAGS = 0x03;

const STORED_FLAG = 0x80000000;
/** The smallest block size, which Kafka uses, and its block descriptor. */
const BLOCK_BYTES = 64 * 1024;
const BLOCK_DESCRIPTOR = 0x40;

/**
 * Compresses data into an LZ4 frame. Set `brokenChecksum` for magic 0 messages, whose header checksum incorrectly
 * includes the frame's magic number.
 *
 * This always uses the fast encoder, as Kafka does at its default level. `compression.lz4.level` is ignored: it would
 * apply only to batches that the broker recompresses, which does not justify a second encoder.
 */
export function compressLz4(data: Buffer, brokenChecksum = false, maxBytes = Number.POSITIVE_INFINITY): Buffer {
  library ??= nativeOr<Lz4>('lz4-napi', { compressFrameSync: portableFrame });
  if (data.length > maxBytes && exceeds(library, data, maxBytes)) throw outputTooLarge('lz4', maxBytes);
  const frame = library.compressFrameSync(data);
  if (brokenChecksum) frame[HEADER_BYTES - 1] = headerChecksum(frame, 0, HEADER_BYTES - 1);
  return frame;
}

/** The library cannot limit its output, so measure it in pieces. Their frames together are only slightly larger. */
function exceeds(lz4: Lz4, data: Buffer, maxBytes: number): boolean {
  const pieceBytes = 16 * BLOCK_BYTES;
  let total = 0;
  for (let at = 0; at < data.length; at += pieceBytes) {
    total += lz4.compressFrameSync(data.subarray(at, at + pieceBytes)).length;
    if (total > maxBytes + pieceBytes) return true;
  }
  return false;
}

function portableFrame(data: Buffer): Buffer {
  const word = (value: number): Buffer => {
    const bytes = Buffer.allocUnsafe(4);
    bytes.writeUInt32LE(value);
    return bytes;
  };
  const parts = [word(MAGIC), Buffer.of(VERSION | INDEPENDENT_FLAG, BLOCK_DESCRIPTOR, 0)];
  for (let at = 0; at < data.length; at += BLOCK_BYTES) {
    const piece = data.subarray(at, at + BLOCK_BYTES);
    const block = compressLz4Block(piece);
    if (block.length < piece.length) parts.push(word(block.length), block);
    else parts.push(word(STORED_FLAG + piece.length), piece);
  }
  const frame = Buffer.concat([...parts, word(0)]);
  frame[HEADER_BYTES - 1] = headerChecksum(frame, MAGIC_BYTES, HEADER_BYTES - 1);
  return frame;
}

function headerChecksum(frame: Buffer, start: number, end: number): number {
  return (xxhash32(frame, start, end) >>> 8) & 0xff;
}

/** Decompresses one LZ4 frame. As in Kafka, any bytes after the frame's end mark are ignored. */
export function decompressLz4(
  data: Buffer,
  maxBytes: number,
  ignoreHeaderChecksum = false,
  isTemporary = false,
): Buffer {
  decodeBlock ??= loadDecoder();
  const header = readHeader(data, ignoreHeaderChecksum);

  let output: Buffer | undefined;
  let at = header.size;
  let written = 0;
  for (;;) {
    if (data.length - at < 4) throw corrupt('lz4', 'is truncated before its end mark');
    const word = data.readUInt32LE(at);
    at += 4;
    const size = word & ~STORED_FLAG;
    if (size === 0) {
      // Kafka requires a declared content checksum, but does not verify it.
      if (header.hasContentChecksum && data.length - at < 4) throw corrupt('lz4', 'lacks its content checksum');
      break;
    }

    const block = readBlock(data, at, size, header);
    const isStored = word >= STORED_FLAG;
    const content = isStored ? block : decodeBlock(block, header.blockBytes);
    if (content === undefined) throw corrupt('lz4', `has a block at byte ${at} that cannot be read`);
    // Java consumers take an empty block for the end of the data.
    if (content.length === 0) break;

    if (content.length > maxBytes - written) throw tooLarge('lz4', maxBytes);
    at += header.blockChecksums ? size + 4 : size;

    const isOnlyBlock = written === 0 && data.length - at >= 4 && data.readUInt32LE(at) === 0;
    if (isTemporary && isOnlyBlock && !isStored) {
      // No other block will overwrite the decoder's memory, so the content need not be copied.
      output = content;
    } else {
      output ??= outputBuffer(
        isOnlyBlock ? content.length : Math.min(outputBound(data, header), maxBytes),
        isTemporary,
      );
      output.set(content, written);
    }
    written += content.length;
  }
  return output?.subarray(0, written) ?? Buffer.alloc(0);
}

function loadDecoder(): Lz4BlockDecoder {
  try {
    return wasmLz4();
  } catch {
    // A bundle may be deployed without the package (ADR 0118).
    return portableLz4();
  }
}

/** Returns the block that starts at `at`, after verifying its size and checksum. */
function readBlock(data: Buffer, at: number, size: number, header: Header): Buffer {
  const end = at + size;
  if (end > data.length || size > header.blockBytes) {
    throw corrupt('lz4', `has a truncated or oversized block of ${size} bytes at byte ${at}`);
  }
  if (header.blockChecksums && (data.length - end < 4 || data.readUInt32LE(end) !== xxhash32(data, at, end))) {
    throw corrupt('lz4', `has a checksum mismatch in the block at byte ${at}`);
  }
  return data.subarray(at, end);
}

interface Header {
  readonly size: number;
  /** The maximum size of a block after decompression. */
  readonly blockBytes: number;
  readonly hasContentChecksum: boolean;
  readonly blockChecksums: boolean;
}

function readHeader(data: Buffer, ignoreChecksum: boolean): Header {
  if (data.length < HEADER_BYTES || data.readUInt32LE(0) !== MAGIC) {
    throw corrupt('lz4', 'does not start with a frame header');
  }
  const flags = data[MAGIC_BYTES]!;
  const descriptor = data[MAGIC_BYTES + 1]!;
  if ((flags & VERSION_MASK) !== VERSION || (flags & UNSUPPORTED_FLAGS) !== 0) {
    throw corrupt('lz4', `has unsupported flags 0x${flags.toString(16)}`);
  }
  if ((flags & INDEPENDENT_FLAG) === 0) {
    throw corrupt('lz4', 'has linked blocks, which Java consumers cannot read; compress it with independent blocks');
  }
  const blockSizeId = descriptor >> 4;
  if ((descriptor & 0x0f) !== 0 || blockSizeId < 4 || blockSizeId > 7) {
    throw corrupt('lz4', `has invalid block descriptor 0x${descriptor.toString(16)}`);
  }
  const size = (flags & CONTENT_SIZE_FLAG) !== 0 ? HEADER_BYTES + 8 : HEADER_BYTES;
  if (data.length < size) throw corrupt('lz4', 'has a truncated header');
  if (!ignoreChecksum && data[size - 1] !== headerChecksum(data, MAGIC_BYTES, size - 1)) {
    throw corrupt('lz4', 'has a header checksum mismatch');
  }
  return {
    size,
    blockBytes: 1 << (8 + 2 * blockSizeId),
    hasContentChecksum: (flags & CONTENT_CHECKSUM_FLAG) !== 0,
    blockChecksums: (flags & BLOCK_CHECKSUM_FLAG) !== 0,
  };
}

/**
 * Computes an upper bound on the frame's decompressed size, so that the output buffer needs to be allocated only once.
 */
function outputBound(data: Buffer, { size: headerBytes, blockBytes, blockChecksums }: Header): number {
  let bound = 0;
  let at = headerBytes;
  while (data.length - at >= 4) {
    const word = data.readUInt32LE(at);
    const size = word & ~STORED_FLAG;
    if (word === 0 || size > blockBytes) break;
    // One compressed byte expands to at most 255 bytes.
    bound += word >= STORED_FLAG ? size : Math.min(blockBytes, size * 255);
    at += 4 + size + (blockChecksums ? 4 : 0);
  }
  return bound;
}
