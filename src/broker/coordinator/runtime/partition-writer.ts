/** Access to the log of a coordinator's partition. */
import type { TopicPartition } from '../../../../protocol/topic-partition.ts';
import type { Offset } from './timeline.ts';

/** A producer that writes to a coordinator's partition in its transaction. */
export interface TransactionalProducer {
  readonly transactionalId: string;
  readonly producerId: number;
  readonly producerEpoch: number;
  /** Whether the write itself adds the partition to the transaction (KIP-890). Older clients add it before. */
  readonly addsPartition: boolean;
}

/** The end of a transaction, as its coordinator sends it to a partition. */
export interface TransactionEnd {
  readonly producerId: number;
  readonly producerEpoch: number;
  /** The epoch of the transaction coordinator. */
  readonly coordinatorEpoch: number;
  readonly committed: boolean;
  /** `transaction.version` of the transaction. From 2 on, the producer's epoch is higher than that of its records. */
  readonly transactionVersion: number;
}

export interface PartitionWriter {
  /**
   * Appends a batch as leader of `leaderEpoch`. Resolves when it is written, not when it is committed. Rejects with a
   * `KafkaError`. Call it once at a time for each partition.
   * @param transactionVersion for the end of a transaction
   */
  append(
    partition: TopicPartition,
    batch: Buffer,
    leaderEpoch: number,
    transactionVersion?: number,
  ): Promise<{ readonly lastOffset: Offset }>;
  /** Resolves when the partition is part of the producer's open transaction. Rejects with a `KafkaError` if it is not. */
  verify(partition: TopicPartition, producer: TransactionalProducer): Promise<void>;
  /** The first uncommitted offset. */
  highWatermark(partition: TopicPartition): Offset;
  /** Calls `listener` for each new high watermark. Returns a function that stops this. */
  onHighWatermark(partition: TopicPartition, listener: (highWatermark: Offset) => void): () => void;
  /** Resolves when the appends and truncations that the replica began as a follower are done. */
  settled(partition: TopicPartition): Promise<void>;
  /** The stored batches from `startOffset` to the log's end; empty if there are none. */
  read(
    partition: TopicPartition,
    startOffset: Offset,
    maxBytes: number,
  ): Promise<{ readonly records: readonly Buffer[] }>;
  /** The topic's current `max.message.bytes`. */
  maxBatchBytes(partition: TopicPartition): number;
  logStartOffset(partition: TopicPartition): Offset;
  logEndOffset(partition: TopicPartition): Offset;
}
