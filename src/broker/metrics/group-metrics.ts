import { counter, gauge, type MetricFamily } from '../../common/metrics/metric-family.ts';
import type { ObservedParts } from './observed-parts.ts';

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

/** Metrics for the groups that this broker coordinates. */
export async function groupMetrics({ groups }: ObservedParts): Promise<MetricFamily[]> {
  const listed = await groups.list();
  const byState = Map.groupBy(listed, ({ groupType, groupState }) => `${groupType} ${groupState}`);
  const count = (type: string, state?: string): number =>
    listed.filter(({ groupType, groupState }) => groupType === type && (state ?? groupState) === groupState).length;
  const { committedOffsets, expiredOffsets, deletedOffsets, rebalances } = groups.counts;

  return [
    gauge(
      'kafka_coordinator_group_groups',
      'Groups, by type and state',
      Array.from(byState.values(), (same) => ({
        labels: { type: same[0]!.groupType, state: same[0]!.groupState },
        value: same.length,
      })),
    ),
    gauge('kafka_coordinator_group_groupmetadatamanager_numgroups', 'Classic groups', count('classic')),
    ...CLASSIC_STATES.map((state) =>
      gauge(
        `kafka_coordinator_group_groupmetadatamanager_numgroups${state.toLowerCase()}`,
        `Classic groups in state ${state}`,
        count('classic', state),
      ),
    ),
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
    counter(
      'samsa_group_rebalances_total',
      'Rebalances of a group since this broker became its coordinator',
      (await groups.rebalanceTotals()).map(({ groupId, total }) => ({
        labels: { consumergroup: groupId },
        value: total,
      })),
    ),
    gauge(
      'kafka_coordinator_group_offsets',
      'Number of committed group offsets currently stored',
      groups.usage('offsets').used,
    ),
  ];
}
