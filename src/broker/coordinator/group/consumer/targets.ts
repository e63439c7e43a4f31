/** Chooses the assignor for a consumer group and builds the assignor's input. */

import { getOrInsert } from '../../../../common/collections/get-or-insert.ts';
import { textKey } from '../../../../common/collections/safe-keys.ts';
import type { Assignor, GroupSpec, MemberSpec } from '../assignors/assignor.ts';
import { rangeAssignor } from '../assignors/range.ts';
import { withSingleOwners } from '../assignors/single-owners.ts';
import { uniformAssignor } from '../assignors/uniform.ts';
import type { GroupState, GroupWrite } from '../group-state.ts';
import type { ModernRecord } from '../modern/modern-records.ts';
import { type NextGroup, type TargetAssigner, updatedTarget } from '../modern/targets.ts';
import type { ConsumerGroup, ConsumerMember } from './consumer-group.ts';
import { topicIdsOf } from './subscriptions.ts';

const ASSIGNORS: ReadonlyMap<string, Assignor> = new Map(
  [uniformAssignor, rangeAssignor].map((assignor) => [assignor.name, withSingleOwners(assignor)]),
);

/** The size limit for an urgent assignment, which is computed at once: members × topics + members + partitions. */
const MAX_URGENT_WORK = 20_000;

/**
 * Returns the configured assignor that most members prefer. The order in `group.consumer.assignors` breaks a tie. A
 * stored preference for an assignor that is not configured on this broker does not count.
 */
export function preferredAssignor({ config }: GroupState, members: Iterable<ConsumerMember>): string {
  const votes = new Map<string | null, number>();
  for (const { subscription } of members) {
    votes.set(subscription.serverAssignor, (votes.get(subscription.serverAssignor) ?? 0) + 1);
  }
  const votesFor = (name: string): number => votes.get(name) ?? 0;
  return config.consumerAssignors.reduce((best, name) => (votesFor(name) > votesFor(best) ? name : best));
}

/** Computes the target assignment with the members' preferred assignor. */
export function consumerAssigning(
  state: GroupState,
  next: NextGroup<ConsumerMember, ConsumerGroup>,
): TargetAssigner<ConsumerMember, GroupSpec> {
  const { groupId } = next.group;
  return {
    plan(members) {
      const spec = specOf(state, next, members);
      return { assignor: ASSIGNORS.get(preferredAssignor(state, members.values()))!, spec, size: sizeOf(spec) };
    },
    // Restart the computation now. If it waited for the next heartbeat, that member would first reconcile to the
    // outdated target assignment.
    onOutdated: () => state.timers.schedule(`reassign-${groupId}`, 0, () => reassign(state, groupId)),
    // When many members join at once, the first one owns all partitions. Give it the latest target assignment
    // immediately, so that it revokes them in one round.
    isUrgent: () => next.group.roster().numMembers > 1 && isOnlyOwner(next) && isCheap(state, next),
  };
}

function isOnlyOwner({ group, member: { current } }: NextGroup<ConsumerMember, ConsumerGroup>): boolean {
  const count = (topics: ReadonlyMap<string, { readonly size: number }>): number =>
    [...topics.values()].reduce((sum, { size }) => sum + size, 0);
  const numOwned = count(current.assigned) + count(current.revoking);
  return numOwned > 0 && numOwned === count(group.roster().owners);
}

/** Whether all members have the same subscription, so that the assignor takes linear time, and the group is not huge. */
function isCheap(state: GroupState, { group, member }: NextGroup<ConsumerMember, ConsumerGroup>): boolean {
  const { subscribedTopicNames: names, subscribedTopicRegex: pattern } = member.subscription;
  // Equal lists of names share one array, unless this heartbeat has just changed the subscription.
  for (const { subscription } of group.members.values()) {
    if (subscription.subscribedTopicNames !== names || subscription.subscribedTopicRegex !== pattern) return false;
  }
  const image = state.image();
  const { numMembers } = group.roster();
  let work = numMembers;
  for (const id of topicIdsOf(image, group.patterns, member.subscription)) {
    work += numMembers + image.topicsById.get(id)!.partitions.size;
  }
  return work <= MAX_URGENT_WORK;
}

function reassign(state: GroupState, groupId: string): GroupWrite<void> {
  const records: ModernRecord[] = [];
  const group = state.find('consumer', groupId);
  const [member] = group?.members.values() ?? [];
  if (group !== undefined && member !== undefined) {
    const next = { group, member, replacedId: null };
    updatedTarget(state, next, group.epochs().epoch, consumerAssigning(state, next), records);
  }
  return { records, response: undefined };
}

function specOf(
  state: GroupState,
  { group, member, replacedId }: NextGroup<ConsumerMember, ConsumerGroup>,
  members: ReadonlyMap<string, ConsumerMember>,
): GroupSpec {
  const image = state.image();
  /** Cache the sets of topic IDs, so that members with the same subscription can share a single set. */
  const topicIdsBySubscription = new Map<string, Map<string, ReadonlySet<string>>>();
  const distinct = new Set<ReadonlySet<string>>();
  const keys = new Map<readonly string[], string>();
  const partitionCounts = new Map<string, number>();
  const specs = new Map<string, MemberSpec>();
  for (const [memberId, { subscription }] of members) {
    const { subscribedTopicNames: names, subscribedTopicRegex: pattern } = subscription;
    const namesKey = getOrInsert(keys, names, () => textKey(JSON.stringify(names)));
    const byPattern = getOrInsert(topicIdsBySubscription, namesKey, () => new Map());
    const topicIds = getOrInsert(byPattern, pattern ?? '', () => topicIdsOf(image, group.patterns, subscription));
    distinct.add(topicIds);
    const assignment = group.target(memberId === member.memberId && replacedId !== null ? replacedId : memberId);
    specs.set(memberId, { instanceId: subscription.instanceId, topicIds, assignment });
  }
  for (const topicIds of distinct) {
    for (const id of topicIds) partitionCounts.set(id, image.topicsById.get(id)!.partitions.size);
  }
  return { members: specs, isHomogeneous: distinct.size <= 1, partitionCounts };
}

function sizeOf({ members, partitionCounts }: GroupSpec): number {
  let size = members.size;
  for (const count of partitionCounts.values()) size += count;
  return size;
}
