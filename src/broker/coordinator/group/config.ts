import type { CompressionType } from '../../../../protocol/records/compression.ts';
import type { BrokerConfig } from '../../config/broker-config.ts';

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

/** The broker configs that the coordinator uses as they are. */
type BrokerField =
  | 'groupConsumerMaxSize'
  | 'groupConsumerRegexRefreshIntervalMs'
  | 'groupCoordinatorAppendLingerMs'
  | 'groupInitialRebalanceDelayMs'
  | 'groupMaxSessionTimeoutMs'
  | 'groupMaxSize'
  | 'groupMinSessionTimeoutMs'
  | 'groupShareMaxSize'
  | 'groupStreamsMaxSize'
  | 'offsetMetadataMaxBytes'
  | 'offsetsLoadBufferSize'
  | 'offsetsRetentionCheckIntervalMs';

/** The group coordinator configuration. Each field corresponds to a Kafka config key. */
export interface GroupCoordinatorConfig extends Pick<BrokerConfig, BrokerField> {
  /** `offsets.retention.minutes`, in milliseconds. */
  readonly offsetsRetentionMs: number;
  /** `offsets.commit.timeout.ms`: how long to wait for a write to be committed. */
  readonly offsetsCommitTimeoutMs: number;
  /** The assignors listed in `group.consumer.assignors`. The first one is the default. */
  readonly consumerAssignors: readonly string[];
  /**
   * `group.consumer.migration.policy`: whether a group with active members may be converted from the classic protocol
   * to the consumer protocol, and back.
   */
  readonly consumerMigrationPolicy: MigrationPolicy;
  /** The group's `streams.rack.aware.assignment.tags`, falling back to the broker default. */
  readonly rackAwareTags: (groupId: string) => readonly string[];
  /** Resolves a group config: the group's override, clamped to the broker's limits, or else the broker default. */
  readonly groupNumber: (groupId: string, name: GroupNumber) => number;
  /** `offsets.topic.compression.codec`: the codec used to compress the batches that the coordinator appends. */
  readonly compression: CompressionType;
}
