/**
 * Snappy and LZ4 blocks in JavaScript, for machines on which the libraries do not load. The formats are those of
 * snappy's `format_description.txt` and LZ4's `lz4_Block_format.md`.
 */
import { copyBytes } from '../../wire/copy.ts';
import type { Lz4BlockDecoder } from './lz4-wasm.ts';
import { markReused } from './reused-memory.ts';

/** In an LZ4 block, no match may start within the last 12 bytes or cover the last 5. */
const NO_MATCH_START_BYTES = 12;
const LAST_LITERAL_BYTES = 5;
const MIN_MATCH_BYTES = 4;
const MAX_DISTANCE = 0xffff;
const HASH_BITS = 12;
/** The longest snappy literal whose length fits in its tag, and the longest snappy copy. */
const MAX_SHORT_LITERAL_BYTES = 60;
const MAX_COPY_BYTES = 64;
/** By the two lowest bits of a snappy tag: a literal, or a copy whose distance takes this many bytes after the tag. */
const DISTANCE_BYTES = [0, 1, 2, 4] as const;

/** Literal bytes, followed by `length` bytes that repeat those `distance` bytes earlier. */
interface Sequence {
  readonly literals: Buffer;
  readonly distance: number;
  readonly length: number;
}

/** Finds matches greedily. The last sequence has only literals. */
function* sequencesOf(data: Buffer): Generator<Sequence> {
  const lastSeen = new Int32Array(1 << HASH_BITS).fill(-1);
  let start = 0;
  for (let at = 0; at < data.length - NO_MATCH_START_BYTES;) {
    const word = data.readInt32LE(at);
    const hash = Math.imul(word, 0x9e3779b1) >>> (32 - HASH_BITS);
    const earlier = lastSeen[hash]!;
    lastSeen[hash] = at;
    if (earlier < 0 || at - earlier > MAX_DISTANCE || data.readInt32LE(earlier) !== word) {
      at++;
      continue;
    }
    let length = MIN_MATCH_BYTES;
    while (at + length < data.length - LAST_LITERAL_BYTES && data[earlier + length] === data[at + length]) length++;
    yield { literals: data.subarray(start, at), distance: at - earlier, length };
    at += length;
    start = at;
  }
  yield { literals: data.subarray(start), distance: 0, length: 0 };
}

/** Allocates enough for the worst case of both formats. */
function outputFor(data: Buffer): Buffer {
  return Buffer.allocUnsafe(32 + Math.ceil(data.length * 1.2));
}

export function compressLz4Block(data: Buffer): Buffer {
  const output = outputFor(data);
  let to = 0;
  const writeRest = (count: number): void => {
    for (let rest = count - 15; rest >= 0; rest -= 255) output[to++] = Math.min(rest, 255);
  };
  for (const { literals, distance, length } of sequencesOf(data)) {
    const extra = Math.max(length - MIN_MATCH_BYTES, 0);
    output[to++] = (Math.min(literals.length, 15) << 4) | Math.min(extra, 15);
    writeRest(literals.length);
    to += copyBytes(literals, output, to);
    if (length === 0) break;
    to = output.writeUInt16LE(distance, to);
    writeRest(extra);
  }
  return output.subarray(0, to);
}

export function portableLz4(): Lz4BlockDecoder {
  let output: Buffer = Buffer.alloc(0);
  return (block, blockBytes) => {
    if (output.length < blockBytes) output = markReused(Buffer.allocUnsafeSlow(blockBytes));
    return decompressLz4Block(block, output.subarray(0, blockBytes));
  };
}

/** Returns the part of `output` that was written, or undefined if the block is malformed or does not fit. */
function decompressLz4Block(block: Buffer, output: Buffer): Buffer | undefined {
  let at = 0;
  let to = 0;
  /** A length of 15 in a token continues in the following bytes, up to the first that is not 255. */
  const readLength = (inToken: number): number => {
    let length = inToken;
    for (let hasMore = inToken === 15; hasMore; at++) {
      length += block[at] ?? 0;
      hasMore = block[at] === 255;
    }
    return length;
  };

  for (;;) {
    const token = block[at++]!;
    const literals = readLength(token >>> 4);
    if (literals > block.length - at || literals > output.length - to) return undefined;
    for (const end = to + literals; to < end; to++) output[to] = block[at++]!;
    // The last sequence has no match.
    if (at === block.length) return output.subarray(0, to);

    // The match's distance, another token and the last literals must follow.
    if (block.length - at < 3 + LAST_LITERAL_BYTES || to > output.length - NO_MATCH_START_BYTES) return undefined;
    const distance = block.readUInt16LE(at);
    at += 2;
    const end = to + MIN_MATCH_BYTES + readLength(token & 0x0f);
    if (distance > to) return undefined;
    if (block.length - at < LAST_LITERAL_BYTES - 1 || end > output.length - LAST_LITERAL_BYTES) return undefined;
    // The format forbids a distance of 0, but liblz4, and therefore Java, reads such a match as zeros.
    for (; to < end; to++) output[to] = distance === 0 ? 0 : output[to - distance]!;
  }
}

export function compressSnappyBlock(data: Buffer): Buffer {
  const output = outputFor(data);
  let to = 0;
  let size = data.length;
  for (; size >= 0x80; size >>>= 7) output[to++] = (size & 0x7f) | 0x80;
  output[to++] = size;
  for (const { literals, distance, length } of sequencesOf(data)) {
    if (literals.length > MAX_SHORT_LITERAL_BYTES) {
      output[to++] = (MAX_SHORT_LITERAL_BYTES + 3) << 2;
      to = output.writeUInt32LE(literals.length - 1, to);
    } else if (literals.length > 0) output[to++] = (literals.length - 1) << 2;
    to += copyBytes(literals, output, to);
    for (let left = length; left > 0; left -= MAX_COPY_BYTES) {
      output[to++] = ((Math.min(left, MAX_COPY_BYTES) - 1) << 2) | 2;
      to = output.writeUInt16LE(distance, to);
    }
  }
  return output.subarray(0, to);
}

/**
 * Decompresses a raw snappy block. Throws a `RangeError` if it is malformed.
 * @param size the uncompressed size that the block declares, which the caller has checked against its limit
 */
export function decompressSnappyBlock(block: Buffer, size: number): Buffer {
  const output = Buffer.allocUnsafe(size);
  // Skip the preamble, which is the uncompressed length as a varint.
  let at = block.findIndex((byte) => byte < 0x80) + 1;
  let to = 0;
  const read = (bytes: number): number => {
    at += bytes;
    return block.readUIntLE(at - bytes, bytes);
  };

  while (at < block.length) {
    const tag = read(1);
    const distanceBytes = DISTANCE_BYTES[tag & 3]!;
    let length = (tag >> 2) + 1;

    if (distanceBytes === 0) {
      if (length > MAX_SHORT_LITERAL_BYTES) length = read(length - MAX_SHORT_LITERAL_BYTES) + 1;
      if (length > block.length - at || length > size - to) throw new RangeError('a literal is too long');
      to += copyBytes(block, output, to, at, at + length);
      at += length;
      continue;
    }

    let distance = read(distanceBytes);
    if (distanceBytes === 1) {
      length = ((tag >> 2) & 7) + MIN_MATCH_BYTES;
      distance |= (tag >> 5) << 8;
    }
    if (distance === 0 || distance > to || length > size - to) throw new RangeError('a copy is out of bounds');
    // Copy byte by byte, because a match may overlap its own output.
    for (const end = to + length; to < end; to++) output[to] = output[to - distance]!;
  }

  if (to !== size) throw new RangeError(`the block has ${to} bytes, but declares ${size}`);
  return output;
}
