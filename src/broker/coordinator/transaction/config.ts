/** The configuration of the transaction coordinator. Each field is the Kafka key of that name. */
export interface TransactionCoordinatorConfig {
  /** `transaction.max.timeout.ms`: the longest time-out that a producer may request. */
  readonly maxTimeoutMs: number;
  /** `transactional.id.expiration.ms`: how long an id without a transaction is kept. */
  readonly idExpirationMs: number;
  /** `transaction.abort.timed.out.transaction.cleanup.interval.ms` */
  readonly timeoutCheckIntervalMs: number;
  /** `transaction.remove.expired.transaction.cleanup.interval.ms` */
  readonly expiryCheckIntervalMs: number;
  /**
   * `add.partitions.to.txn.retry.backoff.max.ms`: how long a request waits for the markers of the previous transaction
   * before it is answered CONCURRENT_TRANSACTIONS.
   */
  readonly markerWaitMaxMs: number;
  /** `transaction.two.phase.commit.enable` */
  readonly isTwoPhaseCommitEnabled: boolean;
  /** `transaction.state.log.load.buffer.size`: the size of reads while a partition is loaded. */
  readonly loadBufferBytes: number;
}

/** Kafka's defaults. */
export const DEFAULT_TRANSACTION_COORDINATOR_CONFIG: TransactionCoordinatorConfig = {
  maxTimeoutMs: 900_000,
  idExpirationMs: 7 * 24 * 60 * 60 * 1000,
  timeoutCheckIntervalMs: 10_000,
  expiryCheckIntervalMs: 3_600_000,
  markerWaitMaxMs: 100,
  isTwoPhaseCommitEnabled: false,
  loadBufferBytes: 5 * 1024 * 1024,
};
