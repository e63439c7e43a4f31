/**
 * A member's current assignment and its reconciliation towards the target assignment (KIP-848). A partition passes to
 * its next owner only after the previous owner's heartbeats no longer list it as owned, so it never has two owners.
 * Equivalent to Kafka's `CurrentAssignmentBuilder`.
 */
import { KafkaError } from '../../../../../protocol/errors.ts';
import type { Assignment } from '../assignors/assignor.ts';

/** A member's partitions and the epoch in which each was assigned, by topic ID. */
export type OwnedPartitions = ReadonlyMap<string, ReadonlyMap<number, number>>;

/** Kafka's member state codes. Any other value in the log must have been written by a newer broker version. */
export const MemberState = {
  /** The member owns exactly the partitions in its target assignment. */
  STABLE: 0,
  /** The member must revoke partitions before it can advance to the next epoch. */
  UNREVOKED_PARTITIONS: 1,
  /** The member is waiting for partitions that other members still own. */
  UNRELEASED_PARTITIONS: 2,
} as const;

export interface CurrentAssignment {
  readonly epoch: number;
  /**
   * The member's previous epoch. The member keeps sending this epoch if it never received the response that contained
   * the new one.
   */
  readonly previousEpoch: number;
  readonly state: number;
  readonly assigned: OwnedPartitions;
  /** Partitions that the member still owns but must revoke. */
  readonly revoking: OwnedPartitions;
}

export const NO_ASSIGNMENT: CurrentAssignment = {
  epoch: 0,
  previousEpoch: -1,
  state: MemberState.STABLE,
  assigned: new Map(),
  revoking: new Map(),
};

/** The partitions that a member reports as owned. */
export type ReportedPartitions = readonly { readonly topicId: string; readonly partitions: readonly number[] }[];

export interface ReconciledMember {
  readonly current: CurrentAssignment;
  readonly target: Assignment;
  readonly targetEpoch: number;
  /**
   * The subscribed topic IDs. Partitions of other topics are revoked, even if they are still in the target assignment.
   */
  readonly topicIds: Pick<ReadonlySet<string>, 'has'>;
  readonly hasSubscriptionChanged: boolean;
  /** The partitions that the member reports as owned; null if they are unchanged since the last heartbeat. */
  readonly reported: ReportedPartitions | null;
  isFree(topicId: string, partition: number): boolean;
}

export function partitionsOf(owned: OwnedPartitions): Assignment {
  return new Map(Array.from(owned, ([topicId, epochs]) => [topicId, [...epochs.keys()]]));
}

export function toTopicPartitions(owned: OwnedPartitions): { topicId: string; partitions: number[] }[] {
  return Array.from(owned, ([topicId, epochs]) => ({ topicId, partitions: [...epochs.keys()] }));
}

/**
 * Converts stored partitions or tasks to their in-memory form. Kafka did not store the epoch in which each was assigned
 * before version 4.3 (4.2 for tasks), so it defaults to the member epoch.
 */
export function fromStored(
  stored: readonly [id: string, { partitions: number[]; assignmentEpochs: number[] | null }][],
  memberEpoch: number,
): OwnedPartitions {
  const unknown = Math.max(memberEpoch, 0);
  return new Map(
    stored.map(([id, { partitions, assignmentEpochs }]) => [
      id,
      new Map(partitions.map((partition, i) => [partition, assignmentEpochs?.[i] ?? unknown])),
    ]),
  );
}

/** Whether the member has reached its target assignment for `targetEpoch`. */
export function isReconciled({ state, epoch }: CurrentAssignment, targetEpoch: number): boolean {
  return state === MemberState.STABLE && epoch === targetEpoch;
}

/**
 * Returns the member's next assignment; the same object if nothing changes.
 * @param step computes the next reconciliation step once the member is ready for it
 * @throws FENCED_MEMBER_EPOCH if the member state is unknown
 */
export function reconcile(member: ReconciledMember, step = towardsTarget): CurrentAssignment {
  const next = nextAssignment(member, step);
  return isSame(member.current, next) ? member.current : next;
}

function nextAssignment(member: ReconciledMember, step: typeof towardsTarget): CurrentAssignment {
  const { current, targetEpoch, hasSubscriptionChanged, reported } = member;
  switch (current.state) {
    case MemberState.STABLE:
      if (current.epoch !== targetEpoch) return step(member);
      return hasSubscriptionChanged ? withoutOldTopics(member) : current;
    case MemberState.UNREVOKED_PARTITIONS:
      if (!reportsAny(reported, current.revoking)) return step(member);
      return hasSubscriptionChanged ? withoutOldTopics(member) : current;
    case MemberState.UNRELEASED_PARTITIONS:
      return step(member);
    default:
      if (reported?.length === 0) return step(member);
      throw new KafkaError('FENCED_MEMBER_EPOCH', 'The member is in an unknown state and must rejoin.');
  }
}

/** Whether the member still owns any of these partitions. */
function reportsAny(reported: ReportedPartitions | null, partitions: OwnedPartitions): boolean {
  if (partitions.size === 0) return false;
  return (
    reported?.some(({ topicId, partitions: numbers }) => {
      const owned = partitions.get(topicId);
      return owned !== undefined && numbers.some((partition) => owned.has(partition));
    }) ?? true
  );
}

/** Whether the member reports these partitions and no others. */
export function reportsExactly(reported: ReportedPartitions, partitions: OwnedPartitions): boolean {
  const missing = new Map(Array.from(partitions, ([topicId, owned]) => [topicId, new Set(owned.keys())]));
  return (
    reported.every(({ topicId, partitions: numbers }) => numbers.every((each) => missing.get(topicId)?.delete(each))) &&
    [...missing.values()].every(({ size }) => size === 0)
  );
}

/**
 * Revokes partitions that are not in the target assignment. Once they are revoked, adds the target's new partitions
 * that no other member owns.
 */
export function towardsTarget(member: ReconciledMember): CurrentAssignment {
  const { current, target, targetEpoch, topicIds, reported } = member;

  const assigned = new Map<string, ReadonlyMap<number, number>>();
  const revoking = new Map<string, ReadonlyMap<number, number>>();
  for (const [topicId, owned] of current.assigned) {
    const wanted = new Set(topicIds.has(topicId) ? target.get(topicId) : []);
    const kept = new Map<number, number>();
    const lost = new Map<number, number>();
    for (const [partition, epoch] of owned) (wanted.has(partition) ? kept : lost).set(partition, epoch);
    if (kept.size > 0) assigned.set(topicId, kept);
    if (lost.size > 0) revoking.set(topicId, lost);
  }

  // The member stays at its current epoch, and gets no new partitions, until it has confirmed the revocation.
  if (reportsAny(reported, revoking)) {
    const state = MemberState.UNREVOKED_PARTITIONS;
    return { epoch: current.epoch, previousEpoch: current.epoch, state, assigned, revoking };
  }

  let isWaiting = false;
  for (const [topicId, partitions] of target) {
    if (!topicIds.has(topicId)) continue;
    const kept = assigned.get(topicId);
    const all = new Map(kept);
    for (const partition of partitions) {
      if (all.has(partition)) continue;
      // A partition that this member has just revoked can be assigned back to it.
      const isFree = current.revoking.get(topicId)?.has(partition) || member.isFree(topicId, partition);
      if (isFree) all.set(partition, targetEpoch);
      else isWaiting = true;
    }
    if (all.size > 0) assigned.set(topicId, all);
  }

  const state = isWaiting ? MemberState.UNRELEASED_PARTITIONS : MemberState.STABLE;
  return { epoch: targetEpoch, previousEpoch: current.epoch, state, assigned, revoking: new Map() };
}

/**
 * Revokes the partitions of topics that the member no longer subscribes to, without waiting for a new target
 * assignment.
 */
function withoutOldTopics({ current, topicIds, reported }: ReconciledMember): CurrentAssignment {
  const old = [...current.assigned].filter(([topicId]) => !topicIds.has(topicId));
  if (old.length === 0) return current;
  const assigned = new Map([...current.assigned].filter(([topicId]) => topicIds.has(topicId)));
  const revoking = new Map(current.revoking);
  for (const [topicId, owned] of old) revoking.set(topicId, new Map([...(revoking.get(topicId) ?? []), ...owned]));
  const next = { ...current, previousEpoch: current.epoch, assigned };
  if (!reportsAny(reported, revoking)) return next;
  return { ...next, state: MemberState.UNREVOKED_PARTITIONS, revoking };
}

function isSame(a: CurrentAssignment, b: CurrentAssignment): boolean {
  return (
    a === b ||
    (a.epoch === b.epoch &&
      a.previousEpoch === b.previousEpoch &&
      a.state === b.state &&
      areSamePartitions(a.assigned, b.assigned) &&
      areSamePartitions(a.revoking, b.revoking))
  );
}

export function areSamePartitions(a: OwnedPartitions, b: OwnedPartitions, { ignoresEpochs = false } = {}): boolean {
  if (a === b) return true;
  if (a.size !== b.size) return false;
  for (const [topicId, owned] of a) {
    const other = b.get(topicId);
    if (other?.size !== owned.size) return false;
    for (const [partition, epoch] of owned) {
      if (ignoresEpochs ? !other.has(partition) : other.get(partition) !== epoch) return false;
    }
  }
  return true;
}
