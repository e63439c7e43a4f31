/** Reads the members and offsets of the groups that this broker coordinates. */
import { KafkaError } from '../../../protocol/errors.ts';
import { partitionName, type TopicPartition } from '../../../protocol/topic-partition.ts';
import { readableAssignment, readSubscription } from '../../client/groups/consumer-protocol.ts';
import type { ListedGroup } from '../coordinator/group/requests.ts';
import { senderOf } from './collectors/clients.ts';
import type { Sources } from './collectors/collectors.ts';
import { MAX_NAME_CHARS } from './collectors/recent.ts';
import type { GroupView, MemberView, PartitionView, Start } from './evidence.ts';
import { MAX_ENTRIES, MAX_ENTRIES_READ, MAX_GROUPS, MAX_PARTITIONS } from './examination-limits.ts';

type Offsets = readonly (TopicPartition & { readonly offset: number })[];

export type Described = Pick<GroupView, 'groupId' | 'isManaged' | 'isStable' | 'members'>;

export async function describeGroups(sources: Sources): Promise<Described[]> {
  const { groups, timeBudget } = sources;
  const listed = (await groups.list().catch(unlessMoved([]))).filter(
    ({ groupId, groupType, protocolType }) =>
      groupId.length <= MAX_NAME_CHARS && groupType !== 'share' && ['consumer', 'streams', ''].includes(protocolType),
  );
  listed.sort((a, b) => Number(a.groupState === 'Empty') - Number(b.groupState === 'Empty'));
  const described: Described[] = [];
  const slices = timeBudget.slices().begin();
  let entries = 0;
  let entriesRead = 0;
  for (const each of listed.slice(0, MAX_GROUPS)) {
    if (slices.isOver) await slices.pause();
    const group = await describe(sources, each).catch(unlessMoved(null));
    if (group === null) continue;
    const size = group.members.reduce((sum, one) => sum + (one.topics?.length ?? 0) + one.partitions.length, 0);
    entriesRead += size;
    if (entriesRead > MAX_ENTRIES_READ) break;
    if (entries + size > MAX_ENTRIES) continue;
    entries += size;
    described.push(group);
  }
  return described;
}

async function describe(sources: Sources, { groupId, groupType, groupState }: ListedGroup): Promise<Described> {
  const { groups } = sources;
  const tracked = sources.collectors.members.group(groupId);
  const clientOf = (member: { memberId: string; clientId: string; clientHost: string }) =>
    tracked?.members.get(member.memberId)?.client ?? senderOf(member.clientId, member.clientHost);
  const isConnect = groupId.startsWith('connect-');

  if (groupType === 'streams' || groupState === 'Empty') {
    return {
      groupId,
      isManaged: isConnect || groupType === 'streams',
      isStable: groupState === 'Empty',
      members: [],
    };
  }

  if (groupType === 'classic') {
    const group = await groups.describe(groupId);
    const members = group.members.map((member) => ({
      memberId: member.memberId,
      client: clientOf(member),
      topics: readSubscription(member.metadata),
      partitions: readableAssignment(member.assignment),
    }));
    const isManaged = isConnect || group.protocolName === 'stream';
    return { groupId, isManaged, isStable: group.groupState === 'Stable', members };
  }

  const group = await groups.describeConsumerGroup(groupId);
  const members = group.members.map((member) => ({
    memberId: member.memberId,
    client: clientOf(member),
    topics: member.subscribedTopicRegex ? null : member.subscribedTopicNames,
    partitions: member.assignment.topicPartitions.flatMap(({ topicName: topic, partitions }) =>
      partitions.map((partition) => ({ topic, partition })),
    ),
  }));
  return { groupId, isManaged: isConnect, isStable: group.groupState === 'Stable', members };
}

export async function offsetsOf(sources: Sources, described: readonly Described[]): Promise<Map<string, Offsets>> {
  const offsets = new Map<string, Offsets>();
  const slices = sources.timeBudget.slices().begin();
  let count = 0;
  for (const { groupId } of described) {
    if (slices.isOver) await slices.pause();
    const fetched = await sources.groups.fetchOffsets(groupId, null).catch(unlessMoved(null));
    if (fetched !== null) offsets.set(groupId, fetched);
    count += fetched?.length ?? 0;
    if (count > MAX_PARTITIONS) break;
  }
  return offsets;
}

export function viewOf(
  sources: Sources,
  group: Described,
  offsetsBefore: Offsets,
  offsets: Offsets,
  logs: ReadonlyMap<string, PartitionView>,
): GroupView {
  const { members, runs } = sources.collectors;
  const committed = new Map(offsets.filter(({ offset }) => offset >= 0).map((each) => [partitionName(each), each]));
  const before = new Map(offsetsBefore.map((each) => [partitionName(each), each.offset]));

  const owners = new Map<string, MemberView>();
  const all = new Map<string, TopicPartition>();
  for (const [name, each] of committed) if (!sources.lag.isLeftOver(group.groupId, each.topic)) all.set(name, each);
  for (const member of group.members) for (const each of member.partitions) owners.set(partitionName(each), member);
  const tracked = members.group(group.groupId);
  for (const each of [...group.members.flatMap(({ partitions }) => partitions), ...(tracked?.started ?? [])]) {
    all.set(partitionName(each), each);
  }

  const { changedMs = Number.NEGATIVE_INFINITY, timeout = null, flaps = [], singleCommits = null } = tracked ?? {};
  return {
    ...group,
    partitions: Array.from(all, ([name, { topic, partition }]) => {
      const start = members.start(group.groupId, { topic, partition });
      return {
        topic,
        partition,
        committed: committed.get(name)?.offset ?? null,
        committedBefore: before.get(name) ?? null,
        owner: owners.get(name),
        start,
        freshStarts: tracked && runs.of(group.groupId, { topic, partition }),
        log: sinceReset(logs.get(name), start),
      };
    }),
    history: { memberships: [...(tracked?.members.values() ?? [])], changedMs, timeout, flaps, singleCommits },
  };
}

/** A reset of a group's offset ends the evidence of the connections that were closed before it. */
function sinceReset(log: PartitionView | undefined, start: Start | undefined): PartitionView | undefined {
  if (log === undefined || start === undefined || start.resetMs === Number.NEGATIVE_INFINITY) return log;
  return { ...log, reads: log.reads.filter(({ closedMs }) => closedMs === null || closedMs > start.resetMs) };
}

/** Handles the failure of a read from a group that has been deleted or has moved to another coordinator. */
function unlessMoved<T>(fallback: T): (failure: unknown) => T {
  return (failure) => {
    if (failure instanceof KafkaError) return fallback;
    throw failure;
  };
}
