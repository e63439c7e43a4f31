import { KafkaError } from '../../../../protocol/errors.ts';
import { BatchView } from '../../../../protocol/records/batch.ts';
import type { BufferPool } from '../../../common/collections/buffer-pool.ts';
import { codeOf } from '../../../common/platform/failure.ts';
import type { File } from '../../../common/platform/files/file-system.ts';
import type { SegmentSuffix, TransientSuffix } from '../directories/file-names.ts';
import { type LogConfig, rollAfterMs } from '../log-config.ts';
import { largestTimestampIn, scanBatches } from './batch-scan.ts';
import { cutBatches, hasHeaderAt, type LocatedBatch, lastOffsetAt, MIN_BATCH_BYTES } from './batch-walk.ts';
import type { SegmentIndexes } from './index-cache.ts';
import { SharedFile } from './open-files.ts';
import { type LogStorage, SegmentFiles } from './segment-files.ts';
import { type ActiveIndexes, SegmentIndex } from './segment-index.ts';
import type { TimestampOffset } from './time-index.ts';
import type { AbortedTransaction, TransactionIndex } from './transaction-index.ts';

/**
 * The number of extra bytes to read. A read starts at the nearest index entry before the requested offset, so it must
 * also cover the bytes between that entry and the requested batch.
 */
const READ_SLACK_BYTES = 8192;
export const MAX_RELATIVE_OFFSET = 2 ** 31 - 1;
/** The position just past the max timestamp field in a batch header or legacy message. */
const MAX_TIMESTAMP_END = 43;
/** The position just past the last offset delta field in a batch header. */
const LAST_OFFSET_END = 27;

export interface SegmentOptions {
  readonly storage: LogStorage;
  readonly baseOffset: number;
  readonly createdMs: number;
  readonly rollJitterMs?: number;
  /** The size of the `.log` file, if the segment already exists on disk. */
  readonly sizeInBytes?: number;
  /** Whether there are index files that can be trusted. */
  readonly hasIndexes?: boolean;
  /** Whether a `.txnindex` exists. */
  readonly hasTransactions?: boolean;
  readonly modifiedMs?: number;
  readonly suffix?: TransientSuffix;
}

export interface SegmentRead {
  readonly records: Buffer;
  readonly nextOffset: number;
  /** See `BatchSlice.isOverlapped`. */
  readonly isOverlapped?: boolean;
}

/** What an active segment has derived from its batches. The indexes have the format of their files. */
export interface SegmentState {
  readonly baseOffset: number;
  readonly offsets: Buffer;
  readonly times: Buffer;
  readonly transactions: Buffer;
  readonly largest: TimestampOffset;
  readonly firstTimestamp: number | undefined;
}

/**
 * A log segment, which consists of a `.log` file of record batches and its indexes (see `segment-index.ts`). The file
 * is opened on demand.
 */
export class Segment {
  readonly baseOffset: number;
  readonly #files: SegmentFiles;
  readonly #index: SegmentIndex;
  readonly #file: SharedFile;
  readonly #rollJitterMs: number;
  readonly #createdMs: number;
  readonly #modifiedMs: number;
  /** Whether the `.log` file has been created. */
  #isMade: boolean;
  #isPreallocated = false;
  #sizeInBytes: number;
  #stagedBytes: number;
  #largest: TimestampOffset | undefined;
  /** The highest timestamp among the batches that have been completely written. Writes in progress are not counted. */
  #writtenLargest: TimestampOffset | undefined;
  #firstTimestamp: number | undefined;
  #lastIndexedPosition = 0;

  constructor(options: SegmentOptions) {
    const { storage, baseOffset, createdMs, sizeInBytes = 0 } = options;
    this.baseOffset = baseOffset;
    this.#rollJitterMs = options.rollJitterMs ?? 0;
    this.#createdMs = createdMs;
    this.#modifiedMs = options.modifiedMs ?? createdMs;
    this.#sizeInBytes = sizeInBytes;
    this.#stagedBytes = sizeInBytes;
    this.#isMade = sizeInBytes > 0;
    this.#files = new SegmentFiles(storage, baseOffset, options.suffix ?? '');
    this.#index = new SegmentIndex(this.#files, this, options);
    this.#file = new SharedFile(storage.files, () => this.#open());
    if (sizeInBytes === 0) this.#largest = { timestamp: -1, offset: baseOffset };
  }

  /** The total size of the batches that have been written and can be read. */
  get sizeInBytes(): number {
    return this.#sizeInBytes;
  }

  /** The size of the segment including writes in progress. The next batch will be written at this position. */
  get stagedBytes(): number {
    return this.#stagedBytes;
  }

  get isPreallocated(): boolean {
    return this.#isPreallocated;
  }

  get isActive(): boolean {
    return this.#index.isActive;
  }

  /** Whether the index files are up to date and flushed. */
  get areIndexesWritten(): boolean {
    return this.#index.isWritten;
  }

  /** Whether the segment may contain markers of aborted transactions. */
  get hasTransactions(): boolean {
    return this.#index.hasTransactions;
  }

  /** See `SegmentIndex.transactionChecksum`. */
  get transactionChecksum(): number | undefined {
    return this.#index.transactionChecksum;
  }

  /** See `SegmentIndex.noteStored`. */
  noteStored(transactions: TransactionIndex): void {
    this.#index.noteStored(transactions);
  }

  path(suffix: SegmentSuffix): string {
    return this.#files.path(suffix);
  }

  // Appending

  /**
   * Prepares the segment for appending: creates the file if necessary and loads the indexes into memory.
   * @param preallocateBytes the size to which an empty file is zero-filled, until `trim` removes the unused part
   */
  async activate(preallocateBytes = 0): Promise<void> {
    if (this.isActive) return;
    await this.use(async (file) => {
      if (preallocateBytes === 0 || this.#stagedBytes > 0) return;
      await file.truncate(preallocateBytes);
      this.#isPreallocated = true;
    });
    if (this.#stagedBytes > 0) {
      // The time index may have lost its last entries. Once a new one follows, nothing would show that.
      const indexed = await this.largestTimestamp();
      this.#largest = await this.#largestSince(indexed).catch((error: unknown) => {
        // A corrupt batch does not prevent appends.
        if (!(error instanceof KafkaError)) throw error;
        return indexed;
      });
      await this.firstBatchTimestamp();
    }
    const { offsets } = await this.#index.activate();
    this.#lastIndexedPosition = offsets.lastPosition;
  }

  /** Whether a new segment must be rolled before appending a batch with the given size, last offset and timestamp. */
  shouldRoll(
    batchBytes: number,
    lastOffset: number,
    maxTimestamp: number,
    nowMs: number,
    config: LogConfig,
    minBytes = 0,
  ): boolean {
    const size = this.#stagedBytes;
    if (lastOffset - this.baseOffset > MAX_RELATIVE_OFFSET) return true;
    if (size === 0 || size < minBytes) return false;
    if (size > config.segmentBytes - batchBytes) return true;
    const first = this.#firstTimestamp ?? -1;
    const waitedMs = first >= 0 ? maxTimestamp - first : nowMs - this.#createdMs;
    if (waitedMs > rollAfterMs(config) - this.#rollJitterMs) return true;
    const { offsets, times } = this.#index.active;
    return offsets.isFull(config.segmentIndexBytes) || times.isFull(config.segmentIndexBytes);
  }

  /** Updates the segment's indexes and staged size for a batch that is about to be written. */
  stage(sizeInBytes: number, lastOffset: number, maxTimestamp: number, indexIntervalBytes: number): void {
    const { offsets, times } = this.#index.changing;
    const position = this.#stagedBytes;
    if (position === 0) this.#firstTimestamp = maxTimestamp;
    const largest = this.#largest!;
    if (position === this.#sizeInBytes) this.#writtenLargest = largest;
    if (maxTimestamp > largest.timestamp) this.#largest = { timestamp: maxTimestamp, offset: lastOffset };
    if (position - this.#lastIndexedPosition > indexIntervalBytes) {
      offsets.append(lastOffset, position);
      times.maybeAppend(this.#largest!.timestamp, this.#largest!.offset);
      this.#lastIndexedPosition = position;
    }
    this.#stagedBytes += sizeInBytes;
  }

  stageAborted(aborted: AbortedTransaction): void {
    this.#index.changing.transactions.append(aborted);
  }

  /** Writes synchronously, blocking the event loop. If the file is not open, writes nothing and returns false. */
  writeSync(buffers: readonly Buffer[], position: number): boolean {
    const file = this.#file.current;
    this.#file.markDirty();
    return file !== undefined && file.writeSync(buffers, position) !== 'suspended';
  }

  write(buffers: readonly Buffer[], position: number): Promise<void> {
    return this.use((file) => file.write(buffers, position).finally(() => this.#file.markDirty()));
  }

  /** Makes the staged batches visible to readers, once they are written. */
  publish(): void {
    this.#sizeInBytes = this.#stagedBytes;
  }

  /** See `SegmentIndex.beforeRoll`. */
  beforeRoll(): Promise<void> {
    return this.#index.beforeRoll();
  }

  /** Seals the segment against further appends. The indexes stay readable. Call `writeIndexes` afterwards. */
  seal(): void {
    this.#index.active.times.maybeAppend(this.#largest!.timestamp, this.#largest!.offset);
    this.#index.seal();
  }

  writeIndexes(sync: boolean): Promise<void> {
    return this.#index.write(sync);
  }

  // Reading

  /**
   * Returns complete batches that end below `bound`, starting with the one that contains `from` (or the next one).
   * Returns `undefined` if the segment ends before `from`, and an empty result if the first batch exceeds the limits.
   * Rejects with CORRUPT_MESSAGE if a batch has an invalid size.
   * @param buffers the pool from which the result is allocated; the caller then owns that buffer
   */
  async read(
    from: number,
    bound: number,
    maxBytes: number,
    minOneMessage: boolean,
    buffers: BufferPool,
  ): Promise<SegmentRead | undefined> {
    let position = await this.startFor(from);
    let wantBytes = maxBytes + READ_SLACK_BYTES;
    for (;;) {
      const size = this.#sizeInBytes;
      const length = Math.min(size - position, wantBytes);
      if (length < MIN_BATCH_BYTES) return undefined;

      const taken = buffers.take(length);
      const inMemory = this.#file.current?.readNow(taken, position) ?? 0;
      const buffer = inMemory === length ? taken : await this.#readAt(position, taken, inMemory);

      const cut = cutBatches(buffer, from, bound, maxBytes, minOneMessage);
      if (cut.end > cut.start) {
        const { nextOffset, isOverlapped } = cut;
        return { records: buffers.fit(buffer.subarray(cut.start, cut.end)), nextOffset, isOverlapped };
      }
      buffers.release(buffer);

      // A short read is not an error if the segment was truncated in the meantime.
      const isShort = buffer.length < length && size === this.#sizeInBytes;
      if (isShort || position + cut.resume + cut.firstBatchBytes > size) throw this.#beyondEnd(size);

      position += cut.resume;
      if (cut.firstBatchBytes > 0) {
        const isWhole = cut.start + cut.firstBatchBytes <= buffer.length;
        if (isWhole || (cut.firstBatchBytes > maxBytes && !minOneMessage)) {
          return { records: NOTHING, nextOffset: from };
        }
        wantBytes = Math.max(maxBytes, cut.firstBatchBytes);
      } else if (hasHeaderAt(buffer, cut.resume)) {
        return { records: NOTHING, nextOffset: from };
      } else if (cut.resume === 0) {
        return undefined;
      }
    }
  }

  /** Fills `buffer` starting at `position`. Synchronous if the bytes are in the page cache. */
  fill(buffer: Buffer, position: number): Promise<void> | undefined {
    const done = this.#file.current?.readNow(buffer, position) ?? 0;
    return done === buffer.length ? undefined : this.#fillRest(buffer, position, done);
  }

  /**
   * Whether the segment file can be sent directly to a socket (see `File.isSendable`). False if the file is not open.
   */
  get isSendable(): boolean {
    return this.#file.current?.isSendable === true;
  }

  /**
   * Like `File.sendNow`, but sends nothing while a write is in flight. On XFS, `sendfile` waits for concurrent writes,
   * which may be blocked on the disk.
   */
  send(socket: number, position: number, bytes: number): number {
    if (this.#stagedBytes > this.#sizeInBytes) return 0;
    return this.#file.current?.sendNow(socket, position, bytes) ?? 0;
  }

  async #fillRest(buffer: Buffer, position: number, done: number): Promise<void> {
    const { length } = await this.#readAt(position, buffer, done);
    if (length < buffer.length) throw this.#beyondEnd(position + length);
  }

  #beyondEnd(size: number): KafkaError {
    return new KafkaError(
      'CORRUPT_MESSAGE',
      `a batch extends past the end of ${this.path('.log')} (${size} bytes); check it with samsa dump-log`,
    );
  }

  readInto(buffer: Buffer, position: number): Promise<number> {
    return this.use((file) => file.read(buffer, 0, buffer.length, position));
  }

  scan(position = 0): AsyncGenerator<LocatedBatch[]> {
    return scanBatches((at, buffer) => this.#readAt(at, buffer), position, this.#sizeInBytes);
  }

  /** Like `scan`, but throws CORRUPT_MESSAGE if a batch extends past the end, which would hide all later batches. */
  async *scanToEnd(position: number): AsyncGenerator<LocatedBatch[]> {
    const size = this.#sizeInBytes;
    let end = position;
    for await (const located of this.scan(position)) {
      const last = located.at(-1)!;
      end = last.position + last.batch.sizeInBytes;
      yield located;
    }
    if (end < Math.min(size, this.#sizeInBytes)) throw this.#beyondEnd(size);
  }

  /** Like `scanToEnd`, but starts at or before the batch that contains `offset`. */
  async *scanFrom(offset: number): AsyncGenerator<LocatedBatch[]> {
    yield* this.scanToEnd(await this.startFor(offset));
  }

  /**
   * The position from which to scan for `offset`, no higher than `limit`. Index entries are verified against the log,
   * because the index has no checksum and a corrupt entry would hide valid records.
   */
  async startFor(offset: number, limit = Number.POSITIVE_INFINITY): Promise<number> {
    const entryAt = (at: number) =>
      this.withIndexes(({ offsets }) => (at < offsets.count ? offsets.at(at) : undefined));
    for (let at = await this.withIndexes(({ offsets }) => offsets.countUpTo(offset, limit)); at > 0; at--) {
      const entry = await entryAt(at - 1);
      if (entry === undefined || entry.offset > offset || entry.position > limit) continue;
      if (await this.#endsAt(entry.position, entry.offset)) return entry.position;
    }
    return 0;
  }

  /** Whether the batch at `position` has `lastOffset` as its last offset. */
  async #endsAt(position: number, lastOffset: number): Promise<boolean> {
    if (position < 0 || position >= this.#sizeInBytes) return false;
    const header = Buffer.allocUnsafe(Math.min(LAST_OFFSET_END, this.#sizeInBytes - position));
    const inMemory = this.#file.current?.readNow(header, position) ?? 0;
    const { length } = inMemory === header.length ? header : await this.#readAt(position, header, inMemory);
    return hasHeaderAt(header, 0, length) && lastOffsetAt(header, 0) === lastOffset;
  }

  /** The position of the first batch that ends at or above `offset`; the segment's size if there is none. */
  async positionOf(offset: number): Promise<number> {
    for await (const located of this.scanToEnd(await this.startFor(offset))) {
      const found = located.find(({ batch }) => batch.lastOffset >= offset);
      if (found !== undefined) return found.position;
    }
    return this.#sizeInBytes;
  }

  /**
   * Returns the highest timestamp in the segment, along with the last offset of the batch that contains it. The
   * timestamp is −1 if no record has a timestamp.
   */
  async largestTimestamp(): Promise<TimestampOffset> {
    if (this.#stagedBytes > this.#sizeInBytes) return this.#writtenLargest!;
    this.#largest ??= await this.withIndexes(({ times }) => times.last());
    return this.#largest;
  }

  /**
   * Returns the timestamp used for retention: the segment's highest timestamp, or the file's modification time if no
   * record has a timestamp.
   */
  async retentionTimestamp(): Promise<number> {
    const { timestamp } = await this.largestTimestamp();
    return timestamp >= 0 ? timestamp : this.lastModifiedMs();
  }

  async lastModifiedMs(): Promise<number> {
    return (await this.#files.modifiedMs()) ?? this.#modifiedMs;
  }

  /** The first batch's highest timestamp; `undefined` in an empty segment. */
  async firstBatchTimestamp(): Promise<number | undefined> {
    if (this.#firstTimestamp === undefined && this.#sizeInBytes > 0) {
      this.#firstTimestamp = new BatchView(await this.#readAt(0, Buffer.allocUnsafe(MAX_TIMESTAMP_END))).maxTimestamp;
    }
    return this.#firstTimestamp;
  }

  /** The offset after the last batch that a truncation to `offset` keeps; the base offset if it keeps none. */
  async endBefore(offset: number): Promise<number> {
    let end = this.baseOffset;
    for await (const located of this.scan(await this.startFor(offset - 1))) {
      for (const { batch } of located) {
        if (batch.lastOffset >= offset) return end;
        end = batch.nextOffset;
      }
    }
    return end;
  }

  /** See `SegmentIndex.use`. */
  withIndexes<T>(use: (indexes: SegmentIndexes) => T): Promise<T> {
    return this.#index.use(use);
  }

  transactions(): Promise<TransactionIndex> {
    return this.#index.transactions();
  }

  /** Valid only until the next append. The segment must be active. */
  get state(): SegmentState {
    const { offsets, times, transactions } = this.#index.active;
    return {
      baseOffset: this.baseOffset,
      offsets: offsets.bytes,
      times: times.bytes,
      transactions: transactions.bytes,
      largest: this.#largest!,
      firstTimestamp: this.#firstTimestamp,
    };
  }

  /** Makes the segment active, using the state that was rebuilt during recovery. */
  resume(indexes: ActiveIndexes, largest: TimestampOffset, firstTimestamp: number | undefined): void {
    this.#index.resume(indexes);
    this.#largest = largest;
    this.#firstTimestamp = firstTimestamp;
    this.#lastIndexedPosition = indexes.offsets.lastPosition;
  }

  async replaceIndexes(indexes: ActiveIndexes, largest: TimestampOffset): Promise<void> {
    this.#largest = largest;
    await this.#index.replace(indexes);
  }

  // Truncation and file operations

  /** Removes the batch that contains `offset` and all later batches. The segment must be active. */
  async truncateTo(offset: number): Promise<void> {
    const position = await this.positionOf(offset);
    await this.truncateAt(position);
    const { offsets, times, transactions } = this.#index.changing;
    offsets.truncateTo(offset);
    times.truncateTo(offset);
    transactions.truncateTo(offset);
    this.#lastIndexedPosition = offsets.lastPosition;
    this.#largest = times.last();
    if (position === 0) this.#firstTimestamp = undefined;
    this.#largest = await this.#largestSince(this.#largest);
  }

  /** The highest timestamp among a time index entry and the batches after it. */
  async #largestSince(entry: TimestampOffset): Promise<TimestampOffset> {
    return largestTimestampIn(this.scanToEnd(await this.startFor(entry.offset)), entry);
  }

  async truncateAt(position: number): Promise<void> {
    await this.use((file) => {
      this.#sizeInBytes = Math.min(this.#sizeInBytes, position);
      this.#stagedBytes = this.#sizeInBytes;
      this.#isPreallocated = false;
      return file.truncate(position);
    });
  }

  /** Replaces the `.log` with a repaired file, which `rename` moves into place. */
  async replace(sizeInBytes: number, rename: () => Promise<void>): Promise<void> {
    await this.#file.close();
    await rename();
    this.#sizeInBytes = sizeInBytes;
    this.#stagedBytes = sizeInBytes;
  }

  /** Overwrites bytes in a sealed segment and flushes them. The write may extend the file. */
  async overwrite(bytes: Buffer, position: number): Promise<void> {
    await this.write([bytes], position);
    await this.sync();
    this.#sizeInBytes = Math.max(this.#sizeInBytes, position + bytes.length);
    this.#stagedBytes = this.#sizeInBytes;
  }

  /** Removes preallocated space that was not used. */
  async trim(sync: boolean): Promise<void> {
    if (!this.#isPreallocated) return;
    await this.use((file) => file.truncate(this.#sizeInBytes));
    if (sync) await this.sync();
    this.#isPreallocated = false;
  }

  async sync(): Promise<void> {
    if (!this.#isMade) return;
    await this.#files
      .unlessGone(() => this.#file.sync())
      .catch((error: unknown) => {
        // A file that was deleted by hand needs no flush.
        if (!(error instanceof KafkaError)) throw error;
      });
  }

  /** Renames the files. Open files stay usable. */
  changeSuffix(suffix: TransientSuffix | ''): Promise<void> {
    return this.#files.changeSuffix(suffix);
  }

  /** Sets the modification time of the files, so that retention treats this segment like the ones it replaces. */
  setModifiedMs(modifiedMs: number): Promise<void> {
    return this.#files.setModifiedMs(modifiedMs);
  }

  async remove(): Promise<void> {
    await this.close();
    await this.#files.remove();
  }

  async close(): Promise<void> {
    this.#index.forget();
    await this.#file.close();
  }

  /** Keeps the file open while `run` uses it. */
  use<T>(run: (file: File) => Promise<T>): Promise<T> {
    return this.#file.use(run);
  }

  async #open(): Promise<File> {
    const create = !this.#isMade;
    const { storage } = this.#files;
    const file = await this.#files
      .at(() => storage.fs.open(this.path('.log'), { create }))
      .catch(async (error: unknown) => {
        if (codeOf(error) === 'ENOENT' && !this.#files.isRemoved) await storage.checkDeleted?.(this.baseOffset);
        throw error;
      });
    this.#isMade = true;
    return file;
  }

  /** Reads up to the buffer's size from `position`. The first `done` bytes are already in `buffer`. */
  async #readAt(position: number, buffer: Buffer, done = 0): Promise<Buffer> {
    const count = done + (await this.readInto(buffer.subarray(done), position + done));
    return count === buffer.length ? buffer : buffer.subarray(0, count);
  }
}

const NOTHING = Buffer.alloc(0);
