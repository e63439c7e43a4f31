import { counter, gauge, type MetricFamily, type Sample } from '../../common/metrics/metric-family.ts';
import type { GroupCounts } from '../coordinator/group/group-counts.ts';
import type { ListedGroup } from '../coordinator/group/requests.ts';
import type { MetadataImage } from '../metadata/image/image.ts';
import type { ObservedParts } from './observed-parts.ts';

interface Committed {
  readonly consumergroup: string;
  readonly topic: string;
  readonly partition: number;
  readonly offset: number;
}

const CLASSIC_STATES = ['PreparingRebalance', 'CompletingRebalance', 'Stable', 'Dead', 'Empty'] as const;
/** The group states for which Kafka exports a metric, by group type. */
const STATES = {
  consumer: ['Empty', 'Assigning', 'Reconciling', 'Stable', 'Dead'],
  share: ['Empty', 'Stable', 'Dead'],
  streams: ['Empty', 'NotReady', 'Assigning', 'Reconciling', 'Stable', 'Dead'],
} as const;
const NEW_TYPES = ['consumer', 'share', 'streams'] as const;
/** The metric name prefix for Kafka's `kafka.server:type=group-coordinator-metrics` MBean. */
const COORDINATOR = 'kafka_server_group_coordinator_metrics';

/** Metrics for the groups that this broker coordinates. Lag is reported only for partitions with a local replica. */
export async function groupMetrics({
  groups,
  metadata,
  replicas,
  slices,
}: Pick<ObservedParts, 'groups' | 'metadata' | 'replicas' | 'slices'>): Promise<MetricFamily[]> {
  const listed = await groups.list();
  const byState = new Map<string, number>();
  for (const { groupType, groupState } of listed) {
    const key = `${groupType}\n${groupState}`;
    byState.set(key, (byState.get(key) ?? 0) + 1);
  }

  const ofGroups: Committed[][] = [];
  for (const { groupId } of listed) {
    const offsets = await groups.fetchOffsets(groupId, null);
    ofGroups.push(
      offsets.map(({ topic, partition, offset }) => ({ consumergroup: groupId, topic, partition, offset })),
    );
    if (slices.isOver) await slices.pause();
  }

  const committed = ofGroups.flat();
  const classic = listed.filter(({ groupType }) => groupType === 'classic');
  return [
    gauge(
      'kafka_coordinator_group_groups',
      'Groups, by type and state',
      [...byState].map(([key, value]) => {
        const [type = '', state = ''] = key.split('\n');
        return { labels: { type, state }, value };
      }),
    ),
    gauge('kafka_coordinator_group_groupmetadatamanager_numgroups', 'Classic groups', classic.length),
    ...CLASSIC_STATES.map((state) =>
      gauge(
        `kafka_coordinator_group_groupmetadatamanager_numgroups${state.toLowerCase()}`,
        `Classic groups in state ${state}`,
        classic.filter(({ groupState }) => groupState === state).length,
      ),
    ),
    ...groupCounts(listed),
    ...activity(groups.counts),
    gauge('kafka_coordinator_group_offsets', 'Number of committed group offsets currently stored', committed.length),
    gauge('kafka_consumergroup_current_offset', 'The offset that a group has committed', offsets(committed)),
    gauge(
      'kafka_consumergroup_lag',
      'Records between a group’s committed offset and the high watermark',
      lags(ofGroups, metadata.image(), replicas),
    ),
  ];
}

function groupCounts(listed: readonly ListedGroup[]): MetricFamily[] {
  const count = (type: string, state?: string): number =>
    listed.filter(({ groupType, groupState }) => groupType === type && (state ?? groupState) === groupState).length;
  return [
    gauge(
      `${COORDINATOR}_group_count`,
      'Groups, by protocol',
      ['classic', ...NEW_TYPES].map((protocol) => ({ labels: { protocol }, value: count(protocol) })),
    ),
    ...NEW_TYPES.map((type) =>
      gauge(
        `${COORDINATOR}_${type}_group_count`,
        `Groups of the ${type} protocol, by state`,
        STATES[type].map((state) => ({ labels: { state }, value: count(type, state) })),
      ),
    ),
  ];
}

function activity({ committedOffsets, expiredOffsets, deletedOffsets, rebalances }: GroupCounts): MetricFamily[] {
  return [
    counter(`${COORDINATOR}_offset_commit_count`, 'Total number of offsets committed', committedOffsets),
    counter(`${COORDINATOR}_offset_expiration_count`, 'Offsets that have expired', expiredOffsets),
    counter(`${COORDINATOR}_offset_deletion_count`, 'Offsets that were deleted', deletedOffsets),
    counter(`${COORDINATOR}_group_completed_rebalance_count`, 'Rebalances of classic groups', rebalances.classic),
    ...NEW_TYPES.map((type) =>
      counter(
        `${COORDINATOR}_${type}_group_rebalance_count`,
        `Rebalances (epoch bumps) of ${type} groups`,
        rebalances[type],
      ),
    ),
  ];
}

function* offsets(committed: readonly Committed[]): Generator<Sample> {
  for (const { offset, ...labels } of committed) yield { labels, value: offset };
}

/**
 * For a partition without a committed offset, lag is measured from the log start offset, so that topic totals include
 * the full backlog.
 */
function* lags(
  ofGroups: readonly (readonly Committed[])[],
  image: MetadataImage,
  replicas: ObservedParts['replicas'],
): Generator<Sample> {
  for (const committed of ofGroups) {
    const byTopic = new Map<string, Map<number, number>>();
    for (const { topic, partition, offset } of committed) {
      byTopic.set(topic, (byTopic.get(topic) ?? new Map()).set(partition, offset));
    }
    for (const [topic, offsets] of byTopic) {
      for (const partition of image.topicsByName.get(topic)?.partitions.keys() ?? []) {
        const log = replicas.find(topic, partition)?.log;
        if (log === undefined) continue;
        const labels = { consumergroup: committed[0]!.consumergroup, topic, partition };
        yield { labels, value: Math.max(0, log.highWatermark - (offsets.get(partition) ?? log.logStartOffset)) };
      }
    }
  }
}
