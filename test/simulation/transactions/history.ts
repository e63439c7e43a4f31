/**
 * A history records what transactional clients did and observed. Its events are numbered sequentially, and fields whose
 * names end in `At` hold these event numbers.
 */

export interface Write {
  /** The record value, which is unique among all writes in the history. */
  readonly value: string;
  /** The partition name, formatted as `topic-partition`. */
  readonly partition: string;
  /** For a write made in a consume-transform-produce loop, the consumed value from which this one was derived. */
  readonly copyOf: string | undefined;
  readonly sentAt: number;
  /** The number of the event that acknowledged the write, or Infinity if the write was never acknowledged. */
  readonly acknowledgedAt: number;
  /** The offset that the broker assigned, or -1 if the write was never acknowledged. */
  readonly offset: number;
}

/** The transaction outcome as known to the producer. */
export type Outcome = 'committed' | 'aborted' | 'unknown';

export interface Transaction {
  readonly name: string;
  readonly writes: readonly Write[];
  /** The number of the event in which the producer first requested the commit, or Infinity if it never did. */
  readonly commitAt: number;
  readonly outcome: Outcome;
}

/** A fetch response received by a read_committed reader. */
export interface Read {
  readonly reader: string;
  readonly partition: string;
  /** The first offset that this read covers (inclusive). */
  readonly from: number;
  /** The offset that the reader fetches next (exclusive end of this read). */
  readonly next: number;
  readonly messages: readonly { readonly offset: number; readonly value: string }[];
  readonly respondedAt: number;
}

/** A committed record whose loss the simulation accepts as unavoidable. */
export interface LostRecord {
  readonly partition: string;
  readonly offset: number;
  /** The record value, or undefined if the record is a transaction marker. */
  readonly value: string | undefined;
}

export interface History {
  readonly transactions: readonly Transaction[];
  readonly reads: readonly Read[];
  /** A full read of each partition, taken after all transactions completed. */
  readonly finalReads: readonly Read[];
  /** The partitions whose messages must each have been copied exactly once, in order. */
  readonly copiedPartitions: readonly string[];
}
