/**
 * A remote segment that supports the same lookups as a local one: by offset, by timestamp, and for aborted
 * transactions. All downloaded data is validated before use. Corrupt data is evicted from the caches, so that a retry
 * downloads it again (ADR 0088).
 */

import { KafkaError } from '../../../../protocol/errors.ts';
import { allBatches } from '../../../../protocol/records/batch.ts';
import { partitionName } from '../../../../protocol/topic-partition.ts';
import { fitted } from '../../../common/collections/kept-copy.ts';
import { isValidProducerSnapshot } from '../../log/appends/producer-snapshot.ts';
import { type EpochEntry, parseEpochs } from '../../log/directories/checkpoint-file.ts';
import type { SearchedSegment } from '../../log/remote-part.ts';
import { cutBatches, type LocatedBatch, lastOffsetAt } from '../../log/segments/batch-walk.ts';
import type { SegmentIndexes } from '../../log/segments/index-cache.ts';
import { OffsetIndex } from '../../log/segments/offset-index.ts';
import type { SegmentRead } from '../../log/segments/segment.ts';
import { rebuildIndexes } from '../../log/segments/segment-index.ts';
import { TimeIndex, type TimestampOffset } from '../../log/segments/time-index.ts';
import { TransactionIndex, type WithinBudget } from '../../log/segments/transaction-index.ts';
import type { RemoteSegment } from '../metadata/records.ts';
import { CorruptObject, type IndexType, type SegmentStorage } from '../objects/segment-storage.ts';
import type { Span } from './lineage.ts';
import { type Boundary, checkBatches, isValidTimeIndex, isValidTransactionIndex } from './segment-checks.ts';

/**
 * The number of extra bytes to read. A read starts at the nearest index entry before the requested offset, so it has to
 * cover some earlier batches as well.
 */
const READ_SLACK_BYTES = 8192;
const SCAN_BYTES = 1024 ** 2;
/**
 * The number of index entries to try. If none of them matches the log, the read falls back to scanning from the
 * beginning of the segment.
 */
const MAX_ENTRIES_TRIED = 2;

/** One or more complete, valid batches. */
interface Chunk {
  readonly bytes: Buffer;
  readonly position: number;
}

/**
 * Reads one segment from remote storage. Its methods reject with KAFKA_STORAGE_ERROR if the store fails or returns
 * corrupt data.
 */
export class StoredSegment implements SearchedSegment {
  readonly #storage: SegmentStorage;
  readonly #segment: RemoteSegment;
  readonly #end: number;
  readonly #next: RemoteSegment | undefined;

  /** @param next the following segment, into which read-ahead continues when it reaches the end of this one */
  constructor(storage: SegmentStorage, { segment, end }: Span, next?: RemoteSegment) {
    this.#storage = storage;
    this.#segment = segment;
    this.#end = end;
    this.#next = next;
  }

  /**
   * Reads one or more complete batches, starting with the one that contains `from` and stopping before offset `bound`.
   * Returns undefined if the segment has no such batches.
   */
  async read(from: number, bound: number, maxBytes: number): Promise<SegmentRead | undefined> {
    for await (const { bytes } of this.#chunksBefore(from, maxBytes + READ_SLACK_BYTES)) {
      const cut = cutBatches(bytes, from, Math.min(bound, this.#end), maxBytes, true);
      if (cut.end > cut.start) {
        return { records: fitted(bytes.subarray(cut.start, cut.end)), nextOffset: cut.nextOffset };
      }
      if (cut.resume < bytes.length) break;
    }
    return undefined;
  }

  async largestTimestamp(): Promise<TimestampOffset> {
    return { timestamp: this.#segment.maxTimestampMs, offset: this.#segment.startOffset };
  }

  async withIndexes<T>(use: (indexes: SegmentIndexes) => T): Promise<T> {
    const [offsets, times] = await Promise.all([this.#offsets(), this.#times()]);
    return use({ offsets, times });
  }

  async *scanFrom(offset: number): AsyncGenerator<LocatedBatch[]> {
    for await (const located of batchesOf(this.#chunksBefore(offset, SCAN_BYTES))) {
      const own = located.filter(({ batch }) => batch.lastOffset < this.#end);
      if (own.length > 0) yield own;
      if (own.length < located.length) return;
    }
  }

  get hasTransactions(): boolean {
    return !this.#segment.txnIndexEmpty;
  }

  async transactions(withinBudget: WithinBudget = async (step) => step()): Promise<TransactionIndex> {
    const { validated } = this.#storage;
    const transactions = await this.#index('transaction', async (bytes) => {
      const index = new TransactionIndex(bytes);
      // Concurrent reads share a download, so another may have validated it by the time that this step runs.
      const isValid = () => validated.has(bytes) || isValidTransactionIndex(index, this.#segment);
      if (!(await withinBudget(isValid))) return undefined;
      validated.add(bytes);
      return index;
    });
    transactions.truncateTo(this.#end);
    return transactions;
  }

  producerSnapshot(): Promise<Buffer> {
    return this.#index('producerSnapshot', (bytes) => (isValidProducerSnapshot(bytes) ? bytes : undefined));
  }

  epochs(): Promise<EpochEntry[]> {
    return this.#index('leaderEpoch', (bytes) => {
      try {
        return parseEpochs(bytes.toString(), this.#segment.id);
      } catch {
        return undefined;
      }
    });
  }

  /**
   * Loads the offset index. If it is corrupt, it is rebuilt from the log, because every fetch would otherwise have to
   * scan the segment.
   */
  async #offsets(): Promise<OffsetIndex> {
    const { startOffset, sizeBytes } = this.#segment;
    const stored = await this.#index('offset', (bytes) => {
      const index = new OffsetIndex(startOffset, bytes);
      return index.isSane(sizeBytes) ? index : undefined;
    }).catch(ignoreCorruption);
    if (stored !== undefined) return stored;
    const rebuild = async () =>
      (await rebuildIndexes(startOffset, batchesOf(this.#chunks(0, SCAN_BYTES)))).offsets.bytes;
    return new OffsetIndex(startOffset, await this.#storage.rebuildOffsetIndex(this.#segment, rebuild));
  }

  /** Loads the time index, or returns an empty one if the stored index is corrupt. */
  async #times(): Promise<TimeIndex> {
    const stored = await this.#index('timestamp', (bytes) => {
      const index = new TimeIndex(this.#segment.startOffset, bytes);
      return isValidTimeIndex(index, this.#segment) ? index : undefined;
    }).catch(ignoreCorruption);
    return stored ?? new TimeIndex(this.#segment.startOffset);
  }

  /**
   * Loads and parses one of the segment's indexes.
   * @param parse a function that parses the index, or returns undefined if it is corrupt
   */
  async #index<T>(type: IndexType, parse: (bytes: Buffer) => T | undefined | Promise<T | undefined>): Promise<T> {
    const index = await parse(await this.#orFail(this.#storage.index(this.#segment, type)));
    if (index !== undefined) return index;
    throw this.#failure(this.#storage.rejectIndex(this.#segment, type, 'has invalid entries'));
  }

  /**
   * Yields batches starting from an index entry before `offset`. The entry is trusted only if the batch that it points
   * to is valid and ends no later than the entry says. This prevents a corrupt index entry or a corrupt base offset
   * from causing records to be skipped.
   */
  async *#chunksBefore(offset: number, chunkBytes: number): AsyncGenerator<Chunk> {
    const offsets = await this.#offsets();
    const count = offsets.countUpTo(offset - 1);
    for (let at = count - 1; at >= Math.max(count - MAX_ENTRIES_TRIED, 0); at--) {
      const entry = offsets.at(at);
      if (entry.position < 0) continue;
      const chunks = this.#chunks(entry.position, chunkBytes);
      const first = await chunks.next().catch(ignoreCorruption);
      if (first === undefined || first.done || lastOffsetAt(first.value.bytes, 0) > entry.offset) continue;
      yield first.value;
      return yield* chunks;
    }
    yield* this.#chunks(0, chunkBytes);
  }

  /**
   * Yields the batches starting at `position`. If a batch is corrupt, all batches before it are yielded before the
   * error is thrown.
   */
  async *#chunks(position: number, chunkBytes: number): AsyncGenerator<Chunk> {
    const segment = this.#segment;
    let start: Boundary = { position, nextOffset: segment.startOffset };
    let length = chunkBytes;
    while (start.position < segment.sizeBytes) {
      const buffer = await this.#orFail(this.#storage.read(segment, start.position, length, { next: this.#next }));
      const checked = checkBatches(buffer, start, segment);
      const validBytes = checked.position - start.position;
      if (validBytes > 0) yield { bytes: buffer.subarray(0, validBytes), position: start.position };
      if (checked.fault !== undefined) {
        const fault = `the batch at byte ${checked.position} has ${checked.fault}`;
        throw this.#failure(this.#storage.rejectLog(segment, { position: start.position, length }, fault));
      }
      start = checked;
      length = Math.max(chunkBytes, checked.neededBytes);
    }
  }

  #orFail(reading: Promise<Buffer>): Promise<Buffer> {
    return reading.catch((cause) => {
      throw this.#failure(cause);
    });
  }

  /**
   * Maps failures to KAFKA_STORAGE_ERROR, which clients retry. This also keeps a file error in the store from being
   * mistaken for a failure of the log's disk.
   */
  #failure(cause: unknown): KafkaError {
    const why = cause instanceof Error ? cause.message : String(cause);
    const message = `old records of ${partitionName(this.#segment)} cannot be read from remote storage: ${why}`;
    return new KafkaError('KAFKA_STORAGE_ERROR', message, { cause });
  }
}

async function* batchesOf(chunks: AsyncIterable<Chunk>): AsyncGenerator<LocatedBatch[]> {
  for await (const { bytes, position } of chunks) {
    yield allBatches(bytes).map((batch) => ({ batch, position: position + batch.start }));
  }
}

function ignoreCorruption(error: unknown): undefined {
  if (error instanceof KafkaError && error.cause instanceof CorruptObject) return undefined;
  throw error;
}
