/** How far the replicas on this broker are behind their leaders, and what replication costs. */
import { counter, gauge, type MetricFamily, type Sample } from '../../../common/metrics/metric-family.ts';
import type { ObservedParts } from './observed-parts.ts';

export async function replicationMetrics({
  replicas,
  slices,
}: Pick<ObservedParts, 'replicas' | 'slices'>): Promise<MetricFamily[]> {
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
    gauge(
      'kafka_server_replicafetchermanager_maxlag',
      'The records that the slowest follower on this broker does not have yet',
      [{ labels: { clientid: 'Replica' }, value: maxLag }],
    ),
    gauge('kafka_server_fetcherlagmetrics_consumerlag', 'The records that a follower does not have yet', lags),
    counter('kafka_server_replicamanager_isrshrinks_total', 'Followers left the ISR', isrCounts.shrinks),
    counter('kafka_server_replicamanager_isrexpands_total', 'Followers joined the ISR', isrCounts.expands),
    counter(
      'kafka_server_replicamanager_failedisrupdates_total',
      'The controller refused a change of the ISR',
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
