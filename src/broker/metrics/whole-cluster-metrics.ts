/** What kafka_exporter reports about a whole cluster, so that its dashboards work with one scrape target (ADR 0025). */
import { NO_LEADER } from '../../../protocol/constants.ts';
import { gauge, type MetricFamily, type Sample } from '../../common/metrics/metric-family.ts';
import { enforcedMinIsr } from '../metadata/control/topic-configs.ts';
import type { PartitionRegistration } from '../metadata/image/image.ts';
import { MIN_ISR } from '../metadata/min-isr.ts';
import { sizeMetrics } from './exporter-metrics.ts';
import { joinedShares, type ShareSources } from './metric-share.ts';

const SUMMED: ReadonlySet<string> = new Set(['kafka_consumergroup_current_offset', 'kafka_consumergroup_lag']);

export async function wholeClusterMetrics(sources: ShareSources): Promise<MetricFamily[]> {
  const { families, missing } = await joinedShares(sources);
  return [
    gauge(
      'samsa_scrape_missing_brokers',
      'Live brokers whose offsets and groups are missing from this scrape',
      missing,
    ),
    ...sizeMetrics(sources.metadata.image()),
    ...replicaMetrics(sources),
    ...families.flatMap((family) => (SUMMED.has(family.name) ? [family, sumByTopic(family)] : family)),
  ];
}

function replicaMetrics({ config, metadata }: ShareSources): MetricFamily[] {
  const image = metadata.image();
  function* byPartition(
    read: (partition: PartitionRegistration, topic: string) => number | boolean,
  ): Generator<Sample> {
    for (const { name: topic, partitions } of image.topicsByName.values()) {
      for (const each of partitions.values()) {
        yield { labels: { topic, partition: each.partition }, value: Number(read(each, topic)) };
      }
    }
  }
  const aboveMinIsr = (partition: PartitionRegistration, topic: string): number => {
    const { leader, replicas, isr } = partition;
    return isr.length - enforcedMinIsr(image, config, topic, partition, leader === NO_LEADER ? replicas : [leader]);
  };

  return [
    gauge(
      'kafka_topic_partition_leader',
      'The ID of a partition’s leader, or -1',
      byPartition(({ leader }) => leader),
    ),
    gauge(
      'kafka_topic_partition_leader_is_preferred',
      'Whether a partition is led by its first replica',
      byPartition(({ leader, replicas }) => leader === replicas[0]),
    ),
    gauge(
      'kafka_topic_partition_replicas',
      'Replicas of a partition',
      byPartition(({ replicas }) => replicas.length),
    ),
    gauge(
      'kafka_topic_partition_in_sync_replica',
      'In-sync replicas of a partition',
      byPartition(({ isr }) => isr.length),
    ),
    gauge(
      'kafka_topic_partition_under_replicated_partition',
      'Whether a partition has a replica that is not in sync',
      byPartition(({ isr, replicas }) => isr.length < replicas.length),
    ),
    gauge(
      'kafka_cluster_partition_atminisr',
      `Whether a partition has exactly as many in-sync replicas as ${MIN_ISR}`,
      byPartition((partition, topic) => aboveMinIsr(partition, topic) === 0),
    ),
    gauge(
      'kafka_cluster_partition_underminisr',
      `Whether a partition has fewer in-sync replicas than ${MIN_ISR}`,
      byPartition((partition, topic) => aboveMinIsr(partition, topic) < 0),
    ),
  ];
}

function sumByTopic({ name, samples }: MetricFamily): MetricFamily {
  function* sums(): Generator<Sample> {
    // A group has one coordinator, which reports the partitions of a topic one after the other.
    let sum: { labels: { consumergroup: string; topic: string }; value: number } | undefined;
    for (const { labels: { consumergroup = '', topic = '' } = {}, value } of samples) {
      if (sum?.labels.consumergroup !== consumergroup || sum.labels.topic !== topic) {
        if (sum !== undefined) yield sum;
        sum = { labels: { consumergroup: String(consumergroup), topic: String(topic) }, value: 0 };
      }
      sum.value += value;
    }
    if (sum !== undefined) yield sum;
  }

  return gauge(`${name}_sum`, `The sum of ${name} over the partitions of a topic`, sums());
}
