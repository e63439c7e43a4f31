/** Metrics for the lag of this broker's follower replicas, for ISR changes, and for throttled replication traffic. */
import { counter, gauge, type MetricFamily, type Sample } from '../../common/metrics/metric-family.ts';
import type { ObservedParts } from './observed-parts.ts';

export async function replicationMetrics({ replicas, slices }: ObservedParts): Promise<MetricFamily[]> {
  const lags: Sample[] = [];
  let maxLag = 0;
  for (const { topicPartition, follower, leaderId } of replicas.all()) {
    if (follower !== undefined) {
      maxLag = Math.max(maxLag, follower.lag);
      lags.push({ labels: { ...topicPartition, leader: leaderId }, value: follower.lag });
    }
    if (slices.isOver) await slices.pause();
  }

  const { isrCounts, throttles } = replicas;
  return [
    gauge('kafka_server_replicafetchermanager_maxlag', 'The maximum lag of the followers on this broker, in records', [
      { labels: { clientid: 'Replica' }, value: maxLag },
    ]),
    gauge('kafka_server_fetcherlagmetrics_consumerlag', 'The lag of a follower, in records', lags),
    counter('kafka_server_replicamanager_isrshrinks_total', 'ISR shrinks', isrCounts.shrinks),
    counter('kafka_server_replicamanager_isrexpands_total', 'ISR expansions', isrCounts.expands),
    counter(
      'kafka_server_replicamanager_failedisrupdates_total',
      'ISR updates rejected by the controller',
      isrCounts.refused,
    ),
    gauge(
      'kafka_server_leaderreplication_byte_rate',
      'Bytes per second that were sent from throttled replicas',
      throttles.leader.bytesPerSecond,
    ),
    gauge(
      'kafka_server_followerreplication_byte_rate',
      'Bytes per second that were copied to throttled replicas',
      throttles.follower.bytesPerSecond,
    ),
  ];
}

/**
 * Metrics for the number of delayed requests in each purgatory. Produce and DeleteRecords requests are delayed while
 * they wait for followers. The Rebalance purgatory, named as in Kafka 3.9 and earlier, counts members that are waiting
 * for a group rebalance.
 */
export async function purgatoryMetrics({ parked, groups }: ObservedParts): Promise<MetricFamily[]> {
  const sizes = { ...parked.sizes, Rebalance: await groups.countWaiting() };
  return [
    gauge(
      'kafka_server_delayedoperationpurgatory_purgatorysize',
      'Delayed operations waiting in the purgatory',
      Object.entries(sizes).map(([delayedoperation, value]) => ({ labels: { delayedoperation }, value })),
    ),
  ];
}
