/** A remote segment, read like a local one: by offset, by timestamp, and for its aborted transactions. */

import { KafkaError } from '../../../../protocol/errors.ts';
import { partitionName } from '../../../../protocol/topic-partition.ts';
import type { SearchedSegment } from '../../log/remote-part.ts';
import { scanBatches } from '../../log/segments/batch-scan.ts';
import { cutBatches, hasHeaderAt, type LocatedBatch } from '../../log/segments/batch-walk.ts';
import type { SegmentIndexes } from '../../log/segments/index-cache.ts';
import { OffsetIndex } from '../../log/segments/offset-index.ts';
import type { SegmentRead } from '../../log/segments/segment.ts';
import { TimeIndex, type TimestampOffset } from '../../log/segments/time-index.ts';
import { TransactionIndex } from '../../log/segments/transaction-index.ts';
import type { RemoteSegment } from '../metadata/records.ts';
import type { IndexType, SegmentStorage } from '../objects/segment-storage.ts';
import type { Span } from './lineage.ts';

/** Reads start at an index entry before the requested offset. This many extra bytes usually cover the gap. */
const READ_SLACK_BYTES = 8192;

/** Methods reject with KAFKA_STORAGE_ERROR if the store fails. */
export class StoredSegment implements SearchedSegment {
  readonly #storage: SegmentStorage;
  readonly #segment: RemoteSegment;
  readonly #end: number;
  readonly #next: RemoteSegment | undefined;

  /** @param next the segment that read-ahead continues into */
  constructor(storage: SegmentStorage, { segment, end }: Span, next?: RemoteSegment) {
    this.#storage = storage;
    this.#segment = segment;
    this.#end = end;
    this.#next = next;
  }

  /**
   * Returns at least one complete batch below `bound`, starting with the one that contains `from`. Undefined at the end
   * of the segment.
   */
  async read(from: number, bound: number, maxBytes: number): Promise<SegmentRead | undefined> {
    const { sizeBytes } = this.#segment;
    let position = await this.startFor(from);
    let wantBytes = maxBytes + READ_SLACK_BYTES;
    while (position < sizeBytes) {
      const buffer = await this.#bytes(position, wantBytes);
      const cut = cutBatches(buffer, from, Math.min(bound, this.#end), maxBytes, true);
      if (cut.end > cut.start) return { records: buffer.subarray(cut.start, cut.end), nextOffset: cut.nextOffset };
      if (cut.firstBatchBytes === 0 && hasHeaderAt(buffer, cut.resume)) return undefined;
      position += cut.resume;
      if (position + cut.firstBatchBytes > sizeBytes || cut.resume + cut.firstBatchBytes === 0) {
        const { topic, partition, id } = this.#segment;
        throw new KafkaError(
          'CORRUPT_MESSAGE',
          `a batch extends past the end of remote segment ${id} of ${partitionName({ topic, partition })}`,
        );
      }
      wantBytes = Math.max(wantBytes, cut.firstBatchBytes);
    }
    return undefined;
  }

  async largestTimestamp(): Promise<TimestampOffset> {
    return { timestamp: this.#segment.maxTimestampMs, offset: this.#segment.startOffset };
  }

  async withIndexes<T>(use: (indexes: SegmentIndexes) => T): Promise<T> {
    const [offsets, times] = await Promise.all([this.#offsets(), this.index('timestamp')]);
    return use({ offsets, times: new TimeIndex(this.#segment.startOffset, times) });
  }

  async startFor(offset: number): Promise<number> {
    const offsets = await this.#offsets();
    const count = offsets.countUpTo(offset);
    return count === 0 ? 0 : offsets.at(count - 1).position;
  }

  async *scan(position = 0): AsyncGenerator<LocatedBatch[]> {
    const readAt = (at: number, { length }: Buffer): Promise<Buffer> => this.#bytes(at, length);
    for await (const located of scanBatches(readAt, position, this.#segment.sizeBytes)) {
      const own = located.filter(({ batch }) => batch.lastOffset < this.#end);
      if (own.length > 0) yield own;
      if (own.length < located.length) return;
    }
  }

  get hasTransactions(): boolean {
    return !this.#segment.txnIndexEmpty;
  }

  async transactions(): Promise<TransactionIndex> {
    const transactions = new TransactionIndex(await this.index('transaction'));
    transactions.truncateTo(this.#end);
    return transactions;
  }

  index(type: IndexType): Promise<Buffer> {
    return this.#orFail(this.#storage.index(this.#segment, type));
  }

  /** A corrupt index is ignored. */
  async #offsets(): Promise<OffsetIndex> {
    const { startOffset, sizeBytes } = this.#segment;
    const offsets = new OffsetIndex(startOffset, await this.index('offset'));
    return offsets.isSane(sizeBytes) ? offsets : new OffsetIndex(startOffset);
  }

  #bytes(position: number, length: number): Promise<Buffer> {
    return this.#orFail(this.#storage.read(this.#segment, position, length, { next: this.#next }));
  }

  /**
   * Maps failures to an error that clients retry. A file error in the store must not be mistaken for a failure of the
   * log's disk.
   */
  #orFail(reading: Promise<Buffer>): Promise<Buffer> {
    return reading.catch((cause) => {
      const { topic, partition } = this.#segment;
      const why = cause instanceof Error ? cause.message : String(cause);
      const where = partitionName({ topic, partition });
      const message = `old records of ${where} cannot be read from remote storage: ${why}`;
      throw new KafkaError('KAFKA_STORAGE_ERROR', message, { cause });
    });
  }
}
