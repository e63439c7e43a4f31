import { gauge, type MetricFamily, type Sample } from '../../common/metrics/metric-family.ts';
import type { ObservedParts } from './observed-parts.ts';

/**
 * kafka_exporter's metrics for topics and brokers. Its dashboards add up all targets, so each series comes from one
 * broker: an offset from the partition's leader, and the others from the live broker with the lowest ID.
 */
export function exporterMetrics({ config, metadata, replicas }: ObservedParts): MetricFamily[] {
  const { brokers, topicsByName } = metadata.image();
  const live = [...brokers.values()].filter(({ fenced }) => !fenced);
  const isFirst = Math.min(...live.map(({ id }) => id)) === config.nodeId;

  function* endOffsets(): Generator<Sample> {
    for (const { isLeader, topicPartition, log } of replicas.all()) {
      if (isLeader) yield { labels: { ...topicPartition }, value: log.highWatermark };
    }
  }

  const topics = isFirst ? [...topicsByName.values()] : [];
  return [
    gauge('kafka_brokers', 'Live brokers in the cluster', isFirst ? live.length : []),
    gauge(
      'kafka_topic_partitions',
      'Partitions of a topic',
      topics.map(({ name, partitions }) => ({ labels: { topic: name }, value: partitions.size })),
    ),
    gauge('kafka_topic_partition_current_offset', 'The high watermark of a partition', endOffsets()),
  ];
}
