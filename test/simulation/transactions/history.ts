/**
 * What clients of transactions did and saw. The events of a history are numbered in their order. The fields that end in
 * `At` are such numbers.
 */

export interface Write {
  /** Unique in the history. */
  readonly value: string;
  /** As `topic-partition`. */
  readonly partition: string;
  /** The value that was read and transformed into this one, in consume-transform-produce. */
  readonly copyOf: string | undefined;
  readonly sentAt: number;
  /** Infinity without an acknowledgement. */
  readonly acknowledgedAt: number;
  /** −1 without an acknowledgement. */
  readonly offset: number;
}

/** What the producer knows about the end of its transaction. */
export type Outcome = 'committed' | 'aborted' | 'unknown';

export interface Transaction {
  readonly name: string;
  readonly writes: readonly Write[];
  /** When the producer requested the commit for the first time. Infinity if it never did. */
  readonly commitAt: number;
  readonly outcome: Outcome;
}

/** An answer to a read-committed reader. */
export interface Read {
  readonly reader: string;
  readonly partition: string;
  /** The reader has passed all offsets from here … */
  readonly from: number;
  /** … up to this one, which it reads next. */
  readonly next: number;
  readonly messages: readonly { readonly offset: number; readonly value: string }[];
  readonly respondedAt: number;
}

/** A committed record whose loss is excused. */
export interface LostRecord {
  readonly partition: string;
  readonly offset: number;
  /** Undefined for a transaction marker. */
  readonly value: string | undefined;
}

export interface History {
  readonly transactions: readonly Transaction[];
  readonly reads: readonly Read[];
  /** Each partition from its first to its last offset, read when all transactions were over. */
  readonly finalReads: readonly Read[];
  /** Partitions whose messages had to be copied exactly once each, and in order. */
  readonly copiedPartitions: readonly string[];
}
