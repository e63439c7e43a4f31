/**
 * Keeps downloaded blocks on disk, in the slots of one file. Apache Kafka does not start if a log directory has an unknown
 * directory in it, but it ignores files (ADR 0060). Only memory knows what is in the slots, so a start begins with an empty cache.
 */
import { join } from 'node:path';
import { LRUCache } from 'lru-cache';
import type { File, FileSystem } from '../../../common/platform/files/file-system.ts';
import type { Logger } from '../../../common/platform/logging/logger.ts';
import { fill } from '../stores/store.ts';

export const CACHE_FILE = 'remote-log-cache';
/** The most for one system call. On a machine with few cores, a longer one keeps the event loop from its core. */
const ACCESS_BYTES = 256 * 1024;

export interface BlockCacheOptions {
  readonly fs: FileSystem;
  readonly logger: Logger;
  /** The directory of the file. */
  readonly cacheDirectory: string;
  /** The largest size of the file. */
  readonly cacheBytes: number;
}

interface Slot {
  readonly position: number;
  /** A slot is not reused while it is being read. */
  readers: number;
}

export class BlockCache {
  /** How many blocks fit. */
  readonly capacity: number;
  readonly #options: BlockCacheOptions;
  readonly #path: string;
  readonly #blockBytes: number;
  /** By key. Only `#takeSlot` evicts, because it skips slots that are being read. */
  readonly #slots: LRUCache<string, Slot>;
  /** Slots whose write or read has failed. */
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

  /** False while the disk fails, and if the cache has no room at all. */
  get isUsable(): boolean {
    return this.capacity > 0 && !this.#isFailing;
  }

  has(key: string): boolean {
    return this.#slots.has(key);
  }

  /** Fills `into` with a part of a block. Returns false if the block is not in the cache, or if the disk fails. */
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
      if (this.#slots.peek(key) === slot && this.#slots.delete(key)) this.#free.push(slot);
      this.#failed(error);
      return false;
    } finally {
      slot.readers--;
    }
  }

  /** Adds a block that is not in the cache, if possible. Never rejects. */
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

  /** Removes the file. Never rejects. */
  async close(): Promise<void> {
    const opened = this.#file;
    this.#isClosed = true;
    try {
      await (await opened)?.close();
      await this.#options.fs.remove(this.#path);
    } catch (error) {
      this.#options.logger.warn({ err: error, path: this.#path }, 'the cache of remote segments cannot be removed');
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
    // After a crash, the file of the last run is still there.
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
    const message = 'the cache of remote segments fails, so old records are read more slowly; check the disk';
    this.#options.logger.warn({ err: error, path: this.#path }, message);
  }
}
