/**
 * Lets a client outside the brokers append stored batches to a mirror partition at their original offsets (ADR 0093).
 */

import { KafkaError } from '../../../protocol/errors.ts';
import { PRODUCE_BY_NAME_VERSION, produce } from '../../../protocol/produce.ts';
import { allBatches, type BatchView } from '../../../protocol/records/batch.ts';
import { MIRROR_TRANSACTIONAL_IDS, type MirrorRequest, mirrorAppends } from '../../../protocol/samsa/mirror.ts';
import { partitionName, type TopicPartition } from '../../../protocol/topic-partition.ts';
import type { Cluster } from '../../client/cluster.ts';
import { isError, throwIfFailed } from '../../client/errors.ts';
import { deleteRecords } from '../partitions.ts';

/**
 * Writes to one mirror partition, which requires ALTER permission on the cluster. Calls must not overlap: wait for each
 * one to finish before making the next.
 */
export class MirrorPartitionWriter {
  readonly #cluster: Cluster;
  readonly #partition: TopicPartition;
  #endOffset: number;

  static async open(cluster: Cluster, partition: TopicPartition): Promise<MirrorPartitionWriter> {
    const endOffset = await cluster.retrying(() => sendMirrorOperation(cluster, partition, 'append'));
    return new MirrorPartitionWriter(cluster, partition, endOffset);
  }

  private constructor(cluster: Cluster, partition: TopicPartition, endOffset: number) {
    this.#cluster = cluster;
    this.#partition = partition;
    this.#endOffset = endOffset;
  }

  /** The committed log end offset. An interrupted copy resumes from here. */
  get endOffset(): number {
    return this.#endOffset;
  }

  /**
   * Appends the batches, and resolves once they are committed. Batches below `endOffset` are skipped, and offset gaps
   * between batches are preserved.
   */
  append(batches: Buffer): Promise<void> {
    return this.#write(allBatches(batches), 0);
  }

  /** Extends the log to `offset` without adding records. */
  skipTo(offset: number): Promise<void> {
    return this.#write([], offset);
  }

  /** Advances the log start offset, even in a compacted topic. */
  async deleteBefore(offset: number): Promise<void> {
    await this.skipTo(offset);
    await this.#cluster.retrying(() =>
      deleteRecords(this.#cluster, [this.#partition], offset).catch((failure) => {
        this.#cluster.forgetLeader(this.#partition.topic, this.#partition.partition);
        // Make the error retriable. The offset is already committed, but a newly elected leader's high watermark may
        // not have reached it yet.
        if (!isError(failure, 'OFFSET_OUT_OF_RANGE')) throw failure;
        throw new KafkaError('OFFSET_NOT_AVAILABLE', failure.message, { cause: failure });
      }),
    );
  }

  async #write(batches: readonly BatchView[], skipTo: number): Promise<void> {
    const missing = batches.filter(({ nextOffset }) => nextOffset > this.#endOffset);
    for (const { records, baseOffset, nextOffset } of mirrorAppends(missing, this.#endOffset, skipTo)) {
      await this.#cluster.retrying(async () => {
        try {
          await sendMirrorOperation(this.#cluster, this.#partition, 'append', records);
        } catch (failure) {
          if (!isError(failure, 'OFFSET_OUT_OF_RANGE')) throw failure;
          // If the response to an earlier attempt was lost, the batches may already have been appended. After a leader
          // change, only some of them may remain.
          await this.#complete(records, baseOffset, nextOffset, failure);
        }
      });
      this.#endOffset = nextOffset;
    }
  }

  async #complete(records: Buffer, baseOffset: number, nextOffset: number, refusal: KafkaError): Promise<void> {
    const endOffset = await sendMirrorOperation(this.#cluster, this.#partition, 'append');
    if (endOffset === nextOffset) return;
    const first = allBatches(records).find((batch) => batch.baseOffset === endOffset);
    if (first === undefined || endOffset < baseOffset) throw refusal;
    await sendMirrorOperation(this.#cluster, this.#partition, 'append', records.subarray(first.start));
  }
}

/** Sends one operation to the partition leader with acks=all, and returns the offset at which it took effect. */
export async function sendMirrorOperation(
  cluster: Cluster,
  partition: TopicPartition,
  operation: MirrorRequest,
  records: Buffer = Buffer.alloc(0),
): Promise<number> {
  const [response] = await produce(
    (api, body) => cluster.toLeaderOf(partition, api, body, { maxVersion: PRODUCE_BY_NAME_VERSION }),
    { name: partition.topic, partitionData: [{ index: partition.partition, records }] },
    { transactionalId: MIRROR_TRANSACTIONAL_IDS[operation] },
  );
  if (response!.errorCode !== 0) cluster.forgetLeader(partition.topic, partition.partition);
  throwIfFailed(response!, `mirroring into ${partitionName(partition)}`);
  return response!.baseOffset;
}
