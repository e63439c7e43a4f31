/**
 * Snappy in the `snappy-java` stream format: a header followed by length-prefixed blocks. Like that library, this also
 * reads raw snappy, which some clients write.
 */
import { copyBytes } from '../../wire/copy.ts';
import { nativeOr } from '../package-require.ts';
import { corrupt, MAX_SMALL_PIECES, outputTooLarge, tooLarge } from './failures.ts';
import { compressSnappyBlock, decompressSnappyBlock } from './portable-blocks.ts';
import { outputBuffer } from './reused-memory.ts';

interface Snappy {
  compressSync(data: Buffer, options: { copyOutputData: true }): Buffer;
  uncompressSync(data: Buffer, options: { asBuffer: true; copyOutputData: true }): Buffer;
}

let loaded: Snappy | undefined;

function library(): Snappy {
  loaded ??= nativeOr<Snappy>('snappy', {
    compressSync: compressSnappyBlock,
    uncompressSync: (block) => decompressSnappyBlock(block, uncompressedBytes(block)),
  });
  return loaded;
}

/** The stream header: `\x82SNAPPY\0`, version 1, and minimum compatible version 1. */
const HEADER = Buffer.from('82534e41505059000000000100000001', 'hex');
const MAGIC_BYTES = 8;
/** The block size of snappy-java. */
const BLOCK_BYTES = 32 * 1024;
/**
 * The highest compression ratio that snappy can reach: at best, it compresses 64 bytes into 3 bytes. A block whose
 * declared size implies a higher ratio is invalid.
 */
const MAX_RATIO = 22;

export function compressSnappy(data: Buffer, maxBytes = Number.POSITIVE_INFINITY): Buffer {
  let total = 0;
  const parts: Buffer[] = [HEADER];
  for (let at = 0; at < data.length; at += BLOCK_BYTES) {
    // Without the copy, each block would hold on to memory for the largest possible result.
    const block = library().compressSync(data.subarray(at, at + BLOCK_BYTES), { copyOutputData: true });
    const length = Buffer.allocUnsafe(4);
    length.writeInt32BE(block.length);
    parts.push(length, block);
    total += block.length;
    if (total > maxBytes) throw outputTooLarge('snappy', maxBytes);
  }
  return Buffer.concat(parts);
}

export function decompressSnappy(data: Buffer, maxBytes: number, isTemporary = false): Buffer {
  const blocks = isHeader(data, 0) ? splitBlocks(data) : [data];
  let total = 0;
  for (const block of blocks) {
    const size = uncompressedBytes(block);
    total += size;
    if (total > maxBytes) throw tooLarge('snappy', maxBytes);
    if (size > block.length * MAX_RATIO) {
      throw corrupt('snappy', `claims an impossible ${size} bytes in a block of ${block.length}`);
    }
  }
  if (blocks.length === 1) return uncompress(blocks[0]!);
  const output = outputBuffer(total, isTemporary);
  let written = 0;
  for (const block of blocks) written += copyBytes(uncompress(block), output, written);
  return output;
}

function isHeader(data: Buffer, at: number): boolean {
  return data.length - at >= HEADER.length && data.compare(HEADER, 0, MAGIC_BYTES, at, at + MAGIC_BYTES) === 0;
}

function splitBlocks(data: Buffer): Buffer[] {
  const blocks: Buffer[] = [];
  let at = HEADER.length;
  let total = 0;
  while (at < data.length) {
    if (isHeader(data, at)) {
      // snappy-java checks the version of every stream but the first.
      if (data.readInt32BE(at + MAGIC_BYTES) < 1) throw corrupt('snappy', `has an invalid version at byte ${at}`);
      at += HEADER.length; // Several snappy streams may be concatenated, so skip the header of the next one.
      continue;
    }
    const left = data.length - at - 4;
    const length = left < 0 ? -1 : data.readInt32BE(at);
    if (length < 0 || length > left) throw corrupt('snappy', `is truncated in the block at byte ${at}`);
    const block = data.subarray(at + 4, at + 4 + length);
    total += uncompressedBytes(block);
    if (blocks.push(block) > MAX_SMALL_PIECES + total / 512) throw corrupt('snappy', 'has too many small blocks');
    at += 4 + length;
  }
  return blocks;
}

/** Reads the uncompressed size, a varint at the start of a raw block. */
function uncompressedBytes(block: Buffer): number {
  let size = 0;
  for (let i = 0; i < 5; i++) {
    const byte = block[i];
    if (byte === undefined) break;
    size += (byte & 0x7f) * 2 ** (7 * i);
    if (byte < 0x80) return size;
  }
  throw corrupt('snappy', 'has a block without a size');
}

function uncompress(block: Buffer): Buffer {
  try {
    // Without the copy, the memory would belong to the addon, and only a garbage collection could free it.
    return library().uncompressSync(block, { asBuffer: true, copyOutputData: true });
  } catch (failure) {
    throw corrupt('snappy', 'cannot be read', failure);
  }
}
