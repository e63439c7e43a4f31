/** The configuration that the controller needs, independent of the catalogue of keys. */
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

/** A topic that gets more replicas as brokers join. */
export interface GrowingTopic {
  readonly name: string;
  /** The number of replicas that are enough. */
  readonly replicationFactor: number;
  /** The topic's own `min.insync.replicas` when it has all replicas; null if it uses the default. */
  readonly minInsyncReplicas: number | null;
}

export interface ControllerConfig {
  /** This node's id. Its dynamic configs also apply to its controller. */
  readonly nodeId: number;
  /** `broker.session.timeout.ms`: the controller fences a broker after this time without a heartbeat. */
  readonly brokerSessionTimeoutMs: number;
  /** `metadata.max.idle.interval.ms`: writes a NoOpRecord after this time without other records. 0 disables this. */
  readonly metadataMaxIdleIntervalMs: number;
  readonly tokens: TokenConfig;
  /** `num.partitions`. */
  readonly numPartitions: number;
  /** `default.replication.factor`. Null while it is unset: then it follows the number of brokers. */
  readonly defaultReplicationFactor: number | null;
  /** The static `min.insync.replicas`. */
  readonly minInsyncReplicas: number;
  /** The static `unclean.leader.election.enable`. */
  readonly uncleanLeaderElectionEnable: boolean;
  /** How often leaderships return to the preferred replicas; null means never. */
  readonly leaderImbalanceCheckIntervalMs: number | null;
  /** How often partitions without a leader get one by an unclean election, if their topics allow it. */
  readonly uncleanLeaderElectionIntervalMs: number;
  /** Internal topics whose replication factor is not set. */
  readonly growingTopics: readonly GrowingTopic[];
  /**
   * Throws `KafkaError` if a resource must not have these configs, which are all that it will have. Resources are
   * topics, brokers ('' is the cluster's default), groups and client metrics subscriptions.
   * @param before the configs that it has now
   */
  validateConfigs(
    resourceType: number,
    resourceName: string,
    configs: ReadonlyMap<string, string>,
    before?: ReadonlyMap<string, string>,
  ): void;
  /** The configs that a new topic gets if its creator names `wanted`. Default: `wanted`. */
  newTopicConfigs?(name: string, wanted: ReadonlyMap<string, string>): ReadonlyMap<string, string>;
  /** The value to store if a change removes `key` from a topic. Default: null, which stores none. */
  storedTopicDefault?(
    name: string,
    key: string,
    change: { readonly before: ReadonlyMap<string, string>; readonly after: ReadonlyMap<string, string> },
  ): string | null;
  /** Whether a config is a list. APPEND and SUBTRACT work only with lists. */
  isListConfig(resourceType: number, key: string): boolean;
  /** The value if a resource does not set `key`. APPEND and SUBTRACT start from it. */
  defaultConfig(resourceType: number, key: string): string | undefined;
}
