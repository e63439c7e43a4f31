import { gauge, type MetricFamily } from '../../../common/metrics/metric-family.ts';
import type { ObservedParts } from './observed-parts.ts';

/**
 * The number of delayed requests. Produce and DeleteRecords wait for followers. Rebalance is Kafka's name (up to 3.9)
 * for members waiting on their group.
 */
export async function purgatoryMetrics({
  parked,
  groups,
}: Pick<ObservedParts, 'parked' | 'groups'>): Promise<MetricFamily[]> {
  const sizes = { ...parked.sizes, Rebalance: await groups.countWaiting() };
  return [
    gauge(
      'kafka_server_delayedoperationpurgatory_purgatorysize',
      'Delayed operations waiting in the purgatory',
      Object.entries(sizes).map(([delayedoperation, value]) => ({ labels: { delayedoperation }, value })),
    ),
  ];
}
