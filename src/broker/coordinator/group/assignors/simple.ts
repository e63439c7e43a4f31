/**
 * The share group assignor (Kafka's `SimpleAssignor`). Each partition goes to one member, or to several if members
 * outnumber partitions. Members get roughly equal numbers of partitions.
 */
import type { Job } from '../../../../common/platform/workers/executor.ts';
import type { GroupAssignment, GroupSpec } from './assignor.ts';

export interface ShareGroupSpec extends Pick<GroupSpec, 'members' | 'isHomogeneous'> {
  /** The partitions whose share state is initialized, by topic ID. Only these are assignable. */
  readonly partitions: ReadonlyMap<string, readonly number[]>;
}

interface Partition {
  readonly topicId: string;
  readonly number: number;
  readonly members: Set<Member>;
}

interface Member {
  readonly id: string;
  readonly partitions: Set<Partition>;
}

/** A set of partitions that are balanced as a unit, together with the members that subscribe to them. */
interface Pool {
  readonly partitions: readonly Partition[];
  readonly members: readonly Member[];
}

export const simpleAssignor: Job<ShareGroupSpec, GroupAssignment> = {
  name: 'simple',
  *run(group) {
    const targets = new Map(Array.from(group.members.keys(), (id) => [id, new Map<string, number[]>()]));
    for (const topicIds of poolsOf(group)) {
      const pool = yield* createPool(group, topicIds);
      yield* balance(pool);
      for (const { topicId, number, members } of pool.partitions) {
        yield;
        for (const { id } of members) {
          const numbers = targets.get(id)!.get(topicId);
          if (numbers === undefined) targets.get(id)!.set(topicId, [number]);
          else numbers.push(number);
        }
      }
    }
    return targets;
  },
};

/**
 * Groups the topics into pools that are balanced independently. If all members subscribe to the same topics, there is a
 * single pool. Otherwise, each topic forms its own pool.
 */
function poolsOf({ members, isHomogeneous }: ShareGroupSpec): Iterable<readonly string[]> {
  if (isHomogeneous) return Array.from(members.values(), ({ topicIds }) => [...topicIds]).slice(0, 1);
  const subscribed = new Set<string>();
  for (const { topicIds } of members.values()) for (const id of topicIds) subscribed.add(id);
  return Array.from(subscribed, (id) => [id]);
}

function* createPool(group: ShareGroupSpec, topicIds: readonly string[]): Generator<undefined, Pool> {
  const topics = topicIds.map((topicId) => {
    const numbers = group.partitions.get(topicId) ?? [];
    return new Map(numbers.map((number): [number, Partition] => [number, { topicId, number, members: new Set() }]));
  });
  const members: Member[] = [];
  for (const [id, { topicIds: subscribed, assignment }] of group.members) {
    yield;
    if (!topicIds.some((topicId) => subscribed.has(topicId))) continue;
    const member: Member = { id, partitions: new Set() };
    members.push(member);
    for (const [index, topicId] of topicIds.entries()) {
      for (const number of assignment.get(topicId) ?? []) {
        const partition = topics[index]!.get(number);
        if (partition !== undefined) assign(partition, member);
      }
    }
  }
  return { partitions: topics.flatMap((topic) => [...topic.values()]), members };
}

function* balance({ partitions, members }: Pool): Generator<undefined, void> {
  if (partitions.length === 0) return;

  /** The number of members that should share each partition. */
  const sharing = Math.ceil(members.length / partitions.length);
  const total = sharing * partitions.length;
  const quotas = members.map((member, index) => ({
    member,
    quota: Math.ceil((total * (index + 1)) / members.length) - Math.ceil((total * index) / members.length),
  }));

  // When a member is over its quota, first take away the partitions that are shared by too many members.
  for (const minSharing of [sharing, 0]) {
    for (const { member, quota } of quotas) {
      yield;
      for (const partition of member.partitions) {
        if (member.partitions.size > quota && partition.members.size > minSharing) revoke(partition, member);
      }
    }
  }

  for (const partition of partitions) {
    yield;
    for (const member of partition.members) if (partition.members.size > sharing) revoke(partition, member);
  }

  const unfilled = new Set(quotas);
  for (const partition of partitions) {
    yield;
    let tries = unfilled.size;
    for (const entry of unfilled) {
      if (partition.members.size === sharing || tries-- === 0) break;
      // Members still under their quota move to the back of the queue.
      unfilled.delete(entry);
      const { member, quota } = entry;
      if (member.partitions.size < quota) assign(partition, member);
      if (member.partitions.size < quota) unfilled.add(entry);
    }
  }
}

function assign(partition: Partition, member: Member): void {
  partition.members.add(member);
  member.partitions.add(partition);
}

function revoke(partition: Partition, member: Member): void {
  partition.members.delete(member);
  member.partitions.delete(partition);
}
