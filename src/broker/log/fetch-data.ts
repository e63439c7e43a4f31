import type { FileRegion } from '../../../protocol/wire/message-part.ts';

/** The upper bound of a read: the log end offset, the high watermark, or the last stable offset. */
export type Isolation = 'logEnd' | 'highWatermark' | 'lastStable';

export interface FetchData {
  /** Complete batches as stored. If the log has a `BufferPool`, the caller owns their memory and may release it. */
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
  /** The client whose share of resources is used if the records must be read from remote storage. */
  readonly client?: string;
}
