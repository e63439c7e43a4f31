import type { TopicPartition } from '../../../protocol/topic-partition.ts';
import type { Cluster } from '../cluster.ts';
import { subscriptionsOf, writeAssignment } from './consumer-protocol.ts';

/**
 * How often members check for new topics and partitions. The shorter interval applies while a subscribed topic is
 * missing.
 */
export const TOPIC_REFRESH_MS = 30_000;
const MISSING_TOPIC_REFRESH_MS = 1000;

/**
 * Performs the duties of a classic group's leader: assigns partitions to the members and watches for newly added
 * partitions.
 */
export class GroupLeader {
  readonly #cluster: Cluster;
  /** Partition counts by topic at the last assignment; null if this member is not the leader. */
  #partitionCounts: ReadonlyMap<string, number> | null = null;
  #refreshedMs = 0;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  /**
   * Assigns partitions to all members with the range strategy. The members may use other client libraries and may
   * subscribe to different topics.
   */
  async assign(members: readonly { readonly memberId: string; readonly metadata: Buffer }[]) {
    const subscriptions = subscriptionsOf(members);
    this.#partitionCounts = await this.#count([...new Set([...subscriptions.values()].flat())]);
    return [...assignRanges(subscriptions, this.#partitionCounts)].map(([memberId, partitions]) => ({
      memberId,
      assignment: writeAssignment(partitions),
    }));
  }

  resign(): void {
    this.#partitionCounts = null;
  }

  /**
   * Whether any topic's partition count has changed since the last assignment, in which case the leader must rejoin.
   * The counts are refreshed periodically, not on every call.
   */
  async isOutdated(): Promise<boolean> {
    if (this.#partitionCounts === null) return false;
    const isMissing = [...this.#partitionCounts.values()].includes(0);
    const refreshMs = isMissing ? MISSING_TOPIC_REFRESH_MS : TOPIC_REFRESH_MS;
    if (this.#cluster.ports.clock.monotonic() - this.#refreshedMs < refreshMs) return false;
    const before = this.#partitionCounts;
    const now = await this.#count([...before.keys()]);
    return [...now].some(([topic, partitions]) => partitions !== before.get(topic));
  }

  async #count(names: readonly string[]): Promise<Map<string, number>> {
    this.#refreshedMs = this.#cluster.ports.clock.monotonic();
    const { topics } = await this.#cluster.retrying(() => this.#cluster.metadata(names));
    return new Map(topics.map(({ name, partitions }) => [name ?? '', partitions.length]));
  }
}

/**
 * Assigns each topic's partitions in ranges to its subscribers, sorted by member ID. If they do not divide evenly, the
 * first members get one extra. The result contains every member. Matches Kafka's `RangeAssignor` without racks.
 */
export function assignRanges(
  subscriptions: ReadonlyMap<string, readonly string[]>,
  partitionCounts: ReadonlyMap<string, number>,
): Map<string, TopicPartition[]> {
  const assigned = new Map<string, TopicPartition[]>([...subscriptions.keys()].map((memberId) => [memberId, []]));
  const topics = [...new Set([...subscriptions.values()].flat())].sort();
  for (const topic of topics) {
    const members = [...subscriptions].filter(([, wanted]) => wanted.includes(topic)).map(([memberId]) => memberId);
    const count = partitionCounts.get(topic) ?? 0;
    let next = 0;
    members.sort().forEach((memberId, place) => {
      const share = Math.floor(count / members.length) + (place < count % members.length ? 1 : 0);
      for (const end = next + share; next < end; next++) assigned.get(memberId)!.push({ topic, partition: next });
    });
  }
  return assigned;
}
