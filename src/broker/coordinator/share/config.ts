import type { CompressionType } from '../../../../protocol/records/compression.ts';

/** The share coordinator configuration. All keys have the prefix `share.coordinator.`. */
export interface ShareCoordinatorConfig {
  /** `snapshot.update.records.per.snapshot` */
  readonly updatesPerSnapshot: number;
  /** `cold.partition.snapshot.interval.ms` */
  readonly coldSnapshotIntervalMs: number;
  /** `state.topic.prune.interval.ms` */
  readonly pruneIntervalMs: number;
  /** `append.linger.ms`. If it is −1, a batch is written as soon as no more work is queued. */
  readonly appendLingerMs: number;
  /** `write.timeout.ms`: how long to wait for a write to be committed. */
  readonly writeTimeoutMs: number;
  /** `load.buffer.size` */
  readonly loadBufferBytes: number;
  /** `state.topic.compression.codec` */
  readonly compression: CompressionType;
}
