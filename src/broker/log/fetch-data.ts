/** The limits and the result of a read from a log. */
import type { FileRegion } from '../../../protocol/wire/message-part.ts';

/** How far a read may go: to the end, to the high watermark, or to the first open transaction. */
export type Isolation = 'logEnd' | 'highWatermark' | 'lastStable';

export interface FetchData {
  /** Complete batches as stored. If the log has a `BufferPool`, the caller owns their memory and may release it. */
  readonly records: Buffer[];
  /** Replaces `records` if there are many and `mayStayInFile` is set. Also contains complete batches. */
  readonly region?: FileRegion;
  readonly sizeInBytes: number;
  /** The offset after the last batch; the start offset if there is none. */
  readonly nextOffset: number;
  /** Transactions whose records a `lastStable` reader must skip; `null` for other readers. */
  readonly abortedTransactions: { producerId: number; firstOffset: number }[] | null;
}

export interface ReadLimits {
  readonly maxBytes: number;
  readonly minOneMessage: boolean;
  readonly isolation: Isolation;
  /** Whether the records may stay in their file, because the reader only sends them. */
  readonly mayStayInFile?: boolean;
  /** Whose share of the remote reads it uses. */
  readonly client?: string;
}
