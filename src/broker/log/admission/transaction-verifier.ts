import { type ErrorName, KafkaError } from '../../../../protocol/errors.ts';
import type { TopicPartition } from '../../../../protocol/topic-partition.ts';
import { sleep } from '../../../common/async/sleep.ts';
import type { Clock } from '../../../common/platform/clock.ts';

export interface TransactionalProducer {
  readonly transactionalId: string;
  readonly producerId: number;
  readonly producerEpoch: number;
}

export interface VerificationRequest extends TransactionalProducer {
  readonly partitions: readonly TopicPartition[];
  /** Whether to add partitions that are not yet part of the transaction. */
  readonly mayAdd: boolean;
}

export interface TransactionVerifierOptions {
  readonly clock: Clock;
  /** The coordinator for a transactional ID; undefined if none is available. */
  readonly coordinatorOf: (transactionalId: string) => number | undefined;
  /**
   * Sends AddPartitionsToTxn to a broker. Resolves with each partition's error, or NONE. Rejects with a `KafkaError` if
   * the broker rejects the request, and with any other error if it is unreachable.
   */
  readonly ask: (brokerId: number, request: VerificationRequest) => Promise<readonly ErrorName[]>;
  /** `add.partitions.to.txn.retry.backoff.ms` */
  readonly retryBackoffMs: number;
  /**
   * `add.partitions.to.txn.retry.backoff.max.ms`: how long to keep retrying when partitions cannot be added to a
   * transaction.
   */
  readonly retryMaxMs: number;
}

/**
 * Maps the errors that are internal to brokers, or that producers do not expect, to errors that producers can handle.
 * Kafka does the same.
 */
const FOR_PRODUCERS: Readonly<Partial<Record<ErrorName, ErrorName>>> = {
  CLUSTER_AUTHORIZATION_FAILED: 'INVALID_TXN_STATE',
  PRODUCER_FENCED: 'INVALID_PRODUCER_EPOCH',
  // The coordinator is too old to support transaction verification, so allow the write.
  UNSUPPORTED_VERSION: 'NONE',
};

/**
 * Asks the transaction coordinator to verify that partitions belong to a transaction, or to add them to it, before the
 * transaction's first records are appended to them (KIP-890). Corresponds to Kafka's `AddPartitionsToTxnManager`.
 */
export class TransactionVerifier {
  readonly #options: TransactionVerifierOptions;

  constructor(options: TransactionVerifierOptions) {
    this.#options = options;
  }

  /**
   * Resolves with an error code for each partition, which is NONE if the partition belongs to the transaction. Retries
   * briefly while the producer's previous transaction is completing, since the client's own retry backoff would be
   * longer.
   * @param mayBegin whether the request may begin a transaction. If not, there is no previous one to wait for.
   */
  async verify(request: VerificationRequest, mayBegin = request.mayAdd): Promise<readonly ErrorName[]> {
    const { clock, retryBackoffMs, retryMaxMs } = this.#options;
    const deadlineMs = clock.monotonic() + retryMaxMs;
    for (;;) {
      const errors = (await this.#ask(request)).map((error) => FOR_PRODUCERS[error] ?? error);
      const isRetried = mayBegin && errors.includes('CONCURRENT_TRANSACTIONS') && clock.monotonic() < deadlineMs;
      if (!isRetried) return errors;
      await sleep(clock, retryBackoffMs);
    }
  }

  async #ask(request: VerificationRequest): Promise<readonly ErrorName[]> {
    const { coordinatorOf, ask } = this.#options;
    const { transactionalId, partitions } = request;
    const brokerId = coordinatorOf(transactionalId);
    if (brokerId === undefined) return partitions.map(() => 'COORDINATOR_NOT_AVAILABLE');
    try {
      return await ask(brokerId, request);
    } catch (failure) {
      const error = failure instanceof KafkaError ? failure.error : 'NETWORK_EXCEPTION';
      return partitions.map(() => error);
    }
  }
}
