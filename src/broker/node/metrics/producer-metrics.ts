import { gauge, type MetricFamily } from '../../../common/metrics/metric-family.ts';
import type { ObservedParts } from './observed-parts.ts';

/** As in Kafka, a transaction is late once its coordinator should have aborted it this long ago. */
const LATE_MS = 5 * 60_000;

/** Producers and open transactions in the logs of this broker. */
export async function producerMetrics({
  replicas,
  config,
  clock,
  slices,
}: Pick<ObservedParts, 'replicas' | 'config' | 'clock' | 'slices'>): Promise<MetricFamily[]> {
  const lateBeforeMs = clock.now() - config.transactionMaxTimeoutMs - LATE_MS;
  const counts = { late: 0, producers: 0 };
  for (const { isLeader, log } of replicas.all()) {
    counts.producers += log.producers.size;
    const oldestMs = log.producers.oldestTransactionTimestamp();
    if (isLeader && oldestMs !== undefined && oldestMs > 0 && oldestMs < lateBeforeMs) counts.late++;
    if (slices.isOver) await slices.pause();
  }
  return [
    gauge(
      'kafka_server_replicamanager_partitionswithlatetransactionscount',
      'Partitions led by this broker with a transaction that has been open for longer than its coordinator allows',
      counts.late,
    ),
    gauge(
      'kafka_server_replicamanager_produceridcount',
      'Producer IDs tracked by the logs on this broker',
      counts.producers,
    ),
  ];
}
