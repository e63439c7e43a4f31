import { copyBytes } from '../../../../protocol/wire/copy.ts';
import type { Random } from '../random.ts';

type Change = { readonly position: number; readonly bytes: Buffer } | { readonly size: number };

const SECTOR_BYTES = 512;
const NO_BYTES = Buffer.alloc(0);

/**
 * A file in a `MemoryFileSystem`. It tracks its content and which changes have been flushed. `crash` preserves the
 * flushed content, while each unflushed change is kept, torn at a sector boundary, or lost.
 */
export class MemoryFile {
  modifiedMs: number;
  readonly #tracksDurability: boolean;
  #current = new Content();
  /** The flushed content, which always survives a crash. */
  #flushed = new Content();
  #changes: Change[] = [];
  /** The number of changes that have been flushed so far. */
  #flushedChanges = 0;

  /** @param tracksDurability whether to track which changes have been flushed, which takes extra memory */
  constructor(tracksDurability: boolean, modifiedMs: number) {
    this.#tracksDurability = tracksDurability;
    this.modifiedMs = modifiedMs;
  }

  get size(): number {
    return this.#current.size;
  }

  content(): Buffer {
    return Buffer.from(this.#current.bytes.subarray(0, this.size));
  }

  /** What a crash is certain to leave. This is a view, which the next change to the file may invalidate. */
  flushedContent(): Buffer {
    const { bytes, size } = this.#tracksDurability ? this.#flushed : this.#current;
    return bytes.subarray(0, size);
  }

  /** Returns a copy of the file, including its unflushed changes. */
  copy(tracksDurability: boolean): MemoryFile {
    const file = new MemoryFile(tracksDurability, this.modifiedMs);
    file.#current = this.#current.copy();
    if (!tracksDurability) return file;
    file.#flushed = (this.#tracksDurability ? this.#flushed : this.#current).copy();
    file.#changes = [...this.#changes];
    return file;
  }

  /** Reads up to `length` bytes at `position` into `buffer`, and returns the number of bytes read. */
  read(buffer: Buffer, bufferOffset: number, length: number, position: number): number {
    const end = Math.min(position + length, this.size);
    return end <= position ? 0 : copyBytes(this.#current.bytes, buffer, bufferOffset, position, end);
  }

  write(buffers: readonly Buffer[], position: number, nowMs: number): void {
    let at = position;
    for (const buffer of buffers) {
      this.#current.put(buffer, at);
      if (this.#tracksDurability) this.#changes.push({ position: at, bytes: Buffer.from(buffer) });
      at += buffer.length;
    }
    this.modifiedMs = nowMs;
  }

  resize(size: number, nowMs: number): void {
    this.#current.resize(size);
    if (this.#tracksDurability) this.#changes.push({ size });
    this.modifiedMs = nowMs;
  }

  /** The number of changes since the file was created. */
  get changeCount(): number {
    return this.#flushedChanges + this.#changes.length;
  }

  /**
   * Marks changes as flushed.
   * @param changeCount the value of `changeCount` when the flush started; changes made after that remain unflushed
   */
  flush(changeCount: number): void {
    for (const change of this.#changes.splice(0, changeCount - this.#flushedChanges)) {
      this.#flushedChanges++;
      if ('size' in change) this.#flushed.resize(change.size);
      else this.#flushed.put(change.bytes, change.position);
    }
  }

  /**
   * Simulates a failed flush on Linux, which marks the pages as clean. Reads still return the new bytes, but no later
   * flush writes them. The file size reaches the disk regardless.
   */
  failFlush(changeCount: number): void {
    for (const change of this.#changes.splice(0, changeCount - this.#flushedChanges)) {
      this.#flushedChanges++;
      const size = 'size' in change ? change.size : Math.max(this.#flushed.size, change.position + change.bytes.length);
      this.#flushed.resize(size);
    }
  }

  /** Marks the current content as flushed, even the bytes of a failed flush. */
  settle(): void {
    if (this.#tracksDurability) this.#flushed = this.#current.copy();
    this.#changes = [];
  }

  /** Simulates a crash by deciding at random which unflushed changes survive. */
  crash(random: Random): void {
    this.#current = this.#flushed.copy();
    for (const change of this.#changes) {
      const fate = random.float();
      if ('size' in change) {
        if (fate < 0.5) this.#current.resize(change.size);
      } else if (fate < 0.4) {
        this.#current.put(change.bytes, change.position);
      } else if (fate < 0.7) {
        const sectors = Math.floor((change.bytes.length * random.float()) / SECTOR_BYTES);
        this.#current.put(change.bytes.subarray(0, sectors * SECTOR_BYTES), change.position);
      }
    }
    this.settle();
  }
}

/** A growable, copy-on-write byte buffer. */
class Content {
  bytes = NO_BYTES;
  size = 0;
  /** Whether a copy uses the same `bytes`. Simulations copy whole disks, but then change only a few files. */
  #isShared = false;

  copy(): Content {
    const copy = new Content();
    copy.bytes = this.bytes;
    copy.size = this.size;
    copy.#isShared = true;
    this.#isShared = true;
    return copy;
  }

  put(bytes: Buffer, position: number): void {
    this.resize(Math.max(this.size, position + bytes.length));
    copyBytes(bytes, this.bytes, position);
  }

  resize(size: number): void {
    const isFull = size > this.bytes.length;
    if (isFull || this.#isShared) {
      const own = Buffer.alloc(isFull ? Math.max(size, this.bytes.length * 2, 256) : size);
      copyBytes(this.bytes, own, 0, 0, Math.min(size, this.size));
      this.bytes = own;
      this.#isShared = false;
    } else if (size < this.size) {
      this.bytes.fill(0, size, this.size);
    }
    this.size = size;
  }
}
