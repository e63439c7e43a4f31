/** The records of a log that are in a remote store (KIP-405), as the log and its readers see them. `broker/tier/` implements it. */
import type { FetchData, ReadLimits } from './fetch-data.ts';
import type { Segment } from './segments/segment.ts';

/** What a search by timestamp needs of a segment. The offset of a remote segment's largest timestamp is a lower bound. */
export type SearchedSegment = Pick<Segment, 'largestTimestamp' | 'withIndexes' | 'startFor' | 'scan'>;

/** A read from the store that has no result yet. The watchers of the partition are called when it has one. */
export interface PendingRead {
  /** False when the result is there, and if the read could not begin for lack of memory. */
  readonly isRunning: boolean;
  /** Whether the read has begun. */
  readonly hasBegun: boolean;
  /** These records were read before, but did not reach their reader. So its fetch waits even if it has others. */
  readonly isRepeated: boolean;
  /** `remote.fetch.max.wait.ms` */
  readonly maxWaitMs: number;
}

/** The leader's log, for a follower that begins behind the tiered records. */
export interface TieredLeader {
  readonly logStartOffset: number;
  /** The follower may begin here or later. */
  readonly firstOffset: number;
  /** As OffsetForLeaderEpoch. */
  readonly endOfEpoch: (epoch: number) => Promise<{ readonly leaderEpoch: number; readonly endOffset: number }>;
}

/** Everything that a log knows about the records before its first segment. */
export interface LocalStart {
  /** The base offset of the first segment. */
  readonly offset: number;
  readonly logStartOffset: number;
  readonly epochs: readonly { readonly epoch: number; readonly startOffset: number }[];
  /** The producer state at `offset`, as in a `.snapshot` file. */
  readonly producerSnapshot: Buffer;
}

/** Reads fail with REPLICA_NOT_AVAILABLE until the partition's metadata is loaded, and with KAFKA_STORAGE_ERROR. */
export interface RemotePart {
  /** The last offset in the store; −1 if there is none, or if it is not known yet. */
  readonly highestOffset: number;
  /** The first offset from `from` on whose record is not in the store. */
  copiedUntil(from: number): number;
  /** The segments with records between the two starts of the log, the oldest first. */
  segments(): readonly SearchedSegment[];
  /** As `Log.read`. */
  read(from: number, limits: ReadLimits): Promise<FetchData>;
  /** Returns the records if an earlier call has brought them. Otherwise begins to read them. */
  poll(from: number, limits: ReadLimits): FetchData | PendingRead;
  /** Finds the first place at which a follower of this leader can begin. */
  startFor(leader: TieredLeader): Promise<LocalStart>;
}
