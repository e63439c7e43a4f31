/**
 * Reusable memory that counts its owners. If large buffers were allocated for each request, they would become garbage
 * as fast as requests arrive, and V8 would spend half of the broker's time on collecting them (ADR 0006).
 *
 * Memory that is never released is collected like any other. Memory that is released too early is overwritten while
 * somebody reads it. So pair each `release` with one `take` or `retain` of the same owner, and when in doubt do not
 * release.
 */

/** Smaller buffers are not pooled: Node allocates them cheaply. */
export const MIN_POOLED_BYTES = 16 * 1024;
/** Sizes between two powers of two. With four, a buffer takes at most a quarter more memory than requested. */
const STEPS_PER_OCTAVE = 4;
/** Enough for a consumer that reads 48 partitions, 1 MB from each. */
const DEFAULT_MAX_FREE_BYTES = 64 * 1024 * 1024;

export interface BufferPoolOptions {
  /** Free memory that is kept for reuse, and the size of the largest pooled buffer. */
  readonly maxFreeBytes?: number;
  /** Overwrites freed memory with this byte. Tests use it to find memory that was released too early. */
  readonly overwriteFreed?: number;
}

interface Slab {
  readonly memory: Buffer;
  users: number;
}

export class BufferPool {
  readonly #maxFreeBytes: number;
  readonly #overwriteFreed: number | undefined;
  readonly #slabs = new WeakMap<ArrayBufferLike, Slab>();
  /** By size. The slab that was freed last is reused first, because it may still be in the processor's caches. */
  readonly #free = new Map<number, Slab[]>();
  #freeBytes = 0;

  constructor({ maxFreeBytes = DEFAULT_MAX_FREE_BYTES, overwriteFreed }: BufferPoolOptions = {}) {
    this.#maxFreeBytes = maxFreeBytes;
    this.#overwriteFreed = overwriteFreed;
  }

  get freeBytes(): number {
    return this.#freeBytes;
  }

  /** A buffer of `bytes` bytes with arbitrary contents. The caller is its only owner. */
  take(bytes: number): Buffer {
    if (bytes < MIN_POOLED_BYTES || bytes > this.#maxFreeBytes) return Buffer.allocUnsafe(bytes);
    const memoryBytes = memoryFor(bytes);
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

  /** Whether `view` lies in memory of this pool. Its owners then have to release it. */
  owns(view: Buffer): boolean {
    return this.#slabOf(view) !== undefined;
  }

  /** Adds an owner to the memory that contains `view`. `retain` and `release` ignore memory of other origin. */
  retain(view: Buffer): void {
    const slab = this.#slabOf(view);
    if (slab !== undefined) slab.users++;
  }

  /** Removes an owner. After the last one the memory is reused. */
  release(view: Buffer): void {
    const slab = this.#slabOf(view);
    if (slab === undefined) return;
    const { memory } = slab;
    if (slab.users === 0) throw new RangeError(`pooled memory of ${memory.length} bytes was released once too often`);
    slab.users--;
    if (slab.users > 0) return;
    if (this.#overwriteFreed !== undefined) memory.fill(this.#overwriteFreed);
    if (this.#freeBytes + memory.length > this.#maxFreeBytes) {
      this.#slabs.delete(memory.buffer);
      return;
    }
    this.#freeBytes += memory.length;
    const free = this.#free.get(memory.length);
    if (free === undefined) this.#free.set(memory.length, [slab]);
    else free.push(slab);
  }

  /**
   * Leaves all free memory to the garbage collector. To be called every few seconds, so that the memory of a past load
   * is returned.
   */
  trim(): void {
    this.#free.clear();
    this.#freeBytes = 0;
  }

  #slabOf({ buffer }: Buffer): Slab | undefined {
    return buffer.byteLength < MIN_POOLED_BYTES ? undefined : this.#slabs.get(buffer);
  }
}

/** The size of the pooled memory for a buffer of `bytes`. */
function memoryFor(bytes: number): number {
  const step = (1 << (31 - Math.clz32(bytes - 1))) / STEPS_PER_OCTAVE;
  return Math.ceil(bytes / step) * step;
}
