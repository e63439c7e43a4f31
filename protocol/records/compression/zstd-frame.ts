/**
 * Determines where each zstd frame (RFC 8878) ends and how large its decompressed content can be, without decompressing
 * it. A frame header is not required to declare either value.
 */
import { corrupt, MAX_SMALL_PIECES } from './failures.ts';

const FRAME_MAGIC = 0xfd2fb528;
const SKIPPABLE_MAGIC = 0x184d2a50;
const SKIPPABLE_MASK = 0xfffffff0;

const SINGLE_SEGMENT_FLAG = 0x20;
const CHECKSUM_FLAG = 0x04;
const DICTIONARY_ID_BYTES = [0, 1, 2, 4] as const;
const CONTENT_SIZE_BYTES = [0, 2, 4, 8] as const;

const MAX_BLOCK_BYTES = 128 * 1024;
/** The limit of zstd's streaming decoder, which Java consumers use. Compression level 22 reaches it. */
const MAX_WINDOW_BYTES = 2 ** 27;
const RLE_BLOCK = 1;
const COMPRESSED_BLOCK = 2;

export interface ZstdFrame {
  readonly start: number;
  readonly end: number;
  /**
   * An upper bound on the frame's decompressed size, computed from its block headers. A declared content size can
   * only lower it.
   */
  readonly bound: number;
  /** The decompressed size that the header declares, if any. */
  readonly contentBytes: number | undefined;
  /** How much earlier content a streaming decoder must keep. */
  readonly windowBytes: number;
}

/**
 * Returns all zstd frames in `data`, except skippable frames. Throws `INVALID_RECORD` if `data` contains anything other
 * than zstd frames, or more than 1,000 of them.
 */
export function zstdFrames(data: Buffer): ZstdFrame[] {
  const frames: ZstdFrame[] = [];
  let at = 0;
  while (at < data.length) {
    const magic = at + 4 <= data.length ? data.readUInt32LE(at) : 0;
    if (magic === FRAME_MAGIC) {
      const frame = walkFrame(data, at);
      if (frames.push(frame) > MAX_SMALL_PIECES) throw corrupt('zstd', 'has too many frames');
      at = frame.end;
    } else if ((magic & SKIPPABLE_MASK) >>> 0 === SKIPPABLE_MAGIC && at + 8 <= data.length) {
      at += 8 + data.readUInt32LE(at + 4);
    } else {
      throw corrupt('zstd', `has no frame at byte ${at}`);
    }
  }
  if (at > data.length) throw corrupt('zstd', 'is truncated');
  if (frames.length === 0) throw corrupt('zstd', 'has no frame');
  return frames;
}

/** An upper bound on the decompressed size of all frames. Throws the same errors as `zstdFrames`. */
export function zstdBound(data: Buffer): number {
  return zstdFrames(data).reduce((sum, { bound }) => sum + bound, 0);
}

function walkFrame(data: Buffer, start: number): ZstdFrame {
  const descriptor = data[start + 4] ?? 0;
  const isSingleSegment = (descriptor & SINGLE_SEGMENT_FLAG) !== 0;
  const contentSizeCode = descriptor >> 6;
  const contentSizeBytes = contentSizeCode === 0 && isSingleSegment ? 1 : CONTENT_SIZE_BYTES[contentSizeCode]!;
  let at = start + 5 + (isSingleSegment ? 0 : 1) + DICTIONARY_ID_BYTES[descriptor & 3]! + contentSizeBytes;
  if (at > data.length) throw corrupt('zstd', `is truncated in the frame at byte ${start}`);
  const contentBytes = readContentSize(data, at - contentSizeBytes, contentSizeBytes);

  const window = data[start + 5]!;
  // A single segment always declares its content size, which is also its window.
  const windowBytes = isSingleSegment ? contentBytes! : 2 ** (10 + (window >> 3)) * (1 + (window & 7) / 8);
  if (!isSingleSegment && windowBytes > MAX_WINDOW_BYTES) {
    throw corrupt('zstd', 'has a window that is too large for Java consumers; use a windowLog of at most 27');
  }

  const maxBlockBytes = isSingleSegment ? MAX_BLOCK_BYTES : Math.min(windowBytes, MAX_BLOCK_BYTES);
  let bound = 0;
  for (let isLast = false; !isLast;) {
    if (at + 3 > data.length) throw corrupt('zstd', `is truncated in the frame at byte ${start}`);
    const header = data.readUIntLE(at, 3);
    const type = (header >> 1) & 3;
    const size = header >> 3;
    if (size > maxBlockBytes) throw corrupt('zstd', `has an oversized block at byte ${at}`);
    isLast = (header & 1) !== 0;
    bound += type === COMPRESSED_BLOCK ? maxBlockBytes : size;
    at += 3 + (type === RLE_BLOCK ? 1 : size);
  }
  if ((descriptor & CHECKSUM_FLAG) !== 0) at += 4;

  // The JavaScript decoder takes a declared size of 0 for an unknown size, so that size limits nothing.
  if (contentBytes !== undefined && contentBytes > 0) bound = Math.min(bound, contentBytes);
  return { start, end: at, bound, contentBytes, windowBytes };
}

/** Reads the `Frame_Content_Size` field. Returns undefined if its length is 0. */
function readContentSize(data: Buffer, at: number, length: number): number | undefined {
  if (length === 0) return undefined;
  if (length === 8) return Number(data.readBigUInt64LE(at));
  return data.readUIntLE(at, length) + (length === 2 ? 256 : 0);
}
