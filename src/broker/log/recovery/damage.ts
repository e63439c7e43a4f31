/**
 * Removes corrupt ranges from a segment (ADR 0043). If valid batches follow a corrupt one, the damage cannot be a torn
 * write, so they stay in the log. An empty batch, like those left by compaction, takes the place of the lost records so
 * that offsets have no gap. The corrupt bytes are saved in a `.log.damaged` file next to the segment.
 */
import { KafkaError } from '../../../../protocol/errors.ts';
import { BATCH_HEADER_BYTES, BatchView, frameFault, LOG_OVERHEAD_BYTES } from '../../../../protocol/records/batch.ts';
import { buildBatch } from '../../../../protocol/records/builder.ts';
import { crc32c, extendChecksum, findChangedByte } from '../../../../protocol/records/crc32c.ts';
import { ATTRIBUTES, COMPRESSION_MASK, COUNT, CRC, LENGTH } from '../../../../protocol/records/layout.ts';
import { readInt32, readInt64 } from '../../../../protocol/wire/integers.ts';
import type { File, FileSystem } from '../../../common/platform/files/file-system.ts';
import { batchFault } from '../appends/batch-fault.ts';
import { isOutOfSpace } from '../directories/disk-space.ts';
import { type KeptSuffix, offsetOfKept, segmentFileName } from '../directories/file-names.ts';
import { MIN_BATCH_BYTES } from '../segments/batch-walk.ts';
import type { Segment } from '../segments/segment.ts';
import type { LogStorage } from '../segments/segment-files.ts';

export interface DamagedPart {
  readonly position: number;
  /** The position of the next valid batch, or the end of the segment. */
  readonly end: number;
  /**
   * `offset` is the first offset that was lost, and `nextOffset` is the first intact offset after the corrupt range.
   */
  readonly offset: number;
  readonly nextOffset: number;
  readonly leaderEpoch: number;
}

/** The location of an invalid batch. */
export interface DamageAt {
  readonly position: number;
  readonly offset: number;
  readonly leaderEpoch: number;
}

const MAX_OFFSETS = 2 ** 31 - 1;
const COPY_BYTES = 1024 ** 2;
/** An upper bound on the size of a batch. */
const MAX_TORN_BYTES = 2 ** 30;
/** Longer than any run of zeros in a batch header, and much shorter than a sector. */
const BLANK = Buffer.alloc(48);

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
export async function isTornEnd(segment: Segment, position: number): Promise<boolean> {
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
 * Whether a corrupt range is one batch that reached the disk in full and was changed later. A lost write leaves zeros,
 * from the start of a write or a sector to the end of one.
 */
export async function wasWritten(segment: Segment, part: DamagedPart): Promise<boolean> {
  const { position, end, offset, nextOffset } = part;
  const size = end - position;
  if (end === segment.sizeInBytes || size < BATCH_HEADER_BYTES || size > MAX_TORN_BYTES) return false;
  const bytes = Buffer.allocUnsafe(size);
  await segment.readInto(bytes, position);
  // The batch may follow a gap that compaction has left on the leader.
  const baseOffset = readInt64(bytes, 0);
  const isInOrder = baseOffset >= offset && baseOffset < nextOffset;
  const isFramed = isInOrder && LOG_OVERHEAD_BYTES + readInt32(bytes, LENGTH) === size;
  if (!isFramed || bytes.includes(BLANK, LOG_OVERHEAD_BYTES)) return false;
  // A batch without records ends in its record count, whose zeros are no sign of a lost write.
  const contentEnd = size === BATCH_HEADER_BYTES ? COUNT : size;
  return bytes.readUInt16BE(contentEnd - 2) !== 0 || hasIntactEnd(bytes);
}

/**
 * Whether the checksum shows that the zeros at the end of a corrupt batch are its own, because it locates the damage
 * before them. Many batches end in zeros: transaction markers, metadata records, gzip and LZ4 data, and binary values.
 */
function hasIntactEnd(batch: Buffer): boolean {
  const content = batch.subarray(ATTRIBUTES);
  const checksum = batch.readUInt32BE(CRC);
  // If the checksums differ in at most one byte, the damage is in the stored one, or in a field that it does not cover.
  const difference = crc32c(content) ^ checksum;
  if ([0, 8, 16, 24].some((shift) => (difference & ~(0xff << shift)) === 0)) return true;
  const changed = findChangedByte(content, checksum);
  return changed !== undefined && changed <= content.findLastIndex((byte) => byte !== 0);
}

/**
 * Replaces the corrupt ranges with empty batches. Returns the paths of the files in which the corrupt bytes were saved.
 */
export async function takeOut(segment: Segment, storage: LogStorage, parts: readonly DamagedPart[]): Promise<string[]> {
  const { fs } = storage;
  const kept: string[] = [];
  for (const { position, end, offset } of parts) {
    kept.push(await keepBytes(segment, storage, { position, end, offset, suffix: '.damaged' }));
  }
  // The files that record the holes must be durable before the log hides them.
  await fs.syncDirectory(storage.directory);
  const path = segment.path('.log');
  const repaired = `${path}.tmp`;
  await fs.remove(repaired);
  const sizeInBytes = await writing(fs, repaired, (target) =>
    segment.use(async (source) => {
      let from = 0;
      let size = 0;
      for (const part of parts) {
        size = await copy(source, target, { from, to: part.position, at: size });
        const lostOffsets = emptyBatch(part);
        await target.write(lostOffsets, size);
        size += lostOffsets.reduce((sum, { length }) => sum + length, 0);
        from = part.end;
      }
      return copy(source, target, { from, to: segment.sizeInBytes, at: size });
    }),
  );
  await segment.replace(sizeInBytes, () => fs.rename(repaired, path));
  await fs.syncDirectory(storage.directory);
  return kept;
}

export interface KeptBytes {
  readonly position: number;
  readonly end: number;
  /** The offset of the first saved record, which is used in the name of the file that it is saved to. */
  readonly offset: number;
  readonly suffix: KeptSuffix;
}

/** Returns an unused path for a file in which to save the records that start at `offset`. */
export function unusedKeptPath(fs: FileSystem, directory: string, offset: number, suffix: KeptSuffix): Promise<string> {
  return unusedPath(fs, `${directory}/${segmentFileName(offset, '.log')}${suffix}`);
}

/** Returns the path `first`, with a number added if a file with that name already exists. */
export async function unusedPath(fs: FileSystem, first: string): Promise<string> {
  let path = first;
  for (let count = 2; await fs.exists(path); count++) path = `${first}-${count}`;
  return path;
}

/** Copies part of a segment to a separate file, and returns its path. */
export async function keepBytes(
  segment: Segment,
  { fs, directory }: LogStorage,
  { position, end, offset, suffix }: KeptBytes,
): Promise<string> {
  const path = await unusedKeptPath(fs, directory, offset, suffix);
  await writing(fs, path, (target) =>
    segment.use((source) => copy(source, target, { from: position, to: end, at: 0 })),
  ).catch(async (error: unknown) => {
    if (isOutOfSpace(error)) await fs.remove(path);
    throw error;
  });
  return path;
}

/** Copies the `.damaged` files to the directory of a future log. Startup uses them to detect lost records. */
export async function copyDamaged({ fs, directory }: LogStorage, toDirectory: string): Promise<void> {
  for (const { name } of await fs.list(directory)) {
    if (offsetOfKept(name, '.damaged') === undefined) continue;
    await copyFile(fs, `${directory}/${name}`, `${toDirectory}/${name}`);
  }
  await fs.syncDirectory(toDirectory);
}

/** Copies a file and flushes the copy, but not its directory. */
export async function copyFile(fs: FileSystem, from: string, to: string): Promise<void> {
  const source = await fs.open(from, { readOnly: true });
  await writing(fs, to, async (target) => copy(source, target, { from: 0, to: await source.size(), at: 0 })).finally(
    () => source.close(),
  );
}

/** Records a hole of which no bytes remain, with an empty `.damaged` file. Returns the file's path. */
export async function recordHole({ fs, directory }: LogStorage, offset: number): Promise<string> {
  const path = `${directory}/${segmentFileName(offset, '.log')}.damaged`;
  if (!(await fs.exists(path))) await fs.writeFile(path, '');
  await fs.syncDirectory(directory);
  return path;
}

/** Returns the batch that covers lost offsets, if there are any. */
export function emptyBatch({ offset, nextOffset, leaderEpoch }: Omit<DamagedPart, 'position' | 'end'>): Buffer[] {
  if (nextOffset === offset) return [];
  const lastOffsetDelta = nextOffset - offset - 1;
  return [buildBatch([], { baseOffset: offset, lastOffsetDelta, partitionLeaderEpoch: leaderEpoch })];
}

/**
 * Raises the leader epoch of a segment that only covers a hole to `leaderEpoch`, that of the preceding batch. Such a
 * segment is created before recovery has found the epochs that the checkpoint lacks.
 */
export async function raiseEpoch(segment: Segment, leaderEpoch: number): Promise<void> {
  const bytes = Buffer.allocUnsafe(BATCH_HEADER_BYTES);
  await segment.readInto(bytes, 0);
  const batch = new BatchView(bytes);
  if (frameFault(bytes, 0) !== undefined || !batch.isValid() || batch.partitionLeaderEpoch >= leaderEpoch) return;
  batch.setPartitionLeaderEpoch(leaderEpoch);
  await segment.write([bytes], 0);
}

/**
 * Overwrites the base offset of a batch that has no other fault, so that it stays invalid once the segments that
 * contradict its offset are gone.
 */
export async function invalidateOffset(
  segment: Segment,
  { fs, directory }: LogStorage,
  position: number,
): Promise<void> {
  const { position: end } = await walkValid(segment, { position, offset: segment.baseOffset, leaderEpoch: -1 });
  if (end === position) return;
  // The saved copy of the batch must be durable first.
  await fs.syncDirectory(directory);
  await segment.write([Buffer.alloc(LENGTH, 0xff)], position);
  await segment.sync();
}

async function writing<T>(fs: FileSystem, path: string, write: (file: File) => Promise<T>): Promise<T> {
  const file = await fs.open(path, { create: true });
  try {
    const result = await write(file);
    await file.sync();
    return result;
  } finally {
    await file.close();
  }
}

/** Copies a byte range from `source` to `target`, and returns the position in `target` just after the copied bytes. */
async function copy(
  source: File,
  target: File,
  { from, to, at }: { readonly from: number; readonly to: number; readonly at: number },
): Promise<number> {
  const buffer = Buffer.allocUnsafe(Math.min(COPY_BYTES, to - from));
  let done = 0;
  while (from + done < to) {
    const count = await source.read(buffer, 0, Math.min(buffer.length, to - from - done), from + done);
    if (count === 0) throw new Error(`${source.path} ends at byte ${from + done}, before ${to}`);
    await target.write([buffer.subarray(0, count)], at + done);
    done += count;
  }
  return at + done;
}

interface ValidBatch {
  readonly position: number;
  readonly baseOffset: number;
}

const PAGE_BYTES = 4096;
const WINDOW_BYTES = 1024 ** 2;
const MIN_RECORD_BYTES = 6;
const MAX_VARINT_BYTES = 5;
/** How often the search may read a segment to check guesses. Hostile values would otherwise take quadratic time. */
const MAX_PASSES = 8;

/**
 * Finds the next valid batch after a corrupt one. A record's value may itself contain valid batches, so the search
 * skips each corrupt batch whose end can be told. Only after a destroyed header is every byte position tried.
 */
class Search {
  readonly #segment: Segment;
  /** The offsets of the next valid batch must be at least `#from`, and less than `#below`. */
  #from = 0;
  readonly #below: number;
  #spentBytes = 0;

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

  /** Where a corrupt batch ends, which is past the end of the file if it is torn. Undefined if nothing shows it. */
  async #endOf(position: number): Promise<number | undefined> {
    const header = await this.#read(position, BATCH_HEADER_BYTES);
    if (header.length < BATCH_HEADER_BYTES) return undefined;
    const batch = new BatchView(header);
    const checksum = header.readUInt32BE(CRC);
    const declared = position + batch.sizeInBytes;
    const isCompressed = (header.readInt16BE(ATTRIBUTES) & COMPRESSION_MASK) !== 0;
    // A producer can make a part of its batch match the checksum, but it cannot make the records end early.
    const end = isCompressed ? undefined : await this.#endOfRecords(position, readInt32(header, COUNT));
    if (end !== undefined) {
      if (end === declared || (await this.#matches(checksum, position, end))) return end;
      // A damaged record length can lead into a value, so the declared end comes first.
      if (this.#isPlausible(batch) && (await this.#isBoundary(declared, batch.nextOffset))) return declared;
      if ((await this.#batchAt(end))?.baseOffset === batch.nextOffset) return end;
    }
    if (this.#isPlausible(batch)) {
      return (isCompressed ? await this.#endByChecksum(checksum, position, declared) : undefined) ?? declared;
    }
    if (batch.sizeInBytes < MIN_BATCH_BYTES) return undefined;
    const isEnd = (await this.#batchAt(declared)) !== undefined || (await this.#matches(checksum, position, declared));
    return isEnd ? declared : undefined;
  }

  /** Whether the segment's content ends at `position`, or continues there with a valid batch or the header for `offset`. */
  async #isBoundary(position: number, offset: number): Promise<boolean> {
    if ((await this.#batchAt(position)) !== undefined) return true;
    const rest = await this.#read(position, BATCH_HEADER_BYTES);
    if (rest.length >= LENGTH && readInt64(rest, 0) === offset) return true;
    return position <= this.#segment.sizeInBytes && rest.every((byte) => byte === 0);
  }

  /** Whether a header looks like one that was written here, and not like garbage. */
  #isPlausible(batch: BatchView): boolean {
    if (batch.magic !== 2 || batch.sizeInBytes < BATCH_HEADER_BYTES) return false;
    return this.#fits(batch) && batch.count >= 0 && batch.count <= batch.lastOffsetDelta + 1;
  }

  #fits({ baseOffset, lastOffset }: BatchView): boolean {
    return baseOffset >= this.#from && lastOffset >= baseOffset && lastOffset < this.#below;
  }

  /** Follows the lengths of an uncompressed batch's records. */
  async #endOfRecords(position: number, count: number): Promise<number | undefined> {
    let end = position + BATCH_HEADER_BYTES;
    let page: Buffer = Buffer.alloc(0);
    let pageAt = end;
    for (let left = count; left > 0; left--) {
      if (!this.#spend(MIN_RECORD_BYTES, position)) return undefined;
      if (end + MAX_VARINT_BYTES > pageAt + page.length) [page, pageAt] = [await this.#read(end, PAGE_BYTES), end];
      if (page.length < MAX_VARINT_BYTES) return undefined;
      let zigzag = 0;
      for (let index = 0, hasMore = true; hasMore; index++) {
        if (index === MAX_VARINT_BYTES) return undefined;
        const byte = page[end++ - pageAt]!;
        zigzag += (byte & 0x7f) * 128 ** index;
        hasMore = byte >= 0x80;
      }
      if (zigzag % 2 === 1 || zigzag / 2 < MIN_RECORD_BYTES) return undefined;
      end += zigzag / 2;
    }
    return end;
  }

  /** Finds the end of a batch whose length is too large: the start of a batch up to which the checksum matches. */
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

  async #matches(checksum: number, position: number, end: number): Promise<boolean> {
    const size = end - position;
    if (size < BATCH_HEADER_BYTES || size > MAX_TORN_BYTES || end > this.#segment.sizeInBytes) return false;
    return this.#spend(size, position) && crc32c(await this.#read(position, size), ATTRIBUTES) === checksum;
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
    if (!this.#spend(size, position)) return undefined;
    const batch = new BatchView(await this.#read(position, size));
    if (batch.buffer.length < size || !batch.isValid() || !this.#fits(batch)) return undefined;
    return { position, baseOffset: batch.baseOffset };
  }

  /** Whether a check may read `bytes`. The allowance grows with `position`, so it recovers after a hostile value. */
  #spend(bytes: number, position: number): boolean {
    if (this.#spentBytes + bytes > MAX_PASSES * (this.#segment.sizeInBytes + position)) return false;
    this.#spentBytes += bytes;
    return true;
  }

  async #read(position: number, length: number): Promise<Buffer> {
    const bytes = Buffer.allocUnsafe(Math.min(length, Math.max(this.#segment.sizeInBytes - position, 0)));
    return bytes.length === 0 ? bytes : bytes.subarray(0, await this.#segment.readInto(bytes, position));
  }
}
