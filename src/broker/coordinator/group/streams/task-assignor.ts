/**
 * Task assignors decide which tasks each member of a streams group runs, and of which tasks it keeps a copy of the state. A
 * task is one partition of the inputs of a subtopology.
 */
import type { Job } from '../../../../common/platform/workers/executor.ts';

/** Partitions in ascending order, by subtopology id. Contains no subtopology without partitions. */
export type Tasks = ReadonlyMap<string, readonly number[]>;

export interface MemberTasks {
  readonly activeTasks: Tasks;
  readonly standbyTasks: Tasks;
}

/** A member with its part of the previous result. */
export interface StreamsMemberSpec extends MemberTasks {
  /** Members of one process share its disk. */
  readonly processId: string;
  /** How far the member has the state of tasks, by subtopology id and partition. It may have the state of tasks that it lost. */
  readonly taskOffsets: ReadonlyMap<string, ReadonlyMap<number, number>>;
}

export interface Subtopology {
  readonly id: string;
  readonly partitionCount: number;
  /** Whether its tasks have state, so that they can have standby tasks. */
  readonly isStateful: boolean;
}

export interface StreamsGroupSpec {
  /** By member id. */
  readonly members: ReadonlyMap<string, StreamsMemberSpec>;
  readonly subtopologies: readonly Subtopology[];
  /** `streams.num.standby.replicas` */
  readonly numStandbyReplicas: number;
}

/** The new tasks of each member, by member id. */
export type TaskAssignor = Job<StreamsGroupSpec, ReadonlyMap<string, MemberTasks>>;
