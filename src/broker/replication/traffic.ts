/** Sums over all partitions since the broker's start, deleted ones included. */
export type TotalTraffic = Pick<Traffic, 'messagesIn' | 'bytesIn' | 'bytesOut'>;

/** Counts what was written to and read from a partition on this broker, for metrics. */
export class Traffic {
  messagesIn = 0;
  /** As sent and stored, possibly compressed. */
  bytesIn = 0;
  bytesOut = 0;
  /** Copied from the leader, and sent to followers. */
  replicationBytesIn = 0;
  replicationBytesOut = 0;
  /** Batches that arrived, and those that the log refused. */
  produces = 0;
  failedProduces = 0;
  /** Answers with records, and answers with an error. */
  fetches = 0;
  failedFetches = 0;
  /** Requests of share groups. */
  shareFetches = 0;
  failedShareFetches = 0;
  shareAcknowledgements = 0;
  failedShareAcknowledgements = 0;
}
