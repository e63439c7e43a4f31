/**
 * Assignors decide which partitions each member of a group gets. Their result depends only on their input, including the
 * order of members and topics. They are jobs, so that an `Executor` can run them in slices for large groups.
 */
import type { Job } from '../../../../common/platform/workers/executor.ts';

/** Partitions in ascending order, by topic id. Contains no topic without partitions. */
export type Assignment = ReadonlyMap<string, readonly number[]>;

export interface MemberSpec {
  /** `group.instance.id` of a static member. */
  readonly instanceId: string | null;
  /** The ids of the topics that the member subscribes to. */
  readonly topicIds: ReadonlySet<string>;
  /** The member's part of the previous result. A partition is in the assignment of one member only. */
  readonly assignment: Assignment;
}

/** Apache Kafka's own assignors ignore racks, so they are missing here. */
export interface GroupSpec {
  /** By member id. */
  readonly members: ReadonlyMap<string, MemberSpec>;
  /** Whether all members subscribe to the same topics. */
  readonly isHomogeneous: boolean;
  /** The number of partitions by topic id, for all topics that members subscribe to. Unknown topics have no partitions. */
  readonly partitionCounts: ReadonlyMap<string, number>;
}

/** The new assignment of each member, by member id. */
export type GroupAssignment = ReadonlyMap<string, Assignment>;

/** Its name is the one in `group.consumer.assignors`, and clients request it by that name. */
export type Assignor = Job<GroupSpec, GroupAssignment>;

/** From the form in records. */
export function toAssignment(
  topics: readonly { readonly topicId: string; readonly partitions: readonly number[] }[],
): Assignment {
  const filled = topics.filter(({ partitions }) => partitions.length > 0);
  return new Map(filled.map(({ topicId, partitions }) => [topicId, partitions.toSorted((a, b) => a - b)]));
}
