/**
 * Asks the coordinators of transactions whether partitions belong to them, or adds them, before the first records of a
 * transaction are appended (KIP-890). Kafka's `AddPartitionsToTxnManager`.
 */
import { type ErrorName, KafkaError } from '../../../../protocol/errors.ts';
import type { TopicPartition } from '../../../../protocol/topic-partition.ts';
import { sleep } from '../../../common/async/sleep.ts';
import type { Clock } from '../../../common/platform/clock.ts';

/** A producer in its transaction. */
export interface TransactionalProducer {
  readonly transactionalId: string;
  readonly producerId: number;
  readonly producerEpoch: number;
}

export interface VerificationRequest extends TransactionalProducer {
  readonly partitions: readonly TopicPartition[];
  /** Adds partitions that do not belong to the transaction yet. */
  readonly mayAdd: boolean;
}

export interface TransactionVerifierOptions {
  readonly clock: Clock;
  /** The broker that coordinates a transactional id; undefined if none is live. */
  readonly coordinatorOf: (transactionalId: string) => number | undefined;
  /**
   * Sends AddPartitionsToTxn to a broker. Resolves with the error of each partition, or NONE. Rejects with a
   * `KafkaError` if the broker refuses the request, and with any other error if it cannot be reached.
   */
  readonly ask: (brokerId: number, request: VerificationRequest) => Promise<readonly ErrorName[]>;
  /** `add.partitions.to.txn.retry.backoff.ms` */
  readonly retryBackoffMs: number;
  /** `add.partitions.to.txn.retry.backoff.max.ms`: how long the coordinator is asked again to add partitions. */
  readonly retryMaxMs: number;
}

/** As in Kafka, a producer does not see errors that concern brokers, or that its own requests never get. */
const FOR_PRODUCERS: Readonly<Partial<Record<ErrorName, ErrorName>>> = {
  CLUSTER_AUTHORIZATION_FAILED: 'INVALID_TXN_STATE',
  PRODUCER_FENCED: 'INVALID_PRODUCER_EPOCH',
  // The coordinator is older than verifications.
  UNSUPPORTED_VERSION: 'NONE',
};

export class TransactionVerifier {
  readonly #options: TransactionVerifierOptions;

  constructor(options: TransactionVerifierOptions) {
    this.#options = options;
  }

  /**
   * Resolves with an error for each partition, or NONE if it belongs to the transaction. Waits for a moment if the
   * producer's previous transaction is still being completed, since clients would wait longer before they try again.
   */
  async verify(request: VerificationRequest): Promise<readonly ErrorName[]> {
    const { clock, retryBackoffMs, retryMaxMs } = this.#options;
    const deadlineMs = clock.monotonic() + retryMaxMs;
    for (;;) {
      const errors = (await this.#ask(request)).map((error) => FOR_PRODUCERS[error] ?? error);
      const isRetried = request.mayAdd && errors.includes('CONCURRENT_TRANSACTIONS') && clock.monotonic() < deadlineMs;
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
