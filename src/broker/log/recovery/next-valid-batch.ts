/**
 * Finds the next valid batch after a corrupt one. If only the payload is corrupt, the batch length points to the next
 * batch. Otherwise every byte position is tried.
 */
import { BATCH_HEADER_BYTES, BatchView, frameFault, LOG_OVERHEAD_BYTES } from '../../../../protocol/records/batch.ts';
import { LENGTH } from '../../../../protocol/records/layout.ts';
import { readInt32, readInt64 } from '../../../../protocol/wire/integers.ts';
import { MIN_BATCH_BYTES } from '../segments/batch-walk.ts';
import type { Segment } from '../segments/segment.ts';

/** The range that the offsets of the next valid batch must fall in. */
export interface OffsetRange {
  readonly from: number;
  readonly below: number;
}

export interface ValidBatch {
  readonly position: number;
  readonly baseOffset: number;
}

const WINDOW_BYTES = 1024 ** 2;

/** @param position where the corrupt batch starts */
export async function nextValidBatch(
  segment: Segment,
  position: number,
  offsets: OffsetRange,
): Promise<ValidBatch | undefined> {
  const search = new Search(segment, offsets);
  return (await search.afterFrame(position)) ?? (await search.anywhere(position + 1));
}

class Search {
  readonly #segment: Segment;
  readonly #offsets: OffsetRange;

  constructor(segment: Segment, offsets: OffsetRange) {
    this.#segment = segment;
    this.#offsets = offsets;
  }

  async afterFrame(position: number): Promise<ValidBatch | undefined> {
    const header = await this.#read(position, BATCH_HEADER_BYTES);
    if (header.length < BATCH_HEADER_BYTES || frameFault(header, 0) !== undefined) return undefined;
    const next = position + LOG_OVERHEAD_BYTES + readInt32(header, LENGTH);
    return next + MIN_BATCH_BYTES > this.#segment.sizeInBytes
      ? undefined
      : this.#batchAt(next, await this.#read(next, BATCH_HEADER_BYTES), 0);
  }

  async anywhere(start: number): Promise<ValidBatch | undefined> {
    const { sizeInBytes } = this.#segment;
    for (let at = start; at + MIN_BATCH_BYTES <= sizeInBytes; at += WINDOW_BYTES) {
      const window = await this.#read(at, WINDOW_BYTES + BATCH_HEADER_BYTES);
      // The unused remainder of a preallocated file.
      if (window.equals(Buffer.alloc(window.length))) continue;
      const end = Math.min(WINDOW_BYTES, window.length - MIN_BATCH_BYTES + 1);
      for (let inWindow = 0; inWindow < end; inWindow++) {
        if (!this.#mayBegin(window, inWindow, at)) continue;
        const found = await this.#batchAt(at + inWindow, window, inWindow);
        if (found !== undefined) return found;
      }
    }
    return undefined;
  }

  /** Rules out most positions without reading a whole batch. */
  #mayBegin(bytes: Buffer, at: number, windowAt: number): boolean {
    // Valid offsets are below 2^53.
    if (bytes[at] !== 0 || bytes[at + 1]! > 0x1f || bytes[at + 16]! > 2) return false;
    const size = LOG_OVERHEAD_BYTES + readInt32(bytes, at + LENGTH);
    if (size < MIN_BATCH_BYTES || windowAt + at + size > this.#segment.sizeInBytes) return false;
    const offset = readInt64(bytes, at);
    return offset >= this.#offsets.from && offset < this.#offsets.below && frameFault(bytes, at) === undefined;
  }

  async #batchAt(position: number, header: Buffer, at: number): Promise<ValidBatch | undefined> {
    if (!this.#mayBegin(header, at, position - at)) return undefined;
    const size = LOG_OVERHEAD_BYTES + readInt32(header, at + LENGTH);
    const batch = new BatchView(await this.#read(position, size));
    if (batch.buffer.length < size || !batch.isValid()) return undefined;
    const { baseOffset, lastOffset } = batch;
    const { from, below } = this.#offsets;
    const fits = baseOffset >= from && lastOffset >= baseOffset && lastOffset < below;
    return fits ? { position, baseOffset } : undefined;
  }

  async #read(position: number, length: number): Promise<Buffer> {
    const bytes = Buffer.allocUnsafe(Math.min(length, Math.max(this.#segment.sizeInBytes - position, 0)));
    return bytes.subarray(0, await this.#segment.readInto(bytes, position));
  }
}
