import type { KafkaError } from '../../../../protocol/errors.ts';
import type { TopicPartition } from '../../../../protocol/topic-partition.ts';
import type { BufferPool } from '../../../common/collections/buffer-pool.ts';
import type { Clock } from '../../../common/platform/clock.ts';
import type { FileSystem } from '../../../common/platform/files/file-system.ts';
import type { Logger } from '../../../common/platform/logging/logger.ts';
import type { Random } from '../../../common/platform/random.ts';
import type { Executor } from '../../../common/platform/workers/executor.ts';
import type { CleanerConfig } from '../compaction/log-cleaner.ts';
import type { LogConfig } from '../log-config.ts';
import type { DiskSpace } from './disk-space.ts';

/** The settings and services of a broker's log manager. */
export interface LogManagerOptions extends Partial<Intervals> {
  /** Absolute paths. Missing dirs are created. */
  readonly dirs: readonly string[];
  /** Dirs that are known to be unusable. */
  readonly offlineDirs?: ReadonlySet<string>;
  /** `directory.id` of each dir, by path. */
  readonly directoryIds?: ReadonlyMap<string, string>;
  readonly fs: FileSystem;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly random?: Random;
  /** Runs compaction and work on compressed batches. Default: on the event loop. The caller closes it. */
  readonly executor?: Executor;
  readonly configFor: (topic: string) => LogConfig;
  /** Whether a dir gets no new logs (`cordoned.log.dirs`). */
  readonly isCordoned?: (directory: string) => boolean;
  /** The free space of each dir, by path. */
  readonly rooms?: ReadonlyMap<string, DiskSpace>;
  /** The name of a topic. If it has none, its log is set aside as `-stray` when it is found at start. */
  readonly topicName?: (topicId: string) => string | undefined;
  /** The id of the topic with this name. Replaces a damaged one in a log's directory. */
  readonly topicId?: (name: string) => string | undefined;
  /** The id of the dir that the metadata assigns to the partition. */
  readonly assignedDirectory?: (topicId: string, topicPartition: TopicPartition) => string | undefined;
  /** The current `producer.id.expiration.ms`. */
  readonly producerIdExpirationMs?: () => number;
  /**
   * How many logs are recovered at the same time after a crash: `num.recovery.threads.per.data.dir` times the number of
   * dirs.
   */
  readonly recoveryParallelism?: number;
  /** Memory for recently appended batches, for all logs and for each. */
  readonly tailBytes?: number;
  readonly tailBytesPerLog?: number;
  /** The pool for that memory. */
  readonly buffers?: BufferPool;
  /**
   * `samsa.log.max.open.files`: the maximum number of open `.log` files, but at most half of what the process may open.
   */
  readonly maxOpenFiles?: number;
  /** `log.cleaner.*`; `null` disables compaction. Default: Kafka's values. */
  readonly cleaner?: (() => CleanerConfig) | null;
  /** The disk of a log dir failed. Its logs refuse everything. */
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
  /** `log.flush.scheduler.interval.ms`. Kafka never runs this by default, so that `flush.ms` has no effect there. */
  readonly flushCheckIntervalMs: number;
}

export const defaultIntervals: Intervals = {
  retentionCheckIntervalMs: 300_000,
  offsetCheckpointIntervalMs: 60_000,
  highWatermarkCheckpointIntervalMs: 5000,
  producerExpirationCheckIntervalMs: 600_000,
  flushCheckIntervalMs: 1000,
};
