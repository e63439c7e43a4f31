/**
 * Records that are appended as one batch, and the operations that wait for them. A batch can instead hold a transaction
 * marker, which is a single control record.
 */
import { buildBatch } from '../../../../protocol/records/builder.ts';
import type { CompressionType } from '../../../../protocol/records/compression.ts';
import { buildEndTxnMarker } from '../../../../protocol/records/control.ts';
import { BATCH_HEADER_BYTES } from '../../../../protocol/records/record.ts';
import type { Completion } from './deferred-queue.ts';
import type { TransactionalProducer, TransactionEnd } from './partition-writer.ts';
import type { Offset } from './timeline.ts';

/**
 * Length, attributes, timestamp delta, offset delta, key and value lengths, and header count, assuming maximum-size
 * varints.
 */
const RECORD_OVERHEAD_BYTES = 5 + 1 + 10 + 5 + 5 + 5 + 1;

export interface SerializedRecord {
  readonly key: Buffer;
  readonly value: Buffer | null;
}

/** An upper bound on a record's size in a batch. */
export function recordSizeBound({ key, value }: SerializedRecord): number {
  return RECORD_OVERHEAD_BYTES + key.length + (value?.length ?? 0);
}

/** The producer of a transactional batch, or its transaction marker. */
export type BatchTransaction =
  | { readonly kind: 'write'; readonly producer: TransactionalProducer }
  | { readonly kind: 'end'; readonly end: TransactionEnd };

export class CoordinatorBatch {
  readonly baseOffset: Offset;
  /** Null for non-transactional batches. */
  readonly transaction: BatchTransaction | null;
  /** Whether the linger time has elapsed. */
  isDue = false;
  readonly #timestampMs: number;
  readonly #records: SerializedRecord[] = [];
  readonly #completions: Completion[] = [];
  /** An upper bound on the batch size. */
  #sizeInBytes = BATCH_HEADER_BYTES;

  constructor(baseOffset: Offset, timestampMs: number, transaction: BatchTransaction | null = null) {
    this.baseOffset = baseOffset;
    this.transaction = transaction;
    this.#timestampMs = timestampMs;
  }

  /** The offset after the batch's last record. */
  get nextOffset(): Offset {
    return this.baseOffset + (this.transaction?.kind === 'end' ? 1 : this.#records.length);
  }

  get completions(): readonly Completion[] {
    return this.#completions;
  }

  append(record: SerializedRecord): void {
    this.#records.push(record);
    this.#sizeInBytes += recordSizeBound(record);
  }

  hasRoomFor(sizeInBytes: number, maxBatchBytes: number): boolean {
    return this.#sizeInBytes + sizeInBytes <= maxBatchBytes;
  }

  addCompletion(completion: Completion): void {
    this.#completions.push(completion);
  }

  build(compression: CompressionType): Buffer {
    const { transaction } = this;
    const timestamp = this.#timestampMs;
    if (transaction?.kind === 'end') {
      return buildEndTxnMarker({ ...transaction.end, type: transaction.end.committed ? 'commit' : 'abort', timestamp });
    }
    const records = this.#records.map(({ key, value }) => ({ timestamp, key, value }));
    // Like Kafka's coordinators, always write sequence 0, even without a producer ID.
    const options = { baseSequence: 0, compression };
    if (transaction === null) return buildBatch(records, options);
    const { producerId, producerEpoch } = transaction.producer;
    return buildBatch(records, { ...options, producerId, producerEpoch, isTransactional: true });
  }
}
