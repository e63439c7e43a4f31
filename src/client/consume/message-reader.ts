import type { ConsumedMessage } from '../messages.ts';
import type { FetchOptions } from './fetch.ts';

export interface ReadLimits {
  readonly maxMessages: number;
  /** The limit on the stored size of the records. At least one batch is always read. */
  readonly maxBytes: number;
  /** How long to wait for the first message. */
  readonly maxWaitMs: number;
  /** A counter that rotates the order of the partitions, so that the same partition is not always read first. */
  readonly rotation: number;
  readonly signal?: AbortSignal | undefined;
  /** A filter that lets the reader skip batches that are not of interest. See `FetchOptions.wants`. */
  readonly wants?: FetchOptions['wants'];
  /** Once this returns true, a read that has advanced stops fetching, even if `wants` has skipped every message. */
  readonly isOver?: () => boolean;
}

/** Reads one topic page by page. Ordering, filtering and decoding are layers with this interface. */
export interface MessageReader {
  /** The next offset to read in each partition. */
  readonly offsets: ReadonlyMap<number, number>;
  /** The number of messages filtered out by `ReadLimits.wants`. */
  readonly leftOut: number;
  read(limits: ReadLimits): Promise<ConsumedMessage[]>;
  /**
   * Moves the reader back so that `messages` will be read again. They must be the last messages that `read` returned.
   */
  unread(messages: readonly ConsumedMessage[]): void;
  /** Whether more messages are available to read right now. */
  hasMore(): Promise<boolean>;
}
