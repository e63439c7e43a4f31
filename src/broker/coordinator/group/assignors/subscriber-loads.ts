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
export class SubscriberLoads {
  /** Partition count per member. The caller updates it whenever it moves a partition. */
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

  /** Whether moving a partition from the most to the least loaded members would not help. */
  get isBalanced(): boolean {
    return this.#mostLoad - this.#leastLoad <= 1;
  }

  nextLeastLoaded(): number {
    if (this.#nextLeast === this.#leastEnd) {
      this.#leastLoad++;
      while (this.#leastEnd < this.#members.length && this.#loadAt(this.#leastEnd) === this.#leastLoad)
        this.#leastEnd++;
      this.#nextLeast = 0;
    }
    return this.#members[this.#nextLeast++]!;
  }

  /** Calls `take` on successive members until it returns a partition. */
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
