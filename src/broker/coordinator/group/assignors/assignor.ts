/**
 * Assignors decide which partitions each group member gets. The result depends only on the input, including the order
 * of members and topics. They are jobs, so an `Executor` can run them incrementally for large groups.
 */
import type { Job } from '../../../../common/platform/workers/executor.ts';

/** Partitions in ascending order, by topic ID. Topics without partitions are omitted. */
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
  /** Keyed by member ID. */
  readonly members: ReadonlyMap<string, MemberSpec>;
  /** Whether all members subscribe to the same topics. */
  readonly isHomogeneous: boolean;
  /** Partition counts of all subscribed topics, by topic ID. Unknown topics have no partitions. */
  readonly partitionCounts: ReadonlyMap<string, number>;
}

/** The new assignment of each member, by member ID. */
export type GroupAssignment = ReadonlyMap<string, Assignment>;

/** Clients select an assignor by its name, as listed in `group.consumer.assignors`. */
export type Assignor = Job<GroupSpec, GroupAssignment>;

export function toAssignment(
  topics: readonly { readonly topicId: string; readonly partitions: readonly number[] }[],
): Assignment {
  const filled = topics.filter(({ partitions }) => partitions.length > 0);
  return new Map(filled.map(({ topicId, partitions }) => [topicId, partitions.toSorted((a, b) => a - b)]));
}
