/**
 * The journal file (ADR 0090): two copies of a header, then a ring of blocks. Each block is one flush, and consists of
 * a table of entries followed by their bytes. Positions in the ring only increase; they are reduced modulo its capacity
 * to find a block in the file.
 *
 * ```
 * header: magic (16) | salt (8) | capacity (8) | start (8) | crc (4)
 * block:  crc of the rest of the table (4) | table size (4) | salt (8) | position (8) | end of the previous block (8) | entries | bytes
 * entry:  key size (2) | key | position in the segment (8) | size (4) | crc of the bytes (4)
 * ```
 */

import { crc32c } from '../../../../protocol/records/crc32c.ts';
import { copyBytes } from '../../../../protocol/wire/copy.ts';

export const JOURNAL_FILE = '.samsa-journal';
/**
 * The name to which a journal with a corrupt block is renamed. A number is added if a file with that name already
 * exists.
 */
export const DAMAGED_JOURNAL_FILE = `${JOURNAL_FILE}.damaged`;
/** Blocks start on page boundaries, so that a torn write cannot damage an earlier block. */
export const PAGE_BYTES = 4096;
/** The position in the file at which the ring of blocks begins. */
export const RING_AT = 2 * PAGE_BYTES;
export const SALT_BYTES = 8;
export const BLOCK_HEADER_BYTES = 32;

const MAGIC = Buffer.from('samsa journal 1\n');
const HEADER_CRC_AT = 40;
const ENTRY_FIELD_BYTES = 18;

export interface JournalHeader {
  /**
   * A random value included in every block, so that old record data left in the ring cannot be mistaken for a block.
   */
  readonly salt: Buffer;
  readonly capacityBytes: number;
  /** The position at which the live entries start. All entries before it have been flushed to their segment files. */
  readonly start: number;
}

/** Identifies a segment file. */
export interface SegmentKey {
  readonly topicId: string;
  /** The name of the log's directory. */
  readonly directory: string;
  readonly baseOffset: number;
}

export interface Entry {
  /** The key that identifies the entry's segment, as returned by `encodeKey`. */
  readonly key: Buffer;
  /** The position of `bytes` in the segment. */
  readonly position: number;
  /**
   * One or more complete record batches. If this buffer is empty, the entry cancels all earlier entries for the same
   * segment.
   */
  readonly bytes: Buffer;
}

export function encodeKey({ topicId, directory, baseOffset }: SegmentKey): Buffer {
  return Buffer.from(`${topicId}/${directory}/${baseOffset}`);
}

export function decodeKey(key: string): SegmentKey {
  const [topicId = '', directory = '', baseOffset] = key.split('/');
  return { topicId, directory, baseOffset: Number(baseOffset) };
}

/** The space that an entry takes in a block. */
export function sizeOfEntry(key: Buffer, bytes: number): number {
  return ENTRY_FIELD_BYTES + key.length + bytes;
}

export function alignToPage(bytes: number): number {
  return Math.ceil(bytes / PAGE_BYTES) * PAGE_BYTES;
}

/** Encodes both copies of the header, which make up the first `RING_AT` bytes of the file. */
export function encodeHeader({ salt, capacityBytes, start }: JournalHeader): Buffer {
  const pages = Buffer.alloc(RING_AT);
  copyBytes(MAGIC, pages);
  copyBytes(salt, pages, 16);
  pages.writeDoubleBE(capacityBytes, 24);
  pages.writeDoubleBE(start, 32);
  pages.writeUInt32BE(crc32c(pages, 0, HEADER_CRC_AT), HEADER_CRC_AT);
  copyBytes(pages, pages, PAGE_BYTES, 0, PAGE_BYTES);
  return pages;
}

/**
 * Returns undefined if neither header copy is valid. If they differ after a crash, either can be used, because space is
 * reused only after both are durable.
 */
export function decodeHeader(file: Buffer): JournalHeader | undefined {
  if (file.length < RING_AT) return undefined;
  const page = [file, file.subarray(PAGE_BYTES)].find(
    (copy) =>
      MAGIC.equals(copy.subarray(0, MAGIC.length)) &&
      copy.readUInt32BE(HEADER_CRC_AT) === crc32c(copy, 0, HEADER_CRC_AT),
  );
  return page && { salt: page.subarray(16, 24), capacityBytes: page.readDoubleBE(24), start: page.readDoubleBE(32) };
}

/** Returns the buffers of a block, without padding. The entries' bytes are not copied. */
export function encodeBlock(salt: Buffer, position: number, previousEnd: number, entries: readonly Entry[]): Buffer[] {
  let tableBytes = BLOCK_HEADER_BYTES;
  for (const { key } of entries) tableBytes += sizeOfEntry(key, 0);
  const table = Buffer.allocUnsafe(tableBytes);
  const buffers: Buffer[] = [table];
  table.writeUInt32BE(tableBytes, 4);
  table.set(salt, 8);
  table.writeDoubleBE(position, 16);
  table.writeDoubleBE(previousEnd, 24);
  let at = BLOCK_HEADER_BYTES;
  for (const entry of entries) {
    at = table.writeUInt16BE(entry.key.length, at);
    table.set(entry.key, at);
    at = table.writeDoubleBE(entry.position, at + entry.key.length);
    at = table.writeUInt32BE(entry.bytes.length, at);
    at = table.writeUInt32BE(crc32c(entry.bytes), at);
    if (entry.bytes.length > 0) buffers.push(entry.bytes);
  }
  table.writeUInt32BE(crc32c(table, 4), 0);
  return buffers;
}

export interface Block {
  /** The block's entries, excluding any whose bytes are torn or corrupt. */
  readonly entries: readonly Entry[];
  /** False if an entry is torn or corrupt. */
  readonly isComplete: boolean;
  readonly previousEnd: number;
  readonly end: number;
}

/**
 * Decodes the block at `position`. Returns undefined if there is no valid table there, because the page is unused,
 * partially written, corrupt, or left over from before the ring wrapped around.
 */
export function decodeBlock(file: Buffer, { salt, capacityBytes }: JournalHeader, position: number): Block | undefined {
  const block = file.subarray(RING_AT + (position % capacityBytes));
  if (block.length < BLOCK_HEADER_BYTES) return undefined;
  if (!salt.equals(block.subarray(8, 16)) || block.readDoubleBE(16) !== position) return undefined;
  const tableBytes = block.readUInt32BE(4);
  if (tableBytes < BLOCK_HEADER_BYTES || block.readUInt32BE(0) !== crc32c(block, 4, tableBytes)) return undefined;
  const entries: Entry[] = [];
  let end = tableBytes;
  let isComplete = true;
  for (let at = BLOCK_HEADER_BYTES; at < tableBytes;) {
    const keyEnd = at + 2 + block.readUInt16BE(at);
    const key = block.subarray(at + 2, keyEnd);
    const size = block.readUInt32BE(keyEnd + 8);
    const bytes = block.subarray(end, end + size);
    if (bytes.length < size || crc32c(bytes) !== block.readUInt32BE(keyEnd + 12)) isComplete = false;
    else entries.push({ key, position: block.readDoubleBE(keyEnd), bytes });
    end += size;
    at += sizeOfEntry(key, 0);
  }
  return { entries, isComplete, previousEnd: block.readDoubleBE(24), end: position + alignToPage(end) };
}
