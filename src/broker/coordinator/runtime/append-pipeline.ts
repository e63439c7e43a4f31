import assert from 'node:assert';
import { KafkaError, toKafkaError } from '../../../../protocol/errors.ts';
import type { NewRecord } from '../../../../protocol/records/batch.ts';
import { buildBatches } from '../../../../protocol/records/builder.ts';
import type { CompressionType } from '../../../../protocol/records/compression.ts';
import { buildEndTxnMarker } from '../../../../protocol/records/control.ts';
import { BATCH_HEADER_BYTES, NO_PRODUCER_ID } from '../../../../protocol/records/record.ts';
import type { Clock, Timer } from '../../../common/platform/clock.ts';
import type { Logger } from '../../../common/platform/logging/logger.ts';
import type { Decision } from './decision.ts';
import { type Completion, DeferredQueue } from './deferred-queue.ts';
import type { TransactionalProducer, TransactionEnd } from './partition-writer.ts';
import type { RecordSerde, Shard } from './shard.ts';
import type { Offset, SnapshotRegistry } from './timeline.ts';
import { WriteTimeouts } from './write-timeouts.ts';

export interface PipelineOptions<R> {
  readonly shard: Shard<R>;
  readonly registry: SnapshotRegistry;
  readonly serde: RecordSerde<R>;
  readonly clock: Clock;
  readonly logger: Logger;
  /**
   * How long a batch waits for more records (`group.coordinator.append.linger.ms`). If negative, the batch is written
   * as soon as all queued work is done.
   */
  readonly appendLingerMs: number;
  readonly writeTimeoutMs: number;
  /** The codec for appended batches. As in Kafka, `maxBatchBytes` applies to the size of a batch before compression. */
  readonly compression: CompressionType;
  /** The topic's current `max.message.bytes`. Throws a `KafkaError` if this broker no longer hosts the partition. */
  readonly maxBatchBytes: () => number;
  /** The log end offset. The in-memory state reflects all records before this offset. */
  readonly writtenOffset: Offset;
  /**
   * Appends a batch to the partition log.
   * @param transactionVersion set only if the batch is a transaction marker
   */
  write(batch: Buffer, transactionVersion?: number): Promise<{ readonly lastOffset: Offset }>;
  /** The initial high watermark. Updates arrive through `onHighWatermark`. */
  readonly highWatermark: Offset;
  enqueue(work: () => void): void;
  afterQueuedWork(callback: () => void): void;
  /**
   * Called when the log's offsets diverge from the replayed offsets. The state is then invalid and must be reloaded.
   */
  onOutOfSync(): void;
}

/**
 * The retriable error for operations that were queued behind a rejected transactional write. They must not receive the
 * original error, which applies only to the producer of the rejected write.
 */
const TRANSACTION_REJECTED = new KafkaError(
  'COORDINATOR_LOAD_IN_PROGRESS',
  'an earlier transactional write was rejected by the log; retry the request',
);

/**
 * Applies the records of each operation to the state, appends them in batches, and completes the operation once they
 * are committed.
 *
 * Only one batch is written at a time. If it fails, later batches are reverted too, because they depend on it.
 */
export class AppendPipeline<R> {
  readonly #options: PipelineOptions<R>;
  readonly #deferred = new DeferredQueue();
  readonly #timeouts: WriteTimeouts;
  /**
   * The pending batches, oldest first. If `#isWriting` is true, the first batch is being written. New records are added
   * to the last batch, unless that batch is already being written.
   */
  #batches: CoordinatorBatch[] = [];
  #isWriting = false;
  #isClosed = false;
  /** The error that was passed to `stopWaiting`, or null if it has not been called. */
  #stopping: KafkaError | null = null;
  /** The offset after the last record that was appended. */
  #writtenOffset: Offset;
  #highWatermark: Offset;
  #linger: Timer | null = null;

  constructor(options: PipelineOptions<R>) {
    this.#options = options;
    this.#writtenOffset = options.writtenOffset;
    this.#highWatermark = options.highWatermark;
    this.#timeouts = new WriteTimeouts(options.clock, options.writeTimeoutMs, options.enqueue);
  }

  /** The offset of the latest snapshot that contains only committed records. */
  get committedOffset(): Offset {
    const { registry } = this.#options;
    return registry.floor(Math.min(this.#highWatermark, this.#writtenOffset)) ?? registry.oldest;
  }

  /**
   * Applies a decision's records to the in-memory state and appends them to the log. Calls `completion` when they have
   * been committed or have failed. A transactional producer's records are written in their own batch, as part of its
   * transaction.
   */
  append(decision: Decision<R, unknown>, completion: Completion, producer: TransactionalProducer | null = null): void {
    this.#replayAndGather(decision, completion, producer === null ? null : { kind: 'write', producer });
    if (!completion.isDone) this.#timeouts.add(completion);
  }

  /**
   * Throws the error with which the log would reject the producer's records once the pending markers are written.
   * Verification sees only the log, and a rejected append would revert the operations of other clients too.
   */
  checkNotEnding({ producerId, producerEpoch }: TransactionalProducer): void {
    for (const { transaction } of this.#batches) {
      if (transaction?.kind !== 'end' || transaction.end.producerId !== producerId) continue;
      const { end } = transaction;
      const message = `the transaction of producer ${producerId} in epoch ${producerEpoch} has ended`;
      if (end.producerEpoch > producerEpoch) throw new KafkaError('INVALID_PRODUCER_EPOCH', message);
      // From version 2 onwards, a marker has the epoch of the next transaction.
      if (end.producerEpoch === producerEpoch && end.transactionVersion < 2) {
        throw new KafkaError('INVALID_TXN_STATE', message);
      }
    }
  }

  /** Appends a transaction marker. Calls `completion` when it is committed or rejected. */
  endTransaction(end: TransactionEnd, completion: Completion): void {
    const batch = this.#addBatch({ kind: 'end', end });
    batch.addCompletion(completion);
    this.#options.shard.replayEndTransaction?.(end.producerId, end.committed);
    this.#flush();
    if (!completion.isDone) this.#timeouts.add(completion);
  }

  #replayAndGather(decision: Decision<R, unknown>, completion: Completion, transaction: BatchTransaction | null): void {
    const { records, isDivisible = false } = decision;
    if (records.length === 0) {
      this.#completeAfterPending(completion);
      return;
    }

    let serialized: SerializedRecord[];
    let maxBatchBytes: number;
    try {
      maxBatchBytes = this.#options.maxBatchBytes();
      // Stop at the first record that does not fit: a small request can repeat a long ID in thousands of records.
      const empty = new CoordinatorBatch(0, 0);
      let bytes = 0;
      serialized = records.map((record) => {
        const encoded = this.#options.serde.encode(record);
        bytes = (isDivisible ? 0 : bytes) + recordSizeBound(encoded);
        if (empty.hasRoomFor(bytes, maxBatchBytes)) return encoded;
        throw new KafkaError(
          'MESSAGE_TOO_LARGE',
          `the records exceed the maximum batch size of ${maxBatchBytes} bytes`,
        );
      });
    } catch (failure) {
      completion.complete(toKafkaError(failure));
      this.#options.shard.onReverted?.();
      return;
    }

    let sizeInBytes = serialized.reduce((sum, record) => sum + recordSizeBound(record), 0);
    const producerId = transaction?.kind === 'write' ? transaction.producer.producerId : NO_PRODUCER_ID;
    for (const [i, record] of records.entries()) {
      // Unless the operation allows its records to be split, they must all fit in one batch.
      const batch = this.#batchFor(
        isDivisible ? recordSizeBound(serialized[i]!) : sizeInBytes,
        maxBatchBytes,
        transaction,
      );
      if (!isDivisible) sizeInBytes = 0;
      if (i === records.length - 1) batch.addCompletion(completion);

      try {
        this.#options.shard.replay(batch.nextOffset, producerId, record, batch.timestampMs);
      } catch (failure) {
        this.#options.logger.error(
          { err: failure, operation: completion.name },
          'failed to apply a record to the coordinator state',
        );
        if (i < records.length - 1) batch.addCompletion(completion);
        this.#revertFrom(batch, toKafkaError(failure));
        return;
      }
      batch.append(serialized[i]!);
    }

    if (this.#options.appendLingerMs === 0) this.#batches.at(-1)!.isDue = true;
    this.#flush();
  }

  onHighWatermark(highWatermark: Offset): void {
    if (this.#isClosed) return;
    this.#highWatermark = highWatermark;
    this.#commit();
  }

  /**
   * Stops waiting for replication. Pending and future operations fail with `error` instead of waiting for their records
   * to be committed, but the records are not reverted.
   */
  stopWaiting(error: KafkaError): void {
    this.#stopping = error;
    this.#commit();
  }

  /** Fails all pending operations with `error`. Do not use the pipeline afterwards. */
  close(error: KafkaError): void {
    this.#isClosed = true;
    this.#linger?.cancel();
    this.#timeouts.close();
    this.#deferred.failAll(error);
    const batches = this.#batches;
    this.#batches = [];
    for (const batch of batches) failAll(batch, error);
  }

  #commit(): void {
    this.#options.registry.forgetBefore(this.committedOffset);
    this.#deferred.completeUpTo(Math.min(this.#highWatermark, this.#writtenOffset));
    if (this.#stopping !== null) this.#deferred.failAll(this.#stopping);
  }

  /**
   * Completes an operation once all earlier records are committed. Even an operation that writes nothing must wait,
   * because its result may depend on those records.
   */
  #completeAfterPending(completion: Completion): void {
    const last = this.#batches.at(-1);
    if (last !== undefined) last.addCompletion(completion);
    else if (this.#highWatermark >= this.#writtenOffset) completion.complete(null);
    else if (this.#stopping !== null) completion.complete(this.#stopping);
    else this.#deferred.add(this.#writtenOffset, completion);
  }

  #batchFor(sizeInBytes: number, maxBatchBytes: number, transaction: BatchTransaction | null): CoordinatorBatch {
    const last = this.#batches.at(-1);
    const isTaken = last === undefined || (this.#isWriting && this.#batches.length === 1);
    const isOpen = !isTaken && last.transaction === transaction;
    return isOpen && last.hasRoomFor(sizeInBytes, maxBatchBytes) ? last : this.#addBatch(transaction);
  }

  /** Starts a new batch and seals the previous one. */
  #addBatch(transaction: BatchTransaction | null): CoordinatorBatch {
    const last = this.#batches.at(-1);
    const baseOffset = last?.nextOffset ?? this.#writtenOffset;
    const batch = new CoordinatorBatch(baseOffset, this.#options.clock.now(), transaction);
    this.#options.registry.snapshot(baseOffset);
    if (last !== undefined) last.isDue = true;
    this.#batches.push(batch);
    // Write a transactional batch without waiting for more records, because other operations cannot add to it.
    if (transaction === null) this.#startLinger(batch);
    else batch.isDue = true;
    return batch;
  }

  #startLinger(batch: CoordinatorBatch): void {
    const { appendLingerMs, afterQueuedWork, clock, enqueue } = this.#options;
    const end = (): void => {
      batch.isDue = true;
      enqueue(() => this.#flush());
    };
    if (appendLingerMs < 0) afterQueuedWork(end);
    else if (appendLingerMs > 0) {
      this.#linger?.cancel();
      this.#linger = clock.after(appendLingerMs, end);
    }
  }

  #flush(): void {
    const batch = this.#batches[0];
    if (this.#isWriting || this.#isClosed || batch === undefined || !batch.isDue) return;
    const { registry, enqueue } = this.#options;
    this.#isWriting = true;
    // Snapshot the state as of the end of this batch, which accepts no more records.
    if (this.#batches.length === 1) registry.snapshot(batch.nextOffset);
    this.#write(batch).then(
      ({ lastOffset }) => enqueue(() => this.#onWritten(batch, lastOffset)),
      (failure) => enqueue(() => this.#onWriteFailed(batch, failure)),
    );
  }

  /**
   * Builds and writes the batch. The method is async so that an error thrown while building the batch also results in a
   * rejected promise.
   */
  async #write(batch: CoordinatorBatch): Promise<{ readonly lastOffset: Offset }> {
    const { write, compression } = this.#options;
    const { transaction } = batch;
    const transactionVersion = transaction?.kind === 'end' ? transaction.end.transactionVersion : undefined;
    return write(batch.build(compression), transactionVersion);
  }

  #onWritten(batch: CoordinatorBatch, lastOffset: Offset): void {
    if (this.#isClosed) return;
    if (lastOffset !== batch.nextOffset - 1) {
      const fields = { lastOffset, expected: batch.nextOffset - 1 };
      this.#options.logger.error(
        fields,
        'coordinator state is out of sync with the log end offset; reloading the partition',
      );
      this.#options.onOutOfSync();
      return;
    }
    assert(this.#batches[0] === batch && batch.baseOffset === this.#writtenOffset, 'batches are written in order');
    this.#isWriting = false;
    this.#batches.shift();
    this.#writtenOffset = batch.nextOffset;
    for (const completion of batch.completions) this.#deferred.add(batch.nextOffset, completion);
    this.#commit();
    this.#flush();
  }

  #onWriteFailed(batch: CoordinatorBatch, failure: unknown): void {
    if (this.#isClosed) return;
    this.#isWriting = false;
    this.#options.logger.warn({ err: failure }, 'append failed; uncommitted operations were rolled back');
    this.#revertFrom(batch, toKafkaError(failure));
  }

  /** Reverts the records of `batch` and of all later batches. */
  #revertFrom(batch: CoordinatorBatch, error: KafkaError): void {
    assert(this.#batches.includes(batch), 'only a pending batch is reverted');
    const [first, ...later] = this.#batches.splice(this.#batches.indexOf(batch));
    this.#options.registry.revertTo(batch.baseOffset);
    if (first !== undefined) failAll(first, error);
    const laterError = batch.transaction === null ? error : TRANSACTION_REJECTED;
    for (const each of later) failAll(each, laterError);
    this.#options.shard.onReverted?.();
  }
}

function failAll(batch: CoordinatorBatch, error: KafkaError): void {
  for (const completion of batch.completions) completion.complete(error);
}

/**
 * The worst-case size of a record's varint and attribute fields: length, attributes, timestamp delta, offset delta, key
 * length, value length and header count.
 */
const RECORD_OVERHEAD_BYTES = 5 + 1 + 10 + 5 + 5 + 5 + 1;

interface SerializedRecord {
  readonly key: Buffer;
  readonly value: Buffer | null;
  readonly startsBatch?: boolean;
}

/** An upper bound on a record's size in a batch. */
function recordSizeBound({ key, value }: SerializedRecord): number {
  return RECORD_OVERHEAD_BYTES + key.length + (value?.length ?? 0);
}

/** Describes a transactional batch, which holds either a producer's records or a transaction marker. */
type BatchTransaction =
  | { readonly kind: 'write'; readonly producer: TransactionalProducer }
  | { readonly kind: 'end'; readonly end: TransactionEnd };

/**
 * Records that are appended as one batch, and the operations that wait for them. A batch can instead hold a transaction
 * marker, which is a single control record.
 */
class CoordinatorBatch {
  readonly baseOffset: Offset;
  readonly timestampMs: number;
  /** The transaction that the batch belongs to, or null if the batch is not transactional. */
  readonly transaction: BatchTransaction | null;
  /** Whether the batch is ready to be written, because it no longer needs to wait for more records. */
  isDue = false;
  readonly #records: SerializedRecord[] = [];
  readonly #completions: Completion[] = [];
  /** An upper bound on the batch size. */
  #sizeInBytes = BATCH_HEADER_BYTES;

  constructor(baseOffset: Offset, timestampMs: number, transaction: BatchTransaction | null = null) {
    this.baseOffset = baseOffset;
    this.transaction = transaction;
    this.timestampMs = timestampMs;
  }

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
    const timestamp = this.timestampMs;
    if (transaction?.kind === 'end') {
      return buildEndTxnMarker({ ...transaction.end, type: transaction.end.committed ? 'commit' : 'abort', timestamp });
    }
    const parts: NewRecord[][] = [];
    for (const { key, value, startsBatch } of this.#records) {
      if (startsBatch === true || parts.length === 0) parts.push([]);
      parts.at(-1)!.push({ timestamp, key, value });
    }
    const producer = transaction && {
      producerId: transaction.producer.producerId,
      producerEpoch: transaction.producer.producerEpoch,
      isTransactional: true,
    };
    // Always set the base sequence to 0, even if the batch has no producer ID, because Kafka's coordinators do the
    // same.
    return buildBatches(parts, { baseSequence: 0, compression, ...producer });
  }
}
