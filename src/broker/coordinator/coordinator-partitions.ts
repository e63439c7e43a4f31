import { BatchView } from '../../../protocol/records/batch.ts';
import { buildBatch } from '../../../protocol/records/builder.ts';
import { partitionName, type TopicPartition } from '../../../protocol/topic-partition.ts';
import { TRANSACTION_STATE_TOPIC } from '../../common/config/system-topics.ts';
import type { TransactionalWrite, TransactionalWrites } from '../log/admission/transactional-writes.ts';
import type { Partition } from '../replication/partition.ts';
import type { ReplicaManager } from '../replication/replica-manager.ts';
import type { PartitionWriter } from './runtime/partition-writer.ts';

/** Gives coordinators access to the partitions that store their records. */
export class CoordinatorPartitions implements PartitionWriter {
  readonly #replicas: ReplicaManager;
  readonly #transactionalWrites: TransactionalWrites;
  readonly #listeners = new Map<string, Set<(highWatermark: number) => void>>();

  constructor(replicas: ReplicaManager, transactionalWrites: TransactionalWrites) {
    this.#replicas = replicas;
    this.#transactionalWrites = transactionalWrites;
    replicas.onPartitionChange((partition) => this.#notifyListeners(partition));
  }

  async append(
    topicPartition: TopicPartition,
    batch: Buffer,
    leaderEpoch: number,
    transactionVersion = 0,
  ): Promise<{ lastOffset: number }> {
    const partition = this.#replicas.get(topicPartition);
    partition.checkLeader(leaderEpoch);
    // As in Kafka, transaction state is written with acks=all.
    if (topicPartition.topic === TRANSACTION_STATE_TOPIC) partition.leader.checkEnoughInSync();
    const rules = { transactionVersion, ...this.#transactionalWrites.rules };
    const { lastOffset } = await partition.append(batch, 'coordinator', rules);
    return { lastOffset };
  }

  async verify(topicPartition: TopicPartition, producer: Omit<TransactionalWrite, 'baseSequence'>): Promise<void> {
    const partition = this.#replicas.get(topicPartition);
    // Batches written by a coordinator have no sequence numbers, so use 0 as a placeholder.
    const write = { ...producer, baseSequence: 0 };
    await new Promise<void>((verified, refused) =>
      this.#transactionalWrites.admit(partition, write, { verified, refused }),
    );
    // A marker may have been appended meanwhile. Ask the log now, before the coordinator has applied the records.
    const { producerId, producerEpoch } = producer;
    const header = { producerId, producerEpoch, baseSequence: 0, isTransactional: true };
    const sample = new BatchView(buildBatch([{ timestamp: 0, key: null, value: null }], header));
    const { log } = partition;
    log.producers.check(sample, { origin: 'coordinator', ...this.#transactionalWrites.rules }, log.logEndOffset);
  }

  highWatermark(topicPartition: TopicPartition): number {
    return this.#replicas.get(topicPartition).log.highWatermark;
  }

  onHighWatermark(topicPartition: TopicPartition, listener: (highWatermark: number) => void): () => void {
    const key = partitionName(topicPartition);
    const listeners = this.#listeners.get(key) ?? new Set();
    this.#listeners.set(key, listeners);
    listeners.add(listener);
    return () => {
      listeners.delete(listener);
      if (listeners.size === 0) this.#listeners.delete(key);
    };
  }

  settled(topicPartition: TopicPartition): Promise<void> {
    return this.#replicas.get(topicPartition).log.settled();
  }

  async read(topicPartition: TopicPartition, startOffset: number, maxBytes: number): Promise<{ records: Buffer[] }> {
    const limits = { maxBytes, minOneMessage: true, isolation: 'logEnd' } as const;
    const { records } = await this.#replicas.get(topicPartition).read(startOffset, limits);
    return { records };
  }

  reportCorruption({ topic, partition }: TopicPartition, offset: number): void {
    this.#replicas.find(topic, partition)?.log.reportCorruption(offset);
  }

  maxBatchBytes(topicPartition: TopicPartition): number {
    return this.#replicas.get(topicPartition).log.config.maxMessageBytes;
  }

  logStartOffset(topicPartition: TopicPartition): number {
    return this.#replicas.get(topicPartition).log.logStartOffset;
  }

  logEndOffset(topicPartition: TopicPartition): number {
    return this.#replicas.get(topicPartition).log.logEndOffset;
  }

  deleteRecordsBefore(topicPartition: TopicPartition, offset: number): void {
    const partition = this.#replicas.get(topicPartition);
    partition.checkLeader(-1);
    partition.deleteRecordsBefore(offset);
  }

  #notifyListeners({ name, log }: Partition): void {
    const listeners = this.#listeners.get(name);
    if (listeners !== undefined) for (const listener of [...listeners]) listener(log.highWatermark);
  }
}
