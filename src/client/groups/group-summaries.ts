import { KafkaError } from '../../../protocol/errors.ts';
import type { TopicPartition } from '../../../protocol/topic-partition.ts';
import type { Cluster } from '../cluster.ts';
import type { BrokerLink } from '../connection/connection-pool.ts';
import { listOffsetsOnce } from '../consume/offsets.ts';
import { shareOffsetsOfGroups } from '../share/share-offsets.ts';
import { type CommittedOffset, offsetsOfGroups } from './committed-offsets.ts';
import { describeGroups, type Member } from './descriptions.ts';
import { consumerLags, type ListedGroup, listGroupsForDisplay } from './groups.ts';
import { LAG_ONLY, type Progress, totalProgress } from './outlook.ts';
import { progressAt } from './progress.ts';

export interface GroupSummary extends ListedGroup, Progress {
  /**
   * The number of members. Null if the group cannot be described, either because its type is not supported or because
   * the user lacks permission.
   */
  readonly members: number | null;
}

/**
 * Returns all groups with their member counts and lag. Sends only a few requests per broker, regardless of the number
 * of groups.
 * @param topic if given, only groups that consume this topic are returned, and only their lag on this topic is counted
 */
export function summarizeGroups(cluster: Cluster, topic?: string): Promise<GroupSummary[]> {
  // Retry the whole operation, in case a coordinator has become unavailable.
  return cluster.retrying(() => summarizeOnce(cluster, topic));
}

async function summarizeOnce(cluster: Cluster, topic: string | undefined): Promise<GroupSummary[]> {
  const listed = await listGroupsForDisplay(cluster);
  const members = new Map<string, readonly Member[]>();
  const committed = new Map<string, readonly CommittedOffset[]>();
  const lags = new Map<string, readonly (Partial<Progress> & Pick<Progress, 'lag'>)[]>();
  const isWanted = (each: Pick<TopicPartition, 'topic'>): boolean => topic === undefined || each.topic === topic;

  const ask = async (coordinator: number): Promise<void> => {
    const link = await cluster.broker(coordinator);
    const groups = listed.filter((each) => each.coordinator === coordinator);
    const sampled = await progressAt(cluster, coordinator);
    for (const [groupId, all] of sampled ?? []) lags.set(groupId, all.filter(isWanted));

    // Apache Kafka's coordinators report only offsets.
    const ids = (isShare: boolean): string[] =>
      (sampled === null ? groups : [])
        .filter(({ type }) => (type === 'share') === isShare)
        .map(({ groupId }) => groupId);
    const [described, offsets, ofShares] = await Promise.all([
      membersOf(link, groups),
      offsetsOfGroups(link, ids(false)),
      shareOffsetsOfGroups(link, ids(true)),
    ]);

    for (const [groupId, all] of described) members.set(groupId, all);
    for (const [groupId, all] of offsets) committed.set(groupId, all.filter(isWanted));
    for (const [groupId, all] of ofShares) lags.set(groupId, all.filter(isWanted));
  };
  await Promise.all([...new Set(listed.map(({ coordinator }) => coordinator))].map(ask));

  const consumers = listed.filter(({ groupId }) => committed.has(groupId));
  const progress = consumers.map(({ groupId }) => ({
    committed: committed.get(groupId)!,
    members: (members.get(groupId) ?? []).map((member) => ({
      ...member,
      partitions: member.partitions.filter(isWanted),
    })),
  }));
  const ofConsumers = await consumerLags(
    cluster,
    progress,
    async (partitions, timestamp) => (await listOffsetsOnce(cluster, partitions, timestamp)).found,
  );
  for (const [at, { groupId }] of consumers.entries()) lags.set(groupId, ofConsumers[at]!);

  return listed
    .filter(({ groupId }) => topic === undefined || (lags.get(groupId) ?? []).length > 0)
    .map((group) => ({
      ...group,
      members: members.get(group.groupId)?.length ?? null,
      ...totalProgress((lags.get(group.groupId) ?? []).map((each) => ({ ...LAG_ONLY, ...each }))),
    }));
}

/** Members by group ID, for the groups that the broker can describe. */
async function membersOf(
  link: BrokerLink,
  groups: readonly ListedGroup[],
): Promise<ReadonlyMap<string, readonly Member[]>> {
  const members = new Map<string, readonly Member[]>();
  for (const type of new Set(groups.map((each) => each.type))) {
    const groupIds = groups.filter((each) => each.type === type).map(({ groupId }) => groupId);
    for (const found of await describeGroups(link, type, groupIds)) {
      if (!(found instanceof KafkaError)) members.set(found.groupId, found.members);
    }
  }
  return members;
}
