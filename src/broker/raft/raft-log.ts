import { METADATA_TOPIC } from '../../../protocol/topic-partition.ts';
import type { Log } from '../log/log.ts';

/** The log operations that the quorum needs. Implemented by `Log` in `src/broker/log`. */
export interface RaftLog
  extends Pick<
    Log,
    | 'logStartOffset'
    | 'logEndOffset'
    | 'recoveryPoint'
    | 'sizeInBytes'
    | 'updateHighWatermark'
    | 'latestEpoch'
    | 'endOffsetForEpoch'
    | 'truncateFullyAndStartAt'
    | 'incrementLogStartOffset'
    | 'deleteOldSegments'
    | 'flush'
  > {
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
  /** Removes all records at or after `offset`. */
  truncateTo(offset: number): Promise<void>;
  close(): Promise<void>;
}

/** Kafka's maximum metadata batch size, plus the batch header. */
export const MAX_BATCH_BYTES = 8 * 1024 * 1024 + 1024;

/** Kafka's fixed topic ID for the metadata log. */
export const METADATA_TOPIC_ID = 'AAAAAAAAAAAAAAAAAAAAAQ';
export const METADATA_DIRECTORY = `${METADATA_TOPIC}-0`;
