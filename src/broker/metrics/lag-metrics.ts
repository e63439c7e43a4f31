import { gauge, type MetricFamily, type Sample } from '../../common/metrics/metric-family.ts';
import { type GroupProgress, readTopics, type TopicProgress, totalsOf } from '../lag/group-progress.ts';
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
      'samsa_consumergroup_in_use',
      'Whether a group has members, or has committed in the last ten minutes',
      consumers.map((group) => ({ labels: labelsOf(group), value: Number(group.isInUse) })),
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

function labelsOf({ groupId, isShare }: GroupProgress): Record<string, string> {
  return isShare ? { sharegroup: groupId } : { consumergroup: groupId };
}

/** A consumer that stores its offsets elsewhere would seem to lag by all that it has read. */
function judgedTopics(group: GroupProgress): TopicProgress[] {
  return readTopics(group).filter(({ partitions }) =>
    partitions.some(({ offset, isStuckAtStart }) => isStuckAtStart || !Number.isNaN(offset)),
  );
}

function* byPartition(groups: readonly GroupProgress[], field: 'offset' | 'lag'): Generator<Sample> {
  for (const group of groups) {
    const topics = field === 'offset' ? group.topics : judgedTopics(group);
    for (const { topic, partition, [field]: value } of topics.flatMap(({ partitions }) => partitions)) {
      if (!Number.isNaN(value)) yield { labels: { ...labelsOf(group), topic, partition }, value: Math.max(0, value) };
    }
  }
}

function* ages(groups: readonly GroupProgress[]): Generator<Sample> {
  for (const group of groups) {
    for (const each of judgedTopics(group)) {
      const { ageMs } = totalsOf(each);
      if (!Number.isNaN(ageMs)) yield { labels: { ...labelsOf(group), topic: each.topic }, value: ageMs / 1000 };
    }
  }
}
