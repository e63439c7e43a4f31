/** The transaction coordinator configuration. Each field corresponds to a Kafka config key. */
export interface TransactionCoordinatorConfig {
  /** `transaction.max.timeout.ms`: the maximum timeout that a producer may request. */
  readonly maxTimeoutMs: number;
  /** `transactional.id.expiration.ms`: how long an idle transactional ID is retained. */
  readonly idExpirationMs: number;
  /** `transaction.abort.timed.out.transaction.cleanup.interval.ms` */
  readonly timeoutCheckIntervalMs: number;
  /** `transaction.remove.expired.transaction.cleanup.interval.ms` */
  readonly expiryCheckIntervalMs: number;
  /**
   * `add.partitions.to.txn.retry.backoff.max.ms`: how long a request waits for the previous transaction's markers
   * before it fails with CONCURRENT_TRANSACTIONS.
   */
  readonly markerWaitMaxMs: number;
  /** `transaction.two.phase.commit.enable` */
  readonly isTwoPhaseCommitEnabled: boolean;
  /** `transaction.state.log.load.buffer.size`: how many bytes to read at a time when loading a partition. */
  readonly loadBufferBytes: number;
}
