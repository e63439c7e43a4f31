/** Totals for all partitions since broker startup, including deleted partitions. */
export type TotalTraffic = Pick<Traffic, 'messagesIn' | 'bytesIn' | 'bytesOut'>;

/** Counts the reads and writes for one partition on this broker. The counts are exposed as metrics. */
export class Traffic {
  messagesIn = 0;
  /** Bytes written and read by clients. Compressed batches are counted at their compressed size. */
  bytesIn = 0;
  bytesOut = 0;
  /** Bytes replicated from the leader, and bytes sent to followers. */
  replicationBytesIn = 0;
  replicationBytesOut = 0;
  /** The number of batches received from producers, and the number that the log rejected. */
  produces = 0;
  failedProduces = 0;
  /** The number of fetch responses that contained records, and the number that contained an error. */
  fetches = 0;
  failedFetches = 0;
  /** The number of share fetches and share acknowledgements, and how many of each failed. */
  shareFetches = 0;
  failedShareFetches = 0;
  shareAcknowledgements = 0;
  failedShareAcknowledgements = 0;
}
