/** Totals for all partitions since broker startup, including deleted partitions. */
export type TotalTraffic = Pick<Traffic, 'messagesIn' | 'bytesIn' | 'bytesOut'>;

/** Counts what was written to and read from a partition on this broker, for metrics. */
export class Traffic {
  messagesIn = 0;
  /** Bytes as sent and stored, possibly compressed. */
  bytesIn = 0;
  bytesOut = 0;
  /** Bytes replicated from the leader, and bytes sent to followers. */
  replicationBytesIn = 0;
  replicationBytesOut = 0;
  /** Batches received, and batches that the log rejected. */
  produces = 0;
  failedProduces = 0;
  /** Fetch responses with records, and fetch responses with an error. */
  fetches = 0;
  failedFetches = 0;
  /** Share group requests. */
  shareFetches = 0;
  failedShareFetches = 0;
  shareAcknowledgements = 0;
  failedShareAcknowledgements = 0;
}
