import { gauge, type MetricFamily, type Sample } from '../../common/metrics/metric-family.ts';
import { type GroupLag, type TopicLag, totalsOf } from '../lag/lag-meter.ts';
import type { ObservedParts } from './observed-parts.ts';

/** The lag of the groups that this broker coordinates, in all partitions. An unknown value has no sample. */
export async function lagMetrics({ groups, lag }: Pick<ObservedParts, 'groups' | 'lag'>): Promise<MetricFamily[]> {
  const measured = await lag.measure((await groups.list()).map(({ groupId }) => groupId));
  const consumers = measured.filter(({ isShare }) => !isShare);
  const shares = measured.filter(({ isShare }) => isShare);

  return [
    gauge(
      'kafka_consumergroup_members',
      'Members of a group',
      consumers.map((group) => ({ labels: labelsOf(group), value: group.members })),
    ),
    gauge(
      'kafka_consumergroup_current_offset',
      'The offset that a group has committed',
      byPartition(consumers, 'offset'),
    ),
    gauge(
      'kafka_consumergroup_lag',
      'Records between a group’s committed offset and the high watermark',
      byPartition(consumers, 'lag'),
    ),
    gauge(
      'kafka_consumergroup_lag_seconds',
      'The age of the oldest record in a topic that a group has not committed',
      ages(consumers),
    ),
    gauge(
      'kafka_sharegroup_lag',
      'Records in a partition that a share group has not completed',
      byPartition(shares, 'lag'),
    ),
    gauge(
      'kafka_sharegroup_lag_seconds',
      'The age of the oldest record in a topic that a share group has not completed',
      ages(shares),
    ),
  ];
}

function labelsOf({ groupId, isShare }: GroupLag): Record<string, string> {
  return isShare ? { sharegroup: groupId } : { consumergroup: groupId };
}

/** A consumer that never commits would seem to lag by the whole topic, so only topics with an offset count. */
function startedTopics({ topics }: GroupLag): TopicLag[] {
  return topics.filter(({ partitions }) => partitions.some(({ offset }) => !Number.isNaN(offset)));
}

function* byPartition(groups: readonly GroupLag[], field: 'offset' | 'lag'): Generator<Sample> {
  for (const group of groups) {
    for (const { topic, partition, [field]: value } of startedTopics(group).flatMap(({ partitions }) => partitions)) {
      if (!Number.isNaN(value)) yield { labels: { ...labelsOf(group), topic, partition }, value: Math.max(0, value) };
    }
  }
}

function* ages(groups: readonly GroupLag[]): Generator<Sample> {
  for (const group of groups) {
    for (const each of startedTopics(group)) {
      const { ageMs } = totalsOf(each);
      if (!Number.isNaN(ageMs)) yield { labels: { ...labelsOf(group), topic: each.topic }, value: ageMs / 1000 };
    }
  }
}
