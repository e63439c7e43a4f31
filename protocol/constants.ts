/**
 * Kafka's enums and sentinel values, with the same names as in Kafka's source code. See also `errors.ts`, `acls.ts` and
 * `records/record.ts`.
 */

/** Kafka's `ConfigResource.Type` enum, which is used in the config APIs and in ConfigRecord. */
export const ConfigResourceType = { TOPIC: 2, BROKER: 4, BROKER_LOGGER: 8, CLIENT_METRICS: 16, GROUP: 32 } as const;

/** Kafka's `AlterConfigOp.OpType` enum, which is used in IncrementalAlterConfigs. */
export const AlterConfigOp = { SET: 0, DELETE: 1, APPEND: 2, SUBTRACT: 3 } as const;

/** Kafka's `DescribeConfigsResponse.ConfigSource` enum, which says where a config value comes from. */
export const ConfigSource = {
  UNKNOWN: 0,
  TOPIC_CONFIG: 1,
  DYNAMIC_BROKER_CONFIG: 2,
  DYNAMIC_DEFAULT_BROKER_CONFIG: 3,
  STATIC_BROKER_CONFIG: 4,
  DEFAULT_CONFIG: 5,
  DYNAMIC_BROKER_LOGGER_CONFIG: 6,
  CLIENT_METRICS_CONFIG: 7,
  GROUP_CONFIG: 8,
} as const;

export const IsolationLevel = { READ_UNCOMMITTED: 0, READ_COMMITTED: 1 } as const;

/** The key type in FindCoordinator. */
export const CoordinatorType = { GROUP: 0, TRANSACTION: 1, SHARE: 2 } as const;

export const ElectionType = { PREFERRED: 0, UNCLEAN: 1 } as const;

/** A partition is `RECOVERING` after an unclean leader election (KIP-704). */
export const LeaderRecoveryState = { RECOVERED: 0, RECOVERING: 1 } as const;

/** The type of node that DescribeCluster lists. */
export const EndpointType = { BROKER: 1, CONTROLLER: 2 } as const;

/** Kafka's `FeatureUpdate.UpgradeType` enum, which is used in UpdateFeatures. */
export const UpgradeType = { UPGRADE: 1, SAFE_DOWNGRADE: 2, UNSAFE_DOWNGRADE: 3 } as const;

/** How a DescribeClientQuotas filter matches entity names. */
export const QuotaMatchType = { EXACT: 0, DEFAULT: 1, SPECIFIED: 2 } as const;

/**
 * The acknowledgement types of share consumers. GAP is used for an acquired offset at which the client found no record.
 */
export const AcknowledgeType = { GAP: 0, ACCEPT: 1, RELEASE: 2, REJECT: 3, RENEW: 4 } as const;

export const ShareAcquireMode = { BATCH_OPTIMIZED: 0, RECORD_LIMIT: 1 } as const;

// Special timestamps for ListOffsets.
export const LATEST_TIMESTAMP = -1;
export const EARLIEST_TIMESTAMP = -2;
export const MAX_TIMESTAMP = -3;
/** Requests the first offset that is still stored on the broker's local disk. */
export const EARLIEST_LOCAL_TIMESTAMP = -4;
export const LATEST_TIERED_TIMESTAMP = -5;
export const EARLIEST_PENDING_UPLOAD_TIMESTAMP = -6;

/** The replica ID in a Fetch or ListOffsets request that does not come from a follower. */
export const CONSUMER_REPLICA_ID = -1;
/** The replica ID of a request that is not a follower's, but may see offsets above the high watermark. */
export const DEBUGGING_REPLICA_ID = -2;
/** The leader ID of an offline partition. */
export const NO_LEADER = -1;

/** The session ID in a fetch request that does not use a fetch session. */
export const INVALID_SESSION_ID = 0;
/** The session epoch that a client sends to open a fetch session or a share session. */
export const INITIAL_EPOCH = 0;
/** The session epoch that a client sends to close a fetch session or a share session. */
export const FINAL_EPOCH = -1;

/** The epoch of a session's next request. It wraps around to 1, because 0 would open a new session. */
export function nextSessionEpoch(epoch: number): number {
  return epoch === 0x7fffffff ? 1 : epoch + 1;
}

// The special member epochs that a member of a consumer, share or streams group sends in a heartbeat to join or leave
// the group.
export const JOIN_GROUP_MEMBER_EPOCH = 0;
export const LEAVE_GROUP_MEMBER_EPOCH = -1;
/** Sent by a static member that leaves temporarily and keeps its assignment. */
export const LEAVE_GROUP_STATIC_MEMBER_EPOCH = -2;
