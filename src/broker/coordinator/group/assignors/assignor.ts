/**
 * Assignors decide which partitions each group member gets. The result depends only on the input, including the order
 * of members and topics. Each assignor is a `Job`, so an `Executor` can run it in small steps when the group is large.
 */
import type { Job } from '../../../../common/platform/workers/executor.ts';

/**
 * Maps each topic ID to its assigned partitions, in ascending order. Topics with no assigned partitions are omitted.
 */
export type Assignment = ReadonlyMap<string, readonly number[]>;

export interface MemberSpec {
  /** `group.instance.id` of a static member. */
  readonly instanceId: string | null;
  /** The IDs of the member's subscribed topics. */
  readonly topicIds: ReadonlySet<string>;
  /** The member's previous assignment. No partition is assigned to more than one member. */
  readonly assignment: Assignment;
}

/** The input of an assignor. Racks are omitted, because Kafka's built-in assignors ignore them. */
export interface GroupSpec {
  /** The group's members, keyed by member ID. */
  readonly members: ReadonlyMap<string, MemberSpec>;
  /** Whether all members subscribe to the same topics. */
  readonly isHomogeneous: boolean;
  /** Partition counts of all subscribed topics, by topic ID. Unknown topics have no partitions. */
  readonly partitionCounts: ReadonlyMap<string, number>;
}

/** The new assignment of each member, by member ID. */
export type GroupAssignment = ReadonlyMap<string, Assignment>;

/**
 * A server-side partition assignor. Clients select one by its name, which must be listed in `group.consumer.assignors`.
 */
export type Assignor = Job<GroupSpec, GroupAssignment>;

export function toAssignment(
  topics: readonly { readonly topicId: string; readonly partitions: readonly number[] }[],
): Assignment {
  const filled = topics.filter(({ partitions }) => partitions.length > 0);
  return new Map(filled.map(({ topicId, partitions }) => [topicId, partitions.toSorted((a, b) => a - b)]));
}
