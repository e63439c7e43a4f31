import type { CompressionType } from '../../../../protocol/records/compression.ts';

/** The names of the numeric configs that can be set per group. */
export type GroupNumber =
  | 'consumer.assignment.interval.ms'
  | 'consumer.heartbeat.interval.ms'
  | 'consumer.session.timeout.ms'
  | 'share.assignment.interval.ms'
  | 'share.heartbeat.interval.ms'
  | 'share.session.timeout.ms'
  | 'streams.acceptable.recovery.lag'
  | 'streams.assignment.interval.ms'
  | 'streams.heartbeat.interval.ms'
  | 'streams.initial.rebalance.delay.ms'
  | 'streams.num.standby.replicas'
  | 'streams.session.timeout.ms'
  | 'streams.task.offset.interval.ms';

export type MigrationPolicy = 'bidirectional' | 'upgrade' | 'downgrade' | 'disabled';

/** The group coordinator configuration. Each field corresponds to a Kafka config key. */
export interface GroupCoordinatorConfig {
  /** `group.min.session.timeout.ms` */
  readonly minSessionTimeoutMs: number;
  /** `group.max.session.timeout.ms` */
  readonly maxSessionTimeoutMs: number;
  /** `group.max.size`, the maximum number of members of a classic group. */
  readonly maxSize: number;
  /** `group.initial.rebalance.delay.ms` */
  readonly initialRebalanceDelayMs: number;
  /** `group.coordinator.append.linger.ms`. If it is −1, a batch is written as soon as no more work is queued. */
  readonly appendLingerMs: number;
  /** `offset.metadata.max.bytes` */
  readonly offsetMetadataMaxBytes: number;
  /** `offsets.retention.minutes`, in milliseconds. */
  readonly offsetsRetentionMs: number;
  /** `offsets.retention.check.interval.ms` */
  readonly offsetsRetentionCheckIntervalMs: number;
  /** `offsets.commit.timeout.ms`: how long to wait for a write to be committed. */
  readonly offsetsCommitTimeoutMs: number;
  /** `offsets.load.buffer.size`: how many bytes to read at a time when loading a partition. */
  readonly offsetsLoadBufferSize: number;
  /** The assignors listed in `group.consumer.assignors`. The first one is the default. */
  readonly consumerAssignors: readonly string[];
  /** `group.consumer.max.size`, the maximum number of members of a consumer group. */
  readonly consumerMaxSize: number;
  /**
   * `group.consumer.migration.policy`: whether a group with active members may be converted from the classic protocol
   * to the consumer protocol, and back.
   */
  readonly consumerMigrationPolicy: MigrationPolicy;
  /** `group.consumer.regex.refresh.interval.ms` */
  readonly regexRefreshIntervalMs: number;
  /** `group.share.max.size`, the maximum number of members of a share group. */
  readonly shareMaxSize: number;
  /** `group.streams.max.size`, the maximum number of members of a streams group. */
  readonly streamsMaxSize: number;
  /** The group's `streams.rack.aware.assignment.tags`, falling back to the broker default. */
  readonly rackAwareTags: (groupId: string) => readonly string[];
  /** Resolves a group config: the group's override, clamped to the broker's limits, or else the broker default. */
  readonly groupNumber: (groupId: string, name: GroupNumber) => number;
  /** `offsets.topic.compression.codec`: the codec used to compress the batches that the coordinator appends. */
  readonly compression: CompressionType;
}
