import { counter, gauge, type MetricFamily } from '../../common/metrics/metric-family.ts';
import type { ObservedParts } from './observed-parts.ts';

/**
 * Returns metrics for the transactions that this broker coordinates, and for the requests that it sends to transaction
 * coordinators to verify transactional writes.
 */
export async function transactionMetrics({ transactions, verifications }: ObservedParts): Promise<MetricFamily[]> {
  const { ids, longestOpenMs } = await transactions.summary();
  return [
    gauge(
      'samsa_coordinator_transactional_ids',
      'Transactional IDs, by state',
      Array.from(ids, ([state, value]) => ({ labels: { state }, value })),
    ),
    gauge(
      'samsa_coordinator_longest_transaction_seconds',
      'Age of the oldest open transaction, which blocks read_committed consumers',
      longestOpenMs / 1000,
    ),
    counter(
      'kafka_server_addpartitionstotxnmanager_verificationfailurerate_count',
      'Partitions that a transaction could not write to, because verification by its coordinator failed or timed out',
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
