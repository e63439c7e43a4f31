/**
 * The length from which a copy uses a native call. Shorter copies use a JavaScript loop, which is faster for small
 * sizes.
 */
const LONG_COPY_BYTES = 256;
/**
 * The number of bytes copied per loop iteration. The loop may write up to seven bytes too many, which the next LZ4
 * sequence overwrites.
 */
const STEP_BYTES = 8;
/** In an LZ4 block, no match may start within the last 12 bytes or cover the last 5. */
export const NO_MATCH_START_BYTES = 12;
export const LAST_LITERAL_BYTES = 5;

/**
 * Decompresses the LZ4 block `source[start, end)` into `target`, starting at position `written`. Returns the end
 * position in `target`, or −1 if the block is malformed or its output would extend past position `limit`. Bytes between
 * the end position and `limit` may be overwritten.
 * @param blockEnd where a block of the maximum size would end. Java rejects a match that is too close to it.
 */
export function decompressLz4Block(
  source: Buffer,
  start: number,
  end: number,
  target: Buffer,
  written: number,
  limit: number,
  blockEnd = limit,
): number {
  const sourceWords = new DataView(source.buffer, source.byteOffset, source.length);
  const targetWords = new DataView(target.buffer, target.byteOffset, target.length);
  let at = start;
  let to = written;
  while (at < end) {
    const token = source[at++]!;

    let literals = token >>> 4;
    if (literals === 15) {
      let byte = 255;
      while (byte === 255) {
        if (at >= end) return -1;
        byte = source[at++]!;
        literals += byte;
      }
    }
    if (literals > end - at || literals > limit - to) return -1;
    if (literals < LONG_COPY_BYTES && literals + STEP_BYTES <= Math.min(end - at, limit - to)) {
      copyWords(sourceWords, at, targetWords, to, literals);
    } else {
      source.copy(target, to, at, at + literals);
    }
    at += literals;
    to += literals;
    // The last sequence of a block contains only literals and no match.
    if (at === end) return to;

    // The match's distance, another token and the last literals must follow.
    if (end - at < 3 + LAST_LITERAL_BYTES || to > blockEnd - NO_MATCH_START_BYTES) return -1;
    const distance = source[at]! | (source[at + 1]! << 8);
    at += 2;
    let length = token & 0x0f;
    if (length === 15) {
      let byte = 255;
      while (byte === 255) {
        if (end - at < LAST_LITERAL_BYTES) return -1;
        byte = source[at++]!;
        length += byte;
      }
    }
    length += 4;
    if (distance === 0 || distance > to - written || length > limit - to) return -1;
    if (to + length > blockEnd - LAST_LITERAL_BYTES) return -1;
    const from = to - distance;
    if (distance >= length && length >= LONG_COPY_BYTES) {
      target.copyWithin(to, from, from + length);
    } else if (length + STEP_BYTES > limit - to) {
      for (let i = 0; i < length; i++) target[to + i] = target[from + i]!;
    } else if (distance >= STEP_BYTES) {
      copyWords(targetWords, from, targetWords, to, length);
    } else {
      // The match starts less than 8 bytes before the output position. Copy the first bytes one at a time, and then
      // repeat that pattern 8 bytes at a time.
      const period = Math.min(Math.ceil(STEP_BYTES / distance) * distance, length);
      for (let i = 0; i < period; i++) target[to + i] = target[from + i]!;
      copyWords(targetWords, to, targetWords, to + period, length - period);
    }
    to += length;
  }
  // The input ended after a match, but a block must end with literals.
  return -1;
}

/**
 * Copies eight bytes at a time, from front to back, so a match may overlap its own output as long as it starts at least
 * eight bytes earlier. The bytes are copied as float64, the only eight-byte type that needs no allocation. That
 * preserves every bit pattern except NaN.
 */
function copyWords(source: DataView, from: number, target: DataView, to: number, bytes: number): void {
  for (let i = 0; i < bytes; i += STEP_BYTES) {
    const word = source.getFloat64(from + i, true);
    if (Number.isNaN(word)) {
      target.setInt32(to + i, source.getInt32(from + i, true), true);
      target.setInt32(to + i + 4, source.getInt32(from + i + 4, true), true);
    } else {
      target.setFloat64(to + i, word, true);
    }
  }
}
