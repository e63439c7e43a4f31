/** Batch metadata, used to detect duplicates when the producer retries. */
export interface ProducedBatch {
  readonly lastSequence: number;
  readonly lastOffset: number;
  readonly offsetDelta: number;
  readonly timestamp: number;
}

/** The state of a producer, as shown by DescribeProducers. */
export interface ProducerEntry {
  readonly producerId: number;
  readonly producerEpoch: number;
  readonly coordinatorEpoch: number;
  readonly lastTimestamp: number;
  /** The first offset of the producer's open transaction, or −1 if there is none. */
  readonly currentTransactionFirstOffset: number;
  /** The most recent batches (at most `BATCHES_KEPT`), oldest first. */
  readonly batches: readonly ProducedBatch[];
  /**
   * The last batches that the previous leader appended. The producer may retry them after it has sent any number of
   * later batches to the new leader (ADR 0112). Snapshots do not store them.
   */
  readonly previousLeaderBatches?: readonly ProducedBatch[] | undefined;
  /**
   * Defined if the entry was restored from a file, which may lack batches that the producer can still retry. Empty until
   * such a retry makes the log read them again (see `admission/recall-batches.ts`).
   */
  readonly recalledBatches?: readonly ProducedBatch[] | undefined;
}

export const NO_EPOCH = -1;

/**
 * How long a producer is kept after an append or a load, however old its timestamps are, because they may be event
 * times. By default, librdkafka retries for five minutes, and the Java client for two.
 */
export const RETRY_WINDOW_MS = 15 * 60_000;
