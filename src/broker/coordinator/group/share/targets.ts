/** Builds the input for the share group assignor. */
import { textKey } from '../../../../common/collections/safe-keys.ts';
import type { MetadataImage } from '../../../metadata/image/image.ts';
import type { Assignment, MemberSpec } from '../assignors/assignor.ts';
import { type ShareGroupSpec, simpleAssignor } from '../assignors/simple.ts';
import type { GroupState } from '../group-state.ts';
import type { Assigning } from '../modern/targets.ts';
import type { ShareGroup, ShareMember } from './share-group.ts';

export function shareAssigning(state: GroupState, group: ShareGroup): Assigning<ShareMember, ShareGroupSpec> {
  const { groupId } = group;
  return {
    intervalMs: () => state.config.groupNumber(groupId, 'share.assignment.interval.ms'),
    find: () => state.shareGroup(groupId),
    plan(members) {
      const spec = specOf(state.image(), group, members);
      let size = members.size;
      for (const partitions of spec.partitions.values()) size += partitions.length;
      return { assignor: simpleAssignor, spec, size };
    },
  };
}

function specOf(image: MetadataImage, group: ShareGroup, members: ReadonlyMap<string, ShareMember>): ShareGroupSpec {
  /** Members with the same subscription share a set. */
  const topicIdsByNames = new Map<string, ReadonlySet<string>>();
  const specs = new Map<string, MemberSpec>();
  for (const [memberId, { subscription }] of members) {
    const key = textKey(JSON.stringify(subscription.subscribedTopicNames));
    const topicIds = topicIdsByNames.get(key) ?? topicIdsOf(image, subscription.subscribedTopicNames);
    topicIdsByNames.set(key, topicIds);
    specs.set(memberId, { instanceId: null, topicIds, assignment: group.target(memberId) });
  }
  const partitions = group.statePartitions.get().initialized;
  return { members: specs, isHomogeneous: topicIdsByNames.size <= 1, partitions };
}

/** Resolves topic names to IDs, skipping topics that do not exist. */
export function topicIdsOf({ topicsByName }: MetadataImage, names: Iterable<string>): Set<string> {
  return new Set([...names].flatMap((name) => topicsByName.get(name)?.id ?? []));
}

/** Whether the assigned partitions of these topics differ from the initialized partitions. */
export function areTargetsOutdated(group: ShareGroup, topicIds: ReadonlySet<string>): boolean {
  const { initialized } = group.statePartitions.get();
  const targets: Assignment[] = [...group.targets.values()];
  return [...topicIds].some((topicId) => {
    const assigned = new Set(targets.flatMap((target) => target.get(topicId) ?? []));
    const partitions = initialized.get(topicId) ?? [];
    return assigned.size !== partitions.length || !partitions.every((partition) => assigned.has(partition));
  });
}
