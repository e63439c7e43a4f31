/**
 * Task assignors choose the active and standby tasks for each member of a streams group. A task is one partition of a
 * subtopology's input topics.
 */
import type { Job } from '../../../../common/platform/workers/executor.ts';

/**
 * A set of tasks, represented as a map from subtopology ID to partition numbers in ascending order. Subtopologies
 * without tasks in the set are omitted.
 */
export type Tasks = ReadonlyMap<string, readonly number[]>;

export interface MemberTasks {
  readonly activeTasks: Tasks;
  readonly standbyTasks: Tasks;
}

/** A member with its previous assignment. */
export interface StreamsMemberSpec extends MemberTasks {
  /** Identifies the Kafka Streams process. Members of the same process share their local state on disk. */
  readonly processId: string;
  /**
   * The changelog offsets that the member's state has reached, by subtopology ID and partition. May include tasks that
   * it no longer owns.
   */
  readonly taskOffsets: ReadonlyMap<string, ReadonlyMap<number, number>>;
}

export interface Subtopology {
  readonly id: string;
  readonly partitionCount: number;
  /** Whether the subtopology's tasks are stateful and can therefore have standbys. */
  readonly isStateful: boolean;
}

export interface StreamsGroupSpec {
  readonly members: ReadonlyMap<string, StreamsMemberSpec>;
  readonly subtopologies: readonly Subtopology[];
  /** `streams.num.standby.replicas` */
  readonly numStandbyReplicas: number;
}

/** An assignor for streams groups. It returns each member's new tasks, keyed by member ID. */
export type TaskAssignor = Job<StreamsGroupSpec, ReadonlyMap<string, MemberTasks>>;
