import type { BrokerConfig } from '../config/broker-config.ts';

/** A topic whose replication factor is increased as brokers join the cluster. */
export interface GrowingTopic {
  readonly name: string;
  readonly replicationFactor: number;
  /** The topic's `min.insync.replicas` at the target replication factor; null if it uses the default. */
  readonly minInsyncReplicas: number | null;
}

/** The configs that the controller takes from the node's static configuration. */
type StaticField =
  | 'nodeId'
  | 'brokerSessionTimeoutMs'
  | 'metadataMaxIdleIntervalMs'
  | 'numPartitions'
  | 'minInsyncReplicas'
  | 'uncleanLeaderElectionEnable'
  | 'uncleanLeaderElectionIntervalMs'
  | 'delegationTokenSecretKey'
  | 'delegationTokenMaxLifetimeMs'
  | 'delegationTokenExpiryTimeMs'
  | 'delegationTokenExpiryCheckIntervalMs';

export interface ControllerConfig extends Pick<BrokerConfig, StaticField> {
  /** Whether this node's disk is case-insensitive, so that topic names must differ in more than case (ADR 0117). */
  readonly diskIgnoresCase?: boolean;
  /** `default.replication.factor`. Null if unset, in which case it depends on the number of brokers. */
  readonly defaultReplicationFactor: number | null;
  /** Whether `min.insync.replicas` is set explicitly. */
  readonly isMinIsrSet?: boolean;
  /** The interval between automatic preferred leader elections; null disables them. */
  readonly leaderImbalanceCheckIntervalMs: number | null;
  /** Whether a reassignment waits while it would remove the last copy of a partition's oldest records. */
  readonly keepsLastCopies: boolean;
  /** Internal topics whose replication factor is not set. */
  readonly growingTopics: readonly GrowingTopic[];
  /**
   * Throws `KafkaError` if `configs`, the resource's complete new config set, is invalid. Resources are topics, brokers
   * ('' is the cluster default), groups and client metrics subscriptions.
   * @param before the current configs
   */
  validateConfigs(
    resourceType: number,
    resourceName: string,
    configs: ReadonlyMap<string, string>,
    before?: ReadonlyMap<string, string>,
  ): void;
  /**
   * Returns the configs to store for a new topic, given the configs that the client requested. By default, the
   * requested configs are stored unchanged.
   */
  newTopicConfigs?(name: string, wanted: ReadonlyMap<string, string>): ReadonlyMap<string, string>;
  /** Whether a new topic gets one partition instead of `numPartitions`, unless its creator chooses a count. */
  hasOnePartition?(name: string): boolean;
  /**
   * Returns the value to store when a config change removes `key` from a topic. By default this is null, which means
   * that nothing is stored.
   */
  storedTopicDefault?(
    name: string,
    key: string,
    change: { readonly before: ReadonlyMap<string, string>; readonly after: ReadonlyMap<string, string> },
  ): string | null;
  /** Whether a config is a list. APPEND and SUBTRACT work only with lists. */
  isListConfig(resourceType: number, key: string): boolean;
  /**
   * Returns the default value of `key`. If the resource has no value of its own, APPEND and SUBTRACT operations are
   * applied to this default.
   */
  defaultConfig(resourceType: number, key: string): string | undefined;
}
