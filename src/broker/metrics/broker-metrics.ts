/**
 * Collects the metrics of a running node on demand. Broker metrics use the same names as the Prometheus JMX exporter
 * for Kafka, and consumer lag metrics use the same names as kafka_exporter.
 */

import { ConfigResourceType } from '../../../protocol/constants.ts';
import { LAST_BACKUP } from '../../common/config/backup-keys.ts';
import { gauge, type MetricFamily } from '../../common/metrics/metric-family.ts';

import { clientPushMetrics } from './client-push-metrics.ts';
import { clusterMetrics, quorumMetrics } from './cluster-metrics.ts';
import { findingMetrics } from './finding-metrics.ts';
import { groupMetrics } from './group-metrics.ts';
import { logMetrics, producerMetrics } from './log-metrics.ts';
import { mirrorMetrics } from './mirror-metrics.ts';
import { networkMetrics, quotaMetrics } from './network-metrics.ts';
import type { ObservedNode, ObservedParts } from './observed-parts.ts';
import { purgatoryMetrics, replicationMetrics } from './replication-metrics.ts';
import { schedulerMetrics } from './scheduler-metrics.ts';
import { shareCoordinatorMetrics, shareMetrics } from './share-metrics.ts';
import { tierMetrics } from './tier-metrics.ts';
import { topicMetrics } from './topic-metrics.ts';
import { transactionMetrics } from './transaction-metrics.ts';

/** The metrics common to all node roles. The first call enables request timing. */
export async function nodeMetrics(parts: ObservedNode): Promise<MetricFamily[]> {
  parts.stats.beginTiming();
  return [...networkMetrics(parts), ...(await clusterMetrics(parts)), ...quorumMetrics(parts), ...quotaMetrics(parts)];
}

export async function brokerMetrics(parts: ObservedParts): Promise<MetricFamily[]> {
  return [
    ...(await nodeMetrics(parts)),
    gauge('samsa_network_fetched_bytes', 'Bytes that fetches have read but not sent yet', parts.fetchMemory.heldBytes),
    gauge(
      'kafka_server_fetchsessioncache_numincrementalfetchsessions',
      'Incremental fetch sessions',
      parts.fetchSessions.size,
    ),
    ...(await purgatoryMetrics(parts)),
    ...(await topicMetrics(parts)),
    ...(await replicationMetrics(parts)),
    ...logMetrics(parts),
    ...tierMetrics(parts),
    ...backupMetrics(parts),
    ...mirrorMetrics(parts),
    ...(await producerMetrics(parts)),
    ...(await shareMetrics(parts)),
    ...(await groupMetrics(parts)),
    ...(await transactionMetrics(parts)),
    ...(await shareCoordinatorMetrics(parts)),
    ...schedulerMetrics(parts),
    ...findingMetrics(parts),
    ...(await clientPushMetrics(parts)),
  ];
}

/** Returns the backup metrics, or an empty list if the cluster has never been backed up. */
function backupMetrics({ clock, metadata }: Pick<ObservedParts, 'clock' | 'metadata'>): MetricFamily[] {
  const timeMs = Number(metadata.image().configs(ConfigResourceType.BROKER, '').get(LAST_BACKUP) ?? -1);
  if (timeMs < 0) return [];
  return [
    gauge('samsa_backup_age_seconds', 'Time since the last complete backup', Math.max(0, clock.now() - timeMs) / 1000),
  ];
}
