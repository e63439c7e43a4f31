/**
 * The `uniform` assignor for groups whose members subscribe to different topics. Keeps existing assignments, gives
 * unassigned partitions to the least loaded subscribers, and then rebalances topic by topic until the balance cannot be
 * improved. Kafka's `UniformHeterogeneousAssignmentBuilder`.
 */
import type { GroupAssignment, GroupSpec } from './assignor.ts';
import { SubscriberLoads } from './subscriber-loads.ts';

/** The maximum number of balancing passes over each topic. */
const MAX_ROUNDS = 16;

interface Topic {
  readonly id: string;
  /** Sorts topic IDs in the same order as Kafka. */
  readonly sortKey: string;
  /** The owner's member index for each partition. */
  readonly owners: Int32Array;
  /** Member indexes in ascending order. */
  readonly subscribers: number[];
}

const NO_OWNER = -1;

export function* assignHeterogeneous(group: GroupSpec): Generator<undefined, GroupAssignment> {
  /** The number of assigned partitions, by member index. */
  const loads = new Int32Array(group.members.size);
  const topics = (yield* subscribedTopics(group, loads)).sort(byPartitionsPerSubscriber);
  for (const topic of topics) {
    yield;
    assignFree(topic, loads);
  }
  const shared = topics.filter(({ subscribers }) => subscribers.length > 1);
  /** The number of consecutive topics found to be balanced. */
  let balanced = 0;
  for (let step = 0; balanced < shared.length && step < MAX_ROUNDS * shared.length; step++) {
    yield;
    balanced = balance(shared[step % shared.length]!, loads) ? 1 : balanced + 1;
  }
  const targets = Array.from(loads, () => new Map<string, number[]>());
  for (const { id, owners } of topics) {
    yield;
    for (const [partition, owner] of owners.entries()) {
      const partitions = targets[owner]!.get(id);
      if (partitions === undefined) targets[owner]!.set(id, [partition]);
      else partitions.push(partition);
    }
  }
  return new Map(Array.from(group.members.keys(), (memberId, index) => [memberId, targets[index]!]));
}

function* subscribedTopics({ members, partitionCounts }: GroupSpec, loads: Int32Array): Generator<undefined, Topic[]> {
  const topics = new Map<string, Topic>();
  let member = 0;
  for (const { topicIds, assignment } of members.values()) {
    yield;
    for (const id of topicIds) {
      let topic = topics.get(id);
      if (topic === undefined) {
        const owners = new Int32Array(partitionCounts.get(id) ?? 0).fill(NO_OWNER);
        topic = { id, sortKey: sortKeyOf(id), owners, subscribers: [] };
        topics.set(id, topic);
      }
      topic.subscribers.push(member);
      const partitions = assignment.get(id) ?? [];
      for (const partition of partitions) topic.owners[partition] = member;
      loads[member]! += partitions.length;
    }
    member++;
  }
  return [...topics.values()];
}

/** Topics with the most partitions per subscriber come first, then those with the fewest subscribers. */
function byPartitionsPerSubscriber(a: Topic, b: Topic): number {
  return (
    b.owners.length / b.subscribers.length - a.owners.length / a.subscribers.length ||
    a.subscribers.length - b.subscribers.length ||
    (a.sortKey < b.sortKey ? -1 : 1)
  );
}

/** Kafka compares topic IDs as two signed 64-bit integers. */
function sortKeyOf(topicId: string): string {
  const bytes = Buffer.from(topicId, 'base64url');
  bytes[0]! ^= 0x80;
  bytes[8]! ^= 0x80;
  return bytes.toString('latin1');
}

function assignFree({ owners, subscribers }: Topic, loads: Int32Array): void {
  if (!owners.includes(NO_OWNER)) return;
  const order = new SubscriberLoads(subscribers, loads);
  for (const [partition, owner] of owners.entries()) {
    if (owner !== NO_OWNER) continue;
    const least = order.nextLeastLoaded();
    owners[partition] = least;
    loads[least]!++;
  }
}

/** Moves partitions from the subscribers with the most partitions to those with the fewest. Returns whether it moved any. */
function balance({ owners, subscribers }: Topic, loads: Int32Array): boolean {
  let minLoad = Number.POSITIVE_INFINITY;
  let maxLoad = 0;
  for (const member of subscribers) {
    minLoad = Math.min(minLoad, loads[member]!);
    maxLoad = Math.max(maxLoad, loads[member]!);
  }
  if (maxLoad - minLoad <= 1) return false;
  const partitionsOf = new Map<number, number[]>();
  for (const [partition, owner] of owners.entries()) {
    const partitions = partitionsOf.get(owner);
    if (partitions === undefined) partitionsOf.set(owner, [partition]);
    else partitions.push(partition);
  }
  const order = new SubscriberLoads(subscribers, loads);
  let hasMoved = false;
  for (;;) {
    const partition = order.takeFromMostLoaded((member) => partitionsOf.get(member)?.pop());
    if (partition === undefined) return hasMoved;
    const least = order.nextLeastLoaded();
    if (order.isBalanced) return hasMoved;
    loads[owners[partition]!]!--;
    loads[least]!++;
    owners[partition] = least;
    hasMoved = true;
  }
}
