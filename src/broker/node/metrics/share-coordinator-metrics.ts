import { gauge, type MetricFamily, type Sample } from '../../../common/metrics/metric-family.ts';
import { UNINITIALIZED } from '../../coordinator/share/persister.ts';
import type { ObservedParts } from './observed-parts.ts';

/**
 * Metrics for the __share_group_state partitions that this broker has loaded. Lag is reported for partitions with a
 * replica on this broker.
 */
export async function shareCoordinatorMetrics({
  shareStates,
  shareWriteTimes,
  metadata,
  replicas,
}: Pick<ObservedParts, 'shareStates' | 'shareWriteTimes' | 'metadata' | 'replicas'>): Promise<MetricFamily[]> {
  const shards = await shareStates.summary();
  const pruned = shards.filter(({ logStartOffset }) => logStartOffset > 0);
  const { topicsById } = metadata.image();
  const startOffsets: Sample[] = [];
  const lags: Sample[] = [];
  for (const { key, state } of shards.flatMap(({ states }) => states)) {
    const { startOffset, deliveryCompleteCount } = state;
    const topic = topicsById.get(key.topicId)?.name;
    if (topic === undefined || startOffset === UNINITIALIZED) continue;
    const labels = { sharegroup: key.groupId, topic, partition: key.partition };
    startOffsets.push({ labels, value: startOffset });
    const log = replicas.find(topic, key.partition)?.log;
    if (log === undefined || deliveryCompleteCount === UNINITIALIZED) continue;
    lags.push({ labels, value: Math.max(0, log.highWatermark - startOffset - deliveryCompleteCount) });
  }
  return [
    gauge(
      'kafka_sharegroup_start_offset',
      'The share-partition start offset: the group has completed all earlier records',
      startOffsets,
    ),
    gauge('kafka_sharegroup_lag', 'Records of a partition that a share group has not finished', lags),
    gauge(
      'kafka_server_share_coordinator_metrics_num_partitions',
      'Loaded partitions of __share_group_state',
      shards.length,
    ),
    gauge(
      'samsa_coordinator_share_partitions',
      'Share partitions whose state this broker stores',
      shards.reduce((sum, { states }) => sum + states.length, 0),
    ),
    {
      name: 'kafka_server_share_coordinator_metrics_write_latency',
      help: 'Milliseconds to commit a share partition state update',
      type: 'histogram',
      samples: shareWriteTimes.samples(),
    },
    gauge(
      'kafka_server_share_coordinator_metrics_last_pruned_offset',
      'The offset up to which a __share_group_state partition has been pruned',
      pruned.map(({ partition, logStartOffset }) => ({ labels: { partition }, value: logStartOffset })),
    ),
  ];
}
