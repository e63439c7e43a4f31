import type { FileRegion } from '../../../protocol/wire/message-part.ts';

/** The upper bound of a read: the log end offset, the high watermark, or the last stable offset. */
export type Isolation = 'logEnd' | 'highWatermark' | 'lastStable';

export interface FetchData {
  /**
   * Complete batches, exactly as they are stored in the log. If the log has a `BufferPool`, the caller owns the buffers
   * and may release them to the pool.
   */
  readonly records: Buffer[];
  /** Used instead of `records` for large reads if `mayStayInFile` is set. Also contains only complete batches. */
  readonly region?: FileRegion;
  readonly sizeInBytes: number;
  /** The offset after the last batch, or the read's start offset if there are no batches. */
  readonly nextOffset: number;
  /**
   * The aborted transactions whose records a read_committed (`lastStable`) reader must skip. Null at other isolation
   * levels.
   */
  readonly abortedTransactions: { producerId: number; firstOffset: number }[] | null;
}

export interface ReadLimits {
  readonly maxBytes: number;
  readonly minOneMessage: boolean;
  readonly isolation: Isolation;
  /** Whether a file region may be returned instead of buffers, because the caller only forwards the records. */
  readonly mayStayInFile?: boolean;
  /** Whether batches from a file are verified, so that the read ends before a corrupt one, or fails at it. */
  readonly verifies?: boolean;
  /** Whether a `logEnd` read fails at a hole, as all others do, and whether any read fails at a corrupt leader epoch. */
  readonly stopsAtHoles?: boolean;
  /** The client that is charged for a remote read, or for the search for aborted transactions. */
  readonly client?: string;
  /** Whether the client has disconnected. A search for aborted transactions then fails at its next step. */
  readonly isAbandoned?: () => boolean;
}

/** The size of an aborted transaction in a Fetch response. */
export const ABORTED_WIRE_BYTES = 16;
/** The estimated memory that a listed transaction takes until its response has been sent. */
export const ABORTED_HEAP_BYTES = 100;

export function abortedCount({ abortedTransactions }: Pick<FetchData, 'abortedTransactions'>): number {
  return abortedTransactions?.length ?? 0;
}
