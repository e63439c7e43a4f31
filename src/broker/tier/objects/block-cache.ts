import { join } from 'node:path';
import { LRUCache } from 'lru-cache';
import type { File, FileSystem } from '../../../common/platform/files/file-system.ts';
import type { Logger } from '../../../common/platform/logging/logger.ts';
import { fill } from '../../../common/storage/store.ts';

export const CACHE_FILE = 'remote-log-cache';
/**
 * The maximum number of bytes to read or write in one system call. On a machine with few cores, a larger call would
 * starve the event loop of CPU time.
 */
const ACCESS_BYTES = 256 * 1024;

export interface BlockCacheOptions {
  readonly fs: FileSystem;
  readonly logger: Logger;
  /** The directory that contains the cache file. */
  readonly cacheDirectory: string;
  /** The maximum size of the cache file. */
  readonly cacheBytes: number;
}

interface Slot {
  readonly position: number;
  /** The number of reads in progress. The slot is not reused until they finish. */
  readers: number;
}

/**
 * Caches downloaded blocks on disk, in fixed-size slots within a single file. A file is used rather than a subdirectory
 * because Apache Kafka refuses to start if a log directory contains an unknown subdirectory (ADR 0060). The index of
 * the slots is kept only in memory, so the cache is empty after a restart.
 */
export class BlockCache {
  /** The capacity in blocks. */
  readonly capacity: number;
  readonly #options: BlockCacheOptions;
  readonly #path: string;
  readonly #blockBytes: number;
  /**
   * The occupied slots, by block key. Eviction is done by `#takeSlot` rather than by the LRU cache itself, so that a
   * slot is never evicted while it is being read.
   */
  readonly #slots: LRUCache<string, Slot>;
  /** Slots that were freed after a failed write or read, or because their block was corrupt. */
  readonly #free: Slot[] = [];
  #slotCount = 0;
  #file: Promise<File> | undefined;
  #isFailing = false;
  #hasWarned = false;
  #isClosed = false;

  constructor(options: BlockCacheOptions, blockBytes: number) {
    this.#options = options;
    this.#path = join(options.cacheDirectory, CACHE_FILE);
    this.#blockBytes = blockBytes;
    this.capacity = Math.floor(options.cacheBytes / blockBytes);
    this.#slots = new LRUCache({ maxSize: this.capacity + 1, sizeCalculation: () => 1 });
  }

  /** Whether blocks can be cached. This is false while the disk is failing, and if the capacity is zero. */
  get isUsable(): boolean {
    return this.capacity > 0 && !this.#isFailing;
  }

  has(key: string): boolean {
    return this.#slots.has(key);
  }

  delete(key: string): void {
    const slot = this.#slots.peek(key);
    if (slot !== undefined && this.#slots.delete(key)) this.#free.push(slot);
  }

  /** Fills `into` with part of a block. Returns false on a cache miss or a disk error. */
  async read(key: string, start: number, into: Buffer): Promise<boolean> {
    const slot = this.#slots.get(key);
    if (slot === undefined) return false;
    slot.readers++;
    try {
      const file = await this.#open();
      for (let at = 0; at < into.length; at += ACCESS_BYTES) {
        await fill(into.subarray(at, at + ACCESS_BYTES), file, slot.position + start + at);
      }
      return true;
    } catch (error) {
      if (this.#slots.peek(key) === slot) this.delete(key);
      this.#failed(error);
      return false;
    } finally {
      slot.readers--;
    }
  }

  /**
   * Adds a block that is not yet in the cache. The block is simply not cached if no slot is available or the write
   * fails, so the promise never rejects.
   */
  async write(key: string, block: Buffer): Promise<void> {
    const slot = this.#takeSlot();
    if (slot === undefined) return;
    try {
      const file = await this.#open();
      for (let at = 0; at < block.length; at += ACCESS_BYTES) {
        await file.write([block.subarray(at, at + ACCESS_BYTES)], slot.position + at);
      }
      this.#slots.set(key, slot);
      this.#isFailing = false;
    } catch (error) {
      this.#free.push(slot);
      this.#failed(error);
    }
  }

  /** Closes and deletes the cache file. Never rejects. */
  async close(): Promise<void> {
    const opened = this.#file;
    this.#isClosed = true;
    try {
      await (await opened)?.close();
      await this.#options.fs.remove(this.#path);
    } catch (error) {
      this.#options.logger.warn({ err: error, path: this.#path }, 'failed to remove the remote segment cache');
    }
  }

  #takeSlot(): Slot | undefined {
    if (this.#free.at(-1)?.readers === 0) return this.#free.pop();
    if (this.#slotCount < this.capacity) return { position: this.#slotCount++ * this.#blockBytes, readers: 0 };
    for (const key of this.#slots.rkeys()) {
      const slot = this.#slots.peek(key)!;
      if (slot.readers === 0 && this.#slots.delete(key)) return slot;
    }
    return undefined;
  }

  #open(): Promise<File> {
    if (this.#isClosed) return Promise.reject(new Error('the cache is closed'));
    const { fs } = this.#options;
    // Remove any cache file that was left behind by a crash.
    this.#file ??= fs
      .remove(this.#path)
      .then(() => fs.open(this.#path, { create: true }))
      .catch((error: unknown) => {
        this.#file = undefined;
        throw error;
      });
    return this.#file;
  }

  #failed(error: unknown): void {
    this.#isFailing = true;
    if (this.#hasWarned || this.#isClosed) return;
    this.#hasWarned = true;
    const message = 'the remote segment cache is failing, so old records are read more slowly; check the disk';
    this.#options.logger.warn({ err: error, path: this.#path }, message);
  }
}
