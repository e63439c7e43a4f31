import type { BrokerConfig } from '../../config/broker-config.ts';

export type TransactionCoordinatorConfig = Pick<
  BrokerConfig,
  | 'transactionMaxTimeoutMs'
  | 'transactionalIdExpirationMs'
  | 'transactionAbortTimedOutTransactionCleanupIntervalMs'
  | 'transactionRemoveExpiredTransactionCleanupIntervalMs'
  | 'addPartitionsToTxnRetryBackoffMaxMs'
  | 'transactionTwoPhaseCommitEnable'
  | 'transactionStateLogLoadBufferSize'
>;
