/**
 * Reconciles a member's tasks. Works like consumer reconciliation (`modern/current-assignment.ts`), with two extra
 * rules: a process owns each task at most once, and a task that only changes role is not revoked, so that the member
 * keeps its state stores open. Kafka's `CurrentAssignmentBuilder` for streams groups.
 */
import type { Assignment } from '../assignors/assignor.ts';
import {
  type CurrentAssignment,
  MemberState,
  type OwnedPartitions,
  type ReconciledMember,
  type ReportedPartitions,
  reconcile,
  towardsTarget,
} from '../modern/current-assignment.ts';
import type { NextGroup, Target } from '../modern/targets.ts';
import type { StreamsGroup, StreamsMember } from './streams-group.ts';
import { ROLES, type Role, roleOf, subtopologyOf, taskKey } from './tasks.ts';

const ALL_SUBTOPOLOGIES = { has: (): boolean => true };

/**
 * The member's next assignment; the same object if nothing changes.
 * @throws FENCED_MEMBER_EPOCH if the member's state is unknown
 */
export function reconcileTasks(
  next: NextGroup<StreamsMember, StreamsGroup>,
  target: Target,
  reported: ReportedPartitions | null,
): CurrentAssignment {
  const member: ReconciledMember = {
    current: next.member.current,
    target: target.assignment,
    targetEpoch: target.epoch,
    topicIds: ALL_SUBTOPOLOGIES,
    hasSubscriptionChanged: false,
    reported,
    isFree: (key, partition) => isFree(next, key, partition),
  };
  return reconcile(member, step);
}

/**
 * An active task must not be running on any other member, and no other member of the same process may own the task in
 * any role.
 */
function isFree({ group, member, replacedId }: NextGroup<StreamsMember, StreamsGroup>, key: string, partition: number) {
  const { owners } = group.roster();
  return ROLES.every((role) => {
    const ownerId = owners.get(group.ownerKey(member, withRole(key, role)))?.get(partition);
    if (ownerId === undefined || ownerId === member.memberId || ownerId === replacedId) return true;
    const isElsewhere = group.member(ownerId).subscription.processId !== member.subscription.processId;
    return isElsewhere && roleOf(key) !== 'activeTasks';
  });
}

function step(member: ReconciledMember): CurrentAssignment {
  const { current } = member;
  // As in Kafka, each round of revocations has its own epoch.
  const epoch = current.state === MemberState.UNREVOKED_PARTITIONS ? current.epoch + 1 : current.epoch;
  const next = towardsTarget({
    ...member,
    current: { ...current, epoch, assigned: withDemoted(member) },
    target: withPromoted(member),
  });
  return { ...next, previousEpoch: current.epoch, assigned: withoutOwnCopies(next.assigned) };
}

/**
 * The member's tasks, with the target's standby and warm-up tasks added immediately if the member already owns them in
 * another role.
 */
function withDemoted({ current: { assigned }, target, targetEpoch, isFree }: ReconciledMember): OwnedPartitions {
  const tasks = new Map(Array.from(assigned, ([key, epochs]) => [key, new Map(epochs)]));
  for (const [key, partitions] of target) {
    if (roleOf(key) === 'activeTasks') continue;
    const otherCopy = withRole(key, roleOf(key) === 'standbyTasks' ? 'warmupTasks' : 'standbyTasks');
    const [active, copies] = [assigned.get(withRole(key, 'activeTasks')), assigned.get(otherCopy)];
    for (const partition of partitions) {
      if (assigned.get(key)?.has(partition) || !(active?.has(partition) || copies?.has(partition))) continue;
      if (!isFree(key, partition)) continue;
      tasks.set(key, (tasks.get(key) ?? new Map<number, number>()).set(partition, targetEpoch));
      tasks.get(otherCopy)?.delete(partition);
    }
  }
  return tasks;
}

/**
 * The target assignment, plus the standby and warm-up tasks that the member keeps until it can promote them to active.
 */
function withPromoted({ current: { assigned }, target }: ReconciledMember): Assignment {
  const tasks = new Map(target);
  for (const [key, epochs] of assigned) {
    if (roleOf(key) === 'activeTasks') continue;
    const promoted = target.get(withRole(key, 'activeTasks'))?.filter((partition) => epochs.has(partition)) ?? [];
    if (promoted.length > 0) tasks.set(key, [...(target.get(key) ?? []), ...promoted]);
  }
  return tasks;
}

/** A member needs no standby or warm-up copy of its own active tasks. */
function withoutOwnCopies(assigned: OwnedPartitions): OwnedPartitions {
  const tasks = new Map<string, ReadonlyMap<number, number>>();
  for (const [key, epochs] of assigned) {
    const active = roleOf(key) === 'activeTasks' ? undefined : assigned.get(withRole(key, 'activeTasks'));
    const kept = [...epochs].filter(([partition]) => !active?.has(partition));
    if (kept.length > 0) tasks.set(key, new Map(kept));
  }
  return tasks;
}

function withRole(key: string, role: Role): string {
  return taskKey(role, subtopologyOf(key));
}
