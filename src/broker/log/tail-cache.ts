/**
 * The newest batches of each log, in memory, so that consumers at the end of a log need no read from a file. Bounded for each log
 * and over all logs. When memory runs out, the log that was not written to for the longest time loses its tail first.
 */
import { BufferPool, MIN_POOLED_BYTES } from '../../common/collections/buffer-pool.ts';
import { Ring } from '../../common/collections/ring.ts';
import { cutBatches } from './segments/batch-walk.ts';

/** The memory that the objects of one append use. For small appends this is more than their records. */
const BYTES_AN_APPEND = 256;
/** An answer with more buffers is copied into one, because the system would take longer to collect them. */
const MAX_BUFFERS = 16;
/** The memory that small appends share grows with the tail up to this size. */
const MAX_ROOM_BYTES = 4096;
/**
 * Coordinators write small batches to 150 partitions, which only followers read, and at once. Without followers these would
 * slowly fill the whole budget.
 */
const MAX_UNREAD_COORDINATOR_APPENDS = 64;
const NO_ROOM = Buffer.alloc(0);

/** The memory that the tails of all logs share. */
export class TailBudget {
  readonly maxBytes: number;
  readonly maxBytesPerLog: number;
  readonly buffers: BufferPool;
  #usedBytes = 0;
  /** Ordered by last append. */
  readonly #caches = new Set<TailCache>();

  constructor(maxBytes = 64 * 1024 ** 2, maxBytesPerLog = 1024 ** 2, buffers = new BufferPool()) {
    this.maxBytes = maxBytes;
    this.maxBytesPerLog = maxBytesPerLog;
    this.buffers = buffers;
  }

  get usedBytes(): number {
    return this.#usedBytes;
  }

  /** @internal `cache` grew by `bytes`, or shrank if negative. */
  book(cache: TailCache, bytes: number): void {
    this.#usedBytes += bytes;
    this.#caches.delete(cache);
    if (cache.sizeInBytes > 0) this.#caches.add(cache);
    while (this.#usedBytes > this.maxBytes) {
      const [oldest] = this.#caches;
      if (oldest === undefined) break;
      oldest.clear();
    }
  }
}

/** The batches of one append. */
interface Piece {
  readonly baseOffset: number;
  readonly nextOffset: number;
  readonly records: Buffer;
}

export interface TailRead {
  /** Whole batches. Batches in pooled memory are retained for the reader, who has to release them (`BufferPool`). */
  readonly records: Buffer[];
  readonly sizeInBytes: number;
  readonly nextOffset: number;
}

export class TailCache {
  readonly #budget: TailBudget;
  readonly #pieces = new Ring<Piece>();
  #sizeInBytes = 0;
  /** Appended since the last read. */
  #unreadBytes = 0;
  #unreadCoordinatorAppends = 0;
  /** Memory for the next small appends. */
  #room = NO_ROOM;
  #roomUsed = 0;

  constructor(budget: TailBudget) {
    this.#budget = budget;
  }

  /** Including the objects around the records. */
  get sizeInBytes(): number {
    return this.#sizeInBytes;
  }

  /** The pool in which reads are retained. */
  get buffers(): BufferPool {
    return this.#budget.buffers;
  }

  /**
   * Adds the batches `[baseOffset, nextOffset)`, which must follow the last ones. The caller may release the bytes
   * afterwards, but must not change them. If nobody reads the log, nothing is kept, so that producers use less memory.
   */
  append(baseOffset: number, nextOffset: number, records: Buffer, isFromCoordinator = false): void {
    const { maxBytesPerLog, buffers } = this.#budget;
    this.#unreadBytes += records.length;
    if (isFromCoordinator) this.#unreadCoordinatorAppends++;
    if (this.#unreadBytes > 2 * maxBytesPerLog || this.#unreadCoordinatorAppends > MAX_UNREAD_COORDINATOR_APPENDS) {
      this.clear();
      return;
    }
    // Copy a small part of a large request. Otherwise it would keep the memory of the whole request.
    const isMostOfItsMemory = 2 * records.length >= records.buffer.byteLength;
    if (isMostOfItsMemory) buffers.retain(records);
    this.#pieces.push({ baseOffset, nextOffset, records: isMostOfItsMemory ? records : this.#copyOf(records) });
    this.#sizeInBytes += sizeOf(records);
    let dropped = 0;
    // The newest append always stays, even if it exceeds the limit. A batch of 1 MB does.
    while (this.#pieces.length > 1 && this.#sizeInBytes > maxBytesPerLog) dropped += this.#dropFirst();
    this.#budget.book(this, sizeOf(records) - dropped);
  }

  /**
   * Small appends share memory with others of the same log, which are dropped together. In Node's own pool, each of them
   * could keep 64 KiB alive.
   */
  #copyOf(records: Buffer): Buffer {
    const { length } = records;
    if (length >= MIN_POOLED_BYTES) {
      const copy = this.#budget.buffers.take(length);
      records.copy(copy);
      return copy;
    }
    if (this.#room.length - this.#roomUsed < length) {
      this.#room = Buffer.allocUnsafeSlow(Math.max(length, Math.min(this.#sizeInBytes, MAX_ROOM_BYTES)));
      this.#roomUsed = 0;
    }
    const copy = this.#room.subarray(this.#roomUsed, this.#roomUsed + length);
    this.#roomUsed += length;
    records.copy(copy);
    return copy;
  }

  #join(records: readonly Buffer[], bytes: number): Buffer {
    const joined = this.#budget.buffers.take(bytes);
    let at = 0;
    for (const part of records) at += part.copy(joined, at);
    return joined;
  }

  /** Returns the number of freed bytes. */
  #dropFirst(): number {
    const { records } = this.#pieces.shift()!;
    this.#budget.buffers.release(records);
    this.#sizeInBytes -= sizeOf(records);
    return sizeOf(records);
  }

  clear(): void {
    this.dropBefore(Number.POSITIVE_INFINITY);
    this.#room = NO_ROOM;
    this.#roomUsed = 0;
    this.#pieces.clear();
  }

  /** Drops the appends that begin below `offset`. */
  dropBefore(offset: number): void {
    let dropped = 0;
    while (this.#pieces.length > 0 && this.#pieces.at(0)!.baseOffset < offset) dropped += this.#dropFirst();
    if (dropped > 0) this.#budget.book(this, -dropped);
  }

  /**
   * Returns whole batches from the one that contains `from` up to `bound`, within `maxBytes`. With `minOneMessage` the
   * first batch may exceed `maxBytes`. Returns `undefined` if `from` is before the tail.
   */
  read(from: number, bound: number, maxBytes: number, minOneMessage: boolean): TailRead | undefined {
    this.#unreadBytes = 0;
    this.#unreadCoordinatorAppends = 0;
    const first = this.#pieces.at(0);
    if (first === undefined || from < first.baseOffset) return undefined;
    const records: Buffer[] = [];
    let sizeInBytes = 0;
    let nextOffset = from;
    for (let at = this.#find(from); at < this.#pieces.length; at++) {
      const piece = this.#pieces.at(at)!;
      const leftBytes = maxBytes - sizeInBytes;
      if (piece.baseOffset >= nextOffset && piece.nextOffset <= bound && piece.records.length <= leftBytes) {
        records.push(piece.records);
        sizeInBytes += piece.records.length;
        nextOffset = piece.nextOffset;
        continue;
      }
      const isFirst = sizeInBytes === 0;
      const cut = cutBatches(piece.records, nextOffset, bound, leftBytes, minOneMessage && isFirst);
      if (cut.end > cut.start) records.push(piece.records.subarray(cut.start, cut.end));
      sizeInBytes += cut.end - cut.start;
      nextOffset = cut.nextOffset;
      if (cut.end < piece.records.length) break;
    }
    if (records.length > MAX_BUFFERS) return { records: [this.#join(records, sizeInBytes)], sizeInBytes, nextOffset };
    for (const part of records) this.#budget.buffers.retain(part);
    return { records, sizeInBytes, nextOffset };
  }

  /** The index of the first append that ends above `offset`. */
  #find(offset: number): number {
    let low = 0;
    let high = this.#pieces.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#pieces.at(middle)!.nextOffset <= offset) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

function sizeOf(records: Buffer): number {
  return BYTES_AN_APPEND + records.length;
}
