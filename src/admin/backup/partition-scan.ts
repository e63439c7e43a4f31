/** Locates the restore's point in time within one partition, and then selects the batches that precede it. */
import { BatchView, records } from '../../../protocol/records/batch.ts';
import { buildBatch } from '../../../protocol/records/builder.ts';
import { getOrInsert } from '../../common/collections/get-or-insert.ts';
import type { SourcePartition } from './restore-source.ts';

/** The end of a transaction in one partition. */
export interface Marker {
  readonly offset: number;
  /** The marker's timestamp. It is set by the broker, whereas record timestamps may be set by producers. */
  readonly timestampMs: number;
  readonly epoch: number;
  /** The transaction's records in this partition, or undefined if it has none here. */
  readonly data: OpenTransaction | undefined;
}

interface OpenTransaction {
  readonly epoch: number;
  /** The maximum timestamp of the transaction's last batch. */
  readonly timestampMs: number;
  /** A lower bound on the time at which the transaction's last batch was appended. */
  readonly appendedAfterMs: number;
}

/** The scan state for one transactional producer in one partition. */
export class ProducerScan {
  open: OpenTransaction | undefined;
  /** The producer's last transaction marker before the restore's point in time. */
  before: Marker | undefined;
  /** The producer's first few transaction markers after the restore's point in time. */
  after: Marker[] = [];
  /** The producer's batches are restored up to and including this offset. */
  keptThrough = -1;
}

const MAX_MARKERS_AFTER = 64;

export class PartitionScan {
  readonly source: SourcePartition;
  readonly producers = new Map<number, ProducerScan>();
  /** The largest timestamp of the first batch. */
  firstTimestampMs: number | undefined;
  readonly #timeMs: (producerId?: number) => number;
  /** Non-transactional records are restored only if their offset is below this one. */
  #plainEnd = 0;
  #lastPlainEnd = 0;
  #isPast = false;
  #lastMarkerMs: number | undefined;
  #lastBatchMs = Number.NEGATIVE_INFINITY;

  /**
   * @param timeMs returns the point in time to restore to. Given a producer ID, it may return an earlier time that
   * applies to that producer's transactions
   */
  constructor(source: SourcePartition, timeMs: (producerId?: number) => number) {
    this.source = source;
    this.#timeMs = timeMs;
  }

  /** Adds a batch to the scan. It must be called for every batch of the partition, in offset order. */
  add(batch: BatchView): void {
    if (isEmpty(batch)) return;
    this.firstTimestampMs ??= batch.maxTimestamp;
    this.#lastBatchMs = batch.maxTimestamp;
    if (!batch.isTransactional) {
      this.#addPlain(batch);
      return;
    }
    const { producerId, producerEpoch: epoch, maxTimestamp: timestampMs, baseOffset: offset } = batch;
    const producer = getOrInsert(this.producers, producerId, () => new ProducerScan());
    if (!batch.isControl) {
      producer.open = { epoch, timestampMs, appendedAfterMs: this.completeUntilMs };
      return;
    }
    const marker = { offset, timestampMs, epoch, data: producer.open };
    producer.open = undefined;
    this.#lastMarkerMs = timestampMs;
    const isEarlier = offset < this.source.earlierOffset;
    if (isEarlier || (offset < this.source.cutOffset && timestampMs <= this.#timeMs(producerId))) {
      Object.assign(producer, { before: marker, after: [], keptThrough: offset });
    } else if (producer.after.length < MAX_MARKERS_AFTER) {
      producer.after.push(marker);
    }
    // The broker's timestamps take precedence over those set by producers.
    this.#isPast = !isEarlier && timestampMs > this.#timeMs();
    if (!this.#isPast) this.#plainEnd = this.#lastPlainEnd;
  }

  #addPlain(batch: BatchView): void {
    this.#lastPlainEnd = batch.nextOffset;
    if (this.#isPast) return;
    const timeMs = this.#timeMs();
    if (batch.baseOffset < this.source.earlierOffset || batch.maxTimestamp <= timeMs) {
      this.#plainEnd = batch.nextOffset;
      return;
    }
    this.#isPast = true;
    for (const { offset, timestamp } of batch.magic < 2 ? [] : records(batch)) {
      if (timestamp > timeMs) return;
      this.#plainEnd = offset + 1;
    }
  }

  /**
   * The time up to which the scan has seen every appended batch. It is based on the last marker if there is one,
   * because markers carry the broker's time, which is more reliable than a producer's timestamp.
   */
  get completeUntilMs(): number {
    return (this.#lastMarkerMs ?? this.#lastBatchMs) - 1;
  }

  /** The offset after the last restored record. */
  get endOffset(): number {
    let end = Math.max(this.source.startOffset, this.#plainEnd);
    for (const { keptThrough } of this.producers.values()) end = Math.max(end, keptThrough + 1);
    return end;
  }

  /**
   * Returns the part of the batch that should be restored, if any. Transactions that are still open at the restore's
   * point in time, or that begin after it, are left out entirely.
   */
  select(batch: BatchView): BatchView | undefined {
    if (isEmpty(batch) || batch.nextOffset <= this.source.startOffset) return undefined;
    if (batch.isTransactional) {
      return batch.baseOffset <= (this.producers.get(batch.producerId)?.keptThrough ?? -1) ? batch : undefined;
    }
    if (batch.nextOffset <= this.#plainEnd) return batch;
    return batch.baseOffset < this.#plainEnd ? shortened(batch, this.#plainEnd) : undefined;
  }
}

/**
 * Whether a batch has no records. Compaction leaves such batches behind, and the scan must ignore their timestamps and
 * not treat them as transaction markers.
 */
function isEmpty(batch: BatchView): boolean {
  return batch.magic >= 2 && batch.count === 0;
}

function shortened(batch: BatchView, endOffset: number): BatchView {
  const { baseOffset, compression, producerId, producerEpoch, baseSequence, deleteHorizonMs } = batch;
  const kept = [...records(batch)]
    .filter(({ offset }) => offset < endOffset)
    .map((record) => ({ ...record, offsetDelta: record.offset - baseOffset }));
  return new BatchView(
    buildBatch(kept, { baseOffset, compression, producerId, producerEpoch, baseSequence, deleteHorizonMs }),
  );
}
