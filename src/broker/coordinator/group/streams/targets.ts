/** Computes the target task assignment for each member of a streams group. */
import type { Job } from '../../../../common/platform/workers/executor.ts';
import type { GroupAssignment } from '../assignors/assignor.ts';
import type { GroupState } from '../group-state.ts';
import type { ModernRecord } from '../modern/modern-records.ts';
import { type NextGroup, type Target, type TargetAssigner, updatedTarget } from '../modern/targets.ts';
import type { ConfiguredTopology } from './configured-topology.ts';
import { type Status, status } from './status.ts';
import { stickyTaskAssignor } from './sticky-task-assignor.ts';
import type { StreamsGroup, StreamsMember } from './streams-group.ts';
import type { StreamsGroupSpec, StreamsMemberSpec, Tasks } from './task-assignor.ts';
import { listedOwned, type Role, type TaskIds, taskKey } from './tasks.ts';

/**
 * The sticky assignor, with its results converted to the format in `tasks.ts`. Other assignors are Java classes, which
 * Samsa cannot load.
 */
export const streamsAssignor: Job<StreamsGroupSpec, GroupAssignment> = {
  name: stickyTaskAssignor.name,
  *run(spec) {
    const keyed = (role: Role, tasks: Tasks) =>
      Array.from(tasks, ([id, partitions]): [string, readonly number[]] => [taskKey(role, id), partitions]);
    const result = yield* stickyTaskAssignor.run(spec);
    return new Map(
      Array.from(result, ([memberId, { activeTasks, standbyTasks }]) => [
        memberId,
        new Map([...keyed('activeTasks', activeTasks), ...keyed('standbyTasks', standbyTasks)]),
      ]),
    );
  },
};

export interface TaskTarget extends Target {
  /** The status that explains why a newer assignment is being delayed, or null if there is no delay. */
  readonly delay: Status | null;
}

/**
 * Returns the member's target assignment. If the group epoch has advanced, recomputes all targets and appends their
 * records.
 */
export function updatedTaskTarget(
  state: GroupState,
  next: NextGroup<StreamsMember, StreamsGroup>,
  epoch: number,
  topology: ConfiguredTopology,
  records: ModernRecord[],
): TaskTarget {
  const { group } = next;
  if (waitsForMembers(state, group)) {
    const waiting = Math.max(1, group.epochs().assignmentEpoch);
    return { epoch: waiting, assignment: new Map(), delay: delayedBy('streams.initial.rebalance.delay.ms') };
  }
  const target = updatedTarget(state, next, epoch, assigning(state, group, topology), records);
  return { ...target, delay: target.isDelayed ? delayedBy('streams.assignment.interval.ms') : null };
}

/**
 * The first member of an empty group starts the `streams.initial.rebalance.delay.ms` timer, which gives other members
 * time to join.
 */
function waitsForMembers({ config, timers }: GroupState, group: StreamsGroup): boolean {
  const key = `initial-delay-${group.groupId}`;
  if (timers.has(key)) return true;
  const delayMs = group.isEmpty() ? config.groupNumber(group.groupId, 'streams.initial.rebalance.delay.ms') : 0;
  if (delayMs > 0) timers.schedule(key, delayMs, () => ({ records: [], response: undefined }));
  return delayMs > 0;
}

function delayedBy(config: string): Status {
  return status('ASSIGNMENT_DELAYED', `tasks will be assigned once ${config} has elapsed`);
}

/**
 * Defines how the target assignment of a streams group is computed. If the topology cannot run, it has no resolved
 * subtopologies, so the assignment is empty and all tasks are revoked.
 */
function assigning(
  state: GroupState,
  group: StreamsGroup,
  topology: ConfiguredTopology,
): TargetAssigner<StreamsMember, StreamsGroupSpec> {
  const { groupId } = group;
  return {
    plan(members) {
      const numStandbyReplicas = state.config.groupNumber(groupId, 'streams.num.standby.replicas');
      const subtopologies = Array.from(topology.subtopologies, ([id, { numTasks, stateChangelogTopics }]) => ({
        id,
        partitionCount: numTasks,
        isStateful: stateChangelogTopics.length > 0,
      }));
      const specs = new Map(Array.from(members, ([memberId, member]) => [memberId, specOf(group, member)]));
      const numTasks = subtopologies.reduce((sum, { partitionCount }) => sum + partitionCount, 0);
      return {
        assignor: streamsAssignor,
        spec: { members: specs, subtopologies, numStandbyReplicas },
        size: members.size + numTasks * (1 + numStandbyReplicas),
      };
    },
  };
}

/**
 * Builds the assignor's input for one member. It uses the member's current tasks instead of its previous target
 * assignment, because the member has local state for its current tasks.
 */
function specOf(group: StreamsGroup, { memberId, subscription, current }: StreamsMember): StreamsMemberSpec {
  const { activeTasks, standbyTasks } = listedOwned(current.assigned);
  const byId = (tasks: readonly TaskIds[]): Tasks =>
    new Map(tasks.map((each) => [each.subtopologyId, each.partitions]));
  return {
    processId: subscription.processId,
    activeTasks: byId(activeTasks),
    standbyTasks: byId(standbyTasks),
    taskOffsets: group.taskOffsets.get(memberId)?.offsets ?? new Map(),
  };
}
