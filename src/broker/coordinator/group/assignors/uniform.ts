/**
 * Spreads partitions evenly across members while preserving as much of the previous assignment as possible. Kafka's
 * `UniformAssignor`, the default for consumer groups.
 */

import { getOrInsert } from '../../../../common/collections/get-or-insert.ts';
import type { Assignor, GroupAssignment, GroupSpec } from './assignor.ts';
import { assignHeterogeneous } from './uniform-heterogeneous.ts';

export const uniformAssignor: Assignor = {
  name: 'uniform',
  run: (group) => (group.isHomogeneous ? assignHomogeneous(group) : assignHeterogeneous(group)),
};

/**
 * Assigns partitions when all members subscribe to the same topics. Equivalent to Kafka's
 * `UniformHomogeneousAssignmentBuilder`.
 */
function* assignHomogeneous(group: GroupSpec): Generator<undefined, GroupAssignment> {
  const { members } = group;
  const topicIds = [...members.values()][0]?.topicIds ?? new Set();
  const { total, free } = yield* freePartitions(group, topicIds);
  const minQuota = Math.floor(total / members.size);
  /** The number of members that can still get one partition more than `minQuota`. */
  let extras = total % members.size;
  let membersLeft = members.size;

  const targets = new Map<string, Map<string, number[]>>();
  const unfilled: { readonly target: Map<string, number[]>; readonly quota: number }[] = [];
  // The assignment is sticky: each member keeps its current partitions, up to its quota.
  for (const [memberId, { assignment }] of members) {
    yield;
    let takesExtra = extras > 0;
    let quota = takesExtra ? minQuota + 1 : minQuota;
    const target = new Map<string, number[]>();
    for (const [id, partitions] of assignment) {
      if (!topicIds.has(id)) continue;
      const kept = partitions.slice(0, quota);
      if (kept.length > 0) target.set(id, kept);
      for (const partition of partitions.slice(quota)) free.push([id, partition]);
      quota -= kept.length;
    }

    // If this member is still below its quota, it gives up its claim to one of the remainder partitions, provided that
    // enough other members are left to take them all.
    if (takesExtra && quota > 0 && membersLeft > extras) {
      takesExtra = false;
      quota--;
    }

    if (takesExtra) extras--;
    if (quota > 0) unfilled.push({ target, quota });
    membersLeft--;
    targets.set(memberId, target);
  }

  let next = 0;
  for (const { target, quota } of unfilled) {
    yield;
    for (const [id, partition] of free.slice(next, next + quota)) getOrInsert(target, id, () => []).push(partition);
    for (const partitions of target.values()) partitions.sort((a, b) => a - b);
    next += quota;
  }

  return targets;
}

/** Counts the partitions of the given topics and lists the unassigned ones. */
function* freePartitions(
  { members, partitionCounts }: GroupSpec,
  topicIds: ReadonlySet<string>,
): Generator<undefined, { readonly total: number; readonly free: [topicId: string, partition: number][] }> {
  const owned = new Map(Array.from(topicIds, (id) => [id, new Set<number>()]));
  for (const { assignment } of members.values()) {
    yield;
    for (const [id, partitions] of assignment) {
      for (const partition of partitions) owned.get(id)?.add(partition);
    }
  }
  let total = 0;
  const free: [string, number][] = [];
  for (const [id, partitions] of owned) {
    yield;
    const count = partitionCounts.get(id) ?? 0;
    total += count;
    for (let partition = 0; partition < count; partition++) {
      if (!partitions.has(partition)) free.push([id, partition]);
    }
  }
  return { total, free };
}
