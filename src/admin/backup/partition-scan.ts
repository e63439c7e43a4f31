import { BatchView, records } from '../../../protocol/records/batch.ts';
import { buildBatch } from '../../../protocol/records/builder.ts';
import { getOrInsert } from '../../common/collections/get-or-insert.ts';
import { type IntegerKey, integerKey } from '../../common/collections/safe-keys.ts';
import { type Delivery, isAtOrBefore } from '../copy/pending-messages.ts';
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

/** Locates the restore's point in time within one partition, and then selects the batches that precede it. */
export class PartitionScan {
  readonly source: SourcePartition;
  readonly producers = new Map<IntegerKey, ProducerScan>();
  /** The largest timestamp of the first batch. */
  firstTimestampMs: number | undefined;
  /**
   * The records that are left out although they are not later than the point in time, because they follow one that is.
   * `endOffset` is the offset after the last of them.
   */
  readonly cutOff = { count: 0, endOffset: 0 };
  /** A lower bound for the first offset that compaction removed before any backup had copied it. */
  firstGap = Number.POSITIVE_INFINITY;
  #nextOffset: number;
  /** The base sequence of each producer's last non-transactional batch: among the restored ones, and among the rest. */
  readonly #sequences = new Map<IntegerKey, number>();
  readonly #laterSequences = new Map<IntegerKey, number>();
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
    this.#nextOffset = Math.max(source.startOffset, source.earlierOffset);
  }

  /** Adds a batch to the scan. It must be called for every batch of the partition, in offset order. */
  add(batch: BatchView): void {
    if (batch.magic >= 2 && batch.nextOffset - this.#nextOffset > batch.count) {
      this.firstGap = Math.min(this.firstGap, this.#nextOffset);
    }
    this.#nextOffset = Math.max(this.#nextOffset, batch.nextOffset);
    if (isEmpty(batch)) return;

    this.firstTimestampMs ??= batch.maxTimestamp;
    this.#lastBatchMs = batch.maxTimestamp;

    const { requestedEnd } = this.source;
    if (!batch.isTransactional) {
      if (requestedEnd === undefined) this.#addPlain(batch);
      else if (batch.baseOffset < requestedEnd) this.#plainEnd = Math.min(batch.nextOffset, requestedEnd);
      const sequences = batch.baseOffset < this.#plainEnd ? this.#sequences : this.#laterSequences;
      if (batch.producerId >= 0) sequences.set(integerKey(batch.producerId), batch.baseSequence);
      return;
    }

    const { producerId, producerEpoch: epoch, maxTimestamp: timestampMs, baseOffset: offset } = batch;
    const producer = getOrInsert(this.producers, integerKey(producerId), () => new ProducerScan());
    if (!batch.isControl) {
      producer.open = { epoch, timestampMs, appendedAfterMs: this.completeUntilMs };
      return;
    }

    const marker = { offset, timestampMs, epoch, data: producer.open };
    producer.open = undefined;
    this.#lastMarkerMs = timestampMs;
    if (requestedEnd !== undefined) {
      if (offset < Math.min(requestedEnd, this.source.cutOffset)) producer.keptThrough = offset;
      return;
    }

    const isEarlier = offset < this.source.earlierOffset;
    if (isEarlier || (offset < this.source.cutOffset && timestampMs <= this.#timeMs(producerId))) {
      Object.assign(producer, { before: marker, after: [], keptThrough: offset });
    } else if (producer.after.length < MAX_MARKERS_AFTER) {
      producer.after.push(marker);
    }

    // The broker's timestamps take precedence over those set by producers.
    this.#isPast = !isEarlier && timestampMs > this.#timeMs();
    if (this.#isPast) return;
    this.#plainEnd = this.#lastPlainEnd;
    this.cutOff.count = 0;
    for (const [id, sequence] of this.#laterSequences) this.#sequences.set(id, sequence);
    this.#laterSequences.clear();
  }

  /** Whether the restore includes a non-transactional batch of an idempotent producer. */
  hasBatch({ producerId, baseSequence }: Delivery): boolean {
    return isAtOrBefore(baseSequence, this.#sequences.get(integerKey(producerId)));
  }

  #addPlain(batch: BatchView): void {
    this.#lastPlainEnd = batch.nextOffset;
    const timeMs = this.#timeMs();
    if (!this.#isPast && (batch.baseOffset < this.source.earlierOffset || batch.maxTimestamp <= timeMs)) {
      this.#plainEnd = batch.nextOffset;
      return;
    }
    // Do not decompress every later batch. One whose first record is late is unlikely to have earlier ones.
    const mayHaveEarlier = !this.#isPast || Math.min(batch.baseTimestamp, batch.maxTimestamp) <= timeMs;
    for (const { offset, timestamp } of batch.magic < 2 || !mayHaveEarlier ? [] : records(batch)) {
      if (timestamp > timeMs) this.#isPast = true;
      else if (!this.#isPast) this.#plainEnd = offset + 1;
      else Object.assign(this.cutOff, { count: this.cutOff.count + 1, endOffset: offset + 1 });
    }
    this.#isPast = true;
  }

  /**
   * The time up to which the scan has seen every appended batch. It is based on the last marker if there is one,
   * because markers carry the broker's time, which is more reliable than a producer's timestamp.
   */
  get completeUntilMs(): number {
    return (this.#lastMarkerMs ?? this.#lastBatchMs) - 1;
  }

  /** The offset after the last restored non-transactional record. */
  get plainEnd(): number {
    return Math.max(this.source.startOffset, this.#plainEnd);
  }

  /** The offset after the last restored record. */
  get endOffset(): number {
    const { endOffset, requestedEnd } = this.source;
    if (requestedEnd !== undefined) return Math.min(requestedEnd, endOffset);
    let end = this.plainEnd;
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
      return batch.baseOffset <= (this.producers.get(integerKey(batch.producerId))?.keptThrough ?? -1)
        ? batch
        : undefined;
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
