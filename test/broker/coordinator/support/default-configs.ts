import type { GroupCoordinatorConfig, GroupNumber } from '../../../../src/broker/coordinator/group/config.ts';
import type { TransactionCoordinatorConfig } from '../../../../src/broker/coordinator/transaction/config.ts';

const DEFAULT_GROUP_NUMBERS: Readonly<Record<GroupNumber, number>> = {
  'consumer.assignment.interval.ms': 0,
  'consumer.heartbeat.interval.ms': 5_000,
  'consumer.session.timeout.ms': 45_000,
  'share.assignment.interval.ms': 0,
  'share.heartbeat.interval.ms': 5_000,
  'share.session.timeout.ms': 45_000,
  'streams.acceptable.recovery.lag': 10_000,
  'streams.assignment.interval.ms': 0,
  'streams.heartbeat.interval.ms': 5_000,
  'streams.initial.rebalance.delay.ms': 0,
  'streams.num.standby.replicas': 0,
  'streams.session.timeout.ms': 45_000,
  'streams.task.offset.interval.ms': 60_000,
};

/**
 * Kafka's default group coordinator config, except that neither the initial rebalance nor later assignments are
 * delayed.
 */
export const DEFAULT_GROUP_COORDINATOR_CONFIG: GroupCoordinatorConfig = {
  groupMinSessionTimeoutMs: 6_000,
  groupMaxSessionTimeoutMs: 1_800_000,
  groupMaxSize: 2_147_483_647,
  groupInitialRebalanceDelayMs: 0,
  groupCoordinatorAppendLingerMs: -1,
  offsetMetadataMaxBytes: 4096,
  offsetsRetentionMs: 7 * 24 * 60 * 60 * 1000,
  offsetsRetentionCheckIntervalMs: 600_000,
  offsetsCommitTimeoutMs: 5_000,
  offsetsLoadBufferSize: 5 * 1024 * 1024,
  compression: 'none',
  consumerAssignors: ['uniform', 'range'],
  groupConsumerMaxSize: 2_147_483_647,
  consumerMigrationPolicy: 'bidirectional',
  groupConsumerRegexRefreshIntervalMs: 600_000,
  groupShareMaxSize: 200,
  groupStreamsMaxSize: 2_147_483_647,
  rackAwareTags: () => [],
  groupNumber: (_groupId, name) => DEFAULT_GROUP_NUMBERS[name],
};

/** Kafka's default transaction coordinator config. */
export const DEFAULT_TRANSACTION_COORDINATOR_CONFIG: TransactionCoordinatorConfig = {
  transactionMaxTimeoutMs: 900_000,
  transactionalIdExpirationMs: 7 * 24 * 60 * 60 * 1000,
  transactionAbortTimedOutTransactionCleanupIntervalMs: 10_000,
  transactionRemoveExpiredTransactionCleanupIntervalMs: 3_600_000,
  addPartitionsToTxnRetryBackoffMaxMs: 100,
  transactionTwoPhaseCommitEnable: false,
  transactionStateLogLoadBufferSize: 5 * 1024 * 1024,
};
