/**
 * The part of a log that is in remote storage (KIP-405), as seen by the log and its readers. Implemented in
 * `broker/tier/`.
 */
import type { FetchData, ReadLimits } from './fetch-data.ts';
import type { Segment } from './segments/segment.ts';

/**
 * The segment methods that a timestamp lookup needs. A remote segment reports only a lower bound for the offset of its
 * max timestamp.
 */
export type SearchedSegment = Pick<Segment, 'largestTimestamp' | 'withIndexes' | 'scanFrom'>;

/** A remote read that has not completed yet. The partition's watchers are notified when it does. */
export interface PendingRead {
  /**
   * Whether the read is still in progress. False if it has completed, or if there was not enough memory to start it.
   */
  readonly isRunning: boolean;
  /** Whether the read has started. */
  readonly hasBegun: boolean;
  /**
   * Whether these records were already read once but never delivered to the client. If so, the fetch waits for them
   * even if it has other records to return.
   */
  readonly isRepeated: boolean;
  /** `remote.fetch.max.wait.ms` */
  readonly maxWaitMs: number;
}

/**
 * Information about the leader's log, used by a follower that skips the records in remote storage and starts
 * replicating after them.
 */
export interface TieredLeader {
  readonly logStartOffset: number;
  /** The earliest offset at which the follower may start. */
  readonly firstOffset: number;
  /** Looks up the end offset of an epoch, like OffsetForLeaderEpoch. */
  readonly endOfEpoch: (epoch: number) => Promise<{ readonly leaderEpoch: number; readonly endOffset: number }>;
}

/** The state that a log needs in order to start at its first local segment without reading the earlier records. */
export interface LocalStart {
  /** The base offset of the first segment. */
  readonly offset: number;
  readonly logStartOffset: number;
  readonly epochs: readonly { readonly epoch: number; readonly startOffset: number }[];
  /** The producer state at `offset`, as in a `.snapshot` file. */
  readonly producerSnapshot: Buffer;
}

/**
 * The part of a log that is in remote storage. Reads fail with REPLICA_NOT_AVAILABLE until the partition's remote log
 * metadata is loaded, and can also fail with KAFKA_STORAGE_ERROR.
 */
export interface RemotePart {
  /** The highest offset in remote storage; −1 if there is none, or if it is not known yet. */
  readonly highestOffset: number;
  /** Whether the store lacks the segments that were copied to it, as when its volume is not mounted. */
  readonly isAway: boolean;
  /** Returns the first offset at or after `from` that has not been copied to remote storage. */
  copiedUntil(from: number): number;
  /**
   * Returns the remote segments that hold records between the log start offset and the local log start offset, oldest
   * first.
   */
  segments(): readonly SearchedSegment[];
  /** Reads from remote storage, with the same semantics as `Log.read`. */
  read(from: number, limits: ReadLimits): Promise<FetchData>;
  /** Returns the records if an earlier call has fetched them; otherwise starts fetching them. */
  poll(from: number, limits: ReadLimits): FetchData | PendingRead;
  /** Finds the earliest offset at which a follower of this leader can start its local log. */
  startFor(leader: TieredLeader): Promise<LocalStart>;
}
