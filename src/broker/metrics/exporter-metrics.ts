import { gauge, type MetricFamily, type Sample } from '../../common/metrics/metric-family.ts';
import type { MetadataImage } from '../metadata/image/image.ts';
import type { ObservedParts } from './observed-parts.ts';

/**
 * This broker's part of kafka_exporter's metrics for topics and brokers. Queries add up all targets, so each series comes
 * from one broker: an offset from the partition's leader, and the others from the live broker with the lowest ID.
 */
export function exporterMetrics(parts: ObservedParts): MetricFamily[] {
  const image = parts.metadata.image();
  const live = [...image.brokers.values()].filter(({ fenced }) => !fenced);
  const isFirst = Math.min(...live.map(({ id }) => id)) === parts.config.nodeId;
  const sizes = sizeMetrics(image).map((family) => (isFirst ? family : { ...family, samples: [] }));
  return [...sizes, endOffsetMetric(parts)];
}

export function sizeMetrics({ brokers, topicsByName }: MetadataImage): MetricFamily[] {
  function* partitionCounts(): Generator<Sample> {
    for (const { name, partitions } of topicsByName.values()) yield { labels: { topic: name }, value: partitions.size };
  }

  const live = [...brokers.values()].filter(({ fenced }) => !fenced);
  return [
    gauge('kafka_brokers', 'Live brokers in the cluster', live.length),
    gauge('kafka_topic_partitions', 'Partitions of a topic', partitionCounts()),
  ];
}

export function endOffsetMetric({ replicas }: Pick<ObservedParts, 'replicas'>): MetricFamily {
  function* endOffsets(): Generator<Sample> {
    for (const { isLeader, topicPartition, log } of replicas.all()) {
      if (isLeader) yield { labels: { ...topicPartition }, value: log.highWatermark };
    }
  }

  return gauge('kafka_topic_partition_current_offset', 'The high watermark of a partition', endOffsets());
}
