/** The interface between a coordinator and its runtime: the state of one partition, and how records change it. */

import type { TopicPartition } from '../../../../protocol/topic-partition.ts';
import type { Clock } from '../../../common/platform/clock.ts';
import type { Logger } from '../../../common/platform/logging/logger.ts';
import type { MetadataImage } from '../../metadata/image/image.ts';
import type { Decision } from './decision.ts';
import type { ShardBackground } from './shard-background.ts';
import type { ShardTimers } from './shard-timers.ts';
import type { Offset, SnapshotRegistry } from './timeline.ts';

/**
 * The in-memory state of one coordinator partition. It may be changed only through `replay` and `replayEndTransaction`,
 * which apply both newly written records and records loaded from the log.
 */
export interface Shard<R> {
  /** `timestampMs` is the record's timestamp in the log, so it is the same each time that the record is replayed. */
  replay(offset: Offset, producerId: number, record: R, timestampMs: number): void;
  replayEndTransaction?(producerId: number, committed: boolean): void;
  /** Called once the whole log has been replayed. Operations may run from then on. */
  onLoaded(): void;
  /** Called after uncommitted records were reverted. Must update any state kept outside timeline structures. */
  onReverted?(): void;
  /**
   * Called when the broker starts shutting down. Must fail with NOT_COORDINATOR all requests that are waiting, and any
   * later requests that would have to wait.
   */
  onStopping?(): void;
  /** Called when the state is discarded. Must fail waiting requests with NOT_COORDINATOR. */
  onUnloaded?(): void;
}

export interface RecordSerde<R> {
  /**
   * Serializes a record. If `startsBatch` is set, the record begins a new batch within the same append, even if the
   * operation's records would otherwise be written atomically. After a failover, the new leader may then have the
   * earlier records but not this one.
   */
  encode(record: R): { readonly key: Buffer; readonly value: Buffer | null; readonly startsBatch?: boolean };
  /**
   * Deserializes a record. Returns null if the record has an unknown type and can be skipped, and throws if it is
   * corrupt.
   */
  decode(key: Buffer | null, value: Buffer | null): R | null;
}

/** The dependencies that the runtime provides to a shard. */
export interface ShardPorts<R> {
  readonly partition: TopicPartition;
  readonly registry: SnapshotRegistry;
  readonly timers: ShardTimers<R>;
  readonly background: ShardBackground<R>;
  /** The latest cluster metadata. */
  readonly image: () => MetadataImage;
  readonly clock: Clock;
  readonly logger: Logger;
}

export type WriteOperation<S, R, T> = (shard: S) => Decision<R, T>;
/**
 * An operation that only reads state. It must read timeline structures at the `committed` offset, so that it never sees
 * uncommitted changes.
 */
export type ReadOperation<S, T> = (shard: S, committed: Offset) => T;
