import { ErrorCode, type ErrorName, errorName, KafkaError } from '../../../protocol/errors.ts';
import { ADD_PARTITIONS_TO_TXN } from '../../../protocol/schema/24-add-partitions-to-txn.ts';
import { byTopic, partitionName } from '../../../protocol/topic-partition.ts';
import { unlessAborted } from '../../common/async/unless-aborted.ts';
import { partitionForKey } from '../../common/collections/java-hash.ts';
import { TRANSACTION_STATE_TOPIC } from '../../common/config/system-topics.ts';
import { TimeHistogram } from '../../common/metrics/time-histogram.ts';
import { TransactionVerifier, type VerificationRequest } from '../log/admission/transaction-verifier.ts';
import { TransactionalWrites } from '../log/admission/transactional-writes.ts';
import type { MetadataImage } from '../metadata/image/image.ts';
import type { BrokerPorts } from '../ports.ts';
import type { BrokerClient } from './broker-client.ts';

/** Statistics on verification requests, for Kafka's `AddPartitionsToTxnManager` metrics. */
export class VerificationStats {
  /** The number of partitions for which transaction verification failed. */
  failures = 0;
  readonly times = new TimeHistogram();
}

/**
 * Sets up the check that lets a transactional batch be appended only after its transaction coordinator has verified it.
 */
export function openTransactionalWrites(
  { config, view, clock }: Pick<BrokerPorts, 'config' | 'view' | 'clock'>,
  image: () => MetadataImage,
  brokerClient: BrokerClient,
  stats: VerificationStats,
  stopping: AbortSignal,
): TransactionalWrites {
  const verifier = new TransactionVerifier({
    clock,
    retryBackoffMs: config.addPartitionsToTxnRetryBackoffMs,
    retryMaxMs: config.addPartitionsToTxnRetryBackoffMaxMs,
    coordinatorOf: (transactionalId) => coordinatorOf(transactionalId, image()),
    async ask(brokerId, request) {
      const startedMs = clock.monotonic();
      try {
        const errors = await unlessAborted(ask(brokerClient, brokerId, request), stopping);
        stats.failures += errors.filter((error) => error !== 'NONE').length;
        return errors;
      } catch (failure) {
        const isUnsupported = failure instanceof KafkaError && failure.error === 'UNSUPPORTED_VERSION';
        if (!isUnsupported) stats.failures += request.partitions.length;
        throw failure;
      } finally {
        stats.times.took(clock.monotonic() - startedMs);
      }
    },
  });

  const isVerificationEnabled = (): boolean => view.current().transactionPartitionVerificationEnable;
  return new TransactionalWrites({ clock, verifier, isVerificationEnabled });
}

function coordinatorOf(transactionalId: string, { topicsByName, brokers }: MetadataImage): number | undefined {
  const partitions = topicsByName.get(TRANSACTION_STATE_TOPIC)?.partitions;
  const leader = partitions?.get(partitionForKey(transactionalId, partitions.size))?.leader;
  return leader !== undefined && brokers.get(leader)?.fenced === false ? leader : undefined;
}

async function ask(
  brokerClient: BrokerClient,
  brokerId: number,
  { partitions, mayAdd, ...producer }: VerificationRequest,
): Promise<ErrorName[]> {
  const topics = byTopic(partitions).map(([name, indexes]) => ({ name, partitions: indexes }));
  const request = { transactions: [{ ...producer, verifyOnly: !mayAdd, topics }] };
  const { errorCode, resultsByTransaction } = await brokerClient.send(brokerId, ADD_PARTITIONS_TO_TXN, request);
  if (errorCode !== ErrorCode.NONE) throw new KafkaError(errorName(errorCode), 'the coordinator rejected the request');
  const codes = new Map<string, number>();
  for (const { name, resultsByPartition } of resultsByTransaction[0]?.topicResults ?? []) {
    for (const { partitionIndex, partitionErrorCode } of resultsByPartition) {
      codes.set(partitionName({ topic: name, partition: partitionIndex }), partitionErrorCode);
    }
  }
  return partitions.map((each) => errorName(codes.get(partitionName(each)) ?? ErrorCode.NONE));
}
