import { gauge, type MetricFamily } from '../../../common/metrics/metric-family.ts';
import type { ObservedParts } from './observed-parts.ts';

/**
 * The number of waiting requests. Produce and DeleteRecords wait for followers. Rebalance is Kafka's name (until 3.9) for
 * members that wait for their group.
 */
export async function purgatoryMetrics({
  parked,
  groups,
}: Pick<ObservedParts, 'parked' | 'groups'>): Promise<MetricFamily[]> {
  const sizes = { ...parked.sizes, Rebalance: await groups.countWaiting() };
  return [
    gauge(
      'kafka_server_delayedoperationpurgatory_purgatorysize',
      'Requests that wait for something to happen',
      Object.entries(sizes).map(([delayedoperation, value]) => ({ labels: { delayedoperation }, value })),
    ),
  ];
}
