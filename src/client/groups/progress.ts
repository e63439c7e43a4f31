/** Reads a group's lag, age and rates from its coordinator (ADR 0391). Apache Kafka provides only the lag. */
import { nanToNull } from '../../../protocol/samsa/schema/define.ts';
import { DESCRIBE_LAG } from '../../../protocol/samsa/schema/describe-lag.ts';
import { comparePartitions, partitionName } from '../../../protocol/topic-partition.ts';
import type { Cluster } from '../cluster.ts';
import { sendIfSupported } from '../samsa/send.ts';
import { type Group, type Lag, lagsOf } from './groups.ts';
import { type LeftOverTopic, leftOverTopics } from './left-over.ts';
import { LAG_ONLY, type Progress, TRENDS, totalProgress } from './outlook.ts';

export type PartitionProgress = Lag & Progress;

export interface GroupProgress extends Progress {
  /** False if the coordinator does not sample its groups, so that it never reports an age or a rate. */
  readonly isSampled: boolean;
  /** The partitions that the group reads. */
  readonly partitions: readonly PartitionProgress[];
  readonly leftOver: readonly LeftOverTopic[];
  /** The last hour, oldest first. */
  readonly history: readonly (Progress & { readonly timeMs: number })[];
}

export async function progressOf(cluster: Cluster, group: Group, withHistory = false): Promise<GroupProgress> {
  const { groupId, type, members } = group;
  const described = await cluster.retrying(async () => {
    const { nodeId } = await cluster.findCoordinator(groupId);
    const response = await sendIfSupported(cluster, nodeId, DESCRIBE_LAG, { groupId, withHistory });
    return response && (response.groups[0] ?? { topics: [], history: [] });
  });
  if (described === null) {
    const partitions = (await lagsOf(cluster, group)).map((each) => ({ ...each, ...LAG_ONLY }));
    return { ...totalProgress(partitions), isSampled: false, partitions, leftOver: [], history: [] };
  }

  // The members of a share group do not own their partitions.
  const owners = new Map(
    type === 'share' ? [] : members.flatMap((member) => member.partitions.map((each) => [partitionName(each), member])),
  );
  const partitionsOf = (topics: typeof described.topics): PartitionProgress[] =>
    topics
      .flatMap(({ topic, partitions }) => partitions.filter(({ isRead }) => isRead).map((each) => ({ topic, ...each })))
      .map(({ topic, partition, offset, end, ...figures }) => {
        const member = owners.get(partitionName({ topic, partition }));
        return { topic, partition, offset: nanToNull(offset), end: nanToNull(end), ...fromWire(figures), member };
      })
      .sort(comparePartitions);
  const read = described.topics.filter(({ isLeftOver }) => !isLeftOver);
  const left = described.topics.filter(({ isLeftOver }) => isLeftOver);
  return {
    ...totalProgress(read.map(fromWire)),
    isSampled: true,
    partitions: partitionsOf(read),
    leftOver: leftOverTopics(
      groupId,
      partitionsOf(left).filter(({ offset }) => offset !== null),
    ),
    history: described.history.map((sample) => ({ timeMs: sample.timeMs, ...fromWire(sample) })),
  };
}

/** The progress of a coordinator's groups in each topic that they read, or null if it does not sample them. */
export async function progressAt(cluster: Cluster, coordinator: number) {
  const response = await sendIfSupported(cluster, coordinator, DESCRIBE_LAG, { groupId: null });
  const entries = response?.groups.map(({ groupId, topics }) => {
    const read = topics.filter(({ isLeftOver }) => !isLeftOver);
    return [groupId, read.map((each) => ({ topic: each.topic, ...fromWire(each) }))] as const;
  });
  return entries === undefined ? null : new Map(entries);
}

interface Figures extends Record<'lag' | 'ageMs' | 'inPerSecond' | 'outPerSecond', number> {
  readonly trend?: string;
  readonly catchUpMs?: number;
}

function fromWire({ lag, ageMs, inPerSecond, outPerSecond, catchUpMs = Number.NaN, ...rest }: Figures): Progress {
  const trend = TRENDS.find((each) => each === rest.trend);
  return {
    ...(trend && { outlook: { trend, catchUpMs } }),
    lag: nanToNull(lag),
    ageMs: nanToNull(Math.round(ageMs)),
    inPerSecond: rounded(inPerSecond),
    outPerSecond: rounded(outPerSecond),
  };
}

function rounded(rate: number): number | null {
  return nanToNull(Math.round(rate * 1000) / 1000);
}
