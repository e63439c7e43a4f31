import type { Segment } from '../segments/segment.ts';
import { encodeKey, type SegmentKey } from './format.ts';
import type { Journal, JournalClient } from './journal.ts';

/**
 * Sends the appends of a log's active segment to the journal. The log must call `release` before it rolls, truncates or
 * renames the segment. As a result, only active segments have live journal entries, and compaction, retention, tiering
 * and repair do not need to know about the journal.
 */
export class JournaledSegment implements JournalClient {
  readonly key: Buffer;
  readonly #journal: Journal;
  readonly #segment: Segment;
  readonly #sync: () => Promise<void>;
  /**
   * The number of bytes at the start of the segment that are durable, because they were either flushed or written to
   * the journal.
   */
  #durableBytes: number;
  #hasEntries = false;
  /** The write to the segment file that runs concurrently with the write of the latest journal entry. */
  #writing: Promise<void> | undefined;

  /**
   * @param flushedBytes the size of the segment's flushed part
   * @param sync flushes the segment's file
   */
  constructor(journal: Journal, segment: Segment, flushedBytes: number, key: SegmentKey, sync: () => Promise<void>) {
    this.key = encodeKey(key);
    this.#journal = journal;
    this.#segment = segment;
    this.#sync = sync;
    this.#durableBytes = flushedBytes;
  }

  /** Call this when the log has flushed the segment itself, including the staged batches. */
  markFlushed(): void {
    this.#durableBytes = this.#segment.stagedBytes;
  }

  /**
   * Adds the staged batches to the journal, and resolves when they are written and durable. Returns undefined if the
   * log must flush them itself.
   * @param position where these batches start in the segment
   * @param writing the pending write of these batches to the segment, or undefined if it has already completed
   */
  append(position: number, buffers: readonly Buffer[], writing: Promise<void> | undefined): Promise<void> | undefined {
    // Earlier appends may not be durable yet if `flush.messages` has changed since they were made.
    if (position !== this.#durableBytes) return undefined;
    const flushed = this.#journal.append(this, position, buffers);
    if (flushed === undefined) return undefined;
    this.#hasEntries = true;
    this.#durableBytes = this.#segment.stagedBytes;
    this.#writing = writing;
    if (writing === undefined) return flushed;
    // Wait for both the segment write and the journal flush even if one fails, because the buffers are reused
    // afterwards.
    return Promise.allSettled([writing, flushed]).then(() => writing.then(() => flushed));
  }

  async flush(): Promise<void> {
    await this.#writing;
    await this.#sync();
  }

  /** Cancels the segment's journal entries. Call this only after the segment has been flushed. */
  async release(): Promise<void> {
    // Skip the journal if it has no entries to cancel. Its file may not exist if the disk is nearly full.
    if (this.#hasEntries) await this.#journal.release(this);
  }
}
