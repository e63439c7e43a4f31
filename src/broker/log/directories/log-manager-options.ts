import type { KafkaError } from '../../../../protocol/errors.ts';
import type { TopicIdPartition, TopicPartition } from '../../../../protocol/topic-partition.ts';
import type { BufferPool } from '../../../common/collections/buffer-pool.ts';
import type { Executor } from '../../../common/platform/workers/executor.ts';
import type { ProducerLimit } from '../appends/producer-limit.ts';
import type { CleanerConfig } from '../compaction/log-cleaner.ts';
import type { ExpiryClock } from '../expiry-clock.ts';
import type { LogConfig } from '../log-config.ts';
import type { LogOptions } from '../log-options.ts';
import type { DiskSpace } from './disk-space.ts';

/** The options that all logs share. */
type Shared = 'fs' | 'clock' | 'logger' | 'random' | 'timeBudget' | 'retentionGuard' | 'minCheckpointBytes';

export interface LogManagerOptions extends Partial<Intervals>, Pick<LogOptions, Shared> {
  /** The absolute paths of the log directories. Missing directories are created. */
  readonly dirs: readonly string[];
  /** Directories that are known to be unusable. */
  readonly offlineDirs?: ReadonlySet<string>;
  /** The `directory.id` of each directory, by path. */
  readonly directoryIds?: ReadonlyMap<string, string>;
  /** The clock used to decide whether data has expired. Defaults to `clock`. */
  readonly expiryClock?: Pick<ExpiryClock, 'now' | 'jump'>;
  /**
   * Runs compaction, compression and decompression jobs. By default, they run on the event loop. The caller is
   * responsible for closing the executor.
   */
  readonly executor?: Executor;
  readonly configFor: (topic: string) => LogConfig;
  /** Whether a directory is excluded from new log placement (`cordoned.log.dirs`). */
  readonly isCordoned?: (directory: string) => boolean;
  readonly diskSpaces?: ReadonlyMap<string, DiskSpace>;
  /** The offset below which this node's metadata log is on disk. Default: all of it. */
  readonly flushedMetadataOffset?: () => number;
  /** Resolves a topic ID to its name. At startup, a log with an unknown topic ID is set aside as `-stray`. */
  readonly topicName?: (topicId: string) => string | undefined;
  /** Whether an unknown topic is known to have been deleted. Its logs are then removed instead. */
  readonly wasDeleted?: (topicId: string) => Promise<boolean>;
  /** Resolves a topic name to its ID. Used to repair a corrupt `partition.metadata`. */
  readonly topicId?: (name: string) => string | undefined;
  /** The ID of the directory that the metadata assigns to the partition. */
  readonly assignedDirectory?: (topicId: string, topicPartition: TopicPartition) => string | undefined;
  /** Returns the logs that the metadata assigns to a directory. */
  readonly assignedLogs?: (directoryId: string) => readonly TopicIdPartition[];
  /** Whether this broker's replica is in the ISR. Default: true. */
  readonly isInSync?: (log: { readonly topicId: string; readonly topicPartition: TopicPartition }) => boolean;
  /** The current `producer.id.expiration.ms`. */
  readonly producerIdExpirationMs?: () => number;
  /** Default: each log has its own. */
  readonly producerLimit?: ProducerLimit;
  /**
   * How many logs are recovered concurrently after a crash: `num.recovery.threads.per.data.dir` times the number of
   * directories.
   */
  readonly recoveryParallelism?: number;
  /** See `JournalOptions.largeAppendBytes`. */
  readonly largeAppendBytes?: number;
  /** The pool of buffers that hold recently appended batches in memory. */
  readonly buffers?: BufferPool;
  /**
   * `samsa.log.max.open.files`: the maximum number of open `.log` files, capped at half the process's file descriptor
   * limit.
   */
  readonly maxOpenFiles?: number;
  /** Returns the `log.cleaner.*` settings, which default to Kafka's values. Pass `null` to disable compaction. */
  readonly cleaner?: (() => CleanerConfig) | null;
  /** Whether a copy of the partition may be out of sync, so that compaction must keep tombstones for it (ADR 0004). */
  readonly isUnderReplicated?: (tp: TopicPartition) => boolean;
  /** Called when the oldest segments of an open log turn out to have been deleted by hand. */
  readonly onMissingHead?: (topicPartition: TopicPartition) => void;
  /** See `LogOptions.onHeadDeleted`. */
  readonly onHeadDeleted?: (topicPartition: TopicPartition) => void;
  /** Called when a single log fails for a reason other than its disk. */
  readonly onLogFailure?: () => void;
  /** Called when a log directory's disk fails. Its logs then reject all operations. */
  readonly onDirectoryFailure?: (directory: string, error: KafkaError) => void;
}

/** The intervals of periodic tasks, in ms. */
export interface Intervals {
  /** `log.retention.check.interval.ms` */
  readonly retentionCheckIntervalMs: number;
  /** `log.flush.offset.checkpoint.interval.ms` and `log.flush.start.offset.checkpoint.interval.ms` */
  readonly offsetCheckpointIntervalMs: number;
  /** `replica.high.watermark.checkpoint.interval.ms` */
  readonly highWatermarkCheckpointIntervalMs: number;
  /** `producer.id.expiration.check.interval.ms` */
  readonly producerExpirationCheckIntervalMs: number;
  /** `log.flush.scheduler.interval.ms`. By default, Apache Kafka never runs this check and so ignores `flush.ms`. */
  readonly flushCheckIntervalMs: number;
}

export const defaultIntervals: Intervals = {
  retentionCheckIntervalMs: 300_000,
  offsetCheckpointIntervalMs: 60_000,
  highWatermarkCheckpointIntervalMs: 5000,
  producerExpirationCheckIntervalMs: 600_000,
  flushCheckIntervalMs: 1000,
};
