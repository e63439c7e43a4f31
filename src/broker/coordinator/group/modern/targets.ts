/** Computes the target assignment of a group: at once for small groups, otherwise in the background. */
import { type Job, runToEnd } from '../../../../common/platform/workers/executor.ts';
import type { Assignment, GroupAssignment } from '../assignors/assignor.ts';
import type { GroupState } from '../group-state.ts';
import type { ModernGroup } from './modern-group.ts';
import type { ModernRecord } from './modern-records.ts';
import type { ModernMember } from './roster.ts';

/** The number of members and partitions that are assigned within a heartbeat. Takes about 0.1 ms. */
const MAX_AT_ONCE = 500;

export interface Target {
  readonly epoch: number;
  readonly assignment: Assignment;
  /** Whether a newer assignment waits for the group's assignment interval. */
  readonly isDelayed?: boolean;
}

/** A group, and the member that sends a heartbeat as it will be after it. */
export interface NextGroup<M extends ModernMember, G extends ModernGroup<M> = ModernGroup<M>> {
  readonly group: G;
  readonly member: M;
  /** The id of the static member that it replaces. */
  readonly replacedId: string | null;
}

/** How a type of group computes its targets. */
export interface Assigning<M extends ModernMember, Spec> {
  /** The least time between two assignments, so that those of many members that join are computed once. */
  intervalMs(): number;
  /** The group as it is when a computation in the background has ended. */
  find(): ModernGroup<M> | undefined;
  /** `size` is the number of members and partitions. */
  plan(members: ReadonlyMap<string, M>): { assignor: Job<Spec, GroupAssignment>; spec: Spec; size: number };
}

export function nextMembers<M extends ModernMember>({
  group,
  member,
  replacedId,
}: NextGroup<M>): ReadonlyMap<string, M> {
  const members = new Map(group.members.entries());
  if (replacedId !== null) members.delete(replacedId);
  return members.set(member.memberId, member);
}

/** The member's target. If the group has reached a new epoch, computes all targets and adds their records. */
export function updatedTarget<M extends ModernMember, Spec>(
  state: GroupState,
  next: NextGroup<M>,
  epoch: number,
  assigning: Assigning<M, Spec>,
  records: ModernRecord[],
): Target {
  const { group, member, replacedId } = next;
  const { assignmentEpoch, assignedAtMs } = group.epochs();
  const last = { epoch: assignmentEpoch, assignment: group.target(replacedId ?? member.memberId) };
  const key = `assignment-${group.groupId}`;
  if (assignmentEpoch >= epoch || state.background.isRunning(key)) return last;
  const intervalMs = assignedAtMs === 0 ? 0 : assigning.intervalMs();
  if (intervalMs > 0 && state.clock.now() < assignedAtMs + intervalMs) return { ...last, isDelayed: true };
  const members = nextMembers(next);
  const { assignor, spec, size } = assigning.plan(members);
  // A member needs an epoch above 0, so the first assignment cannot come later.
  if (assignmentEpoch < 1 || size <= MAX_AT_ONCE) {
    const result = runToEnd(assignor.run(spec));
    records.push(...targetRecords(state, group, epoch, result, members));
    return { epoch, assignment: result.get(member.memberId) ?? last.assignment };
  }
  state.background.run(key, assignor, spec, (result) => {
    const current = assigning.find();
    const isUsable = current !== undefined && fits(current, epoch, result);
    return {
      records: isUsable ? targetRecords(state, current, epoch, result, current.members) : [],
      response: undefined,
    };
  });
  return last;
}

/**
 * Whether targets that were computed in the background fit the group as it is now. The write that raised the epoch may have been
 * lost. A static member may have come back with another id: its old target would overlap with the new ones of others.
 */
function fits<M extends ModernMember>(group: ModernGroup<M>, epoch: number, result: GroupAssignment): boolean {
  const { epoch: latest, assignmentEpoch } = group.epochs();
  if (latest < epoch || assignmentEpoch >= epoch) return false;
  // Members that have joined since have raised the epoch, and have no targets yet.
  if (latest > epoch) return [...group.targets.keys()].every((memberId) => result.has(memberId));
  // No later assignment follows, so nothing may be left with a member whose join was lost.
  const memberIds = [...group.members.keys()];
  return memberIds.length === result.size && memberIds.every((memberId) => result.has(memberId));
}

/** The records of targets that have changed. */
function targetRecords<M extends ModernMember>(
  { clock }: GroupState,
  { groupId, targets, records: make }: ModernGroup<M>,
  epoch: number,
  result: GroupAssignment,
  members: { has(memberId: string): boolean },
): ModernRecord[] {
  const records: ModernRecord[] = [];
  for (const [memberId, target] of result) {
    // The member may have left while its target was computed.
    if (!members.has(memberId) || isSame(targets.get(memberId), target)) continue;
    records.push(make.targetRecord(groupId, memberId, target));
  }
  records.push(make.assignmentRecord(groupId, epoch, clock.now()));
  return records;
}

function isSame(a: Assignment | undefined, b: Assignment): boolean {
  if (a?.size !== b.size) return false;
  for (const [topicId, partitions] of b) {
    const others = a.get(topicId);
    if (others?.length !== partitions.length || partitions.some((partition, i) => others[i] !== partition))
      return false;
  }
  return true;
}
