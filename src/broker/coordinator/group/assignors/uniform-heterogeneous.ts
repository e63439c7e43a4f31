/**
 * The `uniform` assignor for groups whose members subscribe to different topics. Keeps existing assignments, gives
 * unassigned partitions to the least loaded subscribers, and then rebalances topic by topic until the balance cannot be
 * improved. Kafka's `UniformHeterogeneousAssignmentBuilder`.
 */

import type { GroupAssignment, GroupSpec } from './assignor.ts';

/** The maximum number of balancing passes over each topic. */
const MAX_ROUNDS = 16;

interface Topic {
  readonly id: string;
  /** A string whose sort order matches the order in which Kafka sorts topic IDs. */
  readonly sortKey: string;
  /** For each partition, the index of the member that owns it. */
  readonly owners: Int32Array;
  /** The indexes of the members that subscribe to the topic, in ascending order. */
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
  /** The number of consecutive topics that are known to be balanced. */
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

/**
 * Converts a topic ID to a string that sorts in the same order as in Kafka, which compares topic IDs as two signed
 * 64-bit integers.
 */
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
  const partitionsOf = Map.groupBy(owners.keys(), (partition) => owners[partition]!);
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

/**
 * Keeps a topic's subscribers sorted by load while partitions are assigned to the least loaded members and, optionally,
 * taken from the most loaded. Kafka's `MemberAssignmentBalancer`.
 *
 * The least loaded members form a range at the start of the order and all have the same load. Each receives one
 * partition in turn, after which the range grows to include the members that already had the new load. The most loaded
 * members form a range at the end, which grows downwards in the same way. Members with no partitions of the topic are
 * moved past that range.
 *
 *     load |            #       load |            #
 *          |          ###            |  [.......]##
 *          |  [....]#####     →      |  [.......]##
 *          +-------------            +-------------
 */
class SubscriberLoads {
  /** Partition count per member. The caller updates it after each move. */
  readonly #loads: Int32Array;
  readonly #members: number[];
  #leastLoad: number;
  #leastEnd = 0;
  #nextLeast = 0;
  #mostLoad = Number.POSITIVE_INFINITY;
  #mostStart: number;
  #mostEnd: number;
  #nextMost: number;

  constructor(members: readonly number[], loads: Int32Array) {
    this.#loads = loads;
    this.#members = [...members].sort((a, b) => loads[a]! - loads[b]! || a - b);
    this.#leastLoad = this.#loadAt(0) - 1;
    this.#mostStart = members.length;
    this.#mostEnd = members.length;
    this.#nextMost = members.length - 1;
  }

  /** True if the loads differ by at most one partition, so that no further move can improve the balance. */
  get isBalanced(): boolean {
    return this.#mostLoad - this.#leastLoad <= 1;
  }

  nextLeastLoaded(): number {
    if (this.#nextLeast === this.#leastEnd) {
      this.#leastLoad++;
      while (this.#leastEnd < this.#members.length && this.#loadAt(this.#leastEnd) === this.#leastLoad) {
        this.#leastEnd++;
      }
      this.#nextLeast = 0;
    }
    return this.#members[this.#nextLeast++]!;
  }

  /**
   * Tries to take a partition away from a member, starting with the most loaded one. Calls `take` for each member in
   * turn until it returns a partition.
   */
  takeFromMostLoaded(take: (member: number) => number | undefined): number | undefined {
    for (;;) {
      if (this.#nextMost < this.#mostStart) this.#extendMostLoaded();
      if (this.#nextMost < 0) return undefined;
      const index = this.#nextMost--;
      const member = this.#members[index]!;
      const partition = take(member);
      if (partition !== undefined) return partition;
      this.#mostEnd--;
      this.#members[index] = this.#members[this.#mostEnd]!;
      this.#members[this.#mostEnd] = member;
    }
  }

  #extendMostLoaded(): void {
    const isEmpty = this.#mostEnd === this.#mostStart;
    if (isEmpty && this.#mostStart > 0) this.#mostLoad = this.#loadAt(this.#mostStart - 1);
    else this.#mostLoad--;
    while (this.#mostStart > 0 && this.#loadAt(this.#mostStart - 1) === this.#mostLoad) this.#mostStart--;
    this.#nextMost = this.#mostEnd - 1;
  }

  #loadAt(index: number): number {
    return this.#loads[this.#members[index]!]!;
  }
}
