/**
 * Caches the newest batches of each log in memory, so that caught-up consumers can be served without reading files. The
 * cache size is limited both per log and in total. When the total limit is reached, the batches of the least recently
 * written log are evicted first.
 *
 * Whatever is cached lives long enough to reach V8's old generation, which only a full garbage collection frees. So a
 * small append is copied into a pooled chunk, and leaves no object of its own behind (ADR 0006).
 */

import { copyOf } from '../../../protocol/wire/copy.ts';
import { BufferPool } from '../../common/collections/buffer-pool.ts';
import { Ring } from '../../common/collections/ring.ts';
import type { FetchData } from './fetch-data.ts';
import { cutBatches, startOfBatch } from './segments/batch-walk.ts';

/** The memory overhead of the JavaScript objects for each chunk. */
const OVERHEAD_BYTES_PER_CHUNK = 256;
/** The maximum size of the chunks that appends are copied into. Chunks start small and grow with the cache. */
const MAX_CHUNK_BYTES = 32 * 1024;
/** From this size on, the buffer of an append becomes a chunk, so that it need not be copied. */
const MIN_UNCOPIED_BYTES = 16 * 1024;
/**
 * Readers get a copy of fewer bytes than this. A fetch is charged only for the bytes that it returns, but a stalled one
 * keeps their whole chunk in memory.
 */
const MIN_SHARED_BYTES = MAX_CHUNK_BYTES / 4;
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

/** The memory budget shared by all tail caches. */
export class TailBudget {
  readonly maxBytes: number;
  readonly maxBytesPerLog: number;
  readonly buffers: BufferPool;
  #usedBytes = 0;
  /** The non-empty caches, ordered by when they last started a chunk. */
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

/** The batches of consecutive appends, in `memory[0, length)`. Later appends may fill the rest of `memory`. */
interface Chunk {
  readonly baseOffset: number;
  nextOffset: number;
  readonly memory: Buffer;
  length: number;
}

/** Pooled buffers are retained on behalf of the reader, which must release them (`BufferPool`). */
export type TailRead = Pick<FetchData, 'records' | 'sizeInBytes' | 'nextOffset'>;

/** The cached batches of a single log, which count towards a shared `TailBudget`. */
export class TailCache {
  readonly #budget: TailBudget;
  readonly #chunks = new Ring<Chunk>();
  #sizeInBytes = 0;
  /** The number of bytes appended since the cache was last read. */
  #unreadBytes = 0;
  #unreadCoordinatorAppends = 0;
  #wasRead = false;
  /** Where the last read began. The next one rarely begins earlier, and need not search the chunk from its start. */
  #lastChunk: Chunk | undefined;
  #lastOffset = 0;
  #lastPosition = 0;

  constructor(budget: TailBudget) {
    this.#budget = budget;
  }

  /** The size of the chunks, including their free space and the overhead of their JavaScript objects. */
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
    const { maxBytesPerLog } = this.#budget;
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
    const newest = this.#chunks.at(this.#chunks.length - 1);
    if (newest !== undefined && records.length <= newest.memory.length - newest.length) {
      newest.memory.set(records, newest.length);
      newest.length += records.length;
      newest.nextOffset = nextOffset;
      return;
    }
    const sizeBefore = this.#sizeInBytes;
    const chunk = { baseOffset, nextOffset, memory: this.#memoryFor(records), length: records.length };
    this.#chunks.push(chunk);
    this.#sizeInBytes += sizeOf(chunk);
    // Always keep the newest append, even if it exceeds the limit (such as a 1 MB batch).
    while (this.#chunks.length > 1 && this.#sizeInBytes > maxBytesPerLog) this.#dropFirst();
    this.#budget.book(this, this.#sizeInBytes - sizeBefore);
  }

  /** Returns the memory for a new chunk, which starts with `records`. */
  #memoryFor(records: Buffer): Buffer {
    const { buffers, maxBytesPerLog } = this.#budget;
    const { length } = records;
    // A small slice of a large request is copied, because it would keep the whole request in memory.
    if (length >= MIN_UNCOPIED_BYTES && 2 * length >= records.buffer.byteLength) {
      buffers.retain(records);
      return records;
    }
    const wantedBytes = Math.min(this.#sizeInBytes, MAX_CHUNK_BYTES, maxBytesPerLog >> 3);
    // The next appends probably have the same size, and then fill the chunk exactly.
    const memory = buffers.takeToKeep(length * Math.max(1, Math.floor(wantedBytes / length)));
    memory.set(records);
    return memory;
  }

  #dropFirst(): void {
    const chunk = this.#chunks.shift()!;
    this.#budget.buffers.release(chunk.memory);
    this.#sizeInBytes -= sizeOf(chunk);
    if (chunk === this.#lastChunk) this.#lastChunk = undefined;
  }

  clear(): void {
    this.dropBefore(Number.POSITIVE_INFINITY);
    this.#chunks.clear();
  }

  /** Drops the appends that start below `offset`, and any others in their chunks. */
  dropBefore(offset: number): void {
    const sizeBefore = this.#sizeInBytes;
    while (this.#chunks.length > 0 && this.#chunks.at(0)!.baseOffset < offset) this.#dropFirst();
    if (this.#sizeInBytes < sizeBefore) this.#budget.book(this, this.#sizeInBytes - sizeBefore);
  }

  /**
   * Returns complete batches, from the one that contains `from` up to `bound`, within `maxBytes`. With `minOneMessage`,
   * the first batch may exceed `maxBytes`. Returns `undefined` if `from` precedes the cached batches.
   */
  read(from: number, bound: number, maxBytes: number, minOneMessage: boolean): TailRead | undefined {
    this.#wasRead = true;
    this.#unreadBytes = 0;
    this.#unreadCoordinatorAppends = 0;
    const first = this.#chunks.at(0);
    if (first === undefined || from < first.baseOffset) return undefined;
    const records: Buffer[] = [];
    let sizeInBytes = 0;
    let nextOffset = from;
    for (let at = this.#find(from); at < this.#chunks.length; at++) {
      const chunk = this.#chunks.at(at)!;
      const { memory, length } = chunk;
      const start = from > chunk.baseOffset ? this.#positionOf(chunk, from) : 0;
      let end = length;
      if (chunk.nextOffset <= bound && length - start <= maxBytes - sizeInBytes) {
        nextOffset = chunk.nextOffset;
      } else {
        const rest = memory.subarray(start, length);
        const cut = cutBatches(rest, nextOffset, bound, maxBytes - sizeInBytes, minOneMessage && sizeInBytes === 0);
        end = start + cut.end;
        nextOffset = cut.nextOffset;
      }
      if (end > start) records.push(this.#lend(memory, start, end));
      sizeInBytes += end - start;
      if (end < length) break;
    }
    return { records, sizeInBytes, nextOffset };
  }

  #lend(memory: Buffer, start: number, end: number): Buffer {
    if (end - start < MIN_SHARED_BYTES) return copyOf(memory, start, end);
    const { buffers } = this.#budget;
    buffers.retain(memory);
    return end - start === memory.length ? memory : buffers.fit(memory.subarray(start, end));
  }

  /** Returns the position of the first batch that ends after `offset`, which must be below `chunk.nextOffset`. */
  #positionOf(chunk: Chunk, offset: number): number {
    const known = chunk === this.#lastChunk && offset >= this.#lastOffset ? this.#lastPosition : 0;
    this.#lastChunk = chunk;
    this.#lastOffset = offset;
    this.#lastPosition = startOfBatch(chunk.memory, offset, known);
    return this.#lastPosition;
  }

  /** Returns the index of the first chunk that ends after `offset`. */
  #find(offset: number): number {
    let low = 0;
    let high = this.#chunks.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#chunks.at(middle)!.nextOffset <= offset) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

function sizeOf({ memory }: Chunk): number {
  return OVERHEAD_BYTES_PER_CHUNK + memory.length;
}
