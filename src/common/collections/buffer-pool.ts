import { freeMemory } from '../platform/free-memory.ts';
import { isSmallSlice } from './kept-copy.ts';

/** Smaller buffers are not pooled: Node cuts them from a pool of its own. */
export const MIN_POOLED_BYTES = 4 * 1024;
/**
 * The number of buffer size classes per power of two. With four, a buffer uses at most 25% more memory than was
 * requested.
 */
const STEPS_PER_OCTAVE = 4;
/**
 * The default limit on free memory kept in the pool. It is enough for a consumer that fetches 1 MB from each of 48
 * partitions.
 */
const DEFAULT_MAX_FREE_BYTES = 64 * 1024 * 1024;

/** Larger buffers are freed when they are released. They are rare, and a few would fill the pool. */
const MAX_REUSED_BYTES = 16 * 1024 * 1024;

export interface BufferPoolOptions {
  /** The limit on free memory kept for reuse. */
  readonly maxFreeBytes?: number;
  /** Overwrites freed memory with this byte. Tests use it to find memory that was released too early. */
  readonly overwriteFreed?: number;
}

interface Slab {
  readonly memory: Buffer;
  users: number;
}

/**
 * A pool of reference-counted buffers. Allocating large buffers per request would create garbage as fast as requests
 * arrive, and V8 would spend half of the broker's time collecting it (ADR 0006).
 *
 * A buffer that is never released is simply garbage collected. A buffer that is released too early is overwritten while
 * still in use. So pair each `release` with one `take` or `retain` by the same owner, and when in doubt do not release.
 */
export class BufferPool {
  readonly #maxFreeBytes: number;
  readonly #overwriteFreed: number | undefined;
  readonly #slabs = new WeakMap<ArrayBufferLike, Slab>();
  /**
   * The free slabs, keyed by size. The most recently freed slab is reused first, because it may still be in the CPU
   * cache.
   */
  readonly #free = new Map<number, Slab[]>();
  #freeBytes = 0;

  constructor({ maxFreeBytes = DEFAULT_MAX_FREE_BYTES, overwriteFreed }: BufferPoolOptions = {}) {
    this.#maxFreeBytes = maxFreeBytes;
    this.#overwriteFreed = overwriteFreed;
  }

  get freeBytes(): number {
    return this.#freeBytes;
  }

  /** Returns an uninitialized buffer of the given size. The caller is its only owner. */
  take(bytes: number): Buffer {
    if (bytes < MIN_POOLED_BYTES) return Buffer.allocUnsafe(bytes);
    const memoryBytes = bytes > MAX_REUSED_BYTES ? bytes : memoryFor(bytes);
    let slab = this.#free.get(memoryBytes)?.pop();
    if (slab === undefined) {
      slab = { memory: Buffer.allocUnsafeSlow(memoryBytes), users: 0 };
      this.#slabs.set(slab.memory.buffer, slab);
    } else {
      this.#freeBytes -= memoryBytes;
    }
    slab.users = 1;
    return slab.memory.subarray(0, bytes);
  }

  /**
   * Like `take`, for a buffer that is kept for long. A small one does not come from Node's own pool, where it would keep
   * the memory of its neighbours from being garbage collected.
   */
  takeToKeep(bytes: number): Buffer {
    return bytes < MIN_POOLED_BYTES ? Buffer.allocUnsafeSlow(bytes) : this.take(bytes);
  }

  /** Like `fitted`, for a view that the caller owns. The caller owns the result instead. */
  fit(view: Buffer): Buffer {
    if (!isSmallSlice(view)) return view;
    const copy = this.takeToKeep(view.length);
    copy.set(view);
    this.release(view);
    return copy;
  }

  /** Whether `view` points into pooled memory, in which case its owners must release it. */
  owns(view: Buffer): boolean {
    return this.#slabOf(view) !== undefined;
  }

  /**
   * Increments the reference count of the memory that contains `view`. Both `retain` and `release` ignore memory that
   * is not from the pool.
   */
  retain(view: Buffer): void {
    const slab = this.#slabOf(view);
    if (slab !== undefined) slab.users++;
  }

  /**
   * Decrements the reference count of the memory that contains `view`. The memory can be reused once the count reaches
   * zero.
   */
  release(view: Buffer): void {
    const slab = this.#slabOf(view);
    if (slab === undefined) return;
    const { memory } = slab;
    if (slab.users === 0) throw new RangeError(`pooled memory of ${memory.length} bytes was released too many times`);
    slab.users--;
    if (slab.users > 0) return;
    if (this.#overwriteFreed !== undefined) memory.fill(this.#overwriteFreed);
    if (memory.length > MAX_REUSED_BYTES || this.#freeBytes + memory.length > this.#maxFreeBytes) {
      this.#slabs.delete(memory.buffer);
      if (memory.length > MAX_REUSED_BYTES) freeMemory(memory);
      return;
    }
    this.#freeBytes += memory.length;
    const free = this.#free.get(memory.length);
    if (free === undefined) this.#free.set(memory.length, [slab]);
    else free.push(slab);
  }

  /**
   * Drops all free buffers so that they can be garbage collected. Call this every few seconds so that memory usage
   * falls again after a load spike.
   */
  trim(): void {
    this.#free.clear();
    this.#freeBytes = 0;
  }

  #slabOf({ buffer }: Buffer): Slab | undefined {
    return buffer.byteLength < MIN_POOLED_BYTES ? undefined : this.#slabs.get(buffer);
  }
}

/** Rounds `bytes` up to its size class. */
function memoryFor(bytes: number): number {
  const step = (1 << (31 - Math.clz32(bytes - 1))) / STEPS_PER_OCTAVE;
  return Math.ceil(bytes / step) * step;
}
