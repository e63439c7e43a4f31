/**
 * The tagged fields (KIP-482) that Samsa adds to Kafka's messages, and that Apache Kafka ignores. Kafka's own tags count
 * up from 0. A tag is unique within its struct, and is never reused.
 */
export const TAGS = {
  // Fetch
  isLeaderDurable: 10_000,
  previousLeaderEpoch: 10_001,
  // OffsetFetch
  renewsOffsets: 10_000,
  // DeleteTopics
  isForced: 10_000,
  // Envelope
  clientListener: 10_000,
  metadataOffset: 10_000,
  // BrokerHeartbeat
  unreachableBrokers: 10_000,
  logEnds: 10_001,
  missingHeads: 10_002,
  // ShareFetch
  prefetchRecords: 10_000,
  // ShareAcknowledge
  errorMessage: 10_000,
  isUnused: 10_001,
  retry: 10_002,
  retryErrorCode: 10_000,
  retryErrorMessage: 10_001,
  // DescribeShareGroupOffsets
  asksLeader: 10_000,
  asksStates: 10_001,
  deliveries: 10_000,
  deletedJobs: 10_002,
  isConfigured: 10_000,
  // ListGroups and ListTransactions
  asksCoverage: 10_000,
  coverage: 10_000,
  isUnfiltered: 10_001,
  // DescribeDelayedMessages
  retryTopic: 10_000,
  retries: 10_000,
  // ReadTrace
  fetchers: 10_000,
  // ReadEvidence
  stuckAt: 10_000,
  schemaUses: 10_000,
  schemaIdsNotFound: 10_001,
  offsetResets: 10_000,
  // DescribeLag
  trend: 10_000,
  catchUpMs: 10_001,
  isRead: 10_002,
  isLeftOver: 10_002,
  // FindNextRecords
  searchStart: 10_000,
  retainedOffset: 10_001,
  isCutShort: 10_002,
  // PartitionRecord
  formerReplicas: 10_000,
  // BrokerRegistrationChangeRecord
  hasDroppedFormerLogs: 10_000,
  // PartitionRecord
  lossEpoch: 10_001,
  // ReadShareGroupState, in which 10,001 is retired
  awaitedEpoch: 10_002,
  // PartitionChangeRecord
  isLossless: 10_000,
  // OffsetCommitValue, ShareSnapshotValue and ShareUpdateValue
  seenEpoch: 10_000,
  // The state batches of share groups
  isMoving: 10_000,
} as const;

export const FIRST_SAMSA_TAG = 10_000;
