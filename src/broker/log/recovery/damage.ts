/**
 * Removes corrupt ranges from a segment (ADR 0043). If valid batches follow a corrupt one, the damage cannot be a torn
 * write, so they stay in the log. An empty batch, like those left by compaction, takes the place of the lost records so
 * that offsets have no gap. The corrupt bytes are saved in a salvage file.
 */
import { KafkaError } from '../../../../protocol/errors.ts';
import { BATCH_HEADER_BYTES, BatchView, frameFault, LOG_OVERHEAD_BYTES } from '../../../../protocol/records/batch.ts';
import { buildBatch } from '../../../../protocol/records/builder.ts';
import { extendChecksum } from '../../../../protocol/records/crc32c.ts';
import { ATTRIBUTES, CRC, LENGTH } from '../../../../protocol/records/layout.ts';
import { readInt32, readInt64 } from '../../../../protocol/wire/integers.ts';
import { batchFault } from '../appends/batch-fault.ts';
import { MIN_BATCH_BYTES } from '../segments/batch-walk.ts';
import type { Segment } from '../segments/segment.ts';
import type { LogStorage } from '../segments/segment-files.ts';
import type { LogFault } from './decision.ts';
import { copy, writing } from './salvage.ts';

export interface DamagedPart extends DamageAt {
  /** The position of the next valid batch, or the end of the segment. */
  readonly end: number;
  /** The first intact offset after the corrupt range. `offset` is the first one that was lost. */
  readonly nextOffset: number;
}

/** The location of an invalid batch. */
export interface DamageAt {
  readonly position: number;
  readonly offset: number;
  readonly leaderEpoch: number;
}

const MAX_OFFSETS = 2 ** 31 - 1;
/** An upper bound on the size of a batch. */
const MAX_TORN_BYTES = 2 ** 30;
const SECTOR_BYTES = 512;
/** Intact metadata batches often end in three zeros. */
const MIN_BLANK_END_BYTES = 4;

/**
 * Finds the corrupt ranges, starting at the first invalid batch. Returns an empty list if no valid batch follows, in
 * which case the damage may be a torn write.
 * @param limit the base offset of the next segment; undefined for the last segment
 */
export async function findDamage(segment: Segment, first: DamageAt, limit: number | undefined): Promise<DamagedPart[]> {
  const parts: DamagedPart[] = [];
  const search = new Search(segment, limit ?? segment.baseOffset + MAX_OFFSETS);
  let at = first;
  while (at.position < segment.sizeInBytes) {
    const next = await search.after(at);
    if (next === undefined) {
      if (limit !== undefined) parts.push({ ...at, end: segment.sizeInBytes, nextOffset: limit });
      break;
    }
    parts.push({ ...at, end: next.position, nextOffset: next.baseOffset });
    at = await walkValid(segment, { ...at, position: next.position, offset: next.baseOffset });
  }
  return parts;
}

/**
 * Names the row of the recovery table for an invalid batch.
 * @param part the first range that `findDamage` has returned for it, if any
 */
export async function faultAt(segment: Segment, position: number, part: DamagedPart | undefined): Promise<LogFault> {
  if (part === undefined) return (await isTornEnd(segment, position)) ? 'torn tail' : 'invalid tail';
  if (await mayBeUnwritten(segment, part)) return 'unwritten batch';
  return part.end === segment.sizeInBytes && (await isTornEnd(segment, position)) ? 'torn segment' : 'invalid batch';
}

/** Finds the end of the run of valid batches that starts at `from`. */
async function walkValid(segment: Segment, from: DamageAt): Promise<DamageAt> {
  let end = from;
  try {
    for await (const located of segment.scan(from.position)) {
      for (const { batch, position } of located) {
        if (batchFault(batch, end.offset, segment.baseOffset) !== undefined) return end;
        const { nextOffset, sizeInBytes, partitionLeaderEpoch } = batch;
        end = { position: position + sizeInBytes, offset: nextOffset, leaderEpoch: partitionLeaderEpoch };
      }
    }
  } catch (error) {
    if (!(error instanceof KafkaError)) throw error;
  }
  return end;
}

/**
 * Whether the end of the log may be a write that was cut short when the process was killed, meaning that the batch
 * length exceeds the remaining bytes. If those bytes match the checksum, the batch is complete and only its length
 * field is corrupt.
 */
async function isTornEnd(segment: Segment, position: number): Promise<boolean> {
  const left = segment.sizeInBytes - position;
  if (left < BATCH_HEADER_BYTES) return true;
  const header = Buffer.allocUnsafe(BATCH_HEADER_BYTES);
  await segment.readInto(header, position);
  // A header that is all zeros marks unused space in a preallocated file, so it does not indicate corruption.
  if (header.every((byte) => byte === 0)) return true;
  if (left > MAX_TORN_BYTES) return false;
  const bytes = Buffer.allocUnsafe(left);
  await segment.readInto(bytes, position);
  const { sizeInBytes } = new BatchView(bytes);
  // In a preallocated file, an interrupted write leaves a batch that ends in the zeros of the unused space.
  const isUnused = (byte: number): boolean => byte === 0;
  if (sizeInBytes <= left) return sizeInBytes < left && bytes.subarray(Math.max(sizeInBytes - 16, 0)).every(isUnused);
  bytes.writeInt32BE(left - LOG_OVERHEAD_BYTES, LENGTH);
  return frameFault(bytes, 0) !== undefined || !new BatchView(bytes).isValid();
}

/**
 * Whether a power failure can explain the first batch of a corrupt range. A write that never reached the disk reads as
 * zeros: at the start of the batch, in a whole sector, or at its end.
 */
async function mayBeUnwritten(segment: Segment, { position, end, offset }: DamagedPart): Promise<boolean> {
  const range = Buffer.allocUnsafe(end - position);
  await segment.readInto(range, position);
  if (range.length < BATCH_HEADER_BYTES) return true;
  const { sizeInBytes } = new BatchView(range);
  // With a corrupt magic byte, `BatchView.baseOffset` would try to decompress a legacy message.
  const baseOffset = readInt64(range, 0);
  const bytes = sizeInBytes < BATCH_HEADER_BYTES ? range : range.subarray(0, sizeInBytes);
  const isBlank = (part: Buffer): boolean => part.every((byte) => byte === 0);
  const head = bytes.subarray(0, Math.min(LENGTH, SECTOR_BYTES - (position % SECTOR_BYTES)));
  if (isBlank(head) && baseOffset !== offset) return true;
  // Zeros that the checksum confirms were written. The fault is then in the base offset or the leader epoch.
  const isComplete = bytes.length === sizeInBytes && frameFault(bytes, 0) === undefined;
  if (isComplete && new BatchView(bytes).isValid()) return false;
  return bytes.includes(Buffer.alloc(SECTOR_BYTES)) || isBlank(bytes.subarray(-MIN_BLANK_END_BYTES));
}

/**
 * Replaces the corrupt ranges with empty batches. Record their holes first, because the segment looks intact
 * afterwards.
 */
export async function takeOut(segment: Segment, storage: LogStorage, parts: readonly DamagedPart[]): Promise<void> {
  const { fs } = storage;
  const path = segment.path('.log');
  const repaired = `${path}.tmp`;
  await fs.remove(repaired);
  const sizeInBytes = await writing(fs, repaired, (target) =>
    segment.use(async (source) => {
      let from = 0;
      let size = 0;
      for (const part of parts) {
        size = await copy(source, target, from, part.position, size);
        const lostOffsets = emptyBatch(part);
        await target.write(lostOffsets, size);
        size += lostOffsets.reduce((sum, { length }) => sum + length, 0);
        from = part.end;
      }
      return copy(source, target, from, segment.sizeInBytes, size);
    }),
  );
  await segment.replace(sizeInBytes, () => fs.rename(repaired, path));
  await fs.syncDirectory(storage.directory);
}

/** Returns the batch that covers lost offsets, if there are any. */
export function emptyBatch({ offset, nextOffset, leaderEpoch }: Omit<DamagedPart, 'position' | 'end'>): Buffer[] {
  if (nextOffset === offset) return [];
  const lastOffsetDelta = nextOffset - offset - 1;
  return [buildBatch([], { baseOffset: offset, lastOffsetDelta, partitionLeaderEpoch: leaderEpoch })];
}

/**
 * Overwrites the base offset of a batch that has no other fault, so that it stays invalid once the segments that
 * contradict its offset are gone.
 */
export async function invalidateOffset(segment: Segment, position: number): Promise<void> {
  const { position: end } = await walkValid(segment, { position, offset: segment.baseOffset, leaderEpoch: -1 });
  if (end === position) return;
  await segment.write([Buffer.alloc(LENGTH, 0xff)], position);
  await segment.sync();
}

interface ValidBatch {
  readonly position: number;
  readonly baseOffset: number;
}

const PAGE_BYTES = 4096;
const WINDOW_BYTES = 1024 ** 2;

/**
 * Finds the next valid batch after a corrupt one. A record's value may itself contain valid batches, so the search
 * skips each corrupt batch whose end can be told. Only after a destroyed header is every byte position tried.
 */
class Search {
  readonly #segment: Segment;
  /** The offsets of the next valid batch must be at least `#from`, and less than `#below`. */
  #from = 0;
  readonly #below: number;

  constructor(segment: Segment, below: number) {
    this.#segment = segment;
    this.#below = below;
  }

  async after({ position, offset }: DamageAt): Promise<ValidBatch | undefined> {
    this.#from = offset;
    let start = position;
    for (let end = await this.#endOf(start); end !== undefined; end = await this.#endOf(start)) {
      const found = await this.#batchAt(end);
      if (found !== undefined) return found;
      start = end;
    }
    for await (const candidate of this.#candidates(start + 1, this.#segment.sizeInBytes)) {
      const found = await this.#batchAt(candidate);
      if (found !== undefined) return found;
    }
    return undefined;
  }

  /**
   * Returns the end position of a corrupt batch, or undefined if it cannot be determined. A torn batch ends past the
   * end of the file.
   */
  async #endOf(position: number): Promise<number | undefined> {
    const header = await this.#read(position, BATCH_HEADER_BYTES);
    if (header.length < BATCH_HEADER_BYTES) return undefined;
    const batch = new BatchView(header);
    const declared = position + batch.sizeInBytes;
    const isFramed =
      this.#isPlausible(batch) ||
      declared === this.#segment.sizeInBytes ||
      (batch.sizeInBytes >= MIN_BATCH_BYTES && (await this.#batchAt(declared)) !== undefined);
    if (!isFramed) return undefined;
    return (await this.#endByChecksum(header.readUInt32BE(CRC), position, declared)) ?? declared;
  }

  /** Whether a header looks like one that was written here, and not like garbage. */
  #isPlausible(batch: BatchView): boolean {
    if (batch.magic !== 2 || batch.sizeInBytes < BATCH_HEADER_BYTES) return false;
    return this.#fits(batch) && batch.count >= 0 && batch.count <= batch.lastOffsetDelta + 1;
  }

  #fits({ baseOffset, lastOffset }: BatchView): boolean {
    return baseOffset >= this.#from && lastOffset >= baseOffset && lastOffset < this.#below;
  }

  /**
   * Finds the real end of a batch whose length field is too large, by testing its checksum at each position where the
   * next batch could start.
   */
  async #endByChecksum(expected: number, position: number, declared: number): Promise<number | undefined> {
    let checksum = 0;
    let at = position + ATTRIBUTES;
    for await (const candidate of this.#candidates(position + BATCH_HEADER_BYTES, declared)) {
      for (; at < candidate; at = Math.min(at + WINDOW_BYTES, candidate)) {
        checksum = extendChecksum(checksum, await this.#read(at, Math.min(WINDOW_BYTES, candidate - at)), false);
      }
      if (checksum === expected) return candidate;
    }
    return undefined;
  }

  /** The positions from `start` up to, but not including, `end` at which a batch may begin. */
  async *#candidates(start: number, end: number): AsyncGenerator<number> {
    const stop = Math.min(end, this.#segment.sizeInBytes - MIN_BATCH_BYTES + 1);
    for (let at = start, size = PAGE_BYTES; at < stop; at += size, size = Math.min(2 * size, WINDOW_BYTES)) {
      const window = await this.#read(at, size + BATCH_HEADER_BYTES);
      // Skip ranges that are all zeros, which are unused space in a preallocated file.
      if (window.equals(Buffer.alloc(window.length))) continue;
      const count = Math.min(size, stop - at, window.length - MIN_BATCH_BYTES + 1);
      for (let inWindow = 0; inWindow < count; inWindow++) {
        if (this.#mayBegin(window, inWindow, at)) yield at + inWindow;
      }
    }
  }

  /**
   * A cheap check of whether a batch could start at this position. It rules out most positions without reading a whole
   * batch.
   */
  #mayBegin(bytes: Buffer, at: number, windowAt: number): boolean {
    // Valid base offsets are below 2^53, so the first byte must be 0 and the second at most 0x1f.
    if (bytes[at] !== 0 || bytes[at + 1]! > 0x1f || bytes[at + 16]! > 2) return false;
    const size = LOG_OVERHEAD_BYTES + readInt32(bytes, at + LENGTH);
    if (size < MIN_BATCH_BYTES || windowAt + at + size > this.#segment.sizeInBytes) return false;
    const offset = readInt64(bytes, at);
    return offset >= this.#from && offset < this.#below && frameFault(bytes, at) === undefined;
  }

  async #batchAt(position: number): Promise<ValidBatch | undefined> {
    const header = await this.#read(position, BATCH_HEADER_BYTES);
    if (header.length < MIN_BATCH_BYTES || !this.#mayBegin(header, 0, position)) return undefined;
    const size = LOG_OVERHEAD_BYTES + readInt32(header, LENGTH);
    const batch = new BatchView(await this.#read(position, size));
    if (batch.buffer.length < size || !batch.isValid() || !this.#fits(batch)) return undefined;
    return { position, baseOffset: batch.baseOffset };
  }

  async #read(position: number, length: number): Promise<Buffer> {
    const bytes = Buffer.allocUnsafe(Math.min(length, Math.max(this.#segment.sizeInBytes - position, 0)));
    return bytes.length === 0 ? bytes : bytes.subarray(0, await this.#segment.readInto(bytes, position));
  }
}
