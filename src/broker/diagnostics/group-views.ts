import { KafkaError } from '../../../protocol/errors.ts';
import { partitionName, type TopicPartition } from '../../../protocol/topic-partition.ts';
import { readableAssignment, readSubscription } from '../../client/groups/consumer-protocol.ts';
import type { ListedGroup } from '../coordinator/group/requests.ts';
import { senderOf } from './collectors/clients.ts';
import type { Collectors } from './collectors/collectors.ts';
import { MAX_NAME_CHARS } from './collectors/recent.ts';
import type { GroupView, MemberView, PartitionView } from './evidence.ts';
import { MAX_ENTRIES, MAX_ENTRIES_READ, MAX_GROUPS, MAX_PARTITIONS } from './examination-limits.ts';
import type { DiagnosticsPorts } from './ports.ts';

type Offsets = readonly (TopicPartition & { readonly offset: number })[];

export type Described = Pick<GroupView, 'groupId' | 'isManaged' | 'isStable' | 'members'>;

/** Reads the members and offsets of the groups that this broker coordinates. */
export class GroupViews {
  readonly #ports: DiagnosticsPorts;
  readonly #collectors: Collectors;

  constructor(ports: DiagnosticsPorts, collectors: Collectors) {
    this.#ports = ports;
    this.#collectors = collectors;
  }

  async describeAll(): Promise<Described[]> {
    const { groups, timeBudget } = this.#ports;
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
      const group = await this.#describe(each).catch(unlessMoved(null));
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

  async #describe({ groupId, groupType, groupState }: ListedGroup): Promise<Described> {
    const { groups } = this.#ports;
    const tracked = this.#collectors.members.group(groupId);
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

  async offsetsOf(described: readonly Described[]): Promise<Map<string, Offsets>> {
    const offsets = new Map<string, Offsets>();
    const slices = this.#ports.timeBudget.slices().begin();
    let count = 0;
    for (const { groupId } of described) {
      if (slices.isOver) await slices.pause();
      const fetched = await this.#ports.groups.fetchOffsets(groupId, null).catch(unlessMoved(null));
      if (fetched !== null) offsets.set(groupId, fetched);
      count += fetched?.length ?? 0;
      if (count > MAX_PARTITIONS) break;
    }
    return offsets;
  }

  /** Leaves out the groups whose offsets were not read. */
  viewsOf(
    described: readonly Described[],
    offsetsBefore: ReadonlyMap<string, Offsets>,
    offsetsAfter: ReadonlyMap<string, Offsets>,
    logs: ReadonlyMap<string, PartitionView>,
  ): GroupView[] {
    const views: GroupView[] = [];
    for (const group of described) {
      const before = offsetsBefore.get(group.groupId) ?? [];
      const after = offsetsAfter.get(group.groupId);
      if (after !== undefined) views.push(this.#viewOf(group, before, after, logs));
    }
    return views;
  }

  #viewOf(
    group: Described,
    offsetsBefore: Offsets,
    offsets: Offsets,
    logs: ReadonlyMap<string, PartitionView>,
  ): GroupView {
    const { members } = this.#collectors;
    const committed = new Map(offsets.filter(({ offset }) => offset >= 0).map((each) => [partitionName(each), each]));
    const before = new Map(offsetsBefore.map((each) => [partitionName(each), each.offset]));

    const owners = new Map<string, MemberView>();
    const all = new Map<string, TopicPartition>(committed);
    for (const member of group.members) for (const each of member.partitions) owners.set(partitionName(each), member);
    const tracked = members.group(group.groupId);
    for (const each of [...group.members.flatMap(({ partitions }) => partitions), ...(tracked?.started ?? [])]) {
      all.set(partitionName(each), each);
    }

    const { changedMs = Number.NEGATIVE_INFINITY, timeout = null, flaps = [], singleCommits = null } = tracked ?? {};
    return {
      ...group,
      partitions: Array.from(all, ([name, { topic, partition }]) => ({
        topic,
        partition,
        committed: committed.get(name)?.offset ?? null,
        committedBefore: before.get(name) ?? null,
        owner: owners.get(name),
        start: members.start(group.groupId, { topic, partition }),
        log: logs.get(name),
      })),
      history: { memberships: [...(tracked?.members.values() ?? [])], changedMs, timeout, flaps, singleCommits },
    };
  }
}

/** Handles the failure of a read from a group that has been deleted or has moved to another coordinator. */
function unlessMoved<T>(fallback: T): (failure: unknown) => T {
  return (failure) => {
    if (failure instanceof KafkaError) return fallback;
    throw failure;
  };
}
