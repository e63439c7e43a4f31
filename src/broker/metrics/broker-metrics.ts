/**
 * Collects the metrics of a running node on demand. Broker metrics use the same names as the Prometheus JMX exporter
 * for Kafka, and consumer lag metrics use the same names as kafka_exporter.
 */

import packageJson from '../../../package.json' with { type: 'json' };
import { ConfigResourceType } from '../../../protocol/constants.ts';
import { LAST_BACKUP } from '../../common/config/backup-keys.ts';
import { gauge, type MetricFamily } from '../../common/metrics/metric-family.ts';

import { clientPushMetrics } from './client-push-metrics.ts';
import { clusterMetrics, quorumMetrics } from './cluster-metrics.ts';
import { exporterMetrics } from './exporter-metrics.ts';
import { findingMetrics } from './finding-metrics.ts';
import { groupMetrics } from './group-metrics.ts';
import { lagMetrics } from './lag-metrics.ts';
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
  return [
    gauge('samsa_build_info', 'The version of Samsa', [{ labels: { version: packageJson.version }, value: 1 }]),
    ...networkMetrics(parts),
    ...(await clusterMetrics(parts)),
    ...quorumMetrics(parts),
    ...quotaMetrics(parts),
    ...parts.limits.metrics(),
    ...(await diskMetrics(parts)),
  ];
}

/** A disk of unknown size has no samples, nor has a failed one: `kafka_log_logmanager_logdirectoryoffline` reports it. */
async function diskMetrics({ config, fs, diskStalls }: ObservedNode): Promise<MetricFamily[]> {
  const directories = [...new Set([...config.logDirs, config.metadataLogDir])];
  const spaces = await Promise.allSettled(directories.map((directory) => fs.space(directory)));
  const samples = (field: 'totalBytes' | 'usableBytes') =>
    spaces.flatMap((space, at) =>
      space.status === 'fulfilled' && space.value[field] >= 0
        ? [{ labels: { logdirectory: directories[at]! }, value: space.value[field] }]
        : [],
    );
  return [
    gauge('samsa_disk_total_bytes', 'Size of the disk of a log directory', samples('totalBytes')),
    gauge('samsa_disk_usable_bytes', 'Free space on the disk of a log directory', samples('usableBytes')),
    gauge(
      'samsa_disk_stalled',
      'Whether the disk of a log directory has completed no write or flush for broker.session.timeout.ms',
      directories.map((path) => ({
        labels: { logdirectory: path },
        value: Number(diskStalls.directories.includes(path)),
      })),
    ),
  ];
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
    ...exporterMetrics(parts),
    ...(await replicationMetrics(parts)),
    ...logMetrics(parts),
    ...tierMetrics(parts),
    ...backupMetrics(parts),
    ...mirrorMetrics(parts),
    ...(await producerMetrics(parts)),
    ...(await shareMetrics(parts)),
    ...(await groupMetrics(parts)),
    ...(await lagMetrics(parts)),
    ...(await transactionMetrics(parts)),
    ...(await shareCoordinatorMetrics(parts)),
    ...schedulerMetrics(parts),
    ...findingMetrics(parts),
    ...(await clientPushMetrics(parts)),
  ];
}

/** Returns the backup metrics, or an empty list if the cluster has never been backed up. */
function backupMetrics({ clock, metadata }: ObservedParts): MetricFamily[] {
  const timeMs = Number(metadata.image().configs(ConfigResourceType.BROKER, '').get(LAST_BACKUP) ?? -1);
  if (timeMs < 0) return [];
  return [
    gauge('samsa_backup_age_seconds', 'Time since the last complete backup', Math.max(0, clock.now() - timeMs) / 1000),
  ];
}
