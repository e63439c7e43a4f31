/**
 * Records that are appended as one batch, and the operations that wait for them. A batch can also hold the end of a
 * transaction, which is a single control record.
 */
import { buildBatch } from '../../../../protocol/records/builder.ts';
import type { CompressionType } from '../../../../protocol/records/compression.ts';
import { buildEndTxnMarker } from '../../../../protocol/records/control.ts';
import { BATCH_HEADER_BYTES } from '../../../../protocol/records/record.ts';
import type { Completion } from './deferred-queue.ts';
import type { TransactionalProducer, TransactionEnd } from './partition-writer.ts';
import type { Offset } from './timeline.ts';

/**
 * Length, attributes, timestamp delta, offset delta, lengths of key and value, header count, with varints at their
 * maximum size.
 */
const RECORD_OVERHEAD_BYTES = 5 + 1 + 10 + 5 + 5 + 5 + 1;

export interface SerializedRecord {
  readonly key: Buffer;
  readonly value: Buffer | null;
}

/** The maximum size of a record in a batch. */
export function recordSizeBound({ key, value }: SerializedRecord): number {
  return RECORD_OVERHEAD_BYTES + key.length + (value?.length ?? 0);
}

/** The producer whose records are in a batch, or the end of its transaction. */
export type BatchTransaction =
  | { readonly kind: 'write'; readonly producer: TransactionalProducer }
  | { readonly kind: 'end'; readonly end: TransactionEnd };

export class CoordinatorBatch {
  readonly baseOffset: Offset;
  /** Null outside of transactions. */
  readonly transaction: BatchTransaction | null;
  /** Whether its linger time is over. */
  isDue = false;
  readonly #timestampMs: number;
  readonly #records: SerializedRecord[] = [];
  readonly #completions: Completion[] = [];
  /** An upper bound of the size. */
  #sizeInBytes = BATCH_HEADER_BYTES;

  constructor(baseOffset: Offset, timestampMs: number, transaction: BatchTransaction | null = null) {
    this.baseOffset = baseOffset;
    this.transaction = transaction;
    this.#timestampMs = timestampMs;
  }

  /** The offset behind its last record. */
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
    // As Kafka's coordinators, always writes sequence 0, also without a producer id.
    const options = { baseSequence: 0, compression };
    if (transaction === null) return buildBatch(records, options);
    const { producerId, producerEpoch } = transaction.producer;
    return buildBatch(records, { ...options, producerId, producerEpoch, isTransactional: true });
  }
}
