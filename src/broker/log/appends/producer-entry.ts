/** A batch of a producer, to recognise it when the client sends it again. */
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
  /** −1 outside a transaction. */
  readonly currentTransactionFirstOffset: number;
  /** At most five, the oldest first. */
  readonly batches: readonly ProducedBatch[];
}

export const NO_EPOCH = -1;

export function isExpired(entry: ProducerEntry, nowMs: number, expirationMs: number): boolean {
  return entry.currentTransactionFirstOffset < 0 && nowMs - entry.lastTimestamp >= expirationMs;
}
