/** The controller's configuration, decoupled from the config key definitions. */
export interface TokenConfig {
  /** `delegation.token.secret.key`; null disables tokens. */
  readonly secretKey: string | null;
  /** `delegation.token.max.lifetime.ms` */
  readonly maxLifetimeMs: number;
  /** `delegation.token.expiry.time.ms`: how long a token is valid before it must be renewed. */
  readonly expiryTimeMs: number;
  /** `delegation.token.expiry.check.interval.ms` */
  readonly expiryCheckIntervalMs: number;
}

/** A topic whose replication factor is increased as brokers join the cluster. */
export interface GrowingTopic {
  readonly name: string;
  readonly replicationFactor: number;
  /** The topic's `min.insync.replicas` at the target replication factor; null if it uses the default. */
  readonly minInsyncReplicas: number | null;
}

export interface ControllerConfig {
  /** This node's ID. The node's dynamic configs also apply to its controller. */
  readonly nodeId: number;
  /** `broker.session.timeout.ms`: the controller fences a broker after this time without a heartbeat. */
  readonly brokerSessionTimeoutMs: number;
  /** `metadata.max.idle.interval.ms`: the controller writes a NoOpRecord after being idle this long. 0 disables it. */
  readonly metadataMaxIdleIntervalMs: number;
  readonly tokens: TokenConfig;
  /** Whether this node's disk is case-insensitive, so that topic names must differ in more than case (ADR 0117). */
  readonly diskIgnoresCase?: boolean;
  /** `num.partitions`. */
  readonly numPartitions: number;
  /** `default.replication.factor`. Null if unset, in which case it depends on the number of brokers. */
  readonly defaultReplicationFactor: number | null;
  /** The value of `min.insync.replicas` in the node's static configuration. */
  readonly minInsyncReplicas: number;
  /** Whether that value is set explicitly. */
  readonly isMinIsrSet?: boolean;
  /** The value of `unclean.leader.election.enable` in the node's static configuration. */
  readonly uncleanLeaderElectionEnable: boolean;
  /** The interval between automatic preferred leader elections; null disables them. */
  readonly leaderImbalanceCheckIntervalMs: number | null;
  /** The interval between unclean elections for leaderless partitions whose topics allow them. */
  readonly uncleanLeaderElectionIntervalMs: number;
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
