/** The interface between a coordinator and its runtime: the state of one partition, and how records change it. */

import type { TopicPartition } from '../../../../protocol/topic-partition.ts';
import type { Clock } from '../../../common/platform/clock.ts';
import type { Logger } from '../../../common/platform/logging/logger.ts';
import type { MetadataImage } from '../../metadata/image/image.ts';
import type { Decision } from './decision.ts';
import type { ShardBackground } from './shard-background.ts';
import type { ShardTimers } from './shard-timers.ts';
import type { StateLedger } from './state-budget.ts';
import type { Offset, SnapshotRegistry } from './timeline.ts';

/** The state of a partition. Only `replay` and `replayEndTransaction` change it, which are also used for loading. */
export interface Shard<R> {
  replay(offset: Offset, producerId: number, record: R): void;
  /** Replays the end of a transaction of `producerId`. */
  replayEndTransaction(producerId: number, committed: boolean): void;
  /** The whole log was replayed. Operations may run from now on. */
  onLoaded(): void;
  /** Decided records were lost and reverted. Update all state outside timeline structures. */
  onReverted(): void;
  /** The broker is stopping. Answer waiting requests with NOT_COORDINATOR, now and from now on. */
  onStopping(): void;
  /** The state is discarded. Answer waiting requests with NOT_COORDINATOR. */
  onUnloaded(): void;
}

/** Converts records to and from the bytes of key and value. */
export interface RecordSerde<R> {
  encode(record: R): { readonly key: Buffer; readonly value: Buffer | null };
  /** Returns null for unknown records that may be skipped. Throws for damaged ones. */
  decode(key: Buffer | null, value: Buffer | null): R | null;
  /** Estimates the memory of the state that a record creates. Without it, only keys count towards the `StateBudget`. */
  heapBytes?(record: R): number;
}

/** The services that a shard gets. */
export interface ShardPorts<R> {
  readonly partition: TopicPartition;
  readonly registry: SnapshotRegistry;
  readonly ledger: StateLedger;
  readonly timers: ShardTimers<R>;
  readonly background: ShardBackground<R>;
  /** The latest metadata of the cluster. */
  readonly image: () => MetadataImage;
  readonly clock: Clock;
  readonly logger: Logger;
}

export type WriteOperation<S, R, T> = (shard: S) => Decision<R, T>;
/** Must read timeline structures as of `committed`. */
export type ReadOperation<S, T> = (shard: S, committed: Offset) => T;
