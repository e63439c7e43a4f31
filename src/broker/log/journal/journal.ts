import { inParallel } from '../../../common/async/in-parallel.ts';
import { nextIteration } from '../../../common/async/sleep.ts';
import { Ring } from '../../../common/collections/ring.ts';
import type { Clock } from '../../../common/platform/clock.ts';
import type { File, FileSystem } from '../../../common/platform/files/file-system.ts';
import type { Random } from '../../../common/platform/random.ts';
import type { DiskSpace } from '../directories/disk-space.ts';
import {
  alignToPage,
  BLOCK_HEADER_BYTES,
  type Entry,
  encodeBlock,
  encodeHeader,
  JOURNAL_FILE,
  PAGE_BYTES,
  RING_AT,
  SALT_BYTES,
  sizeOfEntry,
} from './format.ts';

export interface JournalOptions {
  readonly directory: string;
  readonly fs: FileSystem;
  readonly clock: Clock;
  readonly random: Random;
  readonly diskSpace: DiskSpace | undefined;
  /** The size from which an append flushes its segment instead, because writing it twice would take longer. */
  readonly largeAppendBytes?: number | undefined;
  /**
   * Called once if writing to the journal or freeing its space fails. After that, the journal rejects all operations.
   */
  readonly onFailure: (error: unknown) => void;
}

/** An active segment whose appends go to the journal. */
export interface JournalClient {
  /** The key that identifies this segment in the journal, as returned by `encodeKey`. */
  readonly key: Buffer;
  /** Flushes the segment file, including all batches passed to `Journal.append` so far. */
  flush(): Promise<void>;
}

/** A group of journal entries that are written and flushed together. */
class Round {
  readonly entries: Entry[] = [];
  readonly segments: JournalClient[] = [];
  sizeInBytes = BLOCK_HEADER_BYTES;
  resolve!: () => void;
  reject!: (error: unknown) => void;
  readonly flushed = new Promise<void>((resolve, reject) => {
    this.resolve = resolve;
    this.reject = reject;
  });
}

const LARGE_APPEND_BYTES = 128 * 1024;
const MAX_CAPACITY_BYTES = 128 * 1024 ** 2;
/** The minimum capacity, used on very small disks and in memory, where checkpoints are cheap. */
const MIN_CAPACITY_BYTES = 256 * 1024;
const MAX_PART_OF_DISK = 1 / 50;
/**
 * The maximum size of a block, as a fraction of the journal's capacity. A block of this size always fits in an empty
 * ring, even if it has to wrap around to the start of the file.
 */
const MAX_BLOCK_PART = 1 / 4;
/**
 * The file is extended with zeros in steps of up to this size. Overwriting space that is already allocated is faster,
 * because the file system does not have to commit its own journal.
 */
const MAX_GROWTH_BYTES = 1024 ** 2;
/**
 * The number of segments that a checkpoint flushes at once. This leaves threads in Node's four-thread pool free for
 * reads and for the journal's own writes.
 */
const CHECKPOINT_PARALLELISM = 2;
const PADDING = Buffer.alloc(PAGE_BYTES);
const NO_BYTES = Buffer.alloc(0);

/**
 * Shares flushes among the logs of one log directory (ADR 0090). In a durable log, a small append is written to its
 * segment as usual, and also to this journal. One durable write of the journal covers all appends that are waiting.
 * When the journal is half full, a checkpoint flushes the segments in the background and frees their entries.
 */
export class Journal {
  readonly #options: JournalOptions;
  readonly #path: string;
  readonly #rounds = new Ring<Round>();
  #file: Promise<File> | undefined;
  /** A flush of the log directory that covers the names of all open logs. */
  #directoryFlush: Promise<void> | undefined;
  #salt: Buffer = NO_BYTES;
  #capacityBytes = 0;
  #allocatedBytes = 0;
  /** The start and end positions of the part of the ring whose blocks are still needed. */
  #start = 0;
  #end = 0;
  /** The segments with entries that the next checkpoint will free. */
  #unflushed = new Set<JournalClient>();
  #writing: Promise<void> | undefined;
  #checkpointing: Promise<void> | undefined;
  #failure: { readonly error: unknown } | undefined;

  constructor(options: JournalOptions) {
    this.#options = options;
    this.#path = `${options.directory}/${JOURNAL_FILE}`;
  }

  /** Call this when a log is opened, because its directory may be new. */
  noteNewLog(): void {
    this.#directoryFlush = undefined;
  }

  /**
   * Call this before a log's first append. Creates the file, unless the disk is nearly full, and makes the log's
   * directory durable, so that replay can tell a directory that was removed by hand from a lost write.
   */
  async open(): Promise<void> {
    const { fs, directory } = this.#options;
    if (this.#hasSpace) this.#file ??= this.#create();
    this.#directoryFlush ??= fs.syncDirectory(directory);
    await Promise.all([this.#file, this.#directoryFlush]);
  }

  async #create(): Promise<File> {
    const { fs, directory, random } = this.#options;
    const { totalBytes } = await fs.space(directory);
    const shareBytes = totalBytes === Number.MAX_SAFE_INTEGER ? 0 : alignToPage(totalBytes * MAX_PART_OF_DISK);
    const capacityBytes = Math.min(Math.max(shareBytes, MIN_CAPACITY_BYTES), MAX_CAPACITY_BYTES);
    this.#salt = random.bytes(SALT_BYTES);
    await fs.replaceFile(this.#path, encodeHeader({ salt: this.#salt, capacityBytes, start: 0 }));
    const file = await fs.open(this.#path, { durable: true });
    this.#capacityBytes = capacityBytes;
    return file;
  }

  /**
   * Whether there is enough disk space for the journal, which must not grow into the space that the broker keeps in
   * reserve.
   */
  get #hasSpace(): boolean {
    const isAllocated = this.#capacityBytes > 0 && this.#allocatedBytes === this.#capacityBytes;
    return isAllocated || this.#options.diskSpace?.hasSpaceFor(MAX_GROWTH_BYTES) !== false;
  }

  /**
   * Adds batches to the journal, and resolves once they would survive a power failure. The buffers must not change
   * until then.
   * @param position the position of the batches in the segment; all earlier bytes of the segment must already be
   * flushed or in the journal
   * @returns undefined if the journal cannot accept the batches, in which case the caller must flush the segment itself
   */
  append(segment: JournalClient, position: number, buffers: readonly Buffer[]): Promise<void> | undefined {
    const { key } = segment;
    let batchBytes = 0;
    for (const { length } of buffers) batchBytes += length;
    const sizeInBytes = batchBytes + buffers.length * sizeOfEntry(key, 0);
    if (batchBytes >= (this.#options.largeAppendBytes ?? LARGE_APPEND_BYTES)) return undefined;
    if (BLOCK_HEADER_BYTES + sizeInBytes > this.#maxBlockBytes || !this.#hasSpace) return undefined;
    const round = this.#roundFor(sizeInBytes);
    let at = position;
    for (const bytes of buffers) {
      round.entries.push({ key, position: at, bytes });
      at += bytes.length;
    }
    round.segments.push(segment);
    return round.flushed;
  }

  /**
   * Durably cancels the entries of a segment that has been flushed. Its file may then be truncated, replaced, renamed
   * or deleted.
   */
  release({ key }: JournalClient): Promise<void> {
    const round = this.#roundFor(sizeOfEntry(key, 0));
    round.entries.push({ key, position: 0, bytes: NO_BYTES });
    return round.flushed;
  }

  /** Closes the file. Call this after the logs are closed. */
  async close(): Promise<void> {
    await this.#writing;
    await this.#checkpointing;
    const file = await this.#file?.catch(() => undefined);
    // Ignore errors on close, because every write is already durable or has already failed.
    await file?.close().catch(() => {});
  }

  /** Deletes the journal file. Call this only after all segments have been flushed. */
  async remove(): Promise<void> {
    if (this.#file !== undefined) await this.#options.fs.remove(this.#path);
  }

  get #maxBlockBytes(): number {
    return this.#capacityBytes * MAX_BLOCK_PART;
  }

  #roundFor(sizeInBytes: number): Round {
    let round = this.#rounds.length > 0 ? this.#rounds.at(this.#rounds.length - 1) : undefined;
    if (round === undefined || round.sizeInBytes + sizeInBytes > this.#maxBlockBytes) {
      round = new Round();
      this.#rounds.push(round);
      this.#writing ??= this.#writeRounds();
    }
    round.sizeInBytes += sizeInBytes;
    return round;
  }

  async #writeRounds(): Promise<void> {
    // Awaiting the file also gives other appends from the current event loop iteration time to join the first flush.
    const file = await this.#file!;
    while (this.#rounds.length > 0) {
      const round = this.#rounds.shift()!;
      try {
        await this.#write(file, round);
        round.resolve();
      } catch (error) {
        round.reject(error);
        this.fail(error);
      }
      // The logs of that round may have appends waiting, which would otherwise just miss the next one.
      if (this.#rounds.length > 0) await nextIteration(this.#options.clock);
    }
    this.#writing = undefined;
  }

  async #write(file: File, { entries, segments, sizeInBytes }: Round): Promise<void> {
    const capacityBytes = this.#capacityBytes;
    const blockBytes = alignToPage(sizeInBytes);
    const restOfLap = capacityBytes - (this.#end % capacityBytes);
    const position = blockBytes <= restOfLap ? this.#end : this.#end + restOfLap;
    const end = position + blockBytes;
    while (end - this.#start > capacityBytes && this.#failure === undefined) await this.#checkpoint(file);
    if (this.#failure !== undefined) throw this.#failure.error;
    const offset = position % capacityBytes;
    const buffers = encodeBlock(this.#salt, position, this.#end, entries);
    if (blockBytes > sizeInBytes) buffers.push(PADDING.subarray(sizeInBytes - blockBytes));
    if (offset + blockBytes > this.#allocatedBytes) buffers.push(this.#growPast(offset + blockBytes));
    await file.write(buffers, RING_AT + offset);
    this.#end = end;
    for (const segment of segments) this.#unflushed.add(segment);
    if (end - this.#start >= capacityBytes / 2) void this.#checkpoint(file);
  }

  /** Returns the zeros to write after a block that extends the file. */
  #growPast(offset: number): Buffer {
    const allocatedBytes = Math.min(offset + Math.min(offset, MAX_GROWTH_BYTES), this.#capacityBytes);
    this.#options.diskSpace?.spend(allocatedBytes - this.#allocatedBytes);
    this.#allocatedBytes = allocatedBytes;
    return Buffer.alloc(allocatedBytes - offset);
  }

  /** Starts a checkpoint, or joins the one in progress. Never rejects. */
  #checkpoint(file: File): Promise<void> {
    this.#checkpointing ??= this.#free(file)
      .catch((error: unknown) => this.fail(error))
      .finally(() => {
        this.#checkpointing = undefined;
      });
    return this.#checkpointing;
  }

  async #free(file: File): Promise<void> {
    const start = this.#end;
    const segments = [...this.#unflushed];
    this.#unflushed = new Set();
    await inParallel(segments, CHECKPOINT_PARALLELISM, (segment) => segment.flush());
    if (this.#failure !== undefined) return;
    await file.write([encodeHeader({ salt: this.#salt, capacityBytes: this.#capacityBytes, start })], 0);
    this.#start = start;
  }

  /**
   * Marks the journal as failed. This stops all further writes and checkpoints, so that every entry is still available
   * for replay at the next startup.
   */
  fail(error: unknown): void {
    if (this.#failure !== undefined) return;
    this.#failure = { error };
    this.#options.onFailure(error);
  }
}
