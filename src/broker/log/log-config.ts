import { type CompressionType, DEFAULT_MAX_DECOMPRESSED_BYTES } from '../../../protocol/records/compression.ts';
import type { MirrorTopicState } from '../../../protocol/samsa/mirror.ts';

/** The log config of a topic. Times are in ms, sizes in bytes. */
export interface LogConfig {
  /** `segment.bytes` */
  readonly segmentBytes: number;
  /** `segment.ms` */
  readonly segmentMs: number;
  /** `segment.jitter.ms`: the maximum random amount subtracted from each segment's `segmentMs`. */
  readonly segmentJitterMs: number;
  /** `segment.index.bytes`: a new segment is rolled when an index is full. */
  readonly segmentIndexBytes: number;
  /** `retention.ms`; −1 means no limit. */
  readonly retentionMs: number;
  /** `retention.bytes`; −1 means no limit. */
  readonly retentionBytes: number;
  /** The retention that the topic itself sets. Only this deletes the unfinished jobs of queues. */
  readonly ownRetention: Pick<LogConfig, 'retentionMs' | 'retentionBytes'>;
  /** `index.interval.bytes` */
  readonly indexIntervalBytes: number;
  /** `max.message.bytes`: the maximum size of a batch. */
  readonly maxMessageBytes: number;
  /** `max.decompressed.message.bytes`: the maximum size of a record in a compressed batch. */
  readonly maxDecompressedMessageBytes: number;
  /** `cleanup.policy` */
  readonly cleanupPolicy: ReadonlySet<'delete' | 'compact'>;
  /** `min.cleanable.dirty.ratio`: compaction starts when this fraction of the log is dirty. */
  readonly minCleanableDirtyRatio: number;
  /** `min.compaction.lag.ms`: the minimum age at which a record may be compacted. */
  readonly minCompactionLagMs: number;
  /** `max.compaction.lag.ms`: the age at which a record is compacted regardless of the dirty ratio. Default: never. */
  readonly maxCompactionLagMs: number;
  /**
   * `delete.retention.ms`: how long compaction keeps tombstones, as well as transaction markers whose transactions have
   * no records left.
   */
  readonly deleteRetentionMs: number;
  /** `compression.type` */
  readonly compressionType: CompressionType | 'producer' | 'uncompressed';
  /** `compression.gzip.level` and `compression.zstd.level`. */
  readonly compressionLevels: Partial<Record<CompressionType, number>>;
  /**
   * `samsa.log.check.compressed.records`: whether to decompress produced batches for validation. Applies to all topics.
   */
  readonly checkCompressedRecords: boolean;
  /** `samsa.max.decompressed.batch.bytes`. Applies to all topics. */
  readonly maxDecompressedBatchBytes: number;
  /** `samsa.scheduler.max.delay.ms`. Applies to all topics. */
  readonly maxDelayMs: number;
  /** `message.timestamp.type` */
  readonly messageTimestampType: 'CreateTime' | 'LogAppendTime';
  /** `message.timestamp.before.max.ms` */
  readonly messageTimestampBeforeMaxMs: number;
  /** `message.timestamp.after.max.ms` */
  readonly messageTimestampAfterMaxMs: number;
  /** `flush.messages`: once this many records are unflushed, an append is flushed before it is acknowledged. */
  readonly flushMessages: number;
  /** `flush.ms` */
  readonly flushMs: number;
  /** `file.delete.delay.ms` */
  readonly fileDeleteDelayMs: number;
  /** `preallocate` */
  readonly preallocate: boolean;
  /** `min.insync.replicas` */
  readonly minInsyncReplicas: number;
  /** Whether nobody has chosen `min.insync.replicas`, so that the replica count may raise it. */
  readonly derivesMinIsr: boolean;
  /** `leader.replication.throttled.replicas` and its follower counterpart: `*`, or `partition:broker` pairs. */
  readonly throttledReplicas: Readonly<Record<'leader' | 'follower', readonly string[]>>;
  /** The tiered storage settings, or null if `remote.storage.enable` is false. */
  readonly tiering: TieringConfig | null;
  /** The state of a mirror topic, or null for any other topic. Producers cannot write to a mirror topic. */
  readonly mirror: MirrorTopicState | null;
}

/**
 * Tiered storage settings (KIP-405). Special values that mean "same as another config" have already been resolved. −1
 * means no limit.
 */
export interface TieringConfig {
  /** Whether segments are copied to remote storage. This is the inverse of `remote.log.copy.disable`. */
  readonly isCopying: boolean;
  /** `local.retention.ms` */
  readonly localRetentionMs: number;
  /** `local.retention.bytes` */
  readonly localRetentionBytes: number;
  /**
   * `remote.copy.lag.ms`: a segment is copied to remote storage once its newest record is this old, unless
   * `copyLagBytes` is reached first.
   */
  readonly copyLagMs: number;
  /**
   * `remote.copy.lag.bytes`: a segment is copied to remote storage once this many bytes have been appended after it.
   */
  readonly copyLagBytes: number;
}

/**
 * Java's `Long.MAX_VALUE` (2^63 − 1), rounded to a double. It is large enough to mean "no limit" even for timestamps in
 * nanoseconds.
 */
const LONG_MAX = 2 ** 63;

const WEEK_MS = 7 * 24 * 60 * 60 * 1000;
const DAY_MS = 24 * 60 * 60 * 1000;
const HOUR_MS = 60 * 60 * 1000;

/** The default log config, which matches Apache Kafka's defaults. */
export const defaultLogConfig: LogConfig = {
  segmentBytes: 1024 ** 3,
  segmentMs: WEEK_MS,
  segmentJitterMs: 0,
  segmentIndexBytes: 10 * 1024 ** 2,
  retentionMs: WEEK_MS,
  retentionBytes: -1,
  ownRetention: { retentionMs: -1, retentionBytes: -1 },
  indexIntervalBytes: 4096,
  maxMessageBytes: 1_048_588,
  maxDecompressedMessageBytes: 2_147_483_639,
  cleanupPolicy: new Set(['delete']),
  minCleanableDirtyRatio: 0.5,
  minCompactionLagMs: 0,
  maxCompactionLagMs: LONG_MAX,
  deleteRetentionMs: DAY_MS,
  compressionType: 'producer',
  compressionLevels: { gzip: -1, zstd: 3 },
  checkCompressedRecords: true,
  maxDecompressedBatchBytes: DEFAULT_MAX_DECOMPRESSED_BYTES,
  maxDelayMs: 158_112_000_000,
  messageTimestampType: 'CreateTime',
  messageTimestampBeforeMaxMs: LONG_MAX,
  messageTimestampAfterMaxMs: HOUR_MS,
  flushMessages: LONG_MAX,
  flushMs: LONG_MAX,
  fileDeleteDelayMs: 60_000,
  preallocate: false,
  minInsyncReplicas: 1,
  derivesMinIsr: false,
  throttledReplicas: { leader: [], follower: [] },
  tiering: null,
  mirror: null,
};

/**
 * The maximum age of the active segment. Records of a compacted topic must not stay in it longer than
 * `max.compaction.lag.ms`.
 */
export function rollAfterMs({ segmentMs, cleanupPolicy, maxCompactionLagMs }: LogConfig): number {
  return cleanupPolicy.has('compact') && maxCompactionLagMs > 0 ? Math.min(maxCompactionLagMs, segmentMs) : segmentMs;
}
