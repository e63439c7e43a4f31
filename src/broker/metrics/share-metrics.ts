import { counter, gauge, type MetricFamily, type Sample } from '../../common/metrics/metric-family.ts';
import { UNINITIALIZED } from '../coordinator/share/persister.ts';
import type { SharePartition } from '../share/share-partition.ts';
import { isAcquirable, RecordState, type Run } from '../share/window.ts';
import type { ObservedParts } from './observed-parts.ts';

/**
 * Metric label values, indexed by `AcknowledgeType`. The Gap type has no label, because Kafka does not count those
 * acknowledgements.
 */
const ACKNOWLEDGE_TYPES = [undefined, 'Accept', 'Release', 'Reject', 'Renew'];

type Family = readonly [make: typeof gauge, name: string, help: string, read: (of: SharePartition) => number];

const counting =
  (isCounted: (run: Run) => boolean) =>
  ({ window }: SharePartition): number =>
    window.count(isCounted);

const OF_PARTITIONS: readonly Family[] = [
  [
    gauge,
    'kafka_server_sharepartitionmetrics_inflightmessagecount',
    'Number of offsets between the first record that is not yet completed and the last record delivered',
    ({ window }) => window.size,
  ],
  [
    gauge,
    'kafka_server_sharepartitionmetrics_inflightbatchcount',
    'Ranges of in-flight records with the same state',
    ({ window }) => window.runs.length,
  ],
  [
    counter,
    'kafka_server_sharepartitionmetrics_acquisitionlocktimeout_total',
    'Records whose lock has expired',
    ({ expiredLocks }) => expiredLocks,
  ],
  [
    gauge,
    'kafka_server_sharepartitionmetrics_redeliverydelayedrecordcount',
    'Records waiting for their redelivery delay to elapse',
    counting((run) => run.deliveryState === RecordState.AVAILABLE && !isAcquirable(run)),
  ],
  [
    gauge,
    'samsa_share_acquired_records',
    'Records currently acquired by a member',
    counting(({ deliveryState }) => deliveryState === RecordState.ACQUIRED),
  ],
  [
    gauge,
    'samsa_share_archiving_records',
    'Records waiting for their dead letter to be written',
    counting(({ deliveryState }) => deliveryState === RecordState.ARCHIVING),
  ],
];

const DEAD_LETTER_COUNTERS = [
  ['deadletterqueuerecordcount', 'Records that were written to the dead-letter topic', 'records'],
  ['deadletterqueuetotalproducerequests', 'Produce requests sent to the dead-letter topic', 'requests'],
  ['deadletterqueuefailedproducerequests', 'Failed produce requests to the dead-letter topic', 'failedRequests'],
] as const;

/** Metrics for the share partitions that this broker leads. A group's series disappear when its last session closes. */
export async function shareMetrics({
  shares,
  slices,
}: Pick<ObservedParts, 'shares' | 'slices'>): Promise<MetricFamily[]> {
  const { sessions, ports } = shares;
  const { acknowledged, loads, loadMs, evictions, expiredFetches } = ports.stats;
  const groups = [...shares.groups];

  const samples = OF_PARTITIONS.map((): Sample[] => []);
  let blocked = 0;
  for (const share of groups.flatMap(({ partitions }) => [...partitions.values()])) {
    if (share.deadLetterProblem !== undefined) blocked++;
    const { topic, partition } = share.partition.topicPartition;
    const labels = { group: share.group.id, topic, partition };
    for (const [place, [, , , read]] of OF_PARTITIONS.entries()) samples[place]!.push({ labels, value: read(share) });
    if (slices.isOver) await slices.pause();
  }

  return [
    gauge('kafka_server_sharesessioncache_sharesessionscount', 'Share sessions', sessions.usage.used),
    gauge('kafka_server_sharesessioncache_sharepartitionscount', 'Partitions in share sessions', sessions.partitions),
    counter(
      'kafka_server_sharesessioncache_sharesessionevictions_total',
      'Share sessions evicted because their connection closed',
      evictions,
    ),
    counter(
      'kafka_server_delayedsharefetchmetrics_expires_total',
      'Delayed share fetches that expired',
      expiredFetches,
    ),
    gauge(
      'samsa_share_blocked_dead_letter_partitions',
      'Share partitions whose failed records wait, because the dead-letter topic is missing or rejects them',
      blocked,
    ),
    counter(
      'kafka_server_sharegroupmetrics_recordacknowledgements_total',
      'Records that members of share groups have acknowledged, by type',
      ACKNOWLEDGE_TYPES.flatMap((acktype, type) =>
        acktype ? [{ labels: { acktype }, value: acknowledged[type]! }] : [],
      ),
    ),
    {
      name: 'kafka_server_sharegroupmetrics_partitionloadtimems',
      help: 'Milliseconds to load share partition state',
      type: 'summary',
      samples: [
        { suffix: '_sum', value: loadMs },
        { suffix: '_count', value: loads },
      ],
    },
    ...OF_PARTITIONS.map(([make, name, help], place) => make(name, help, samples[place]!)),
    ...DEAD_LETTER_COUNTERS.map(([name, help, field]) =>
      counter(
        `kafka_server_sharegroupmetrics_${name}_total`,
        help,
        groups.map(({ id, deadLetters }) => ({ labels: { group: id }, value: deadLetters[field] })),
      ),
    ),
  ];
}

/** Metrics for the __share_group_state partitions that this broker has loaded. */
export async function shareCoordinatorMetrics({
  shareStates,
  shareWriteTimes,
  metadata,
}: ObservedParts): Promise<MetricFamily[]> {
  const shards = await shareStates.summary();
  const pruned = shards.filter(({ logStartOffset }) => logStartOffset > 0);
  const { topicsById } = metadata.image();

  const startOffsets: Sample[] = [];
  for (const { key, state } of shards.flatMap(({ states }) => states)) {
    const { startOffset } = state;
    const topic = topicsById.get(key.topicId)?.name;
    if (topic === undefined || startOffset === UNINITIALIZED) continue;

    const labels = { sharegroup: key.groupId, topic, partition: key.partition };
    startOffsets.push({ labels, value: startOffset });
  }

  return [
    gauge(
      'kafka_sharegroup_start_offset',
      'The share-partition start offset: the group has completed all earlier records',
      startOffsets,
    ),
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
