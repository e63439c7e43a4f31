/** The rule that consumer groups rely on: a target assignment gives every subscribed partition to exactly one member. */
import assert from 'node:assert';
import type { Assignment, Assignor, GroupSpec, MemberSpec } from './assignor.ts';

/**
 * Repairs an assignor's input and asserts the rule for its output. The stored targets of a group that Apache Kafka
 * 4.4.0 or an earlier Samsa has upgraded can list a partition twice, or one that does not exist.
 */
export function withSingleOwners(assignor: Assignor): Assignor {
  return {
    name: assignor.name,
    *run(group) {
      const previous = new Claims(group);
      const members = new Map<string, MemberSpec>();
      for (const [memberId, member] of group.members) {
        yield;
        members.set(memberId, { ...member, assignment: previous.take(member.assignment) });
      }

      const targets = yield* assignor.run({ ...group, members });

      const next = new Claims(group);
      for (const target of targets.values()) {
        yield;
        assert(next.take(target) === target, 'the assignor has assigned a partition twice, or an unknown one');
      }
      assert(next.isComplete(), 'the assignor has left a partition without an owner');
      return targets;
    },
  };
}

class Claims {
  /** For each subscribed topic, which partitions have been claimed. */
  readonly #isClaimed: ReadonlyMap<string, Uint8Array>;

  constructor({ partitionCounts }: GroupSpec) {
    this.#isClaimed = new Map(Array.from(partitionCounts, ([id, count]) => [id, new Uint8Array(count)]));
  }

  /** Claims the partitions that exist and are free, and returns them; the same object if that is all of them. */
  take(assignment: Assignment): Assignment {
    const taken = new Map<string, number[]>();
    let isWhole = true;
    for (const [id, partitions] of assignment) {
      const isClaimed = this.#isClaimed.get(id);
      const free = partitions.filter((partition) => {
        if (isClaimed?.[partition] !== 0) return false;
        isClaimed[partition] = 1;
        return true;
      });
      if (free.length > 0) taken.set(id, free);
      isWhole &&= free.length === partitions.length;
    }
    return isWhole ? assignment : taken;
  }

  isComplete(): boolean {
    return [...this.#isClaimed.values()].every((isClaimed) => !isClaimed.includes(0));
  }
}
