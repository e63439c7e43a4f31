import { counter, gauge, type MetricFamily } from '../../../common/metrics/metric-family.ts';
import type { ObservedParts } from './observed-parts.ts';

/** Transactions that this broker coordinates, and its questions to coordinators about writes of transactions. */
export async function transactionMetrics({
  transactions,
  verifications,
}: Pick<ObservedParts, 'transactions' | 'verifications'>): Promise<MetricFamily[]> {
  const { ids, longestOpenMs } = await transactions.summary();
  return [
    gauge(
      'samsa_coordinator_transactional_ids',
      'Transactional ids, by state',
      Array.from(ids, ([state, value]) => ({ labels: { state }, value })),
    ),
    gauge(
      'samsa_coordinator_longest_transaction_seconds',
      'How long the oldest open transaction keeps consumers with read_committed waiting',
      longestOpenMs / 1000,
    ),
    counter(
      'kafka_server_addpartitionstotxnmanager_verificationfailurerate_count',
      'Partitions that a transaction could not write to, because its coordinator refused or did not answer',
      verifications.failures,
    ),
    {
      name: 'kafka_server_addpartitionstotxnmanager_verificationtimems',
      help: 'Milliseconds until a coordinator has confirmed that partitions belong to a transaction',
      type: 'histogram',
      samples: verifications.times.samples(),
    },
  ];
}
