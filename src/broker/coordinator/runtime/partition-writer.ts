/** The interface that the coordinator runtime uses to read and write the log of a coordinator partition. */
import type { TopicPartition } from '../../../../protocol/topic-partition.ts';
import type { Offset } from './timeline.ts';

/** A producer that writes to a coordinator partition within a transaction. */
export interface TransactionalProducer {
  readonly transactionalId: string;
  readonly producerId: number;
  readonly producerEpoch: number;
  /**
   * Whether the write implicitly adds the partition to the transaction (KIP-890). Older clients add the partition in a
   * separate request before writing.
   */
  readonly addsPartition: boolean;
  /** See `TransactionalWrite`. */
  readonly isOngoing?: boolean;
}

/** A transaction marker, as sent to a partition by the transaction coordinator. */
export interface TransactionEnd {
  readonly producerId: number;
  readonly producerEpoch: number;
  readonly coordinatorEpoch: number;
  readonly committed: boolean;
  /**
   * The `transaction.version` that the transaction uses. From version 2 onwards, the marker has a higher producer epoch
   * than the transaction's records.
   */
  readonly transactionVersion: number;
}

export interface PartitionWriter {
  /**
   * Appends a batch as the leader in `leaderEpoch`. Resolves when the batch is written, not when it is committed.
   * Rejects with a `KafkaError`. Only one call per partition may be in flight.
   * @param transactionVersion set only for transaction markers
   */
  append(
    partition: TopicPartition,
    batch: Buffer,
    leaderEpoch: number,
    transactionVersion?: number,
  ): Promise<{ readonly lastOffset: Offset }>;
  /** Resolves when the partition is part of the producer's open transaction. Rejects with a `KafkaError` if it is not. */
  verify(partition: TopicPartition, producer: TransactionalProducer): Promise<void>;
  /** Returns the partition's high watermark, which is the first uncommitted offset. */
  highWatermark(partition: TopicPartition): Offset;
  /** Calls `listener` for each new high watermark. Returns a function that unsubscribes it. */
  onHighWatermark(partition: TopicPartition, listener: (highWatermark: Offset) => void): () => void;
  /** Resolves when any appends and truncations that the replica started while it was a follower have completed. */
  settled(partition: TopicPartition): Promise<void>;
  /** Reads batches from `startOffset` up to the log end offset; empty if there are none. */
  read(
    partition: TopicPartition,
    startOffset: Offset,
    maxBytes: number,
  ): Promise<{ readonly records: readonly Buffer[] }>;
  /** Reports that the batch at `offset` is corrupt, so that it can be repaired in the background. */
  reportCorruption(partition: TopicPartition, offset: Offset): void;
  /** The topic's current `max.message.bytes`. */
  maxBatchBytes(partition: TopicPartition): number;
  logStartOffset(partition: TopicPartition): Offset;
  logEndOffset(partition: TopicPartition): Offset;
}
