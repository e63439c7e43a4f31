import { counter, gauge, type MetricFamily, type Sample } from '../../common/metrics/metric-family.ts';
import { partitionsOf } from '../health/data-safety.ts';
import { partitionFaults } from '../health/partition-faults.ts';
import type { ObservedParts } from './observed-parts.ts';

/** Metrics for this broker's logs. */
export function logMetrics({ logs, expiryClock, scrub, repair, replicas }: ObservedParts): MetricFamily[] {
  const directories = logs.directories();

  function* each(field: 'sizeInBytes' | 'segmentCount' | 'logStartOffset' | 'logEndOffset'): Generator<Sample> {
    for (const log of logs.all()) {
      const { topic, partition } = log.topicPartition;
      yield { labels: { topic, partition }, value: log[field] };
    }
  }

  return [
    gauge('kafka_log_log_size', 'Size of a partition log in bytes', each('sizeInBytes')),
    gauge('kafka_log_log_numlogsegments', 'Number of segments in a partition log', each('segmentCount')),
    gauge('kafka_log_log_logstartoffset', 'The log start offset of a partition', each('logStartOffset')),
    gauge('kafka_log_log_logendoffset', 'The log end offset of a partition', each('logEndOffset')),
    gauge(
      'kafka_log_logmanager_offlinelogdirectorycount',
      'Log directories whose disk has failed',
      directories.filter(({ isOffline }) => isOffline).length,
    ),
    gauge(
      'kafka_log_logmanager_logdirectoryoffline',
      'Whether a log directory is offline',
      directories.map(({ path, isOffline }) => ({ labels: { logdirectory: path }, value: Number(isOffline) })),
    ),
    gauge(
      'samsa_unavailable_partitions',
      'Partitions with a replica on this broker that is offline or damaged, or has no leader',
      partitionFaults({ replicas, repair }).length,
    ),
    gauge(
      'samsa_log_partitions_with_lost_records',
      'Partitions with salvage files of truncated records that may have been acknowledged',
      partitionsOf(logs.lostFiles()).length,
    ),
    gauge(
      'samsa_clock_jump_seconds',
      'Size of a recent jump of the system clock, in either direction. Reported for samsa.clock.jump.grace.ms after the jump, and 0 at other times',
      Math.abs(expiryClock.jump?.aheadMs ?? 0) / 1000,
    ),
    gauge(
      'samsa_log_open_files',
      'Number of open log files. samsa.log.max.open.files limits how many files of older segments stay open',
      logs.openFiles,
    ),
    counter('samsa_log_scrubbed_bytes_total', 'Bytes that the background scrub has verified', scrub.scrubbedBytes),
    gauge('samsa_log_corrupt_segments', 'Corrupt segments for which no intact copy was found', repair.corruptSegments),
    counter(
      'samsa_log_repairs_total',
      'Corrupt ranges of segments that were restored from another copy',
      repair.repairs,
    ),
  ];
}

/**
 * As in Kafka, a transaction counts as late once it has been open for this much longer than the maximum transaction
 * timeout.
 */
const LATE_MS = 5 * 60_000;

/** Metrics for the producers and open transactions in this broker's logs. */
export async function producerMetrics({ replicas, config, clock, slices }: ObservedParts): Promise<MetricFamily[]> {
  const lateBeforeMs = clock.now() - config.transactionMaxTimeoutMs - LATE_MS;
  const counts = { late: 0, producers: 0 };
  for (const { isLeader, log } of replicas.all()) {
    counts.producers += log.producers.size;
    const oldestMs = log.producers.oldestTransactionTimestamp();
    if (isLeader && oldestMs !== undefined && oldestMs > 0 && oldestMs < lateBeforeMs) counts.late++;
    if (slices.isOver) await slices.pause();
  }
  return [
    gauge(
      'kafka_server_replicamanager_partitionswithlatetransactionscount',
      'Partitions led by this broker with a transaction that has been open for longer than its coordinator allows',
      counts.late,
    ),
    gauge(
      'kafka_server_replicamanager_produceridcount',
      'Producer IDs tracked by the logs on this broker',
      counts.producers,
    ),
  ];
}
