/**
 * Caches the newest batches of each log in memory, so that caught-up consumers can be served without reading files. The
 * cache size is limited both per log and in total. When the total limit is reached, the batches of the least recently
 * written log are evicted first.
 */
import { BufferPool, MIN_POOLED_BYTES } from '../../common/collections/buffer-pool.ts';
import { Ring } from '../../common/collections/ring.ts';
import { cutBatches } from './segments/batch-walk.ts';

/**
 * The memory overhead of the JavaScript objects for each cached append. For small appends, it is larger than the
 * records themselves.
 */
const OVERHEAD_BYTES_PER_APPEND = 256;
/**
 * If a read spans more buffers than this, they are merged into a single buffer, because copying is then faster than a
 * vectored write.
 */
const MAX_BUFFERS = 16;
/** The maximum size of the slab that small appends are copied into. Slabs start small and grow with the cache. */
const MAX_SLAB_BYTES = 4096;
/**
 * The maximum number of coordinator appends that are cached per log without being read. Only followers read these
 * appends. On a broker with no followers, the 150 coordinator partitions would otherwise slowly fill the whole cache.
 */
const MAX_UNREAD_COORDINATOR_APPENDS = 64;
/**
 * A log that has never been read stops caching once it has received this many bytes. Otherwise, a hundred partitions
 * without consumers would fill the whole budget with copies that only cost garbage collection time.
 */
const MAX_BYTES_BEFORE_FIRST_READ = 128 * 1024;
const NO_SLAB = Buffer.alloc(0);

/** The memory budget shared by all tail caches. */
export class TailBudget {
  readonly maxBytes: number;
  readonly maxBytesPerLog: number;
  readonly buffers: BufferPool;
  #usedBytes = 0;
  /** The non-empty caches, least recently written first. */
  readonly #caches = new Set<TailCache>();

  constructor(maxBytes = 64 * 1024 ** 2, maxBytesPerLog = 1024 ** 2, buffers = new BufferPool()) {
    this.maxBytes = maxBytes;
    this.maxBytesPerLog = maxBytesPerLog;
    this.buffers = buffers;
  }

  get usedBytes(): number {
    return this.#usedBytes;
  }

  /** @internal Records that the size of `cache` has changed by `bytes`, which is negative if the cache shrank. */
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
  /** Complete batches. Pooled buffers are retained on behalf of the reader, which must release them (`BufferPool`). */
  readonly records: Buffer[];
  readonly sizeInBytes: number;
  readonly nextOffset: number;
}

export class TailCache {
  readonly #budget: TailBudget;
  readonly #pieces = new Ring<Piece>();
  #sizeInBytes = 0;
  /** The number of bytes appended since the cache was last read. */
  #unreadBytes = 0;
  #unreadCoordinatorAppends = 0;
  #wasRead = false;
  /** The slab that small appends are copied into. */
  #slab = NO_SLAB;
  #slabUsed = 0;

  constructor(budget: TailBudget) {
    this.#budget = budget;
  }

  /** The size of the cached batches, including the overhead of their JavaScript objects. */
  get sizeInBytes(): number {
    return this.#sizeInBytes;
  }

  /** The pool that owns the buffers returned by reads. */
  get buffers(): BufferPool {
    return this.#budget.buffers;
  }

  /**
   * Adds the batches `[baseOffset, nextOffset)`, which must follow the previous append. The caller may release the
   * bytes afterwards, but must not modify them. If the log has no readers, nothing is cached, so that produce-only
   * workloads use less memory.
   */
  append(baseOffset: number, nextOffset: number, records: Buffer, isFromCoordinator = false): void {
    const { maxBytesPerLog, buffers } = this.#budget;
    const hasNoReader = !this.#wasRead && this.#unreadBytes >= MAX_BYTES_BEFORE_FIRST_READ;
    this.#unreadBytes += records.length;
    if (isFromCoordinator) this.#unreadCoordinatorAppends++;
    if (
      hasNoReader ||
      this.#unreadBytes > 2 * maxBytesPerLog ||
      this.#unreadCoordinatorAppends > MAX_UNREAD_COORDINATOR_APPENDS
    ) {
      this.clear();
      return;
    }
    // If the records are a small slice of a large request, copy them. Otherwise they would keep the whole request
    // buffer in memory.
    const isMostOfItsMemory = 2 * records.length >= records.buffer.byteLength;
    if (isMostOfItsMemory) buffers.retain(records);
    this.#pieces.push({ baseOffset, nextOffset, records: isMostOfItsMemory ? records : this.#copyOf(records) });
    this.#sizeInBytes += sizeOf(records);
    let dropped = 0;
    // Always keep the newest append, even if it exceeds the limit (such as a 1 MB batch).
    while (this.#pieces.length > 1 && this.#sizeInBytes > maxBytesPerLog) dropped += this.#dropFirst();
    this.#budget.book(this, sizeOf(records) - dropped);
  }

  /**
   * Copies an append for caching. Small appends go into a per-log slab instead of Node's own buffer pool, where each
   * small copy could keep a 64 KiB chunk from being garbage collected.
   */
  #copyOf(records: Buffer): Buffer {
    const { length } = records;
    if (length >= MIN_POOLED_BYTES) {
      const copy = this.#budget.buffers.take(length);
      records.copy(copy);
      return copy;
    }
    if (this.#slab.length - this.#slabUsed < length) {
      this.#slab = Buffer.allocUnsafeSlow(Math.max(length, Math.min(this.#sizeInBytes, MAX_SLAB_BYTES)));
      this.#slabUsed = 0;
    }
    const copy = this.#slab.subarray(this.#slabUsed, this.#slabUsed + length);
    this.#slabUsed += length;
    records.copy(copy);
    return copy;
  }

  #join(records: readonly Buffer[], bytes: number): Buffer {
    const joined = this.#budget.buffers.take(bytes);
    let at = 0;
    for (const part of records) at += part.copy(joined, at);
    return joined;
  }

  /** Drops the oldest append, and returns the number of bytes freed. */
  #dropFirst(): number {
    const { records } = this.#pieces.shift()!;
    this.#budget.buffers.release(records);
    this.#sizeInBytes -= sizeOf(records);
    return sizeOf(records);
  }

  clear(): void {
    this.dropBefore(Number.POSITIVE_INFINITY);
    this.#slab = NO_SLAB;
    this.#slabUsed = 0;
    this.#pieces.clear();
  }

  /** Drops the appends that start below `offset`. */
  dropBefore(offset: number): void {
    let dropped = 0;
    while (this.#pieces.length > 0 && this.#pieces.at(0)!.baseOffset < offset) dropped += this.#dropFirst();
    if (dropped > 0) this.#budget.book(this, -dropped);
  }

  /**
   * Returns complete batches, from the one that contains `from` up to `bound`, within `maxBytes`. With `minOneMessage`,
   * the first batch may exceed `maxBytes`. Returns `undefined` if `from` precedes the cached batches.
   */
  read(from: number, bound: number, maxBytes: number, minOneMessage: boolean): TailRead | undefined {
    this.#wasRead = true;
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

  /** Returns the index of the first cached append that ends after `offset`. */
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
  return OVERHEAD_BYTES_PER_APPEND + records.length;
}
