/** Pure functions that compute the replica lists of a reassignment (KIP-455). */
import type { PartitionRegistration } from '../image/image.ts';

export interface Assignment {
  /**
   * The partition's replicas. During a reassignment, the target replicas come first, followed by the replicas that are
   * being removed.
   */
  readonly replicas: readonly number[];
  readonly removingReplicas: readonly number[];
  readonly addingReplicas: readonly number[];
}

export function isReassigning({ removingReplicas, addingReplicas }: Assignment): boolean {
  return removingReplicas.length > 0 || addingReplicas.length > 0;
}

/**
 * Returns the assignment to use while a partition is reassigned from `current` to `target`. It fully replaces any
 * earlier reassignment. This differs from Kafka, which keeps the earlier `addingReplicas` if `target` adds no replicas,
 * and then never completes the reassignment.
 */
export function reassignment(current: readonly number[], target: readonly number[]): Assignment {
  const missing = (from: readonly number[], others: readonly number[]): number[] =>
    from.filter((replica) => !others.includes(replica)).sort((a, b) => a - b);
  const removingReplicas = missing(current, target);
  return { replicas: [...target, ...removingReplicas], removingReplicas, addingReplicas: missing(target, current) };
}

/**
 * Returns the final assignment, or undefined if there is no reassignment to complete yet. All added replicas must be in
 * sync. If the replication factor decreases, all remaining replicas must be in sync, so that the ISR does not shrink
 * needlessly.
 */
export function completedReassignment(
  assignment: Assignment,
  isr: readonly number[],
): (Assignment & { readonly isr: readonly number[] }) | undefined {
  if (!isReassigning(assignment)) return undefined;
  const stays = (replica: number): boolean => !assignment.removingReplicas.includes(replica);
  const newIsr = isr.filter(stays);
  const replicas = assignment.replicas.filter(stays);
  if (newIsr.length === 0 || replicas.length === 0) return undefined;
  const { addingReplicas, removingReplicas } = assignment;
  const awaited = addingReplicas.length < removingReplicas.length ? replicas : addingReplicas;
  if (!awaited.every((replica) => newIsr.includes(replica))) return undefined;
  return { replicas, removingReplicas: [], addingReplicas: [], isr: newIsr };
}

/**
 * Returns the assignment that results from cancelling a reassignment. `isUnclean` is true if no in-sync replica would
 * remain.
 */
export function revertedReassignment({ replicas, isr, addingReplicas }: PartitionRegistration): {
  readonly assignment: Assignment;
  readonly isr: readonly number[];
  readonly isUnclean: boolean;
} {
  const stays = (replica: number): boolean => !addingReplicas.includes(replica);
  const before = replicas.filter(stays);
  const inSync = isr.filter(stays);
  const isUnclean = inSync.length === 0;
  return {
    assignment: { replicas: before, removingReplicas: [], addingReplicas: [] },
    isr: isUnclean ? before.slice(0, 1) : inSync,
    isUnclean,
  };
}
