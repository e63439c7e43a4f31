import { METADATA_TOPIC } from '../../../protocol/topic-partition.ts';

/** The log operations that the quorum needs. Implemented by `Log` in `src/broker/log`. */
export interface RaftLog {
  readonly logStartOffset: number;
  readonly logEndOffset: number;
  /** All records below this offset have been flushed. */
  readonly recoveryPoint: number;
  /** The total size of the segment files. */
  readonly sizeInBytes: number;
  /** Appends complete batches, and resolves with the offset assigned to the first one as `baseOffset`. */
  appendAsLeader(
    records: Buffer,
    options: { readonly leaderEpoch: number; readonly origin: 'raft' },
  ): Promise<{ readonly baseOffset: number; readonly lastOffset: number }>;
  /** Appends batches with their existing offsets and epochs. */
  appendAsFollower(records: Buffer): Promise<unknown>;
  read(
    startOffset: number,
    options: { readonly maxBytes: number; readonly minOneMessage: boolean; readonly isolation: 'logEnd' },
  ): Promise<{ readonly records: readonly Buffer[] }>;
  updateHighWatermark(offset: number): void;
  /** The epoch of the latest batch; undefined if the log is empty. */
  latestEpoch(): number | undefined;
  /**
   * The end offset of the largest epoch less than or equal to `epoch`; null if `epoch` is newer than the latest epoch.
   */
  endOffsetForEpoch(epoch: number): { readonly leaderEpoch: number; readonly endOffset: number } | null;
  /** Removes all records at or after `offset`. */
  truncateTo(offset: number): Promise<void>;
  /** Removes all records. The next batch starts at `offset`. */
  truncateFullyAndStartAt(offset: number): Promise<void>;
  /** Advances the log start offset. Records below `offset` are covered by a snapshot and are no longer served. */
  incrementLogStartOffset(offset: number): void;
  /** Deletes segments below the log start offset. */
  deleteOldSegments(): Promise<number>;
  /** Resolves when all appended records are on disk. */
  flush(): Promise<void>;
  close(): Promise<void>;
}

/** Kafka's maximum metadata batch size, plus the batch header. */
export const MAX_BATCH_BYTES = 8 * 1024 * 1024 + 1024;

/** Kafka's fixed topic ID for the metadata log. */
export const METADATA_TOPIC_ID = 'AAAAAAAAAAAAAAAAAAAAAQ';
export const METADATA_DIRECTORY = `${METADATA_TOPIC}-0`;
