/**
 * Computes a group's target assignment. The computation runs synchronously for small groups and in the background for
 * large ones.
 */
import { type Job, runToEnd } from '../../../../common/platform/workers/executor.ts';
import type { Assignment, GroupAssignment } from '../assignors/assignor.ts';
import type { GroupState, SavedAs } from '../group-state.ts';
import type { ModernGroup } from './modern-group.ts';
import type { ModernGroupType, ModernRecord } from './modern-records.ts';
import type { ModernMember } from './roster.ts';

/**
 * The largest group, measured as members plus partitions, whose assignment is computed synchronously during a
 * heartbeat. At this size, the computation takes about 0.1 ms, or up to 30 ms if all subscriptions differ.
 */
const MAX_INLINE_SIZE = 500;

export interface Target {
  readonly epoch: number;
  readonly assignment: Assignment;
  /** Whether a newer assignment is being delayed by the group's assignment interval. */
  readonly isDelayed?: boolean;
}

/** A group and the member that sent a heartbeat. The member already includes the changes from that heartbeat. */
export interface NextGroup<M extends ModernMember, G extends ModernGroup<M> = ModernGroup<M>> {
  readonly group: G;
  readonly member: M;
  readonly replacedId: string | null;
}

/** How a group type computes its target assignment. */
export interface TargetAssigner<M extends ModernMember, Spec> {
  /**
   * Prepares the assignor and its input. The returned `size` is the number of members plus the number of partitions.
   */
  plan(members: ReadonlyMap<string, M>): { assignor: Job<Spec, GroupAssignment>; spec: Spec; size: number };
  /** Called if the group epoch advanced during a background computation. By default, the next heartbeat restarts it. */
  onOutdated?(): void;
  /** Whether the assignment is computed synchronously, even if the group is larger than `MAX_INLINE_SIZE`. */
  isUrgent?(): boolean;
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

/**
 * Returns the member's target assignment. If the group epoch has advanced, recomputes all targets and appends their
 * records.
 */
export function updatedTarget<M extends ModernMember, Spec>(
  state: GroupState,
  next: NextGroup<M>,
  epoch: number,
  assigning: TargetAssigner<M, Spec>,
  records: ModernRecord[],
): Target {
  const { group, member, replacedId } = next;
  const { groupId, type } = group;
  const { assignmentEpoch, assignedAtMs } = group.epochs();
  const last = { epoch: assignmentEpoch, assignment: group.target(replacedId ?? member.memberId) };
  const key = `assignment-${groupId}`;
  if (assignmentEpoch >= epoch) return last;

  const isUrgent = assigning.isUrgent?.() ?? false;
  if (state.background.isRunning(key) && !isUrgent) return last;

  // A minimum time between assignments lets a burst of joins trigger a single computation.
  const intervalMs = assignedAtMs === 0 ? 0 : state.config.groupNumber(groupId, `${type}.assignment.interval.ms`);
  // Use the absolute value, because the stored time can be in the future if the clock has jumped back or if the
  // previous coordinator's clock was ahead.
  if (Math.abs(state.clock.now() - assignedAtMs) < intervalMs) return { ...last, isDelayed: true };

  const members = nextMembers(next);
  const { assignor, spec, size } = assigning.plan(members);

  // The first assignment is always computed synchronously, because the joining member must be given an epoch greater
  // than 0.
  if (assignmentEpoch < 1 || size <= MAX_INLINE_SIZE || isUrgent) {
    const result = runToEnd(assignor.run(spec));
    records.push(...targetRecords(state, group, epoch, result, members));
    return { epoch, assignment: result.get(member.memberId) ?? last.assignment };
  }

  state.background.run(key, assignor, spec, (result) => {
    const current = state.find(type, groupId);
    if (current !== undefined && current.epochs().epoch > epoch) assigning.onOutdated?.();
    const isUsable = current !== undefined && fits(current, epoch, result);
    return {
      records: isUsable ? targetRecords(state, current, epoch, result, current.members) : [],
      response: undefined,
    };
  });
  return last;
}

/**
 * Whether an assignment computed in the background is still valid. It is invalid if the epoch bump was reverted, or if
 * a static member rejoined with a new ID, since that member's old target could overlap the new targets.
 */
function fits(group: SavedAs<ModernGroupType>, epoch: number, result: GroupAssignment): boolean {
  const { epoch: latest, assignmentEpoch } = group.epochs();
  if (latest < epoch || assignmentEpoch >= epoch) return false;
  // If members joined during the computation, the group epoch has advanced and they have no target assignment yet. The
  // result is still valid as long as it covers every member that does have one.
  if (latest > epoch) return [...group.targets.keys()].every((memberId) => result.has(memberId));
  // No further assignment will be computed for this epoch, so this one must not include a member whose join was
  // reverted.
  const memberIds = [...group.members.keys()];
  return memberIds.length === result.size && memberIds.every((memberId) => result.has(memberId));
}

/** The records for the target assignments that changed. */
function targetRecords(
  { clock }: GroupState,
  { groupId, targets, records: make }: Pick<ModernGroup<ModernMember>, 'groupId' | 'targets' | 'records'>,
  epoch: number,
  result: GroupAssignment,
  members: { has(memberId: string): boolean },
): ModernRecord[] {
  const records: ModernRecord[] = [];
  for (const [memberId, target] of result) {
    // Skip a member that left while its target assignment was being computed.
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
    if (others?.length !== partitions.length || partitions.some((partition, i) => others[i] !== partition)) {
      return false;
    }
  }
  return true;
}
