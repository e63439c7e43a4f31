import type { KafkaError } from '../../../protocol/errors.ts';
import type { TopicPartition } from '../../../protocol/topic-partition.ts';
import type { BytePool } from '../../common/async/byte-pool.ts';
import type { TimeBudget } from '../../common/async/time-budget.ts';
import type { Clock } from '../../common/platform/clock.ts';
import type { FileSystem } from '../../common/platform/files/file-system.ts';
import type { Logger } from '../../common/platform/logging/logger.ts';
import type { Random } from '../../common/platform/random.ts';
import type { Executor } from '../../common/platform/workers/executor.ts';
import type { DiskWrites } from './appends/disk-writes.ts';
import type { ProducerLimit } from './appends/producer-limit.ts';
import type { DiskSpace } from './directories/disk-space.ts';
import type { SalvageFiles } from './directories/salvage-files.ts';
import type { Journal } from './journal/journal.ts';
import type { LogConfig } from './log-config.ts';
import type { IndexCache } from './segments/index-cache.ts';
import type { OpenFiles } from './segments/open-files.ts';
import type { RetentionGuard } from './segments/retention.ts';
import type { TailBudget } from './tail-cache.ts';

export interface CheckpointedOffsets {
  readonly cleanerOffset: number;
  readonly recoveryPoint: number;
  readonly highWatermark: number;
  readonly logStartOffset: number;
}

export interface LogOptions {
  readonly directory: string;
  readonly topicPartition: TopicPartition;
  readonly topicId: string;
  readonly config: LogConfig;
  readonly fs: FileSystem;
  readonly clock: Clock;
  /** The clock used to decide whether data has expired. Defaults to `clock`. */
  readonly expiryClock?: Pick<Clock, 'now'> | undefined;
  readonly retentionGuard?: RetentionGuard | undefined;
  readonly logger: Logger;
  readonly random?: Random;
  /** Compresses and decompresses large batches. By default, this runs on the event loop. */
  readonly executor?: Executor;
  /** The event loop's time budget. Default: one for this log. */
  readonly timeBudget?: TimeBudget;
  /** See `PreparationOptions.memory`. Default: no limit. */
  readonly preparedMemory?: BytePool;
  /**
   * The offset below which all records have been flushed. If it is 0, recovery checks the whole log, unless the log was
   * closed cleanly.
   */
  readonly recoveryPoint?: number;
  readonly logStartOffset?: number;
  /**
   * The highest offset known to be committed, which the loaded log must reach. If a batch below it is corrupt, loading
   * fails instead of truncating the log.
   */
  readonly committedOffset?: number;
  readonly wasCleanlyClosed?: boolean;
  /**
   * Whether everything previously written to the log is known to be intact, because no power failure or disk failure
   * has occurred.
   */
  readonly keptWrites?: boolean;
  /**
   * If true, loading fails when a corrupt batch is followed by valid ones. If false, the log loads and the valid
   * batches are served.
   */
  readonly refusesDamage?: boolean;
  /** Whether the previous process flushed every record before it acknowledged it, whatever `config` says now. */
  readonly wasDurable?: boolean;
  /** Whether the log may have taken the place of a lost one, so that it proves nothing while it is empty. */
  readonly isReplacement?: boolean;
  readonly wasUsedByKafka?: boolean;
  /** Enables the log's `Manifest`. The metadata log has none, because its snapshots define what it must contain. */
  readonly hasManifest?: boolean;
  /** The checkpointed high watermark. The log has had all records below it, although maybe only in the page cache. */
  readonly highWatermark?: number;
  /** The offset up to which the replay of the journal has just flushed the log, so that opening it need not. */
  readonly replayedOffset?: number | undefined;
  /**
   * Called before a truncation. Must resolve only after each checkpointed offset has been lowered to at most the given
   * one.
   */
  readonly onTruncation?: (limits: CheckpointedOffsets) => Promise<void>;
  /** Called when the oldest segments turn out to have been deleted while the log is open. */
  readonly onMissingHead?: () => void;
  /** Called when the log start offset moves past missing segments, whose records then count as deleted. */
  readonly onHeadDeleted?: () => void;
  /** The total size of the missing oldest segments of all logs in the log directory. */
  readonly missingBytesOnDisk?: () => number;
  /** The size from which the active segment gets a `SegmentCheckpoint`. */
  readonly minCheckpointBytes?: number | undefined;
  /** True if the log's directory has just been created. */
  readonly isNew?: boolean;
  /** These resources are shared by all of a broker's logs. */
  readonly tailBudget?: TailBudget;
  readonly indexCache?: IndexCache;
  readonly openFiles?: OpenFiles;
  readonly writes?: DiskWrites;
  readonly producerLimit?: ProducerLimit | undefined;
  /**
   * The journal that lets logs with `flush.messages=1` share a single flush. Without it, each append flushes its own
   * segment.
   */
  readonly journal?: Journal;
  /** The salvage files of the log directory. By default, the log keeps its own, as the metadata log does. */
  readonly salvage?: SalvageFiles;
  /** Used to reject appends when the disk is nearly full. If omitted, the log can fill the disk. */
  readonly diskSpace?: DiskSpace | undefined;
  /** Called with the affected offset range when corruption is reported through `Log.reportCorruption`. */
  readonly onCorruption?: (from: number, to: number) => void;
  /** Called once when the disk fails. The log then rejects all operations. */
  readonly onStorageFailure?: (error: KafkaError) => void;
  /** Called instead if the log fails although its disk works, which indicates a bug. */
  readonly onOtherFailure?: () => void;
}

export const DEFAULT_PRODUCER_ID_EXPIRATION_MS = 24 * 60 * 60 * 1000;

/** Returns the current time for deciding whether data has expired (see `ExpiryClock`). */
export function expiryNow({ clock, expiryClock = clock }: Pick<LogOptions, 'clock' | 'expiryClock'>): number {
  return expiryClock.now();
}
