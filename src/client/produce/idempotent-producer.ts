import { ErrorCode, errorName } from '../../../protocol/errors.ts';
import { INIT_PRODUCER_ID } from '../../../protocol/schema/22-init-producer-id.ts';
import { partitionName } from '../../../protocol/topic-partition.ts';
import type { Cluster } from '../cluster.ts';
import { throwIfFailed } from '../errors.ts';
import { type BatchResponses, isRefused, type PartitionBatch } from './delivery.ts';
import { isRejection } from './rejections.ts';

/** InitProducerId versions above 5 only add two-phase commit, which this client does not use. */
const INIT_PRODUCER_ID_VERSION = 5;
/** The Java client's default `transaction.timeout.ms`. Longer transactions are aborted. */
export const TRANSACTION_TIMEOUT_MS = 60_000;
const SEQUENCES = 2 ** 31;

export interface ProducerIdentity {
  readonly producerId: number;
  readonly producerEpoch: number;
}

/** The producer fields of a record batch. */
interface ProducerStamp extends ProducerIdentity {
  readonly baseSequence: number;
  readonly isTransactional: boolean;
}

/**
 * Holds the producer ID and sequence numbers that the broker uses to deduplicate batches. It supports only one delivery
 * at a time. A partition's sequence number advances when a batch is acknowledged, so a batch whose outcome is
 * unknown is retried with the same sequence number.
 */
export class IdempotentProducer {
  /** Null for a producer without transactions. */
  readonly transactionalId: string | null;
  #identity: ProducerIdentity;
  readonly #sequences = new Map<string, number>();
  /** The epochs of the partitions whose sequence numbers were restarted. Brokers track epochs per partition. */
  readonly #bumpedEpochs = new Map<string, number>();

  private constructor(transactionalId: string | null, { producerId, producerEpoch }: ProducerIdentity) {
    this.transactionalId = transactionalId;
    this.#identity = { producerId, producerEpoch };
  }

  /** Creates a producer with a new producer ID. */
  static init(cluster: Cluster): Promise<IdempotentProducer> {
    return cluster.retrying(async () => {
      const body = { transactionalId: null, transactionTimeoutMs: TRANSACTION_TIMEOUT_MS };
      const options = { maxVersion: INIT_PRODUCER_ID_VERSION };
      const response = await (await cluster.any()).send(INIT_PRODUCER_ID, body, options);
      throwIfFailed(response, 'InitProducerId');
      return new IdempotentProducer(null, response);
    });
  }

  /**
   * Creates the producer for a transactional ID. Fences any previous producer and aborts its open transaction.
   * @param current the identity to renew (KIP-360). The call rejects if it has been fenced, but not if it has expired.
   */
  static async initTransactional(
    cluster: Cluster,
    transactionalId: string,
    current?: ProducerIdentity,
  ): Promise<IdempotentProducer> {
    const response = await cluster.toCoordinator(
      transactionalId,
      INIT_PRODUCER_ID,
      { transactionalId, transactionTimeoutMs: TRANSACTION_TIMEOUT_MS, ...current },
      (got) => throwIfFailed(got, `InitProducerId for ${transactionalId}`),
      { kind: 'transaction', maxVersion: INIT_PRODUCER_ID_VERSION },
    );
    return new IdempotentProducer(transactionalId, response);
  }

  get identity(): ProducerIdentity {
    return this.#identity;
  }

  /**
   * Switches to the producer ID and epoch for the next transaction. Each transaction has a new epoch, and its sequence
   * numbers start at 0 (KIP-890).
   */
  nextTransaction({ producerId, producerEpoch }: ProducerIdentity): void {
    this.#identity = { producerId, producerEpoch };
    this.#sequences.clear();
  }

  stamp(topic: string, partition: number, isForScheduler = false): ProducerStamp {
    const key = sequenceKey(topic, partition, isForScheduler);
    return {
      producerId: this.#identity.producerId,
      producerEpoch: this.#bumpedEpochs.get(key) ?? this.#identity.producerEpoch,
      baseSequence: this.#sequences.get(key) ?? 0,
      isTransactional: this.transactionalId !== null,
    };
  }

  responded(topic: string, batches: readonly PartitionBatch[], responses: BatchResponses): void {
    for (const batch of batches) {
      const { partition, records, isForScheduler = false } = batch;
      const response = responses.get(partition);
      if (response === undefined) continue;
      if (batch.endsRetries === true && isRejection(errorName(response.errorCode))) {
        this.#bumpEpoch(topic, partition);
        continue;
      }

      const isWritten = response.errorCode === ErrorCode.NONE;
      // The scheduler may have stored part of a batch that it refused, and would take the next batch with that sequence
      // for a retry. Unlike a log, it needs sequences only to increase.
      if (!isWritten && !(isForScheduler && isRefused(batch, response))) continue;
      const next = this.stamp(topic, partition, isForScheduler).baseSequence + (isWritten ? records.length : 1);
      this.#sequences.set(sequenceKey(topic, partition, isForScheduler), next % SEQUENCES);
    }
  }

  /** Restarts a partition's sequence numbers, as the Java producer does after a failed batch (KIP-360). */
  #bumpEpoch(topic: string, partition: number): void {
    const key = sequenceKey(topic, partition, false);
    this.#bumpedEpochs.set(key, this.stamp(topic, partition).producerEpoch + 1);
    this.#sequences.delete(key);
  }
}

/**
 * Returns the key under which a partition's sequence number is tracked. Requests to the scheduler of delayed messages
 * are numbered separately, because they are never written to the partition's log.
 */
function sequenceKey(topic: string, partition: number, isForScheduler: boolean): string {
  return partitionName({ topic, partition }) + (isForScheduler ? ' scheduler' : '');
}
