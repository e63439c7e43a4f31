import { counter, gauge, type MetricFamily } from '../../common/metrics/metric-family.ts';
import type { TierStatus } from '../tier/partitions/tiered-partition.ts';
import type { TierCounts } from '../tier/ports.ts';
import type { ObservedParts } from './observed-parts.ts';

type Table<Of> = readonly (readonly [name: string, field: keyof Of, help: string])[];

const PREFIX = 'kafka_server_brokertopicmetrics_';

const COUNTERS: Table<TierCounts> = [
  ['remotecopyrequests', 'copyRequests', 'Attempts to copy a segment to remote storage'],
  ['remotecopyerrors', 'copyErrors', 'Failed attempts to copy a segment to remote storage'],
  ['remotecopybytes', 'copyBytes', 'Bytes copied to remote storage'],
  ['remotefetchrequests', 'fetchRequests', 'Reads from remote storage'],
  ['remotefetcherrors', 'fetchErrors', 'Failed reads from remote storage'],
  ['remotefetchbytes', 'fetchBytes', 'Bytes read from remote storage or its cache'],
  ['remotedeleterequests', 'deleteRequests', 'Attempts to delete a remote segment'],
  ['remotedeleteerrors', 'deleteErrors', 'Failed attempts to delete a remote segment'],
  [
    'buildremotelogauxstaterequests',
    'buildStateRequests',
    'Attempts by followers to build their state from remote storage',
  ],
  [
    'buildremotelogauxstateerrors',
    'buildStateErrors',
    'Failed attempts by followers to build their state from remote storage',
  ],
];

const GAUGES: Table<TierStatus> = [
  ['remotelogsizebytes', 'remoteBytes', 'Bytes in remote storage for the partitions that this broker leads'],
  ['remotelogmetadatacount', 'remoteSegments', 'Segments in remote storage for the partitions that this broker leads'],
  ['remotecopylagbytes', 'copyLagBytes', 'Bytes of sealed segments that are not in remote storage yet'],
  ['remotecopylagsegments', 'copyLagSegments', 'Sealed segments that are not in remote storage yet'],
  ['remotedeletelagbytes', 'deleteLagBytes', 'Bytes in remote storage awaiting deletion'],
  ['remotedeletelagsegments', 'deleteLagSegments', 'Remote segments awaiting deletion'],
];

/** Tiered storage metrics, by topic. Empty if the broker has no remote storage. */
export function tierMetrics({ tier }: ObservedParts): MetricFamily[] {
  if (tier === null) return [];

  const rows = Array.from(tier.partitions, (each) => ({
    topic: each.remote.id.topic,
    values: { ...each.remote.counts, ...each.status() },
  }));
  const byTopic = (field: keyof TierCounts | keyof TierStatus) => {
    const sums = new Map<string, number>();
    for (const { topic, values } of rows) sums.set(topic, (sums.get(topic) ?? 0) + values[field]);
    return Array.from(sums, ([topic, value]) => ({ labels: { topic }, value }));
  };

  const { downloadedBytes, hits, misses } = tier.cacheStats;
  return [
    ...COUNTERS.map(([name, field, help]) => counter(`${PREFIX}${name}_total`, help, byTopic(field))),
    ...GAUGES.map(([name, field, help]) => gauge(`${PREFIX}${name}`, help, byTopic(field))),
    gauge(
      'samsa_remote_failing_partitions',
      'Partitions for which remote storage operations have been failing for at least a minute',
      tier.failing().length,
    ),
    gauge('samsa_remote_running_reads', 'In-flight reads from remote storage', tier.runningReads),
    counter('samsa_remote_downloaded_bytes_total', 'Bytes downloaded from remote storage', downloadedBytes),
    counter('samsa_remote_cache_hits_total', 'Blocks of remote segments that were in the cache', hits),
    counter(
      'samsa_remote_cache_misses_total',
      'Remote segment blocks that were not in the cache, so that the reader had to wait for the download',
      misses,
    ),
  ];
}
