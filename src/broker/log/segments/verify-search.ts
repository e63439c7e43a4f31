/**
 * Verifies the batch headers on which a search by offset has relied (ADR 0087). Any fetch can cause this, and no budget
 * counts it, so it reads only headers, except next to a gap or an overlap, where it reads a batch once and in pieces.
 */
import { KafkaError } from '../../../../protocol/errors.ts';
import { extendChecksum } from '../../../../protocol/records/crc32c.ts';
import { ATTRIBUTES, CRC, LEGACY_CRC, MAGIC } from '../../../../protocol/records/layout.ts';
import { getOrInsert } from '../../../common/collections/get-or-insert.ts';
import { baseOffsetAt, batchSizeAt, lastOffsetAt } from './batch-walk.ts';
import { walkHeaders } from './locate-batches.ts';
import type { Segment } from './segment.ts';

const PIECE_BYTES = 64 * 1024;

interface Header {
  readonly position: number;
  readonly sizeInBytes: number;
  /** For a compressed legacy message, this is the last offset. */
  readonly baseOffset: number;
  readonly lastOffset: number;
  /** The offset that follows the previous batch. */
  readonly expectedOffset: number;
  readonly isLegacy: boolean;
  readonly checksum: number;
}

/**
 * The checks of large batches that have passed or are in progress, by header. There is one entry of about 200 bytes per
 * checked batch above 64 KiB, and the entries are released with their segment.
 */
const checks = new WeakMap<Segment, Map<string, Promise<void>>>();

/**
 * Call this when a search for `offset` has not found a batch that starts there. That is normal inside a batch and after
 * compaction, but it is also how a corrupt header looks, and no client would see the batches that are skipped or cut.
 * @param endOffset returns an offset that is above all batches of the segment
 * @param isCut whether the batch that was found will be removed, rather than sent to a client that verifies it
 * @throws CORRUPT_MESSAGE if the batch that the search found overlaps another, or the one before a gap is corrupt
 */
export async function verifySearch(
  segment: Segment,
  offset: number,
  endOffset: () => number,
  isCut = false,
): Promise<void> {
  const { skipped, found, next } = await headersAround(segment, offset);
  if (skipped !== undefined && (found === undefined || found.baseOffset > offset)) {
    checkOffsets(segment, skipped);
    await checkOnce(segment, skipped);
  }
  if (found === undefined) return;
  checkOffsets(segment, found);
  if (found.lastOffset >= endOffset()) throw corrupt(segment, found, 'offsets beyond the end of the segment');
  const overlaps = next !== undefined && next.baseOffset <= found.lastOffset;
  if (overlaps && found.baseOffset > found.expectedOffset) {
    throw corrupt(segment, found, 'offsets that overlap the next batch');
  }
  // Otherwise, an overlap is the next batch's fault if this one has a valid checksum.
  if (overlaps || (isCut && found.baseOffset < offset)) await checkOnce(segment, found);
}

async function headersAround(segment: Segment, offset: number) {
  const headers: { skipped?: Header; found?: Header; next?: Header } = {};
  await walkHeaders(segment, await segment.startFor(offset), (buffer, at, position) => {
    const previous = headers.found ?? headers.skipped;
    const isLegacy = buffer[at + MAGIC]! < 2;
    const header = {
      position,
      isLegacy,
      sizeInBytes: batchSizeAt(buffer, at),
      baseOffset: baseOffsetAt(buffer, at),
      lastOffset: lastOffsetAt(buffer, at),
      expectedOffset: previous === undefined ? segment.baseOffset : previous.lastOffset + 1,
      checksum: buffer.readUInt32BE(at + (isLegacy ? LEGACY_CRC : CRC)),
    };
    headers[headers.found !== undefined ? 'next' : header.lastOffset < offset ? 'skipped' : 'found'] = header;
    return headers.next === undefined;
  });
  return headers;
}

function checkOffsets(segment: Segment, header: Header): void {
  const { baseOffset, expectedOffset } = header;
  if (baseOffset >= expectedOffset) return;
  throw corrupt(segment, header, `base offset ${baseOffset}, below the next offset ${expectedOffset}`);
}

function checkOnce(segment: Segment, header: Header): Promise<void> {
  if (header.sizeInBytes <= PIECE_BYTES) return checkChecksum(segment, header);
  const own = getOrInsert(checks, segment, () => new Map());
  const key = JSON.stringify(header);
  const check = getOrInsert(own, key, () => checkChecksum(segment, header));
  return check.catch((error: unknown) => {
    own.delete(key);
    throw error;
  });
}

async function checkChecksum(segment: Segment, header: Header): Promise<void> {
  const { position, sizeInBytes, isLegacy } = header;
  const end = position + sizeInBytes;
  if (end > segment.sizeInBytes) throw corrupt(segment, header, 'a length beyond the end of the segment');
  const buffer = Buffer.allocUnsafe(Math.min(PIECE_BYTES, sizeInBytes));
  let checksum = 0;
  for (let at = position + (isLegacy ? MAGIC : ATTRIBUTES); at < end; at += PIECE_BYTES) {
    const piece = buffer.subarray(0, end - at);
    // Unlike `fill`, this always yields to the event loop.
    await segment.readInto(piece, at);
    checksum = extendChecksum(checksum, piece, isLegacy);
  }
  if (checksum !== header.checksum) throw corrupt(segment, header, 'an invalid checksum');
}

function corrupt(segment: Segment, { position }: Header, fault: string): KafkaError {
  return new KafkaError(
    'CORRUPT_MESSAGE',
    `the batch at byte ${position} of ${segment.path('.log')} has ${fault}; check it with samsa dump-log`,
  );
}
